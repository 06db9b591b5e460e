import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.estimates.per_frame import select_pose_rows
from flowpose.geometry.skeletons import METRO_14, convert_joints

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
def load(arrays, tmp_path):
    """Writes and reads the arrays, with some of them replaced, or left out where None."""

    def run(**changes):
        kept = {name: value for name, value in (arrays | changes).items() if value is not None}
        np.savez(tmp_path / "own.npz", **kept)
        return read("npz", video(F), file=tmp_path / "own.npz")

    return run


def test_names_may_be_bytes(load, arrays):
    assert load(joints=arrays["joints"].astype(bytes)).skeleton.joints == tuple(arrays["joints"])


def test_estimates_are_the_arrays(load, arrays):
    people, detected = load(), [0, 1, 3, 4]
    assert people.frames.tolist() == detected and people.weak_camera is None
    for name in ("joints_3d", "joints_2d", "confidence"):
        np.testing.assert_array_equal(getattr(people, name), arrays[name][detected])
    metro = convert_joints(people.joints_3d, people.skeleton, METRO_14)
    ears = arrays["joints_3d"][detected][:, [-2, -1]]
    np.testing.assert_allclose(metro[:, METRO_14.index["head"]], ears.mean(1))
    assert np.isfinite(metro).all()


def test_the_default_confidence_of_detected_keypoints_is_1(load, arrays):
    pixels = arrays["joints_2d"].copy()
    pixels[4, 3, 0] = np.nan
    people = load(confidence=None, joints_3d=None, joints_2d=pixels)
    expected = np.ones((F - 1, len(arrays["joints"])))
    expected[-1, 3] = 0
    np.testing.assert_array_equal(people.confidence, expected)


@pytest.mark.parametrize("zero", [(0, 0), (-1, -1)])
def test_joints_that_were_not_detected_may_be_zeros(load, arrays, zero):
    """With any confidence, or none given."""
    pixels, confidence = arrays["joints_2d"].copy(), arrays["confidence"].copy()
    pixels[0, 3], pixels[1] = zero, zero
    confidence[4, 5] = 0
    for scores, missing in (None, [[0, 3]]), (confidence, [[0, 3], [2, 5]]):
        people = load(joints_2d=pixels, confidence=scores)
        assert people.frames.tolist() == [0, 3, 4]
        assert np.argwhere(np.isnan(people.keypoints).any(-1)).tolist() == missing


def test_3d_joints_that_were_not_estimated_may_be_zeros(load, arrays):
    world = arrays["joints_3d"].copy()
    world[0, 3], world[2:4] = 0, 0
    people = load(joints_3d=world)
    poses = select_pose_rows(people, people.header)
    assert poses.frames.tolist() == [0, 1, 4]
    assert np.argwhere(np.isnan(poses.joints_3d).any(-1)).tolist() == [[0, 3]]


def test_a_joint_may_be_the_origin_of_all_others(load, arrays):
    world, n = arrays["joints_3d"], list(arrays["joints"]).index("nose")
    people = load(joints_3d=world - world[:, [n]])
    assert people.frames.tolist() == [0, 1, 3, 4]
    assert (people.joints_3d[:, n] == 0).all()


@pytest.mark.parametrize("origin", ["hips", "l_shoulder"])
def test_a_joint_that_is_never_estimated_is_not_the_origin(load, arrays, origin):
    """Zeros in every frame, as of a tool that has no such joint."""
    world, names = arrays["joints_3d"].copy(), list(arrays["joints"])
    ends = ["r_hip", "l_hip"] if origin == "hips" else [origin]
    world -= world[:, [names.index(end) for end in ends]].mean(1, keepdims=True)
    wrist = names.index("l_wrist")
    world[:, wrist] = 0
    people = load(joints_3d=world)
    assert people.frames.tolist() == [0, 1, 3, 4] and np.isnan(people.joints_3d[:, wrist]).all()


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"joints_2d": np.zeros((F, 3, 2))}, r"joints_2d: .*\(frames, 15, 2\)"),
        ({"joints_2d": np.zeros(())}, r"joints_2d: .*\(frames, 15, 2\)"),
        ({"joints_2d": np.full((F, 15, 2), "a")}, "joints_2d: .*<U1"),
        ({"confidence": np.full((F, 15), 50)}, r".*confidence.* 50\b"),
        ({"confidence": np.full((F, 15), np.nan)}, "confidence: .*NaN.*joints_2d"),
        ({"joints_2d": None}, ".*joints_2d"),
        ({"joints": np.array(["nose"] * 15)}, "joints: .*nose, nose"),
        ({"joints": np.arange(15)}, "joints: .*r_ankle, .*, head.* 0, 1, 2"),
    ],
)
def test_errors_name_the_invalid_array(load, changes, message):
    with pytest.raises(InputError, match=f"own.npz: {message}"):
        load(**changes)
