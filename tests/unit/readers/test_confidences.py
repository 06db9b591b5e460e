"""All readers treat confidences outside the range from 0 to 1 alike."""

import json

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.formats import read_source

FORMATS = ["coco", "dcpose", "mediapipe", "npz", "openpose", "ultralytics"]


def read(name, scores, folder):
    """Write one person whose first joints have these scores, and read their confidences."""
    n_joints = {"mediapipe": 33, "openpose": 25}.get(name, 17)
    points, padded = np.full((n_joints, 2), 50.0), np.resize(scores, n_joints)
    keypoints = np.column_stack([points, padded])
    flat = keypoints.ravel().tolist()
    person = {"keypoints": points.tolist(), "keypoint_scores": padded.tolist()}
    x, y, visible = keypoints.T.tolist()
    contents = {
        "coco": [{"image_id": 0, "keypoints": flat}],
        "dcpose": {"Info": [{"image_path": "0.jpg", "keypoints": flat}]},
        "mmpose": [{"frame_id": 0, "instances": [person]}],
        "openpose": {"people": [{"pose_keypoints_2d": flat}]},
        "ultralytics": [{"keypoints": {"x": x, "y": y, "visible": visible}}],
    }
    file = folder / ("0.json" if name in contents else "0.npz")
    keys = {"folder": folder} if name in ("openpose", "ultralytics") else {"file": file}
    if name == "npz":
        names = ["neck", *(f"joint {number}" for number in range(16))]
        np.savez(file, joints=names, joints_2d=[points], confidence=[padded])
    elif name == "mediapipe":
        keys["camera"] = "a"
        arrays = {"image_px": [[points]], "visibility": [[padded]], "image_size_px": [[99, 99]]}
        np.savez(file, cameras=["a"], **arrays)
    else:
        file.write_text(json.dumps(contents[name]))
    return read_source("keypoints", {"format": name, **keys}).confidence[0, : len(scores)]


@pytest.mark.parametrize("name", [*FORMATS, "mmpose"])
def test_the_peaks_of_heatmaps_are_clipped(name, tmp_path):
    confidence = read(name, [1.017, 0.4, -0.01, 2], tmp_path)
    np.testing.assert_allclose(confidence, [1, 0.4, 0, 1], atol=1e-6)


@pytest.mark.parametrize("name", FORMATS)
def test_a_confidence_far_above_1_is_refused(name, tmp_path):
    with pytest.raises(InputError, match=rf"{tmp_path}.*confidences from 0 to 1, found 2\.5"):
        read(name, [0.4, 2.5], tmp_path)


def test_the_scores_of_mmpose_have_no_upper_limit(tmp_path):
    assert read("mmpose", [7.3, 0.4], tmp_path).tolist() == [1, 0.4]
