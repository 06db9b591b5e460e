"""After the last step, the joints still lie on exact keypoints, whatever the floor seems to be."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from stepper import stepping

from benchmarks.check_exact import SLOWED_BY, choose_motions, film
from flowpose.geometry.skeletons import ANKLES, METRO_14
from flowpose.geometry.vectors import mask_points, norm
from flowpose.guided.refine_pose import refine_pose
from flowpose.guided.world.ground import estimate_camera_to_world
from flowpose.settings import PoseSettings
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables

MOCAP = Path(__file__).parents[4] / "resources" / "mocap" / "feet"
NOISE_M = PoseSettings().sigma_keypoint_m
WALK = stepping()[0]


def measure_misfit(initial, pose):
    """The distances of the projected joints from their keypoints, in metres at the person."""
    projected = initial.camera.project(pose.in_moving_camera().joints_camera)
    np.testing.assert_allclose(pose.joints_2d, projected, atol=0.1)
    return norm(projected - initial.keypoints.detected_joints()) / initial.pose.px_per_m[:, None]


@pytest.mark.slow
@pytest.mark.parametrize("speed", SLOWED_BY)
@pytest.mark.parametrize(
    "step", [pytest.param(12, id="some"), pytest.param(1, id="all", marks=pytest.mark.release)]
)
def test_recorded_motions_stay_on_their_keypoints(speed, step):
    """These are the motions and the views of `make results-exact`."""
    rng = np.random.default_rng(1)
    clips = [(m, rng.uniform(0, 360)) for m in choose_motions(MOCAP, 3, SLOWED_BY[speed])]
    for joints, azimuth_deg in clips[::step]:
        initial = film(joints, azimuth_deg)[0]
        misfit = measure_misfit(initial, refine_pose(initial, PoseSettings()))
        assert misfit.mean(1).max() < NOISE_M
        # The planting alone may move a joint by the noise, on top of the fit's own small error.
        assert misfit.max() < 1.5 * NOISE_M


@pytest.mark.slow
def test_a_floor_that_moves_in_the_picture_does_not_move_the_person():
    """At the end, the camera rises by 0.5 m, so that the person seems to sink into the floor."""
    joints = np.tile(WALK[0], (300, 1, 1))
    joints[-12:, :, 1] -= np.linspace(0, 0.5, 12)[:, None]
    initial = film(joints, 0)[0]
    assert measure_misfit(initial, refine_pose(initial, PoseSettings())).max() < NOISE_M


@pytest.mark.slow
@pytest.mark.parametrize("unseen", ["l_hip", "l_hip r_hip", "l_hip l_knee l_ankle l_shoulder neck"])
def test_a_person_without_both_hips_stays_on_the_keypoints_and_on_the_floor(unseen):
    initial = film(WALK, 0)[0]
    is_seen = np.tile(~np.isin(METRO_14.joints, unseen.split()), (len(WALK), 1))
    keypoints = Keypoints(mask_points(initial.keypoints.joints_2d, is_seen), is_seen.astype(float))
    pose = replace(initial.pose, joints_3d=mask_points(initial.pose.joints_3d, is_seen))
    # The 15 keypoints of the paper's method mark a pose that has been lifted from keypoints.
    paper = PaperVariables(keypoints=np.zeros((len(WALK), 15, 3)))
    pose = replace(pose, traits=EstimateTraits(needs_lifting=True), paper=paper)
    initial = replace(initial, pose=pose, keypoints=keypoints)
    refined = refine_pose(initial, PoseSettings())
    assert np.nanmean(measure_misfit(initial, refined), axis=1).max() < NOISE_M
    lowest = np.nanmin(refined.joints_world[:, ANKLES, 1], axis=1)
    assert np.median(lowest) == pytest.approx(WALK[:, ANKLES, 1].min(), abs=0.05)


def test_a_pose_without_any_joint_has_the_floor_at_the_camera():
    transform = estimate_camera_to_world(np.full((3, 14, 3), np.nan))
    np.testing.assert_array_equal(transform, np.diag([1, -1, -1, 1]))
