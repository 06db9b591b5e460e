"""The sources of people: the tracker, a user's model, and the files of other tools.

Each is a function that returns `People`. `flowpose.formats` names the readers of files.
"""
