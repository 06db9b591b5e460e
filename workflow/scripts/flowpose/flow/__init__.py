"""Estimating optical flow, and adapting it to a pose."""
