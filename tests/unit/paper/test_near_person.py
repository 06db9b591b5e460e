"""The paper's flow is rounded, but not where the pose and the scores read it."""

import numpy as np
import pytest
from video_files import all_frames

from flowpose.evaluation.metrics.flow import score_flow
from flowpose.geometry.skeletons import METRO_14
from flowpose.paper.near_person import round_far_from_person
from flowpose.paper.optimisation import refine_joints_3d
from flowpose.settings import PaperSettings
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose

T, SIDE, PX_PER_M = 4, 700, 250


@pytest.fixture
def initial(body, rng):
    """A man of 400 px who moves to the right, with keypoints that are a few px off."""
    joints = np.tile(body, (T, 1, 1)) + rng.normal(0, 0.01, (T, 14, 3))
    pixels = PX_PER_M * joints[..., :2] + SIDE / 2 + np.arange(T)[:, None, None] * [4, 0]
    pose = Pose(joints, np.tile([0.0, 0, 3], (T, 1)), pixels)
    keypoints = Keypoints(pixels + rng.normal(0, 4, pixels.shape), np.ones((T, 14)))
    return InitialEstimate(all_frames(np.arange(T) / 10, (SIDE, SIDE)), pose, keypoints)


@pytest.fixture
def flows(rng):
    return list(rng.normal(3, 1, (T - 1, SIDE, SIDE, 2)).astype(np.float32))


def test_most_pixels_are_rounded_to_a_32nd(initial, flows):
    for flow, rounded in zip(flows, round_far_from_person(flows, initial), strict=True):
        is_exact = (rounded == flow).all(-1)
        assert rounded.dtype == np.float32 and 0.15 < is_exact.mean() < 0.35
        assert (rounded[~is_exact] * 32 % 1 == 0).all() and np.abs(rounded - flow).max() <= 1 / 64


def test_the_pose_and_all_scores_keep_every_bit(initial, flows, rng):
    frames = list(rng.integers(0, 256, (T, SIDE, SIDE, 3), np.uint8))
    # The true joints are up to 14 cm from the estimated ones.
    true_2d = initial.pose.joints_2d + rng.uniform(-25, 25, (T, 14, 2))
    truth = GroundTruth(initial.pose.joints_camera, true_2d, METRO_14.joints, initial.header.time)
    results = []
    for fields in (flows, list(round_far_from_person(flows, initial))):
        settings = PaperSettings(steps=200)
        pose = refine_joints_3d(initial.pose, initial.keypoints, fields, initial.header, settings)
        scores = score_flow(fields, pose, truth, frames, initial)
        results.append([pose.joints_3d, *(item.values for item in scores.values())])
    for exact, rounded in zip(*results, strict=True):
        np.testing.assert_array_equal(rounded, exact)
