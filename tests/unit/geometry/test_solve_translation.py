"""Where a person is in front of the camera, from where its joints are seen."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.spatial.transform import Rotation

from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera, solve_translation

FOCAL, MIDDLE = 800.0, np.array([959.5, 539.5])
CAMERA = PinholeCamera(np.full((1, 2), FOCAL), MIDDLE[None])


def seen(points):
    """Where the camera sees points, px."""
    return FOCAL * points[..., :2] / points[..., 2:] + MIDDLE


@given(
    x=st.floats(-1.2, 1.2), y=st.floats(-0.7, 0.7), z=st.floats(1.5, 50), known=st.integers(2, 14)
)
def test_a_person_anywhere_in_the_picture_is_placed_exactly(x, y, z, known):
    """Two joints are enough. Those without a weight, or that are not known, do not matter."""
    joints = np.random.default_rng(known).normal(0, 0.4, (1, 14, 3))
    origin = np.array([x * z, y * z, z])
    pixels = seen(joints + origin)
    pixels[0, known:] = 7
    weights = np.linspace(0.1, 1, 14)[None] * (np.arange(14) < known)
    np.testing.assert_allclose(
        solve_translation(joints, pixels, weights, CAMERA), [origin], atol=1e-6
    )
    pixels[0, known:] = np.nan
    np.testing.assert_allclose(
        solve_translation(joints, pixels, weights + 1, CAMERA), [origin], atol=1e-6
    )


def test_what_cannot_be_placed_is_nan(body):
    """One joint; nothing; joints that are exchanged as if the person were behind the camera."""
    joints = np.tile(body, (3, 1, 1))
    pixels = seen(joints + [0, 0, 4])
    pixels[2] = 2 * MIDDLE - pixels[2]
    weights = np.ones((3, 14))
    weights[0, 1:] = weights[1] = 0
    camera = PinholeCamera(np.full((3, 2), FOCAL), np.tile(MIDDLE, (3, 1)))
    assert np.isnan(solve_translation(joints, pixels, weights, camera)).all()


def pointing_at(solve_translation):
    """The axes of the camera after the smallest rotation that makes it point at a place."""
    axis = np.cross([0, 0, 1], solve_translation)
    sine = np.linalg.norm(axis)
    return Rotation.from_rotvec(np.arctan2(sine, solve_translation[2]) * axis / sine)


@pytest.mark.parametrize("origin", [[-3, -1.8, 3], [2, 0, 4], [0.1, 0.8, 2]])
def test_the_pose_of_a_crop_is_turned_to_what_the_camera_sees(body, origin):
    """A network that sees only a crop says what a camera that points at the person would see."""
    origin = np.array(origin, float)
    pointing = pointing_at(origin)
    by_network = pointing.inv().apply(body)
    turned = rotate_from_crop_camera(by_network[None], origin[None])[0]
    np.testing.assert_allclose(turned, body, atol=1e-12)
    # Both cameras see the joints in the same directions.
    away = np.array([0, 0, np.linalg.norm(origin)])
    directions = pointing.apply(by_network + away)
    np.testing.assert_allclose(seen(turned + origin), seen(directions))


def test_a_crop_is_not_rolled():
    """What is right of the person in the crop is not moved up or down more than what is below."""
    small = np.array([[[1e-4, 0, 0], [0, 1e-4, 0]]])
    origin = np.array([[-3, -1.8, 3]])
    right, down = (seen(rotate_from_crop_camera(small, origin) + origin) - seen(origin))[0]
    assert right[0] > 0 and down[1] > 0
    assert right[1] == pytest.approx(down[0], rel=1e-3)
