"""Keypoints that were annotated by hand."""

import numpy as np
import pytest

from flowpose.datasets.joint_labels import read_annotated
from flowpose.errors import InputError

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
        return arrays["joints_2d"], read_annotated(tmp_path / "marked.npz")

    return run


def test_annotations_give_2d_keypoints_and_no_3d_joints(read):
    annotated, labels = read()
    np.testing.assert_array_equal(labels.joints_2d, annotated)
    assert labels.skeleton_2d.joints == NAMES
    assert read(joints=np.array(NAMES).astype(bytes))[1].skeleton_2d.joints == NAMES
    assert labels.joints_3d.shape == (F, 14, 3) and np.isnan(labels.joints_3d).all()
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
        (
            {"joints_2d": np.ones((F, 2, 2))},
            r"joints_2d: expected .* \(frames, 3, 2\), .* \(5, 2, 2\)",
        ),
        ({"joints_2d": np.full((F, 3, 2), "9")}, "joints_2d: expected numbers .*, found <U1"),
        ({"joints_2d": np.full((F, 3, 2), np.nan)}, "joints_2d: all joints are missing"),
        ({"joints_2d": np.full((F, 3, 2), 0.9)}, "fractions of the image.* Multiply x by"),
        (
            {"confidence": np.ones(3)},
            r"confidence: expected numbers of shape \(5, 3\)",
        ),
        ({"joints": np.array(["a", "head", "a"])}, "joints: duplicate name"),
        (
            {"joints": np.array(["a", "b", "c"])},
            "none of r_ankle, .* is among a, b, c",
        ),
    ],
)
def test_errors_name_the_invalid_array(read, changes, message):
    with pytest.raises(InputError, match=message):
        read(**changes)
