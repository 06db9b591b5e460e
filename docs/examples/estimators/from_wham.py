"""Convert WHAM's results for walk.mp4 to walk.npz, a file of flowpose's format `npz`.

Run WHAM's `demo.py --save_pkl` first, and then this script in WHAM's folder. It takes the person
with the longest track, and computes flowpose's 14 joints from the body mesh. The script was written
for WHAM's commit d747bf7, and has not been tested with the real model.
"""

import cv2
import joblib
import numpy as np
from configs.constants import KEYPOINTS

names = "r_ankle r_knee r_hip l_hip l_knee l_ankle r_wrist r_elbow r_shoulder"
names += " l_shoulder l_elbow l_wrist neck head"
video = cv2.VideoCapture("walk.mp4")
size = cv2.CAP_PROP_FRAME_COUNT, cv2.CAP_PROP_FRAME_WIDTH, cv2.CAP_PROP_FRAME_HEIGHT
n, w, h = (int(video.get(key)) for key in size)
people = joblib.load("output/demo/walk/wham_output.pkl").values()
person = max(people, key=lambda person: len(person["frame_ids"]))
regressor = np.load("dataset/body_models/J_regressor_h36m.npy")[KEYPOINTS.H36M_TO_J14]
# The file must cover the whole video, so the frames without the person are NaN.
xyz = np.full((n, 14, 3), np.nan)
xyz[person["frame_ids"]] = regressor @ person["verts"]
# Project the joints with WHAM's camera, whose focal length is the diagonal of the image.
xy = np.hypot(w, h) * xyz[..., :2] / xyz[..., 2:] + [w / 2, h / 2]
np.savez("walk.npz", joints=names.split(), joints_2d=xy, joints_3d=xyz)
