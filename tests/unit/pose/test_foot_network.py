"""The network for the feet, on motion capture of people whom it has not seen, and on a puppet."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from puppet import detected, puppet, squats
from refining import refine_pose
from walker import JointFlow

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, KNEES, MIRRORED
from flowpose.geometry.vectors import normalize
from flowpose.pose import foot_network
from flowpose.pose.feet import add_feet
from flowpose.pose.foot_network import estimate_foot_directions
from flowpose.pose.perceptron import run_perceptron

MOCAP = Path(__file__).parents[3] / "resources" / "mocap"


def dorsiflexion(joints, feet):
    """Degrees, shape (T, 2), for heels and toes in the order of FEET."""
    soles = normalize(feet[:, 1::2] - feet[:, ::2])
    shanks = normalize(joints[:, KNEES] - joints[:, ANKLES])
    return np.degrees(np.arcsin((soles * shanks).sum(-1)))


def with_raised_heels(joints):
    """As MediaPipe sees feet: the line from the heel to the toe slopes down by 9 degrees more."""
    heels, toes = joints[:, 14::2], joints[:, 15::2]
    soles = normalize(toes - heels)
    to_ankles = joints[:, ANKLES] - heels
    up = normalize(to_ankles - (to_ankles * soles).sum(-1, keepdims=True) * soles)
    seen = joints.copy()
    seen[:, 14::2] += 0.007 * up
    seen[:, 15::2] -= 0.028 * up
    return seen


def ankle_errors(joints, time, confidence=1.0):
    """The errors of the dorsiflexion in degrees, (T, 2), of the fit and of the network."""
    pose, keypoints, header = detected(with_raised_heels(joints), time, confidence)
    camera = PinholeCamera.from_header(header)
    true = dorsiflexion(joints, joints[:, 14:])
    poses = (
        add_feet(pose, keypoints, camera, time, network=on)
        for on in (None, estimate_foot_directions)
    )
    return [dorsiflexion(joints, pose.feet) - true for pose in poses]


def recorded(clip, file="scenes.npz"):
    """Motion capture as WITH_FEET, in the axes of a level camera that sees it obliquely."""
    with np.load(MOCAP / file) as clips:
        joints = clips[clip][:, [*range(14), 14, 16, 15, 17]] / 1000
    right = normalize((joints[:, 2] - joints[:, 3]).mean(0) * [1, 0, 1])
    forward = np.cross([0, 1, 0], right)
    axes = [0.8 * forward + 0.6 * right, [0, -1, 0], 0.6 * forward - 0.8 * right]
    return (joints - joints.mean((0, 1))) @ np.transpose(axes), np.arange(len(joints)) / 30


@pytest.mark.parametrize("clip", ["prmd05_05-2", "prmd07_01-1"], ids=["sit to stand", "squat"])
def test_a_flat_foot_is_flat_although_its_heel_keypoint_is_high(clip):
    fit, network = ankle_errors(*recorded(clip, "feet/clips.npz"))
    assert fit.mean() < -7
    assert np.abs(network).mean() < 3


@pytest.mark.parametrize("scene", ["walk", "run"])
def test_the_ankles_of_somebody_who_walks_or_runs(scene):
    fit, network = (np.abs(errors).mean() for errors in ankle_errors(*recorded(scene)))
    assert network < 4.2 and fit > 5.5


@pytest.mark.parametrize("stays_up", [False, True])
def test_tiptoe_is_not_taken_for_a_flat_foot(stays_up):
    time = np.arange(91) / 30
    raised = np.maximum(np.sin(np.pi * time / 1.5) ** 2, stays_up)
    joints = puppet(4, 6, np.outer(2 - 30 * raised, [1, 1]))
    joints += [0, 0.8, 0] - joints[:, 15::2].mean(1, keepdims=True)
    _, network = ankle_errors(joints, time)
    # The frames in which the heels are highest.
    assert np.abs(network[raised > 0.95]).max() < 6


def test_an_undetected_foot_is_guessed_from_the_body():
    joints, time = squats(1)
    confidence = np.ones(joints.shape[:2])
    confidence[:, 16:] = 0
    fit, network = ankle_errors(joints, time, confidence)
    # At the deepest point, the ankle is flexed by 25 degrees.
    assert fit[30, 1] == pytest.approx(-25, abs=1)
    assert abs(network[30, 1]) < 11


def test_neither_the_side_nor_the_size_nor_the_batches_matter(monkeypatch):
    joints, time = recorded("walk")
    landmarks = ((joints[:, 14:] - joints[:, ANKLE_OF]) * [1, 1, 0]).reshape(-1, 2, 2, 3)
    joints = joints[:, :14] + [0, 0, 4]
    confidence = np.tile([1, 0.7], (len(time), 1))
    feet = foot_network.estimate_foot_directions(joints, landmarks, confidence, time)
    monkeypatch.setattr(foot_network, "_BATCH_FRAMES", 4)
    flip = np.array([-1, 1, 1])
    other = foot_network.estimate_foot_directions(
        0.6 * flip * joints[:, MIRRORED], 0.6 * flip * landmarks[:, ::-1], confidence[:, ::-1], time
    )
    np.testing.assert_allclose(flip * other[:, ::-1], feet, atol=1e-4)


@pytest.mark.parametrize(
    ("lifted", "network", "is_used"),
    [(True, True, True), (True, False, False), (False, True, False)],
)
def test_the_refinement_uses_it_only_for_a_lifted_pose(lifted, network, is_used):
    joints, time = squats(1, fps=5)
    estimate, keypoints, header = detected(joints, time)
    camera = PinholeCamera.from_header(header)
    flow = JointFlow(keypoints.joints_2d, header.video.size)
    estimate = replace(estimate, needs_lifting=lifted)
    pose = refine_pose(estimate, keypoints, flow, camera, time, network=network, repair=False).pose
    expected = add_feet(
        pose, keypoints, camera, time, network=estimate_foot_directions if is_used else None
    )
    np.testing.assert_allclose(pose.feet, expected.feet, atol=4e-5)


def test_the_weights_fit_the_examples_of_the_training_script():
    import train_feet

    clips = train_feet.load_clips(MOCAP / "feet", held_out=True)
    examples = train_feet.make_examples(np.random.default_rng(0), clips, 3000)
    features, true = (part.float().numpy() for part in examples)
    outputs = run_perceptron(features, foot_network.WEIGHTS_FILE, "").reshape(-1, 2, 3)
    cosines = (normalize(outputs) * true).sum(-1).clip(-1, 1)
    assert np.degrees(np.arccos(cosines)).mean() < 10.5
