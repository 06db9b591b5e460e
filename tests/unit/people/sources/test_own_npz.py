import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.people.sources.poses import read_npz_detections, read_npz_joints

F = 5
NAMES = [name for name in METRO_14.joints if name not in ("neck", "head")]


@pytest.fixture
def arrays(rng):
    """METRO's joints with ears instead of neck and head; nobody was detected in frame 2."""
    joints = [*NAMES, "nose", "l_ear", "r_ear"]
    world = rng.normal(0, 0.4, (F, len(joints), 3))
    world[2] = np.nan
    return {
        "joints": np.array(joints),
        "joints_2d": 150 * world[..., :2] + 300,
        "joints_3d": world,
        "confidence": rng.uniform(0.1, 1, (F, len(joints))),
    }


@pytest.fixture
def write(arrays, tmp_path):
    """Writes the arrays, with some of them replaced, or left out where None."""

    def run(**changes):
        kept = {name: value for name, value in (arrays | changes).items() if value is not None}
        np.savez(tmp_path / "own.npz", **kept)
        return tmp_path / "own.npz"

    return run


def test_names_may_be_bytes(write, arrays):
    file = write(joints=arrays["joints"].astype(bytes))
    assert read_npz_detections(file).skeleton.joints == tuple(arrays["joints"])


def test_estimates_are_the_arrays(write, arrays):
    detections, joints = read_npz_detections(write()), read_npz_joints(write())
    detected = [0, 1, 3, 4]
    assert joints.frames.tolist() == detected and joints.camera is None
    np.testing.assert_array_equal(joints.points, arrays["joints_3d"][detected])
    np.testing.assert_array_equal(joints.joints_2d, arrays["joints_2d"][detected])
    np.testing.assert_array_equal(detections.confidence[detected], arrays["confidence"][detected])
    assert not detections.detected[2].any()
    for read in (detections, joints):
        assert (read.n_frames, read.numbering, read.image_size) == (F, "video", None)
    metro = convert_joints(joints.points, joints.skeleton, METRO_14)
    ears = arrays["joints_3d"][detected][:, [-2, -1]]
    np.testing.assert_allclose(metro[:, METRO_14.index["head"]], ears.mean(1))
    assert np.isfinite(metro).all()


def test_the_default_confidence_of_detected_keypoints_is_1(write, arrays):
    pixels = arrays["joints_2d"].copy()
    pixels[4, 3, 0] = np.nan
    detections = read_npz_detections(write(confidence=None, joints_3d=None, joints_2d=pixels))
    expected = np.ones((F, len(arrays["joints"])))
    expected[2], expected[4, 3] = 0, 0
    np.testing.assert_array_equal(detections.confidence, expected)


@pytest.mark.parametrize("zero", [(0, 0), (-1, -1)])
def test_joints_that_were_not_detected_may_be_zeros(write, arrays, zero):
    """With any confidence, or none given."""
    pixels, confidence = arrays["joints_2d"].copy(), arrays["confidence"].copy()
    pixels[0, 3], pixels[1] = zero, zero
    confidence[4, 5] = 0
    detected = np.ones((F, len(arrays["joints"])), bool)
    detected[0, 3], detected[1:3] = False, False
    file = write(joints_2d=pixels, confidence=None)
    np.testing.assert_array_equal(read_npz_detections(file).detected, detected)
    detected[4, 5] = False
    file = write(joints_2d=pixels, confidence=confidence)
    np.testing.assert_array_equal(read_npz_detections(file).detected, detected)
    joints = read_npz_joints(file)
    assert joints.frames.tolist() == [0, 3, 4]
    np.testing.assert_array_equal(np.isfinite(joints.joints_2d).all(-1), detected[[0, 3, 4]])


def test_3d_joints_that_were_not_estimated_may_be_zeros(write, arrays):
    world = arrays["joints_3d"].copy()
    world[0, 3], world[2:4] = 0, 0
    joints = read_npz_joints(write(joints_3d=world))
    assert joints.frames.tolist() == [0, 1, 4]
    assert np.argwhere(np.isnan(joints.points).any(-1)).tolist() == [[0, 3]]


def test_a_joint_may_be_the_origin_of_all_others(write, arrays):
    world, n = arrays["joints_3d"], list(arrays["joints"]).index("nose")
    joints = read_npz_joints(write(joints_3d=world - world[:, [n]]))
    assert joints.frames.tolist() == [0, 1, 3, 4]
    assert (joints.points[:, n] == 0).all()


@pytest.mark.parametrize("origin", ["hips", "l_shoulder"])
def test_a_joint_that_is_never_estimated_is_not_the_origin(write, arrays, origin):
    """Zeros in every frame, as of a tool that has no such joint."""
    world, names = arrays["joints_3d"].copy(), list(arrays["joints"])
    ends = ["r_hip", "l_hip"] if origin == "hips" else [origin]
    world -= world[:, [names.index(end) for end in ends]].mean(1, keepdims=True)
    wrist = names.index("l_wrist")
    world[:, wrist] = 0
    joints = read_npz_joints(write(joints_3d=world))
    assert joints.frames.tolist() == [0, 1, 3, 4] and np.isnan(joints.points[:, wrist]).all()


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        (
            {"joints_2d": np.zeros((F, 3, 2))},
            r"joints_2d: expected numbers of shape \(frames, 15, 2\)",
        ),
        (
            {"joints_2d": np.zeros(())},
            r"joints_2d: expected numbers of shape \(frames, 15, 2\), found",
        ),
        ({"joints_2d": np.full((F, 15, 2), "a")}, "joints_2d: expected numbers of shape .* <U1 of"),
        ({"confidence": np.full((F, 15), 50)}, "confidence: expected .* from 0 to 1, found 50"),
        ({"confidence": np.full((F, 15), np.nan)}, "confidence: NaN where joints_2d are known"),
        ({"joints": np.array(["nose"] * 15)}, "joints: duplicate name: nose, nose"),
        ({"joints": np.arange(15)}, "joints: none of r_ankle, .*, head is among 0, 1, 2"),
    ],
)
def test_errors_name_the_invalid_array(write, changes, message):
    with pytest.raises(InputError, match=f"own.npz: {message}"):
        read_npz_joints(write(**changes))
