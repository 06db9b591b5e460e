"""Readers of the 3D poses and 2D keypoints that other tools estimate (docs/own-estimates.md).

`planning/formats.py` maps each `format` of the config to a reader. The reader's parameters are the
other keys of the config.
"""
