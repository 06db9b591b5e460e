"""Computing in batches gives the same result with less memory."""

import tracemalloc

import numpy as np

from flowpose.geometry.camera import PinholeCamera, solve_translation


def test_a_long_sequence_needs_little_memory_and_each_frame_keeps_its_camera(rng):
    n_frames = 20_500
    camera = PinholeCamera(*rng.uniform(300, 600, (2, n_frames, 2)))
    joints = rng.normal(0, 0.3, (n_frames, 14, 3))
    root = rng.uniform([-1, -1, 3], [1, 1, 6], (n_frames, 3))
    pixels, weights = camera.project(joints + root[:, None]), np.ones((n_frames, 14))
    tracemalloc.start()
    result = solve_translation(joints, pixels, weights, camera=camera)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    np.testing.assert_allclose(result, root, atol=1e-9)
    # At once, it takes six times as much as the joints.
    assert peak < joints.nbytes
