"""The network knows the ends of the joints' ranges, from the synthetic postures of its training."""

import numpy as np
import pytest
import torch
from scipy.spatial.transform import Rotation

from flowpose.estimates.lifting.lifter import _run_network, lift_pose
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import HEAD, LIMBS, NECK, SHOULDERS
from training import train_lifter
from training.soap import Soap

N_FRAMES = 3


def raise_arms(elevation_deg, plane_deg, yaw_deg):
    """Make an upright person with straight limbs, who faces the camera unless turned by the yaw.

    The plane is 0 for arms that are raised to the side, and 90 for arms that are raised forward.
    """
    elevation, plane = np.radians([elevation_deg, plane_deg])
    joints = np.zeros((14, 3))
    joints[[NECK, HEAD], 1] = -0.52, -0.74
    for side, x in enumerate((-1, 1)):
        joints[LIMBS[0, :, side]] = [[0.1 * x, y, 0] for y in (0, 0.43, 0.85)]
        arm = np.sin(elevation) * np.array([x * np.cos(plane), 0, -np.sin(plane)])
        arm[1] = np.cos(elevation)
        joints[LIMBS[1, :, side]] = [0.18 * x, -0.52, 0] + np.outer([0, 0.29, 0.55], arm)
    turned = Rotation.from_euler("y", yaw_deg, degrees=True).apply(joints)
    return np.tile(turned, (N_FRAMES, 1, 1))


@pytest.mark.parametrize(
    ("elevation_deg", "plane_deg", "yaw_deg"),
    [(90, 0, 0), (150, 0, 0), (170, 0, 0), (175, 0, 180), (170, 30, 40), (170, 90, 90)],
)
def test_raised_arms_keep_their_elevation_and_the_trunk_stays_upright(
    elevation_deg, plane_deg, yaw_deg
):
    true = raise_arms(elevation_deg, plane_deg, yaw_deg)
    ones = np.ones((N_FRAMES, 2))
    camera = PinholeCamera(1000 * ones, 500 * ones)
    pixels, confidence = camera.project(true + np.array([0, 0, 4])), np.ones(true.shape[:2])
    lifted = lift_pose(pixels, confidence, camera, np.arange(N_FRAMES) / 10, true)
    angles = joint_angles(lifted)
    np.testing.assert_allclose(angles["elevation"][:, SHOULDERS], elevation_deg, atol=7)
    assert angles["flexion"][:, LIMBS[1, 1]].max() < 15
    trunk = lifted[:, NECK]
    assert np.degrees(np.arctan2(np.hypot(trunk[:, 0], trunk[:, 2]), -trunk[:, 1])).max() < 6


def test_synthetic_limbs_cover_their_ranges_and_keep_their_lengths(rng):
    times = train_lifter._sample_time_offsets(rng, 500)
    before, _ = train_lifter.load_cmu_clips(held_out=True).sample(rng, times)
    after = train_lifter._synthesize_arms(rng, before, times)
    after = train_lifter._synthesize_legs(rng, after, times)
    old, new = (np.diff(joints[:, 0, LIMBS], axis=2) for joints in (before, after))
    lengths = np.linalg.norm(new, axis=-1)
    np.testing.assert_allclose(lengths, np.linalg.norm(old, axis=-1), atol=1e-4)
    cosines = np.vecdot(new[:, :, 0], new[:, :, 1]) / lengths.prod(2)
    flexion = np.degrees(np.arccos(cosines.clip(-1, 1)))
    assert (np.mean(flexion < 10, axis=0) > 0.3).all() and (flexion.max(0) > 135).all()
    # The clips have y up. An arm within 25 degrees of that is overhead.
    assert 0.15 < np.mean(new[:, 1, 0, :, 1] / lengths[:, 1, 0] > np.cos(np.radians(25))) < 0.4


def test_a_mirrored_example_is_as_easy_as_the_example(rng):
    examples = train_lifter.make_examples(rng, train_lifter.load_cmu_clips(held_out=True), 300)
    plain, mirrored = (
        np.linalg.norm(_run_network(features.numpy())[0] - target.numpy(), axis=-1).mean()
        for features, target in (examples, train_lifter._mirror_examples(*examples))
    )
    assert mirrored != plain and mirrored == pytest.approx(plain, rel=0.05)


@pytest.mark.slow
def test_soap_learns_from_correlated_inputs_faster_than_adam():
    generator = torch.Generator().manual_seed(0)
    inputs = torch.randn(200, 1, generator=generator)
    inputs = inputs + 0.03 * torch.randn(200, 8, generator=generator)
    targets = inputs @ torch.randn(8, 4, generator=generator)
    losses = []
    for make_optimiser in (Soap, torch.optim.Adam):
        weights = torch.zeros(8, 4, requires_grad=True)
        optimiser = make_optimiser([weights], lr=0.02)
        for _ in range(1000):
            optimiser.zero_grad()
            loss = (inputs @ weights - targets).square().mean()
            loss.backward()
            optimiser.step()
        losses.append(loss.item())
    assert losses[0] < losses[1] / 10
