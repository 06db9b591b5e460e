"""Repairing a pose, and refining it by nonlinear least squares."""
