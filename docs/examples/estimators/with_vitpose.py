"""An example of a user's model for 2D keypoints: ViTPose, from the package transformers 5.27.

In the config, name the model under `keypoints`, with `skeleton: coco17` and `boxes: true`. This
example has been tested only with random weights. docs/how-to/own-model.md explains how flowpose
calls it.
"""

import torch
from transformers import AutoProcessor, VitPoseForPoseEstimation


def build(device, weights="usyd-community/vitpose-base-simple"):
    """Load ViTPose, and create the function that finds one person's keypoints in each frame.

    Args:
        device: Where the network runs, such as "cpu" or "cuda:0".
        weights: The name of a model on Hugging Face, or a folder with a saved model.

    Returns:
        A function that takes RGB frames and a bounding box for each. For each frame, it yields
        None if there is no box, and otherwise x and y in px and the confidence, shape (17, 3).
    """
    processor = AutoProcessor.from_pretrained(weights)
    network = VitPoseForPoseEstimation.from_pretrained(weights).to(device)

    @torch.no_grad()
    def estimate(frames, boxes):
        for frame, box in zip(frames, boxes, strict=True):
            if box is None:
                yield None
                continue
            # flowpose gives the corners of the box, but ViTPose expects x, y, width and height.
            xywh = [[[*box[:2], *(box[2:] - box[:2])]]]
            output = network(**processor(frame, boxes=xywh, return_tensors="pt").to(device))
            person = processor.post_process_pose_estimation(output, xywh)[0][0]
            yield torch.column_stack([person["keypoints"], person["scores"].clip(0, 1)])

    return estimate
