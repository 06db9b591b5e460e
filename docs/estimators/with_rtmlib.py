"""RTMPose from rtmlib 0.0.16. Use it for `keypoints`, with `skeleton: coco17, boxes: true`."""

import numpy as np
from rtmlib import Body, RTMPose


def build(device, weights=Body.MODE["balanced"]["pose"]):
    """Download RTMPose-m, or load an ONNX file that takes 192 x 256 px."""
    network = RTMPose(weights, model_input_size=(192, 256), device=device)

    def estimate(frames, boxes):
        for frame, box in zip(frames, boxes, strict=True):
            if box is None:
                yield None
                continue
            # rtmlib takes images in OpenCV's order of the colours.
            points, scores = network(frame[..., ::-1], bboxes=[box])
            yield np.column_stack([points[0], scores[0].clip(0, 1)])

    return estimate
