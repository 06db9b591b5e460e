import json

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.people.sources.metro_dcpose import DCPOSE_17


def person(x=0.0):
    """17 keypoints, of which number j is at (j + 1, 2 j + 1), shifted to the right."""
    return np.array([[j + 1 + x, 2 * j + 1, 0.9] for j in range(17)])


def load(tmp_path, detections):
    info = [
        {"image_path": f"in put/seq.1/{t:08}.jpg", "keypoints": np.asarray(k).tolist()}
        for t, k in detections
    ]
    (tmp_path / "d.json").write_text(json.dumps({"Info": info}))
    return read("dcpose", video(3), file=tmp_path / "d.json")


def test_the_image_path_gives_the_frame_number(tmp_path):
    """A frame may have several or none, and the order of the file is of no importance."""
    people = load(tmp_path, [(2, person(2)), (0, person()), (2, person(200)), (0, person(201))])
    assert people.frames.tolist() == [0, 0, 2, 2]
    np.testing.assert_array_equal(people.joints_2d[:, 9], [[x, 19] for x in (10, 211, 12, 210)])
    assert people.skeleton == DCPOSE_17 and (people.confidence == 0.9).all()


def test_a_joint_at_the_origin_was_not_detected(tmp_path):
    keypoints = person()
    keypoints[9, :2] = 0, 0
    # The paper's code uses keypoints with a score of 0.
    keypoints[10] = 0, 5, 0
    detected = load(tmp_path, [(0, keypoints)]).confidence[0] > 0
    assert (detected[9], detected[10], detected.sum()) == (False, True, 16)


def test_a_file_without_detections_is_refused(tmp_path):
    with pytest.raises(InputError, match=r"d\.json: .*people"):
        load(tmp_path, [])


@pytest.mark.parametrize(
    "text", ["[", "{}", '{"Info": [{"image_path": "a/1.jpg", "keypoints": [[1, 2, 3]]}]}']
)
def test_a_file_that_is_not_a_result_is_named(tmp_path, text):
    (tmp_path / "d.json").write_text(text)
    with pytest.raises(InputError, match=r"d\.json: .*DCPose"):
        read("dcpose", video(3), file=tmp_path / "d.json")
