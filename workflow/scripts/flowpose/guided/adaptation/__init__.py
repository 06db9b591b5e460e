"""Improving the flow on zoomed crops of the person, with the pose as a guide."""
