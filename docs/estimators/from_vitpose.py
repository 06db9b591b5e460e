"""Write walk.npz with the keypoints of ViTPose, from transformers 5.27."""

import cv2
import numpy as np
from PIL import Image
from transformers import AutoProcessor, VitPoseForPoseEstimation, pipeline

names = "nose l_eye r_eye l_ear r_ear l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist"
names += " l_hip r_hip l_knee r_knee l_ankle r_ankle"
detector = pipeline("object-detection", "PekingU/rtdetr_r50vd_coco_o365")
processor = AutoProcessor.from_pretrained("usyd-community/vitpose-base-simple")
model = VitPoseForPoseEstimation.from_pretrained("usyd-community/vitpose-base-simple")
model.requires_grad_(False)
video, rows = cv2.VideoCapture("walk.mp4"), []
while (frame := video.read()[1]) is not None:
    rows.append(np.full((17, 3), np.nan))
    image = Image.fromarray(frame[..., ::-1])
    people = [result["box"] for result in detector(image) if result["label"] == "person"]
    boxes = [[b["xmin"], b["ymin"], b["xmax"] - b["xmin"], b["ymax"] - b["ymin"]] for b in people]
    if boxes:
        largest = [[max(boxes, key=lambda box: box[2] * box[3])]]
        output = model(**processor(image, boxes=largest, return_tensors="pt"))
        person = processor.post_process_pose_estimation(output, largest)[0][0]
        rows[-1] = np.column_stack([person["keypoints"], person["scores"]])
points, scores = np.split(np.array(rows), [2], axis=-1)
np.savez("walk.npz", joints=names.split(), joints_2d=points, confidence=scores[..., 0])
