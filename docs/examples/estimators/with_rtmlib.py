"""An example of a user's model for 2D keypoints: RTMPose, from the package rtmlib 0.0.16.

In the config, name the model under `keypoints`, with `skeleton: coco17` and `boxes: true`. This
example has been tested only with random weights. docs/how-to/own-model.md explains how flowpose
calls it.
"""

import numpy as np
from rtmlib import Body, RTMPose


def build(device, weights=Body.MODE["balanced"]["pose"]):
    """Load RTMPose, and create the function that finds one person's keypoints in each frame.

    Args:
        device: Where the network runs, such as "cpu" or "cuda:0".
        weights: An ONNX file of a network for images of 192 x 256 px. By default, rtmlib downloads
            RTMPose-m.

    Returns:
        A function that takes RGB frames and a bounding box for each. For each frame, it yields
        None if there is no box, and otherwise x and y in px and the confidence, shape (17, 3).
    """
    network = RTMPose(weights, model_input_size=(192, 256), device=device)

    def estimate(frames, boxes):
        for frame, box in zip(frames, boxes, strict=True):
            if box is None:
                yield None
                continue
            # flowpose gives RGB images, but rtmlib expects BGR.
            points, scores = network(frame[..., ::-1], bboxes=[box])
            yield np.column_stack([points[0], scores[0].clip(0, 1)])

    return estimate
