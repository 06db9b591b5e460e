"""Confidences are clipped to 0 to 1 within the range of their format, and refused outside it."""

import json

import numpy as np
import pytest
from given_people import read, video

from flowpose.api.array_checks import parse_keypoints
from flowpose.errors import InputError
from flowpose.estimates.sources.model_results import parse_result
from flowpose.estimates.sources.poses import convert_arrays
from flowpose.formats import read_source
from flowpose.geometry.skeletons import COCO_17
from flowpose.io.joints.timeline import Timeline

WITH_HEATMAPS = ["array", "coco", "dcpose", "mmpose", "model", "npz", "openpose"]
WITH_PROBABILITIES = ["mediapipe", "ultralytics"]


def load(name, scores, folder, first_at=50.0):
    """Write one person whose first joints have these scores, and read their confidences."""
    n_joints = {"mediapipe": 33, "openpose": 25}.get(name, 17)
    points, padded = np.full((n_joints, 2), 50.0), np.full(n_joints, 0.5)
    points[0], padded[: len(scores)] = first_at, scores
    keypoints, header = np.column_stack([points, padded]), video(2, (99, 99))
    if name == "array":
        arrays = parse_keypoints([keypoints], COCO_17, 1)
        people = convert_arrays("keypoints", Timeline(header), COCO_17, arrays, None)
        return people.confidence[0, : len(scores)]
    if name == "model":
        return parse_result(keypoints, {"keypoints": COCO_17}, "m")["keypoints"][
            0, : len(scores), 2
        ]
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
        np.savez(file, cameras=["a"], world_m=np.ones((1, 1, 33, 3)), **arrays)
    else:
        file.write_text(json.dumps(contents[name]))
    return read(name, header, **keys).confidence[0, : len(scores)]


@pytest.mark.parametrize("name", WITH_HEATMAPS)
def test_the_peaks_of_heatmaps_are_clipped(name, tmp_path):
    np.testing.assert_allclose(load(name, [1.3, 0.4, -0.01], tmp_path), [1, 0.4, 0], atol=1e-6)


@pytest.mark.parametrize("score", [-0.5, -4, 87, np.inf, -np.inf])
@pytest.mark.parametrize("name", WITH_HEATMAPS + WITH_PROBABILITIES)
def test_logits_percentages_and_infinities_are_refused(name, score, tmp_path):
    message = rf"({tmp_path}|keypoints).*( {score}\b|finite)"
    with pytest.raises(InputError, match=message):
        load(name, [0.4, score], tmp_path)


@pytest.mark.parametrize(
    ("name", "largest", "too_large"),
    [
        *((name, 1, 1.017) for name in WITH_PROBABILITIES),
        ("array", 2, 2.5),
        ("npz", 2, 2.5),
        ("coco", 2, 2.5),
        ("mmpose", 7.3, 50),
    ],
)
def test_each_format_has_its_own_limit(name, largest, too_large, tmp_path):
    assert load(name, [largest, 0.5], tmp_path).tolist() == [1, 0.5]
    with pytest.raises(InputError, match=rf": .* {too_large}\b"):
        load(name, [too_large, 0.5], tmp_path)


@pytest.mark.parametrize("name", ["array", "coco", "mediapipe", "npz"])
def test_a_missing_keypoint_may_have_any_score(name, tmp_path):
    assert load(name, [-1], tmp_path, first_at=-1.0).tolist() == [0]


def test_the_confidences_of_ground_truth_are_checked(tmp_path):
    file = tmp_path / "truth.npz"
    np.savez(file, joints=["neck"], joints_2d=[[[50, 50]]] * 2, confidence=[[3.1], [-0.7]])
    with pytest.raises(InputError, match=r"truth\.npz: confidence: .* 3\.1\b"):
        read_source("truth", {"format": "npz", "file": file})
