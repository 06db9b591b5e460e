"""A user's own labels, in 2D and in 3D."""

import given_people
import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.formats import read_source
from flowpose.geometry.skeletons import METRO_14
from flowpose.labels.datasets.joint_labels import read_npz_labels

F = 5
NAMES = ("l_wrist", "watch", "head")


@pytest.fixture
def read(tmp_path, rng):
    """Reads a file of annotations, with some of its arrays replaced, or left out where None."""
    arrays = {"joints": np.array(NAMES), "joints_2d": rng.uniform(0, 300, (F, 3, 2))}
    arrays["joints_2d"][2, 1] = np.nan

    def run(**changes):
        kept = {name: value for name, value in (arrays | changes).items() if value is not None}
        np.savez(tmp_path / "marked.npz", **kept)
        return arrays["joints_2d"], read_npz_labels(tmp_path / "marked.npz")

    return run


def test_annotations_give_2d_keypoints_and_no_3d_joints(read):
    annotated, labels = read()
    np.testing.assert_array_equal(labels.joints_2d, annotated)
    assert labels.skeleton_2d.joints == NAMES
    assert read(joints=np.array(NAMES).astype(bytes))[1].skeleton_2d.joints == NAMES
    assert np.isnan(labels.joints_3d).all()
    # Annotations that end early belong to another video.
    assert not labels.may_end_early


def test_keypoints_with_confidence_0_are_not_annotated(read):
    confidence = np.ones((F, 3))
    confidence[1, 2], confidence[3, 0] = 0, np.nan
    annotated, labels = read(confidence=confidence)
    expected = np.where(confidence[..., None] > 0, annotated, np.nan)
    np.testing.assert_array_equal(labels.joints_2d, expected)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"joints_2d": np.ones((F, 2, 2))}, r"joints_2d: .*\(frames, 3, 2\).*\(5, 2, 2\)"),
        ({"joints_2d": np.full((F, 3, 2), "9")}, "joints_2d: .*<U1"),
        ({"joints_2d": np.full((F, 3, 2), np.nan)}, "joints_2d: .*missing"),
        ({"joints_2d": np.full((F, 3, 2), 0.9)}, "joints_2d: .*fractions"),
        ({"confidence": np.ones(3)}, r"confidence: .*\(5, 3\)"),
        ({"joints": np.array(["a", "head", "HEAD"])}, "joints: .*head, HEAD"),
        ({"joints": np.array(["a", "b", "c"])}, "joints: .*r_ankle.*a, b, c"),
    ],
)
def test_errors_name_the_invalid_array(read, changes, message):
    with pytest.raises(InputError, match=message):
        read(**changes)


@pytest.fixture
def in_3d(body):
    """A person who walks past the camera, in m and in px."""
    joints = body + [0, 0, 4] + np.linspace(-1, 1, F)[:, None, None] * [1, 0, 0.3]
    pixels = 1000 * joints[..., :2] / joints[..., 2:] + 500
    return {"joints": METRO_14.joints, "joints_3d": joints, "joints_2d": pixels}


def test_the_file_of_an_estimate_can_be_the_truth(in_3d, tmp_path):
    confidence = np.ones((F, 14))
    confidence[1, 6] = 0
    np.savez(tmp_path / "a.npz", **in_3d, confidence=confidence)
    labels = read_source("truth", {"format": "npz", "file": tmp_path / "a.npz"})
    for array in ("joints_3d", "joints_2d"):
        in_3d[array][1, 6] = np.nan
        np.testing.assert_array_equal(getattr(labels, array), in_3d[array])


def test_labels_in_3d_need_none_in_2d(read, in_3d):
    _, labels = read(**in_3d | {"joints_2d": None})
    np.testing.assert_array_equal(labels.joints_3d, in_3d["joints_3d"])
    assert np.isnan(labels.joints_2d).all() and "joints_2d" in labels.remarks[0]


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda joints: joints - joints[:, :1].mean(0) - [0, 0, 0.2], "joints_3d: .*behind"),
        (lambda joints: joints * [-1, -1, 1], "joints_3d: .*joints_2d"),
        (lambda joints: joints[..., [0, 2, 1]] * [1, 1, -1] + [0, -4, 2], "joints_3d: .*joints_2d"),
        (
            lambda joints: np.where(np.arange(14)[:, None] == 2, np.nan, joints),
            "joints_3d: .*r_hip",
        ),
        (lambda joints: joints[1:], r"joints_2d: .*\(4, 14, 2\)"),
    ],
    ids=["from the floor", "y up", "z up", "no hip", "other frames"],
)
def test_labels_in_other_coordinates_are_refused(read, in_3d, change, message):
    with pytest.raises(InputError, match=message):
        read(**in_3d | {"joints_3d": change(in_3d["joints_3d"])})


@pytest.mark.parametrize(
    "reader",
    [read_npz_labels, lambda file: given_people.read("npz", given_people.video(F), file=file)],
)
def test_no_array_is_ignored_in_silence(in_3d, tmp_path, caplog, reader):
    np.savez(tmp_path / "a.npz", **in_3d, visibility=np.ones((F, 14)))
    reader(tmp_path / "a.npz")
    assert "a.npz: " in caplog.text and "visibility" in caplog.text
