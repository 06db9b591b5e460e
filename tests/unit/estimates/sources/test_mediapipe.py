import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.geometry.skeletons import MEDIAPIPE_33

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
def load(arrays, tmp_path):
    """Reads the arrays from a file, with some of them replaced."""

    def run(camera="cam02", **changes):
        np.savez(tmp_path / "mediapipe.npz", **arrays | changes)
        return read("mediapipe", video(F, SIZE), file=tmp_path / "mediapipe.npz", camera=camera)

    return run


def test_estimates_are_those_of_the_camera(load, arrays):
    people = load()
    np.testing.assert_array_equal(people.joints_3d, arrays["world_m"][1])
    np.testing.assert_array_equal(people.joints_2d, arrays["image_px"][1])
    np.testing.assert_array_equal(people.confidence, arrays["visibility"][1])
    np.testing.assert_array_equal(people.frames, np.arange(F))
    assert people.skeleton == MEDIAPIPE_33 and people.needs_lifting and people.weak_camera is None
    with pytest.raises(InputError, match=r"mediapipe.npz: .*100 x 100.*640 x 480"):
        load("cam01")


@pytest.mark.parametrize(
    ("name", "array", "shapes"),
    [
        ("world_m", np.zeros((2, F, 14, 3)), r"\(2, 8, 33.*\(2, "),
        ("visibility", np.zeros((2, F)), r"\(2, 8, 33.*\(2, "),
        ("visibility", np.zeros((2, 7, 33)), r"\(2, 8, 33\).*\(2, 7, 33\)"),
        ("image_size_px", np.zeros((1, 2), int), r"\(2, 2\).*\(1, 2"),
    ],
)
def test_arrays_of_another_shape_are_named(load, name, array, shapes):
    with pytest.raises(InputError, match=f"mediapipe.npz: {name}: .*{shapes}"):
        load(**{name: array})


def test_a_frame_without_a_detection_is_left_out(load, arrays):
    world, pixels, visibility = (arrays[n].copy() for n in ("world_m", "image_px", "visibility"))
    world[1, 3], pixels[1, 3], visibility[1, 3] = np.nan, np.nan, np.nan
    pixels[1, 5, 7, 1] = np.nan
    people = load(world_m=world, image_px=pixels, visibility=visibility)
    assert people.frames.tolist() == [0, 1, 2, 4, 5, 6, 7]
    np.testing.assert_array_equal(people.joints_3d, arrays["world_m"][1, people.frames])
    assert np.argwhere(people.confidence == 0).tolist() == [[4, 7]]
    np.testing.assert_array_equal(people.confidence[3], arrays["visibility"][1, 4])
