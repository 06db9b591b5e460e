"""Readers of ground truth: the joints and the optical flow of datasets."""
