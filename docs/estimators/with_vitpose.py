"""ViTPose from transformers 5.27. Use it for `keypoints`, with `skeleton: coco17, boxes: true`."""

import torch
from transformers import AutoProcessor, VitPoseForPoseEstimation


def build(device, weights="usyd-community/vitpose-base-simple"):
    """Load the network from Hugging Face, or from a folder."""
    processor = AutoProcessor.from_pretrained(weights)
    network = VitPoseForPoseEstimation.from_pretrained(weights).to(device)

    @torch.no_grad()
    def estimate(frames, boxes):
        for frame, box in zip(frames, boxes, strict=True):
            if box is None:
                yield None
                continue
            xywh = [[[*box[:2], *(box[2:] - box[:2])]]]
            output = network(**processor(frame, boxes=xywh, return_tensors="pt").to(device))
            person = processor.post_process_pose_estimation(output, xywh)[0][0]
            yield torch.column_stack([person["keypoints"], person["scores"].clip(0, 1)])

    return estimate
