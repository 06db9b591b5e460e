"""The files of poses, keypoints and truth."""

from dataclasses import fields, is_dataclass, replace

import h5py
import numpy as np
import pyfive
import pytest
from pose_files import HEADER

from flowpose._utils.rounding import round_joints
from flowpose.errors import InputError
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.storage.hdf5 import (
    add_joints,
    append,
    create,
    open_file,
    read,
    read_stream,
    read_text_attribute,
)
from flowpose.io.storage.pose_file import (
    read_keypoints,
    read_pose,
    write_initial_estimate,
    write_pose,
)
from flowpose.io.storage.truth_file import read_truth, write_truth
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import (
    EstimateTraits,
    Keypoints,
    PaperVariables,
    Pose,
    Repairs,
)


@pytest.fixture
def refined(walk, rng):
    """A pose with everything that a file can have."""
    crop = SquareCrop(rng.uniform(1, 2, 6), rng.uniform(0, 500, (6, 2)), 256)
    pose = Pose(
        walk,
        rng.uniform(1, 5, (6, 3)),
        rng.uniform(0, 99, (6, 14, 2)),
        missing=(0, 5),
        fused_2d=rng.uniform(0, 99, (6, 14, 2)),
        traits=EstimateTraits(in_crop_camera=True, needs_lifting=True, bad_frames=(2,)),
        paper=PaperVariables(
            WeakCamera(rng.uniform(0.5, 1, (6, 3)), crop), rng.uniform(0, 99, (6, 15, 3))
        ),
    )
    repairs = Repairs(*(rng.uniform(size=(6, n)) < 0.5 for n in (3, 3, 14, 14)), np.arange(6) > 3)
    return replace(pose, repairs=repairs, loss=np.arange(9.0))


def assert_same(actual, expected):
    """Compare two objects field by field."""
    for field in fields(expected):
        one, other = getattr(actual, field.name), getattr(expected, field.name)
        if is_dataclass(other):
            assert_same(one, other)
        else:
            np.testing.assert_array_equal(one, other, err_msg=field.name)


def test_a_pose_survives_a_round_trip(tmp_path, provenance, refined):
    write_pose(tmp_path / "pose.h5", refined, provenance)
    assert_same(read_pose(tmp_path / "pose.h5").in_estimator_axes(), replace(refined, loss=None))
    assert_same(read_pose(tmp_path / "pose.h5").repairs, refined.repairs)
    with h5py.File(tmp_path / "pose.h5") as h5:
        np.testing.assert_array_equal(h5["loss"], np.arange(9))
        assert read_text_attribute(h5["joints_3d"], "joints").split() == list(METRO_14.joints)
        assert read_text_attribute(h5["joints_3d"], "unit") == "m"


def test_a_changed_pose_does_not_keep_the_loss_of_the_refinement(tmp_path, provenance, refined):
    write_pose(tmp_path / "pose_1.h5", refined, provenance)
    joints, camera = 2 * refined.joints_3d, PinholeCamera.from_header(HEADER)
    for pose in (
        replace(read_pose(tmp_path / "pose_1.h5"), joints_3d=joints),
        refined.with_joints(joints, refined.root_translation, camera),
    ):
        write_pose(tmp_path / "pose_2.h5", pose, provenance)
        with h5py.File(tmp_path / "pose_2.h5") as h5:
            assert "loss" not in h5


def test_optional_fields_of_a_pose_may_be_missing(tmp_path, provenance, refined):
    minimal = Pose(refined.joints_3d, refined.root_translation, refined.joints_2d)
    write_pose(tmp_path / "pose.h5", minimal, provenance)
    assert_same(read_pose(tmp_path / "pose.h5"), minimal)
    assert read_pose(tmp_path / "pose.h5").repairs is None


def test_a_reader_of_the_format_of_hdf5_1_8_reads_all(tmp_path, provenance, refined):
    """As MATLAB before R2021b, pyfive and jsfive: they know no later one."""
    path = tmp_path / "pose.h5"
    many_inputs = {f"openpose/walk_{k:012}_keypoints.json": 64 * "0" for k in range(700)}
    write_pose(path, refined, replace(provenance, inputs=many_inputs))
    assert path.read_bytes()[8] == 2, "version of the superblock"
    with h5py.File(path) as h5, pyfive.File(path) as other:
        assert len(h5.attrs["inputs"]) > 2**16
        assert {*other} == {*h5} and len(other) >= 6
        for item, expected in ((other, h5), *((other[name], h5[name]) for name in h5)):
            np.testing.assert_equal(dict(item.attrs), dict(expected.attrs))
        for name in {*h5, *(f"crop_axes/{name}" for name in h5["crop_axes"])} - {"crop_axes"}:
            np.testing.assert_array_equal(other[name][()], h5[name][()])


def test_a_pose_of_another_shape_is_refused(tmp_path, provenance, refined):
    path = tmp_path / "pose.h5"
    write_pose(path, replace(refined, traits=EstimateTraits()), provenance)
    with h5py.File(path, "r+") as h5:
        origin = h5["root_translation"][:5]
        del h5["root_translation"]
        h5["root_translation"] = origin
    with pytest.raises(InputError, match=r"pose.h5: root_translation: .*\(T 3\).*\(5, 3\)"):
        read_pose(path)


def test_keypoints_survive_a_round_trip(tmp_path, provenance, refined, rng):
    keypoints = Keypoints(rng.uniform(0, 99, (6, 14, 2)), rng.uniform(size=(6, 14)))
    keypoints.joints_2d[2, 3] = np.nan
    estimate = InitialEstimate(HEADER, refined, keypoints)
    write_initial_estimate(tmp_path / "pose.h5", tmp_path / "keypoints.h5", estimate, provenance)
    loaded = read_keypoints(tmp_path / "keypoints.h5")
    np.testing.assert_array_equal(loaded.joints_2d, keypoints.joints_2d)
    np.testing.assert_array_equal(loaded.confidence, keypoints.confidence)


def test_only_valid_keypoints_have_weight():
    keypoints = Keypoints(np.zeros((1, 14, 2)), np.full((1, 14), 0.7))
    keypoints.confidence[0, :2] = 0, 0.01
    keypoints.joints_2d[0, 5, 1] = np.nan
    assert np.flatnonzero(keypoints.weights()[0] != 1).tolist() == [0, 5]
    assert (keypoints.weights()[0, [0, 5]] == 0).all()


def test_truth_survives_a_round_trip_with_validity_masks(tmp_path, provenance, walk, rng):
    truth = GroundTruth(
        walk, rng.uniform(0, 99, (6, 3, 2)), ("nose", "l_hip", "r_hip"), np.arange(6) / 12.5
    )
    truth.joints_3d[1, 2], truth.joints_2d[3, 0] = np.nan, np.nan
    write_truth(tmp_path / "truth.h5", truth, provenance)
    loaded = read_truth(tmp_path / "truth.h5")
    np.testing.assert_array_equal(loaded.joints_3d, truth.joints_3d)
    np.testing.assert_array_equal(loaded.joints_2d, truth.joints_2d)
    np.testing.assert_array_equal(loaded.time, truth.time)
    assert loaded.names_2d == truth.names_2d
    with h5py.File(tmp_path / "truth.h5") as h5:
        assert np.argwhere(~h5["valid_joints_3d"][()]).tolist() == [[1, 2]]
        assert np.argwhere(~h5["valid_joints_2d"][()]).tolist() == [[3, 0]]


@pytest.mark.parametrize("dtype", ["uint8", "int16", "float32"])
def test_appended_frames_can_be_read(tmp_path, provenance, rng, dtype):
    """They are not contiguous."""
    path, values = tmp_path / "frames.h5", rng.uniform(0, 255, (3, 7, 5, 4)).T
    with create(path, provenance) as h5:
        for frame in values.astype(dtype):
            append(h5, "frames", frame, "frame row column rgb")
        with pytest.raises(ValueError, match=r"frames: .*\(3, 7, 5\).*\(5, 7, 3\)"):
            append(h5, "frames", values[0].T, "frame row column rgb")
    for library in (h5py, pyfive):
        with library.File(str(path)) as h5:
            np.testing.assert_array_equal(h5["frames"][:], values.astype(dtype), strict=True)


def test_appended_frames_have_a_checksum(tmp_path, provenance):
    path = tmp_path / "frames.h5"
    with create(path, provenance) as h5:
        append(h5, "frames", np.arange(9), "frame column")
        chunk = h5["frames"].id.get_chunk_info(0)
    content = bytearray(path.read_bytes())
    content[chunk.byte_offset + chunk.size - 1] ^= 1
    path.write_bytes(content)
    with open_file(path) as h5, pytest.raises(InputError, match=r"frames\.h5: .*damaged"):
        read(h5, "frames")


@pytest.mark.parametrize(
    ("shape", "scale", "error"), [((3,), 0.3, 1e-5), ((2,), 200, 0.004), ((), 0.3, 0.0005)]
)
def test_compact_joints_lose_little_and_take_half(tmp_path, provenance, rng, shape, scale, error):
    values = rng.normal(0, scale, (200, 14, *shape))
    values[3] = np.nan
    with create(tmp_path / "joints.h5", provenance) as h5:
        add_joints(h5, "exact", values, METRO_14.joints)
        unit = {(3,): "m", (2,): "px", (): ""}[shape]
        add_joints(h5, "compact", round_joints(values, unit), METRO_14.joints)
    with open_file(tmp_path / "joints.h5") as h5:
        np.testing.assert_array_equal(read(h5, "exact"), values)
        np.testing.assert_allclose(read(h5, "compact"), values, rtol=0, atol=error)
        assert h5["compact"].id.get_storage_size() < h5["exact"].id.get_storage_size() / 2


@pytest.mark.parametrize("dtype", ["u1", "<i2", ">i2", "f4", "?"])
@pytest.mark.parametrize(
    "layout",
    [
        {"chunks": (1, 5, 7), "compression": "gzip", "shuffle": True, "fletcher32": True},
        {"chunks": (2, 5, 7), "compression": "gzip", "shuffle": True, "fletcher32": True},
        {"chunks": (1, 5, 7), "compression": "gzip"},
        {},
    ],
)
def test_a_stream_reads_what_hdf5_itself_has_written(tmp_path, rng, dtype, layout):
    images = rng.integers(0, 200, (3, 5, 7)).astype(dtype)
    with h5py.File(tmp_path / "a.h5", "w") as h5:
        h5.create_dataset("images", data=images, **layout)
    with h5py.File(tmp_path / "a.h5") as h5:
        np.testing.assert_array_equal(list(read_stream(h5, "images")), images)
