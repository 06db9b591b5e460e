"""The calibration of all cameras. tests/test_golden.py has those of S9 and S11 exactly."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from flowpose.errors import InputError
from flowpose.labels.datasets.h36m_cameras import SUBJECTS, H36mCamera
from flowpose.labels.datasets.h36m_names import CAMERAS

ALL_CAMERAS = [(subject, camera) for subject in SUBJECTS for camera in CAMERAS]
coordinates = st.floats(-1.5, 1.5, width=32)


def test_cameras_are_rigid_and_look_at_the_middle_of_the_room():
    assert len(ALL_CAMERAS) == 28
    for ids in ALL_CAMERAS:
        camera = H36mCamera(*ids)
        axes = camera.from_world(np.eye(3)) - camera.from_world(np.zeros(3))
        np.testing.assert_allclose(axes @ axes.T, np.eye(3), atol=1e-5, err_msg=ids)
        assert np.linalg.det(axes) == pytest.approx(1, abs=1e-5), ids
        pelvis, head = camera.from_world(np.array([[0, 0, 0.9], [0, 0, 1.7]]))
        assert 4 < pelvis[2] < 6, ids
        (x, y), (_, top) = camera.project(np.stack([pelvis, head]))
        assert 300 < x < 700 and 300 < y < 700, ids
        assert 120 < y - top < 300, ids


@given(st.tuples(coordinates, coordinates, coordinates), st.sampled_from(ALL_CAMERAS))
def test_to_world_inverts_from_world(point, ids):
    camera = H36mCamera(*ids)
    point_camera = camera.from_world(np.array(point))
    np.testing.assert_allclose(camera.to_world(point_camera), point, atol=5e-6)


@given(st.tuples(coordinates, coordinates, st.floats(2, 8, width=32)), st.sampled_from(CAMERAS))
def test_projection_agrees_with_the_formula_in_px_and_double_precision(point, name):
    """docs/reference/authors-code.md, 11, with the calibration as published instead of in half
    widths."""
    camera = H36mCamera("S9", name)
    half_width = camera.size[0] / 2
    x = np.clip(np.array(point[:2]) / point[2], -1, 1)
    r2 = x @ x
    k1, k2, k3 = camera.radial.astype(float)
    p = camera.tangential.astype(float)
    distorted = x * (1 + k1 * r2 + k2 * r2**2 + k3 * r2**3 + p @ x) + p * r2
    principal_point = camera.principal_point * half_width + np.array(camera.size) / 2
    expected = camera.focal_length * half_width * distorted + principal_point
    np.testing.assert_allclose(camera.project(np.array(point)), expected, atol=2e-3)


def test_an_unknown_camera_or_subject_is_named():
    with pytest.raises(InputError, match=r"camera 7: .*60457274"):
        H36mCamera("S9", "7")
    with pytest.raises(InputError, match=r"subject S2: .*S1, S5"):
        H36mCamera("S2", "60457274")
