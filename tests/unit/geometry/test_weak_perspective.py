import numpy as np
import pytest
from far_poses import whole_image
from hypothesis import given
from hypothesis import strategies as st

from flowpose.geometry.weak_perspective import (
    CROP_SIZE,
    SquareCrop,
    WeakCamera,
    fit_weak_perspective,
)

positive = st.floats(0.1, 10)
anywhere = st.floats(-5, 5)
seeds = st.integers(0, 10**6)


def project(joints, camera, crop):
    return WeakCamera(camera, crop).project(joints)


@pytest.mark.parametrize("size", [224, 225])
def test_projection_follows_the_formula(size, walk, rng):
    crop = SquareCrop(rng.uniform(0.3, 2, 6), rng.uniform(0, 500, (6, 2)), size)
    camera = rng.uniform(0.5, 1.5, (6, 3))
    s, t = camera[:, None, :1], camera[:, None, 1:]
    in_crop = (s * (walk[..., :2] + t) + 1) / 2 * 224
    expected = (in_crop + crop.start[:, None] - size // 2) / crop.scale[:, None, None]
    np.testing.assert_allclose(project(walk, camera, crop), expected, rtol=1e-5, atol=1e-3)


def test_depth_does_not_matter(walk):
    crop, camera = whole_image(6, 640, 480), np.tile([0.9, 0.1, 0.2], (6, 1))
    farther = walk + np.array([0, 0, 7])
    np.testing.assert_array_equal(project(walk, camera, crop), project(farther, camera, crop))


@given(positive, anywhere, anywhere, seeds)
def test_fit_recovers_the_camera_of_a_projection(s, tx, ty, seed):
    joints = np.random.default_rng(seed).normal(size=(2, 14, 3))
    camera = fit_weak_perspective(joints, s * (joints[..., :2] + [tx, ty]) * CROP_SIZE / 2)
    np.testing.assert_allclose(camera.parameters, [[s, tx, ty]] * 2, rtol=1e-6, atol=1e-6)


def test_fit_is_the_least_squares_camera(walk, rng):
    pixels = rng.uniform(0, 480, (6, 14, 2))
    fitted = fit_weak_perspective(walk, pixels)

    def error(change):
        return ((project(walk, fitted.parameters + change, fitted.crop) - pixels) ** 2).sum()

    for change in np.concatenate([np.eye(3), -np.eye(3)]) * 0.02:
        assert error(change) > error(0)
