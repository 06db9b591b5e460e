import json
from pathlib import Path

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.estimates.sources.files import read_files
from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.settings import EstimateSettings

METRO = Path(__file__).parents[3] / "golden" / "metro_cuda_fixture_results.npz"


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


@pytest.mark.parametrize(
    "empty",
    [{"image_path": "1.jpg", "keypoints": []}, {"image_path": "1.jpg"}, {"keypoints": []}, {}],
)
def test_an_empty_entry_is_a_frame_without_a_detection(tmp_path, empty):
    first, last = ({"image_path": f"{t:08}.jpg", "keypoints": person().tolist()} for t in (0, 2))
    (tmp_path / "d.json").write_text(json.dumps({"Info": [first, empty, last]}))
    assert read("dcpose", video(3), file=tmp_path / "d.json").frames.tolist() == [0, 2]


EVERY_FIFTH = {"first": 1, "step": 5}


def pair_with_metro(tmp_path, names, frames=EVERY_FIFTH, is_named=True, **keys):
    """Read keypoints beside METRO's six records. Returns the video's frame of each entry."""
    entries = [
        {} if name is None else {"image_path": f"{name:08}.jpg", "keypoints": person(n).tolist()}
        for n, name in enumerate(names)
    ]
    for entry in entries * (not is_named):
        entry.pop("image_path", None)
    (tmp_path / "d.json").write_text(json.dumps({"Info": entries}))
    estimator = EstimateSettings(
        pose={"format": "metro", "file": str(METRO), "frames": EVERY_FIFTH},
        keypoints={"format": "dcpose", "file": str(tmp_path / "d.json"), "frames": frames, **keys},
    )
    # The crop around the person is chosen from the keypoints alone.
    people = read_files({"keypoints": estimator.keypoints}, video(32))["keypoints"]
    return people.frames[np.argsort(people.joints_2d[:, 0, 0])].tolist()


@pytest.mark.parametrize("names", [range(6), range(1, 7), range(1, 30, 5), range(100, 160, 10)])
def test_evenly_spaced_entries_are_paired_with_as_many_records_of_metro(tmp_path, names):
    assert pair_with_metro(tmp_path, names) == [1, 6, 11, 16, 21, 26]


@pytest.mark.parametrize("names", [range(10), range(1, 11), range(1, 50, 5)])
@pytest.mark.parametrize("is_named", [True, False])
def test_a_longer_file_is_paired_too_and_ends_with_the_video(tmp_path, names, is_named):
    assert pair_with_metro(tmp_path, names, is_named=is_named) == [1, 6, 11, 16, 21, 26, 31]


def test_a_file_of_all_frames_is_not_taken_for_every_fifth(tmp_path):
    with pytest.raises(InputError, match=r"d\.json: .*32"):
        pair_with_metro(tmp_path, range(32))


def test_entries_without_names_cannot_be_fewer_than_the_records(tmp_path):
    with pytest.raises(InputError, match=r"d\.json: 5 .*image_path.* 6 "):
        pair_with_metro(tmp_path, range(5), is_named=False)


def test_without_names_and_metro_an_entry_is_a_frame(tmp_path):
    entry = {"keypoints": person().tolist()}
    (tmp_path / "d.json").write_text(json.dumps({"Info": [entry, {}, entry]}))
    assert read("dcpose", video(3), file=tmp_path / "d.json").frames.tolist() == [0, 2]


def test_an_empty_entry_keeps_its_position(tmp_path):
    assert pair_with_metro(tmp_path, [1, 2, None, 4, 5, 6]) == [1, 6, 16, 21, 26]


@pytest.mark.parametrize(
    "names",
    [[1, 2, 3, 4, 5], [0, 1, 3, 4, 5, 6], [0, 1, 1, 3, 4, 5], [5, 4, 3, 2, 1, 0]],
    ids=["fewer", "a gap", "two people", "descending"],
)
def test_otherwise_the_names_decide(tmp_path, names):
    # Two people in the same place count as one.
    assert pair_with_metro(tmp_path, names) == [1 + 5 * name for name in dict.fromkeys(names)]


def test_the_names_decide_if_the_user_gives_the_keypoints_frames_of_their_own(tmp_path):
    frames = pair_with_metro(tmp_path, range(6), {"first": 6, "step": 5})
    assert frames == [6, 11, 16, 21, 26, 31]


@pytest.mark.parametrize("names", [range(6), range(1, 7), range(1, 30, 5)])
def test_the_documented_correction_shifts_paired_entries_by_one(tmp_path, names):
    frames = pair_with_metro(tmp_path, names, {"first": 6, "step": 5}, metro=str(METRO))
    assert frames == [6, 11, 16, 21, 26, 31]
