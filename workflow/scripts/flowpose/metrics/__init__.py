"""Errors of poses and flows, and their tables."""
