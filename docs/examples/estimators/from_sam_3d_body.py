"""Run SAM 3D Body on walk.mp4, and save its joints as walk.npz, a file of flowpose's format `npz`.

Run this script in the folder of SAM 3D Body. It takes the largest person of each frame, and does no
tracking. The script was written for the tool's commit 489328c, and has not been tested with the
real model.
"""

import cv2
import numpy as np
from notebook.utils import setup_sam_3d_body
from sam_3d_body.metadata.mhr70 import mhr_names

estimator = setup_sam_3d_body(hf_repo_id="facebook/sam-3d-body-dinov3")
video, rows = cv2.VideoCapture("walk.mp4"), []
while (frame := video.read()[1]) is not None:
    people = estimator.process_one_image(cv2.cvtColor(frame, cv2.COLOR_BGR2RGB))
    # Each of the 70 joints has two coordinates in 2D and three in 3D, or NaN if nobody is found.
    rows.append(np.full((70, 5), np.nan))
    if people:
        person = max(people, key=lambda person: np.prod(person["bbox"][2:] - person["bbox"][:2]))
        rows[-1] = np.hstack([person["pred_keypoints_2d"], person["pred_keypoints_3d"]])
xy, xyz = np.split(np.array(rows), [2], axis=-1)
np.savez("walk.npz", joints=mhr_names, joints_2d=xy, joints_3d=xyz)
