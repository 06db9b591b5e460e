"""Giving keypoints their depth: the lifting network, joint centres, straight limbs, and feet."""
