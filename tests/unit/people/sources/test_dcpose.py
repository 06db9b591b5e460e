import json

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.people.sources.paper import DCPOSE_17, read_dcpose


def person(x=0.0):
    """17 keypoints, of which number j is at (j + 1, 2 j + 1), shifted to the right."""
    return np.array([[j + 1 + x, 2 * j + 1, 0.9] for j in range(17)])


def read(tmp_path, detections):
    info = [
        {"image_path": f"in put/seq.1/{t:08}.jpg", "keypoints": np.asarray(k).tolist()}
        for t, k in detections
    ]
    (tmp_path / "d.json").write_text(json.dumps({"Info": info}))
    return read_dcpose(tmp_path / "d.json")


def test_the_image_path_gives_the_frame_number(tmp_path):
    """A frame may have several or none, and the order of the file is of no importance."""
    detections = read(tmp_path, [(2, person(20)), (0, person()), (2, person(50))])
    assert (detections.frames.tolist(), detections.numbering, detections.n_frames) == (
        [2, 0, 2],
        "either",
        None,
    )
    np.testing.assert_array_equal(detections.points[:, 9], [[30, 19], [10, 19], [60, 19]])
    assert detections.skeleton == DCPOSE_17 and (detections.confidence == 0.9).all()


def test_a_key_says_which_frames_the_file_has(tmp_path):
    read(tmp_path, [(0, person())])
    assert read_dcpose(tmp_path / "d.json", "video").numbering == "video"
    with pytest.raises(InputError, match="numbering: expected video or used, found 'all'"):
        read_dcpose(tmp_path / "d.json", "all")


def test_a_joint_at_the_origin_was_not_detected(tmp_path):
    keypoints = person()
    keypoints[9, :2] = 0, 0
    # The paper's code uses keypoints with a score of 0.
    keypoints[10] = 0, 5, 0
    detections = read(tmp_path, [(0, keypoints)])
    detected = detections.detected[0] & (detections.confidence[0] > 0)
    assert (detected[9], detected[10], detected.sum()) == (False, True, 16)


def test_a_file_without_detections_has_no_rows(tmp_path):
    detections = read(tmp_path, [])
    assert detections.points.shape == (0, 17, 2) and detections.confidence.shape == (0, 17)


@pytest.mark.parametrize(
    "text", ["[", "{}", '{"Info": [{"image_path": "a/1.jpg", "keypoints": [[1, 2, 3]]}]}']
)
def test_a_file_that_is_not_a_result_is_named(tmp_path, text):
    (tmp_path / "d.json").write_text(text)
    with pytest.raises(InputError, match=r"d\.json: not a DCPose result file"):
        read_dcpose(tmp_path / "d.json")
