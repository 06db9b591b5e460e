"""Giving keypoints their depth: the lifting network, straight limbs, and feet."""
