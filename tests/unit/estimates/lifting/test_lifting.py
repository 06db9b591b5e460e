"""The network finds the poses of a person from whom it did not learn."""

from pathlib import Path

import numpy as np
import pytest
import torch

from flowpose.estimates.lifting import lifter as lifting
from flowpose.estimates.lifting.lifter import (
    AVERAGE_SIZE_M,
    MIRROR,
    _lift_rays,
    compute_body_size,
    project_to_virtual_camera,
)
from training.train_lifter import HELD_OUT_SUBJECT, Network, load_cmu_clips, make_examples

MOCAP = Path(__file__).parents[4] / "resources" / "mocap" / "cmu.npz"
RATE = 30
L_WRIST = 11


def distance(joints, others):
    """Compute the distances in mm."""
    return 1000 * np.linalg.norm(joints - others, axis=-1)


@pytest.fixture(scope="module")
def walk():
    """A person who walks past a camera and toward it: rays, time, and the pose of average size."""
    with np.load(MOCAP) as file:
        joints = file[f"{HELD_OUT_SUBJECT}_01"] / 1000
    joints = joints - joints[len(joints) // 2].mean(0)
    displacement = joints[-1].mean(0) - joints[0].mean(0)
    angle = np.arctan2(displacement[2], displacement[0]) - np.radians(50)
    right = np.array([np.cos(angle), 0, np.sin(angle)])
    down = np.array([0, -1, 0])
    rays = joints @ np.array([right, down, np.cross(right, down)]).T + [0, 0, 4]
    _, rotation = project_to_virtual_camera(rays, np.ones(rays.shape[:2]))
    pose = rays @ np.swapaxes(rotation, -1, -2)
    pose = pose - pose.mean(1, keepdims=True)
    pose = pose * AVERAGE_SIZE_M / np.median(compute_body_size(pose))
    return rays / rays[..., 2:], np.arange(len(rays)) / RATE, pose


@pytest.fixture
def confidence(walk):
    return np.ones(walk[0].shape[:2])


def test_finds_the_pose_of_a_walking_person(walk, confidence):
    rays, time, pose = walk
    joints, error = _lift_rays(rays, confidence, time)
    assert distance(joints, pose).mean() < 42
    assert 0.04 < error.mean() < 0.08


@pytest.mark.slow
def test_combines_what_it_knows_with_another_estimate(walk, confidence, rng):
    """The other estimate has the wrong depths, and another size."""
    rays, time, pose = walk
    estimates = pose + [0, 0, 0.08] * rng.normal(size=(10, 1, 12, 1))
    alone, _ = _lift_rays(rays, confidence, time)
    joints = np.array(
        [_lift_rays(rays, confidence, time, 0.9 * estimate)[0] for estimate in estimates]
    )
    both = distance(joints / 0.9, pose).mean()
    assert both < 0.96 * distance(alone, pose).mean() < 0.65 * distance(estimates, pose).mean()


def test_predicts_its_own_error():
    clips = load_cmu_clips(held_out=True)
    x, pose = make_examples(np.random.default_rng(0), clips, 1000)
    joints, error = lifting._run_network(x.numpy())
    true_error = distance(joints, pose.numpy())
    assert true_error.mean() < 65
    assert 1000 * error.mean() == pytest.approx(true_error.mean(), rel=0.1)
    assert np.corrcoef(true_error.ravel(), error.ravel())[0, 1] > 0.5


def test_is_the_network_that_was_trained(rng):
    network = Network()
    with np.load(lifting.WEIGHTS_FILE) as file:
        network.load_state_dict({name: torch.tensor(file[name]) for name in file.files})
    x = rng.normal(size=(20, network.layers[0].in_features)).astype(np.float32)
    with torch.no_grad():
        joints, log_error = network(torch.from_numpy(x))
    for ours, theirs in zip(lifting._run_network(x), (joints, log_error.exp()), strict=True):
        np.testing.assert_allclose(ours, theirs, atol=1e-4)


def test_mirrored_person_has_the_mirrored_pose(walk, confidence):
    rays, time, pose = walk
    joints, error = _lift_rays(rays, confidence, time, pose)
    flip = np.array([-1, 1, 1])
    mirrored, error_2 = _lift_rays(rays[:, MIRROR] * flip, confidence, time, pose[:, MIRROR] * flip)
    np.testing.assert_allclose(mirrored[:, MIRROR] * flip, joints, atol=1e-5)
    np.testing.assert_allclose(error_2[:, MIRROR], error, atol=1e-5)


@pytest.mark.parametrize("rate", [10, 25, 60])
def test_frame_rate_does_not_matter(walk, confidence, rate):
    rays, time, pose = walk
    joints, _ = _lift_rays(rays, confidence, time, pose)
    other = np.arange(0, time[-1], 1 / rate)

    def resample(values):
        columns = values.reshape(len(time), -1).T
        return np.stack([np.interp(other, time, column) for column in columns], -1)

    rays, pose, joints = (resample(x).reshape(-1, 12, 3) for x in (rays, pose, joints))
    relifted, _ = _lift_rays(rays, np.ones(rays.shape[:2]), other, pose)
    assert distance(relifted, joints).mean() < 1
    assert distance(relifted, joints).max() < 13


def test_only_an_undetected_wrist_gets_a_larger_expected_error(walk, confidence):
    rays, time, _ = walk
    joints, error = _lift_rays(rays, confidence, time)
    rays = rays.copy()
    rays[:, L_WRIST] = np.nan
    hidden, hidden_error = _lift_rays(rays, confidence, time)
    rest = np.arange(12) != L_WRIST
    assert distance(hidden, joints)[:, rest].mean() < 20
    error_ratio = hidden_error.mean(0) / error.mean(0)
    assert error_ratio[L_WRIST] > 1.7
    assert error_ratio[rest].max() < 1.25


def test_one_frame_is_enough(walk):
    rays, _, pose = walk
    lifted = [_lift_rays(rays[[i]], np.ones((1, 12)), np.zeros(1))[0][0] for i in range(len(rays))]
    assert distance(np.array(lifted), pose).mean() < 70


def test_frames_without_a_person_are_filled_from_their_neighbours(walk, confidence):
    rays, time, pose = walk
    whole, _ = _lift_rays(rays, confidence, time, pose)
    rays, estimate = rays.copy(), pose.copy()
    rays[10:14], estimate[10:14] = np.nan, np.nan
    joints, _ = _lift_rays(rays, confidence, time, estimate)
    assert distance(joints, whole)[10:14].mean() < 15
