"""The errors of poses and flows, and their tables."""
