"""Optical flow. These modules have what all estimators share, and dense inverse search."""
