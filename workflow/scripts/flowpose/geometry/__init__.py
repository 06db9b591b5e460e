"""Cameras, skeletons, crops, vectors and warping. This package knows no files."""
