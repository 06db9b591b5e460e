"""Lifting: estimating 3D joint positions from the 2D keypoints of a single camera.

The package has two modules, which are used in this order:

1. `lifter` predicts the 3D joints of the limbs from a 1.6 s window of keypoints, with a small
   network that was trained on motion capture data. The network can also correct the depths of an
   existing 3D pose.
2. `feet` adds heels and toes to a 3D pose, by fitting a rigid foot to their 2D keypoints.
"""
