"""The root translation from 2D-3D correspondences, and the virtual crop camera."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.spatial.transform import Rotation

from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera, solve_translation

FOCAL = 800.0
PRINCIPAL_POINT = np.array([959.5, 539.5])
CAMERA = PinholeCamera(np.full((1, 2), FOCAL), PRINCIPAL_POINT[None])


def project(points):
    """Project points to px."""
    return FOCAL * points[..., :2] / points[..., 2:] + PRINCIPAL_POINT


@given(
    x=st.floats(-1.2, 1.2), y=st.floats(-0.7, 0.7), z=st.floats(1.5, 50), n_valid=st.integers(2, 14)
)
def test_the_translation_is_exact_anywhere_in_the_image(x, y, z, n_valid):
    """Two joints are enough. Those without a weight, or that are NaN, do not matter."""
    joints = np.random.default_rng(n_valid).normal(0, 0.4, (1, 14, 3))
    root = np.array([x * z, y * z, z])
    pixels = project(joints + root)
    pixels[0, n_valid:] = 7
    weights = np.linspace(0.1, 1, 14)[None] * (np.arange(14) < n_valid)
    np.testing.assert_allclose(
        solve_translation(joints, pixels, weights, CAMERA), [root], atol=1e-6
    )
    pixels[0, n_valid:] = np.nan
    np.testing.assert_allclose(
        solve_translation(joints, pixels, weights + 1, CAMERA), [root], atol=1e-6
    )


def test_an_unsolvable_translation_is_nan(body):
    """One joint; none; joints that are flipped as if the person were behind the camera."""
    joints = np.tile(body, (3, 1, 1))
    pixels = project(joints + [0, 0, 4])
    pixels[2] = 2 * PRINCIPAL_POINT - pixels[2]
    weights = np.ones((3, 14))
    weights[0, 1:] = weights[1] = 0
    camera = PinholeCamera(np.full((3, 2), FOCAL), np.tile(PRINCIPAL_POINT, (3, 1)))
    assert np.isnan(solve_translation(joints, pixels, weights, camera)).all()


def look_at(target):
    """The axes of the camera after the smallest rotation that makes it look at a target."""
    axis = np.cross([0, 0, 1], target)
    sine = np.linalg.norm(axis)
    return Rotation.from_rotvec(np.arctan2(sine, target[2]) * axis / sine)


@pytest.mark.parametrize("root", [[-3, -1.8, 3], [2, 0, 4], [0.1, 0.8, 2]])
def test_the_pose_of_a_crop_is_rotated_to_the_real_camera(body, root):
    """A network that sees only a crop estimates the pose for a camera that looks at the person."""
    root = np.array(root, float)
    rotation = look_at(root)
    in_crop_camera = rotation.inv().apply(body)
    rotated = rotate_from_crop_camera(in_crop_camera[None], root[None])[0]
    np.testing.assert_allclose(rotated, body, atol=1e-12)
    # Both cameras see the joints in the same directions.
    root_in_crop_camera = np.array([0, 0, np.linalg.norm(root)])
    directions = rotation.apply(in_crop_camera + root_in_crop_camera)
    np.testing.assert_allclose(project(rotated + root), project(directions))


def test_a_crop_is_not_rolled():
    """What is right of the person in the crop is not moved up or down more than what is below."""
    small = np.array([[[1e-4, 0, 0], [0, 1e-4, 0]]])
    root = np.array([[-3, -1.8, 3]])
    right, down = (project(rotate_from_crop_camera(small, root) + root) - project(root))[0]
    assert right[0] > 0 and down[1] > 0
    assert right[1] == pytest.approx(down[0], rel=1e-3)
