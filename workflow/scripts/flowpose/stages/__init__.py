"""The stages of the method. The Python API chains them, and the workflow caches their results.

Each is a function in a module of its own, and has the name of its rule. A job repeats if a module
that its stage imports has changed, so this package imports nothing.
"""
