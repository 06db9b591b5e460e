"""Detecting and tracking people, and the first estimate of their pose."""
