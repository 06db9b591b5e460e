"""Convert MotionBERT's X3D.npy to walk.npz, a file of flowpose's format `npz`.

X3D.npy must have one person in every frame. MotionBERT's poses are not in metres, so the script
scales the pose of each frame until its limbs are as long as an average adult's. In the config, give
the file `axes: crop`, and set `height` to the person's true height.

MMPose's 3D poses have the same joints but other axes. To use this script for them, first change
each point (a, b, c) to (-a, -c, b).
"""

import numpy as np

# The thighs, shanks, upper arms and forearms, as pairs of Human3.6M's 17 joints.
LIMBS = [(1, 2), (2, 3), (4, 5), (5, 6), (11, 12), (12, 13), (14, 15), (15, 16)]
# The mean length of these bones in an average adult.
ADULT_LIMB_M = 0.35

points = np.load("X3D.npy")
lengths = np.linalg.norm(np.diff(points[:, LIMBS], axis=2), axis=-1).mean((1, 2))
np.savez("walk.npz", joints=["h36m17"], joints_3d=points * ADULT_LIMB_M / lengths[:, None, None])
