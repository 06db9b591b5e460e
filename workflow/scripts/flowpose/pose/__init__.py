"""Estimating a 3D pose, and refining it against the flow."""
