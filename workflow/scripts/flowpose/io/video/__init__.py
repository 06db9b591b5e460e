"""Decoding and encoding videos and folders of images."""
