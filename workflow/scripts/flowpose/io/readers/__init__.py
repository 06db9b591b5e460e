"""Readers of other tools' poses and keypoints."""
