"""The labels of 3DPW, and the tracks that they select."""

import pickle
from types import SimpleNamespace

import mini_3dpw as mini
import numpy as np
import pytest
from far_poses import UNSCALED
from given_people import video
from scipy.spatial.transform import Rotation

from flowpose.errors import InputError
from flowpose.estimates.sources.conversion import make_rows
from flowpose.estimates.sources.threedpw_tracks import select_labelled_rows
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.geometry.skeletons import METRO_14, MIRRORED
from flowpose.io.storage.truth_file import read_truth, write_truth
from flowpose.labels.datasets.threedpw import read_3dpw_labels, read_recording
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import CameraEstimate, Keypoints, Pose

PEOPLE = [mini.make_joints(60, 12), mini.make_joints(300, 10)]
VALID = np.isin(range(mini.N_FRAMES), mini.INVALID, invert=True)


def project(joints):
    return ((joints / joints[..., 2:]) @ mini.INTRINSICS.T)[..., :2]


@pytest.fixture
def write(tmp_path):
    """Writes the labels, with some keys replaced, or left out where None."""

    def run(**changes):
        labels = mini.make_labels("walk", PEOPLE) | changes
        kept = {key: value for key, value in labels.items() if value is not None}
        mini.write_pickle(tmp_path / "walk.pkl", kept)
        return tmp_path / "walk.pkl"

    return run


@pytest.mark.parametrize("person_id", [0, 1])
def test_joints_are_in_the_camera_of_their_frame_where_that_is_valid(write, person_id):
    labels = read_3dpw_labels(write(), person_id)
    np.testing.assert_allclose(labels.joints_3d[VALID], PEOPLE[person_id][VALID], atol=1e-9)
    np.testing.assert_allclose(labels.joints_2d[VALID], project(PEOPLE[person_id])[VALID])
    assert np.isnan(labels.joints_3d[~VALID]).all() and np.isnan(labels.joints_2d[~VALID]).all()


def test_a_copy_that_python_3_has_written_is_the_same(write, tmp_path):
    (tmp_path / "copy.pkl").write_bytes(pickle.dumps(mini.make_labels("walk", PEOPLE)))
    copy, original = read_recording(tmp_path / "copy.pkl"), read_recording(write())
    np.testing.assert_array_equal(copy.joints_3d, original.joints_3d)
    assert copy.intrinsics == original.intrinsics == (300, 301, 240, 120)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"cam_poses": None, "poses2d": None}, ".*poses2d, cam_poses"),
        ({"poses2d": [np.zeros((40, 18, 3))] * 2}, r"poses2d: .*\(2, 40, 3"),
        ({"campose_valid": [np.ones(40), np.ones(39)]}, "campose_valid: "),
        ({"cam_intrinsics": np.eye(3)}, "cam_intrinsics: .*fx"),
        ({"texture_maps": SimpleNamespace}, ".*types.SimpleNamespace"),
    ],
)
def test_errors_name_the_file_and_the_key(write, changes, message):
    with pytest.raises(InputError, match=f"walk.pkl: {message}"):
        read_recording(write(**changes))


def test_a_person_who_is_not_labelled_is_named(write):
    with pytest.raises(InputError, match=r"walk.pkl: .*person_id 2\b.*\b2\b"):
        read_3dpw_labels(write(), 2)


def select(file, person_id, *tracks):
    """Select among tracks, each with its frames and joints. Returns frames and track numbers."""
    frames = np.concatenate([frames for frames, _ in tracks])
    numbers = np.concatenate([[n + 1] * len(frames) for n, (frames, _) in enumerate(tracks)])
    joints = np.concatenate([joints[frames] for frames, joints in tracks])
    people = make_rows("people.h5", video(40), frames, METRO_14, joints_2d=joints)
    people.numbers[:] = numbers[np.argsort(frames, kind="stable")]
    rows = select_labelled_rows(people, read_recording(file), person_id)
    return people.frames[rows].tolist(), people.numbers[rows].tolist()


def test_the_tracks_of_a_person_who_was_hidden_are_joined(write):
    first, second = map(project, PEOPLE)
    tracks = [(np.arange(40), first + [120, 0]), (np.arange(40), second[:, MIRRORED])]
    tracks += [(np.arange(15), first + 3), (np.arange(20, 40), first - 3)]
    assert select(write(), 0, *tracks) == ([*range(15), *range(20, 40)], [3] * 15 + [4] * 20)
    assert select(write(), 1, *tracks) == (list(range(40)), [2] * 40)
    assert select(write(), 1, tracks[0]) == ([], [])


def test_a_track_that_changes_its_person_is_cut(write):
    first, second = map(project, PEOPLE)
    track = np.arange(40), np.concatenate([first[:20], second[20:]])
    assert select(write(), 0, track)[0] == list(range(20))
    assert select(write(), 1, track)[0] == list(range(20, 40))


def test_single_bad_estimates_stay_in_the_track(write):
    """Otherwise the labels would improve the scores."""
    joints = project(PEOPLE[0])
    joints[[12, 25, 26]] += 80
    assert select(write(), 0, (np.arange(40), joints))[0] == list(range(40))


def test_without_detections_the_projected_labels_select_the_track(write):
    file = write(poses2d=[np.zeros((40, 3, 18))] * 2)
    tracks = [(np.arange(40), project(joints)) for joints in PEOPLE]
    assert select(file, 1, *tracks) == (list(range(40)), [2] * 40)


def test_a_refined_pose_is_scored_in_the_camera_of_each_frame(provenance, tmp_path):
    joints, pixels = PEOPLE[0], project(PEOPLE[0])
    root = joints[:, 2]
    initial = Pose(joints - root[:, None], root, pixels)
    rotation = Rotation.from_euler("y", np.linspace(0, 1, 40)[:, None]).as_matrix()
    refined = initial.in_first_camera(CameraEstimate(rotation))
    truth = GroundTruth(joints, pixels, METRO_14.joints, np.arange(40) / 30)
    write_truth(tmp_path / "truth.h5", truth, provenance)
    truth, keypoints = read_truth(tmp_path / "truth.h5"), Keypoints(pixels, np.ones((40, 14)))
    scores = score_pose(refined, initial, truth, keypoints, UNSCALED).metrics
    for name in ("mpjpe_mm", "path_mm"):
        assert scores[name].mean() < 1e-6
