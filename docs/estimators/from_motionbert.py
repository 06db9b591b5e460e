"""Write walk.npz from MotionBERT's X3D.npy, which must have one person in every frame.

Its poses have no metres, so each gets the limbs of an adult. Give the file `axes: crop`, and set
`height`. MMPose's 3D poses have the same joints: reorder its (a, b, c) to (-a, -c, b) first.
"""

import numpy as np

LIMBS = [(1, 2), (2, 3), (4, 5), (5, 6), (11, 12), (12, 13), (14, 15), (15, 16)]
ADULT_LIMB_M = 0.35

points = np.load("X3D.npy")
lengths = np.linalg.norm(np.diff(points[:, LIMBS], axis=2), axis=-1).mean((1, 2))
np.savez("walk.npz", joints=["h36m17"], joints_3d=points * ADULT_LIMB_M / lengths[:, None, None])
