import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.people.sources.poses import read_mediapipe_detections, read_mediapipe_joints

F = 8
SIZE = (640, 480)


@pytest.fixture
def arrays(rng):
    """Landmarks of two cameras, with an orthographic projection."""
    world = rng.normal(0, 0.4, (2, F, 33, 3))
    return {
        "cameras": np.array(["cam01", "cam02"]),
        "image_size_px": np.array([[100, 100], SIZE]),
        "world_m": world,
        "image_px": 150 * world[..., :2] + [250, 240],
        "visibility": rng.uniform(0.1, 1, (2, F, 33)),
    }


@pytest.fixture
def read(arrays, tmp_path):
    """Reads the arrays from a file, with some of them replaced."""

    def run(camera="cam02", **changes):
        np.savez(tmp_path / "mediapipe.npz", **arrays | changes)
        file = tmp_path / "mediapipe.npz"
        return read_mediapipe_detections(file, camera), read_mediapipe_joints(file, camera)

    return run


def test_estimates_are_those_of_the_camera(read, arrays):
    detections, joints = read()
    np.testing.assert_array_equal(joints.points, arrays["world_m"][1])
    np.testing.assert_array_equal(detections.points, arrays["image_px"][1])
    np.testing.assert_array_equal(detections.confidence, arrays["visibility"][1])
    for estimates in (detections, joints):
        np.testing.assert_array_equal(estimates.frames, np.arange(F))
        assert (estimates.n_frames, estimates.numbering, estimates.image_size) == (F, "video", SIZE)
        assert estimates.skeleton == MEDIAPIPE_33
    assert joints.camera is None
    assert read("cam01")[0].image_size == (100, 100)


@pytest.mark.parametrize(
    ("name", "array", "shapes"),
    [
        ("world_m", np.zeros((2, F, 14, 3)), r"\(2, 8, 33.* found .*\(2, "),
        ("visibility", np.zeros((2, F)), r"\(2, 8, 33.* found .*\(2, "),
        ("visibility", np.zeros((2, 7, 33)), r"\(2, 8, 33\), found .*\(2, 7, 33\)"),
        ("image_size_px", np.zeros((1, 2), int), r"\(2, 2\), found .*\(1, 2"),
    ],
)
def test_arrays_of_another_shape_are_named(read, name, array, shapes):
    with pytest.raises(InputError, match=f"mediapipe.npz: {name}: expected .*{shapes}"):
        read(**{name: array})


def test_a_frame_without_a_detection_is_left_out(read, arrays):
    world, pixels, visibility = (arrays[n].copy() for n in ("world_m", "image_px", "visibility"))
    world[1, 3], pixels[1, 3], visibility[1, 3] = np.nan, np.nan, np.nan
    pixels[1, 5, 7, 1] = np.nan
    detections, joints = read(world_m=world, image_px=pixels, visibility=visibility)
    assert joints.frames.tolist() == [0, 1, 2, 4, 5, 6, 7] and joints.n_frames == F
    np.testing.assert_array_equal(joints.points, arrays["world_m"][1, joints.frames])
    undetected = np.argwhere(~detections.detected)
    assert undetected.tolist() == [[3, joint] for joint in range(33)] + [[5, 7]]
    np.testing.assert_array_equal(detections.confidence[4], arrays["visibility"][1, 4])
