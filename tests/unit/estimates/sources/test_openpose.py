import json

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.estimates.sources.keypoints import BODY_25, HALPE_26, OPENPOSE_18
from flowpose.geometry.skeletons import METRO_14, find_sources


def person(n=25, shift=0.0):
    """Joint number j is at (10 j + shift, 5 j + 1), with a confidence that rises with j."""
    j = np.arange(n)
    return np.column_stack([10 * j + shift, 5 * j + 1, (j + 1) / n])


def write(folder, frame, *people, name="walk_{:012}_keypoints.json"):
    """A frame as `--write_json` has it."""
    flat = [{"person_id": [-1], "pose_keypoints_2d": p.ravel().tolist()} for p in people]
    (folder / name.format(frame)).write_text(json.dumps({"version": 1.3, "people": flat}))


def load(folder, n_frames=2):
    return read("openpose", video(n_frames), folder=folder)


def test_a_row_is_a_person_of_a_frame(tmp_path):
    write(tmp_path, 0, person(), person(shift=351))
    write(tmp_path, 1)
    write(tmp_path, 2, person(shift=3), person(shift=350))
    write(tmp_path, 3)
    people = load(tmp_path, 4)
    assert people.frames.tolist() == [0, 0, 2, 2] and people.skeleton == BODY_25
    np.testing.assert_allclose(people.joints_2d[:, 7], [[x, 36] for x in (70, 421, 73, 420)])
    np.testing.assert_allclose(people.confidence[1], person()[:, 2])


@pytest.mark.parametrize(
    ("skeleton", "joints"),
    [
        (BODY_25, [11, 10, 9, 12, 13, 14, 4, 3, 2, 5, 6, 7, 1, None]),
        (OPENPOSE_18, [10, 9, 8, 11, 12, 13, 4, 3, 2, 5, 6, 7, 1, None]),
        (HALPE_26, [16, 14, 12, 11, 13, 15, 10, 8, 6, 5, 7, 9, 18, 17]),
    ],
)
def test_metro_joints_come_from_the_published_indices(tmp_path, skeleton, joints):
    write(tmp_path, 0, person(len(skeleton)))
    assert load(tmp_path).skeleton == skeleton
    expected = tuple(() if joint is None else (joint,) for joint in joints)
    assert find_sources(skeleton, METRO_14) == expected


def test_a_joint_that_is_zero_or_nan_has_confidence_0(tmp_path):
    """Zeros are OpenPose's own; a person of NaN is what Pose2Sim writes for a frame that failed."""
    keypoints = person()
    keypoints[4] = 0
    keypoints[7, 0] = np.nan
    write(tmp_path, 0, keypoints)
    write(tmp_path, 1, np.full((26, 3), np.nan))
    write(tmp_path, 2, np.array(np.nan))
    (confidence,) = load(tmp_path, 3).confidence
    assert np.flatnonzero(confidence == 0).tolist() == [4, 7]


def test_a_folder_of_two_videos_is_refused_and_hidden_files_do_not_count(tmp_path):
    write(tmp_path, 1, person())
    (tmp_path / "._walk_000000000001_keypoints.json").write_bytes(b"of a Mac")
    assert len(load(tmp_path, 2).frames) == 1
    write(tmp_path, 1, person(), name="run_{:012}_keypoints.json")
    with pytest.raises(InputError, match=f"{tmp_path}: "):
        load(tmp_path, 2)


@pytest.mark.parametrize("scale", [1, 2])
def test_normalized_coordinates_are_refused(tmp_path, scale):
    """These come from `--keypoint_scale` 3 and 4."""
    keypoints = person()
    keypoints[:, :2] = scale * keypoints[:, :2] / 250 - (scale - 1)
    write(tmp_path, 0, keypoints)
    with pytest.raises(InputError, match=r"-1 to 1.*--keypoint_scale 0"):
        load(tmp_path)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "OpenPose.*JSONDecodeError"),
        ('{"persons": []}', "OpenPose.*KeyError"),
        ('{"people": [{"pose_keypoints_2d": [1, 2]}]}', "OpenPose.*ValueError"),
        ('{"people": [{"pose_keypoints_2d": [1, 2, 3]}]}', r"25, 18, 17, 26, 133\D+1\b"),
    ],
)
def test_a_file_of_another_form_is_named(tmp_path, text, message):
    write(tmp_path, 0, person())
    (tmp_path / "walk_000000000001_keypoints.json").write_text(text)
    with pytest.raises(InputError, match=f"walk_000000000001_keypoints.json: .*{message}"):
        load(tmp_path)


def test_folders_without_what_is_needed_are_refused(tmp_path):
    with pytest.raises(InputError, match=r"json: .*folder"):
        load(tmp_path / "json")
    (tmp_path / "walk.txt").write_text("{}")
    with pytest.raises(InputError, match=r"\*_keypoints\.json.*\*\.json"):
        load(tmp_path)
    write(tmp_path, 0)
    with pytest.raises(InputError, match=rf"{tmp_path}: \D*1 file"):
        load(tmp_path)
    write(tmp_path, 1, person(25), person(18))
    with pytest.raises(InputError, match=rf"{tmp_path}: \D*18, 25\b"):
        load(tmp_path)
