"""Keypoints of several people in a file of COCO's results."""

import json

import numpy as np

from flowpose.geometry.skeletons import COCO_17, convert_joints


def write_coco_results(path, people, skeleton):
    """Write the keypoints (P, T, J, 2) of P people in all frames, px."""
    rows = np.insert(convert_joints(np.array(people), skeleton, COCO_17), 2, 1, axis=-1)
    rows[np.isnan(rows).any(-1)] = 0
    results = [
        {"image_id": t, "keypoints": row.ravel().tolist()}
        for person in rows
        for t, row in enumerate(person)
    ]
    path.write_text(json.dumps(results))
    return {"format": "coco", "file": str(path)}
