"""The two label files: ours equal VideoPose3D's, and other forms are recognised."""

import numpy as np
import pytest
from human36m_files import ACTIONS, GOLDEN, POSITIONS, save
from malicious_pickle import Command

from flowpose.errors import InputError
from flowpose.io.pickles import read_pickled
from flowpose.labels.datasets.h36m_labels import (
    _read_labels_2d,
    _read_labels_3d,
    infer_coordinate_frame,
)
from flowpose.labels.datasets.h36m_names import CAMERAS
from flowpose.labels.datasets.h36m_raw import write_labels

WALKING = POSITIONS["S9"]["Walking"]
CAMERA = CAMERAS[3]
WALKING_IN_CAMERA = GOLDEN["cam3d_32/S9/Walking/3"]


def write(folder, positions):
    write_labels(folder / "3d.npz", folder / "2d.npz", positions)


def test_3d_labels_are_those_of_videopose3d(tmp_path):
    write(tmp_path, POSITIONS)
    written = np.load(tmp_path / "3d.npz", allow_pickle=True)["positions_3d"].item()
    assert list(written) == ["S9", "S11"] and sorted(written["S9"]) == sorted(ACTIONS)
    for subject, actions in written.items():
        for action, joints in actions.items():
            assert joints.dtype == np.float32
            np.testing.assert_array_equal(joints, GOLDEN[f"pos3d/{subject}/{action}"])


def test_2d_labels_are_those_of_videopose3d(tmp_path):
    write(tmp_path, POSITIONS)
    file = np.load(tmp_path / "2d.npz", allow_pickle=True)
    assert file["metadata"].item() == {
        "num_joints": 17,
        "keypoints_symmetry": [[4, 5, 6, 11, 12, 13], [1, 2, 3, 14, 15, 16]],
    }
    labels = file["positions_2d"].item()
    assert list(labels) == ["S9", "S11"] and sorted(labels["S9"]) == sorted(ACTIONS)
    for subject, actions in labels.items():
        for action, views in actions.items():
            assert isinstance(views, list) and len(views) == 4
            for i, view in enumerate(views):
                assert view.dtype == np.float32 and view.shape == (9, 17, 2)
                golden = GOLDEN[f"pos2d/{subject}/{action}/{i}"]
                np.testing.assert_allclose(view, golden, atol=1e-3)


def test_a_failure_leaves_the_old_file(tmp_path, monkeypatch):
    def fail_halfway(stream, **_):
        stream.write(b"half")
        raise OSError("broken")

    write(tmp_path, POSITIONS)
    before = (tmp_path / "3d.npz").read_bytes()
    monkeypatch.setattr(np, "savez_compressed", fail_halfway)
    with pytest.raises(OSError, match="broken"):
        write(tmp_path, POSITIONS)
    assert (tmp_path / "3d.npz").read_bytes() == before
    assert sorted(path.name for path in tmp_path.iterdir()) == ["2d.npz", "3d.npz"]


def test_the_action_that_videopose3d_omits_is_kept(tmp_path):
    one = {"Directions": WALKING, "Walking": WALKING}
    write(tmp_path, {"S9": one, "S11": one})
    kept = read_pickled(tmp_path / "3d.npz", "positions_3d")
    assert {subject: sorted(actions) for subject, actions in kept.items()} == {
        "S9": ["Directions", "Walking"],
        "S11": ["Directions", "Walking"],
    }


def test_labels_in_world_coordinates_are_recognised(tmp_path):
    path = save(tmp_path / "3d.npz", positions_3d=POSITIONS)
    joints, frame = _read_labels_3d(path, "S9", "Walking", CAMERA)
    np.testing.assert_array_equal(joints, WALKING)
    assert frame == "world"


def test_labels_in_camera_coordinates_are_recognised(tmp_path):
    keys = {f"Walking.{name}": GOLDEN[f"cam3d_32/S9/Walking/{i}"] for i, name in enumerate(CAMERAS)}
    path = save(tmp_path / "3d.npz", positions_3d={"S9": keys})
    for i, name in enumerate(CAMERAS):
        joints, frame = _read_labels_3d(path, "S9", "Walking", name)
        np.testing.assert_array_equal(joints, GOLDEN[f"cam3d_32/S9/Walking/{i}"])
        assert frame == "camera"


@pytest.mark.parametrize("key", ["TakingPhoto 1", f"TakingPhoto 1.{CAMERA}"])
def test_labels_under_the_videos_name_are_found(tmp_path, key):
    joints = WALKING_IN_CAMERA if "." in key else WALKING
    path = save(tmp_path / "3d.npz", positions_3d={"S9": {key: joints}})
    np.testing.assert_array_equal(_read_labels_3d(path, "S9", "Photo 1", CAMERA)[0], joints)


@pytest.mark.parametrize(
    ("key", "joints", "message"),
    [
        ("Walking", WALKING_IN_CAMERA, "world.*camera"),
        (f"Walking.{CAMERA}", WALKING, "camera.*world"),
        ("Walking", WALKING - WALKING[:, :1], "relative"),
        ("Walking", 1000 * WALKING, "1.51e.03 m"),
        ("Walking", WALKING + np.float32([0, 0, 20]), r"\(.*, 20.9\)"),
        ("Walking", np.full_like(WALKING, np.nan), r"joints.*missing"),
        ("Walking", WALKING[:, :17], r"\(frames, 32, 3\).*float32.*\(9, 17, 3"),
        ("Walking", "a word", "'a word'"),
    ],
)
def test_labels_that_contradict_their_key_are_refused(tmp_path, key, joints, message):
    path = save(tmp_path / "3d.npz", positions_3d={"S9": {key: joints}})
    with pytest.raises(InputError, match=rf"3d.npz: S9 {key}: .*{message}"):
        _read_labels_3d(path, "S9", "Walking", CAMERA)


def test_missing_labels_are_named(tmp_path):
    path = save(tmp_path / "3d.npz", positions_3d=POSITIONS)
    with pytest.raises(InputError, match=r"3d.npz: .*\bS1\b.*S9, S11"):
        _read_labels_3d(path, "S1", "Walking", CAMERA)
    with pytest.raises(InputError, match=r"3d.npz: .*S9 Posing.*Eating 1, Walk"):
        _read_labels_3d(path, "S9", "Posing", CAMERA)
    with pytest.raises(InputError, match=r"3d.npz: .*S11 Directions.*damaged"):
        _read_labels_3d(path, "S11", "Directions", CAMERA)
    mono = save(tmp_path / "mono.npz", positions_3d={"S9": {"Walking.54138969": WALKING_IN_CAMERA}})
    with pytest.raises(InputError, match=r"mono.npz: .*S9 Walking.60457274.*Walking.54138969"):
        _read_labels_3d(mono, "S9", "Walking", CAMERA)
    with pytest.raises(InputError, match=r"3d.npz: .*positions_2d.*positions_3d"):
        _read_labels_2d(path, "S9", "Walking")


@pytest.mark.parametrize("content", [7, {"S9": [WALKING]}])
def test_a_file_of_something_else_is_named(tmp_path, content):
    path = save(tmp_path / "3d.npz", positions_3d=0)
    wrapped = np.empty((), object)
    wrapped[()] = content
    np.savez(path, positions_3d=wrapped)
    with pytest.raises(InputError, match=r"3d.npz: positions_3d: "):
        _read_labels_3d(path, "S9", "Walking", CAMERA)


VIEWS = [GOLDEN[f"pos2d/S9/Walking/{i}"] for i in range(4)]


@pytest.mark.parametrize(
    ("views", "message"),
    [
        (VIEWS[:3], r"\b4\b.*54138969.*\b3\b"),
        (VIEWS[0][0, 0, 0], r"\b4\b.*54138969.*\b0\b"),
        ([view[:, :14] for view in VIEWS], r"\b17\b.*\b32\b.*\b14\b"),
        ([*VIEWS[:3], WALKING], r"camera 60457274: .*\(frames, 17, 2\).*32, 3"),
        ([*VIEWS[:3], [[1, 2], [3]]], r"camera 60457274: .*\[\[1"),
        ([1, 2, 3, 4], r"\b17\b.*\b32\b.*\b0\b"),
    ],
)
def test_2d_labels_of_other_cameras_or_joints_are_refused(tmp_path, views, message):
    wrapped = {"S9": {"Walking": views}}
    path = save(tmp_path / "2d.npz", positions_2d=wrapped)
    with pytest.raises(InputError, match=rf"2d.npz: S9 Walking.*{message}"):
        _read_labels_2d(path, "S9", "Walking")


@pytest.mark.parametrize("container", ["action", "array"])
def test_malicious_pickles_are_refused_and_nothing_runs(tmp_path, container):
    command = Command(tmp_path / "ran")
    payload = np.array([command], object) if container == "array" else command
    path = save(tmp_path / "3d.npz", positions_3d={"S9": {"Walking": payload}})
    with pytest.raises(InputError, match=r"3d.npz: .*\w+\.system"):
        _read_labels_3d(path, "S9", "Walking", CAMERA)
    assert not (tmp_path / "ran").exists()


def test_a_flipped_byte_is_noticed(tmp_path, rng):
    write(tmp_path, POSITIONS)
    content = (tmp_path / "3d.npz").read_bytes()
    for offset in rng.integers(100, len(content) - 200, 40):
        damaged = bytearray(content)
        damaged[offset] ^= 1 << rng.integers(8)
        (tmp_path / "bad.npz").write_bytes(damaged)
        with pytest.raises(InputError, match=r"bad.npz: "):
            read_pickled(tmp_path / "bad.npz", "positions_3d")


def test_a_truncated_file_is_named(tmp_path):
    write(tmp_path, POSITIONS)
    content = (tmp_path / "3d.npz").read_bytes()
    (tmp_path / "3d.npz").write_bytes(content[: len(content) // 2])
    with pytest.raises(InputError, match=r"3d.npz: "):
        _read_labels_3d(tmp_path / "3d.npz", "S9", "Walking", CAMERA)


def test_world_coordinates_are_recognised_for_a_seated_or_partly_labelled_person():
    sitting = WALKING - np.float32([0, 0, 0.75])
    assert infer_coordinate_frame(sitting, "here") == "world"
    sitting[1:] = np.nan
    sitting[0, 20] = np.nan
    assert infer_coordinate_frame(sitting, "here") == "world"
