"""The optical flow at a few points: at the joints, and in the background."""
