"""Streams, devices and memory."""
