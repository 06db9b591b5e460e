"""The lifting network may change the shape of another tool's pose, but not turn or scale it."""

import numpy as np
import pytest
from film import PASSING, TIME, Film
from scipy.spatial.transform import Rotation

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import norm
from flowpose.guided.refinement import initialisation

WRIST = METRO_14.index["l_wrist"]


@pytest.mark.parametrize("shift_m", [0, 0.1])
def test_only_a_change_of_shape_is_taken_from_the_network(monkeypatch, shift_m):
    def lift(pixels, confidence, camera, time, joints, file):
        joints[:, WRIST, 2] += shift_m
        return 1.1 * joints @ Rotation.from_euler("x", 0.2 * np.sin(time)[:, None]).as_matrix()

    monkeypatch.setattr(initialisation, "lift_pose", lift)
    film = Film(PASSING)
    pose, camera = film.estimate, PinholeCamera.from_header(film.header)
    correction = initialisation._compute_correction(
        pose.joints_3d, pose.root_translation, camera, TIME, "unused"
    )
    lengths = norm(correction).mean(0)
    assert lengths[WRIST] == pytest.approx(shift_m, rel=0.2, abs=1e-6)
    assert np.delete(lengths, WRIST).max() < 0.2 * shift_m + 1e-6
