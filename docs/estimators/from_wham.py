"""Write walk.npz after WHAM's `demo.py --save_pkl`. Run it in its folder, at commit d747bf7."""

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
xyz = np.full((n, 14, 3), np.nan)
xyz[person["frame_ids"]] = regressor @ person["verts"]
xy = np.hypot(w, h) * xyz[..., :2] / xyz[..., 2:] + [w / 2, h / 2]
np.savez("walk.npz", joints=names.split(), joints_2d=xy, joints_3d=xyz)
