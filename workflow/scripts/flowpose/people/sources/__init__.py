"""Readers of the 3D poses and 2D keypoints that other tools estimate (docs/own-estimates.md).

`flowpose.formats` names each one's `format`. Its parameters are the other keys of the config.
"""
