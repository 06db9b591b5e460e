"""The method in three functions: `estimate_flow`, `refine` and `adapt`, each in its own module.

`estimate_fast_flow` needs no PyTorch, and `estimate_pose` gives the pose to begin with.
`flowpose.paper` has modules with the same names and functions for `mode: paper`.
"""
