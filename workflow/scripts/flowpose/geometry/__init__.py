"""Cameras, skeletons, crops, vectors, interpolation and warping. This package does no I/O."""
