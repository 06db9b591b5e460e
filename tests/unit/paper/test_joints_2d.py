"""2D joints alone: how they become a pose, and their refinement and target in both methods."""

import json

import numpy as np
import pytest
import torch
from given_people import assemble_checked, read
from refining import refine_as_authors, refine_pose, unscaled_pixels
from scipy.optimize import approx_fprime
from video_files import all_frames

from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14, METRO_AND_NOSE
from flowpose.guided.refinement.smoothing import FILTERS, smooth_pose
from flowpose.io.storage.pose_file import read_pose, write_pose
from flowpose.paper.energy import PaperEnergy2D
from flowpose.paper.targets import _draw_keypoint_target
from flowpose.settings import PaperWeights
from flowpose.types.pose import Keypoints, PaperVariables, Pose

HEIGHT, WIDTH = 90, 120
PAPER = PaperWeights(flow=300, prior=400)
NOSE, WRIST = METRO_AND_NOSE.index["nose"], METRO_AND_NOSE.index["l_wrist"]
ANKLE = METRO_14.index["l_ankle"]
MOTION = np.array([2.0, 0.0])


@pytest.fixture
def moving():
    """Joints that move by MOTION in two frames, (2, 15, 2), px, and the same flow everywhere."""
    joints = np.random.default_rng(1).uniform(20, 60, (15, 2))
    flow = np.broadcast_to(MOTION.astype(np.float32), (1, HEIGHT, WIDTH, 2))
    return np.stack([joints, joints + MOTION]), flow


def compute_energy(joints, keypoints, flow, *, has_person=True):
    """Compute the energy of 2D joints, and its gradient."""
    variables = torch.tensor(joints, requires_grad=True)
    energy = PaperEnergy2D(keypoints, np.array([True, has_person]), flow, unscaled_pixels(2), PAPER)
    loss = sum(energy(variables).values())
    loss.backward()
    return loss.item(), variables.grad.numpy()


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ((50, 50), (52, 50), 0),
        ((50, 50), (52, 50.5), 300 * 0.125),
        ((50, 50), (52, 53), 300 * 2.5),
        # The flow is 0 between the last two columns and behind them.
        ((WIDTH - 0.5, 50), (WIDTH - 0.5, 50), 0),
        ((WIDTH - 0.5, 50), (WIDTH + 1.5, 50), 300 * 1.5),
        # It does not count beyond the lower and right border, and at (0, 0).
        ((WIDTH, 50), (50, 50), 0),
        ((50, HEIGHT), (50, 50), 0),
        ((0, 0), (50, 50), 0),
    ],
)
def test_joints_should_move_with_the_flow(moving, before, after, expected):
    joints, flow = moving
    joints[:, WRIST] = before, after
    assert compute_energy(joints, joints, flow)[0] == pytest.approx(expected / 2)
    assert compute_energy(joints, joints, flow, has_person=False)[0] == 0


def test_joints_should_stay_where_they_were_detected(moving):
    joints, flow = moving
    perturbed = joints + [[[0, 0.5]], [[0, 0.5]]]
    assert compute_energy(perturbed, joints, flow)[0] == pytest.approx(400 * 15 * 0.125)


def test_gradient_is_that_of_the_energy(moving, rng):
    joints, flow = moving
    perturbed = joints + rng.normal(0, 1, joints.shape)

    def value(flat):
        return compute_energy(flat.reshape(joints.shape), joints, flow)[0]

    gradient = compute_energy(perturbed, joints, flow)[1]
    np.testing.assert_allclose(gradient.ravel(), approx_fprime(perturbed.ravel(), value), atol=1e-3)


def test_flow_and_detections_are_balanced_by_their_weights(moving):
    """A joint jumps by 10 px more than the flow. Each end gives way until 400 d = 300."""
    joints, flow = moving
    joints[1, WRIST, 0] += 10
    detections = np.dstack([joints, np.ones((2, 15))]).astype(np.float32)
    detections[0, 3, 2] = detections[1, 5, 2] = 0  # not detected
    pose, keypoints = as_pose_and_keypoints(detections)
    camera = PinholeCamera(np.full((2, 2), 100.0), np.full((2, 2), 50.0))
    weights = {"flow": 300, "prior": 400}
    refined = refine_as_authors(
        pose, keypoints, flow, camera, np.arange(2) / 10, weights=weights, learning_rate=0.1
    )
    expected = np.zeros((2, 15, 3))
    expected[:, WRIST, 0] = 0.75, -0.75
    np.testing.assert_allclose(refined.paper.keypoints - detections, expected, atol=1e-3)
    correction = refined.joints_2d - pose.joints_2d
    np.testing.assert_allclose(correction, expected[:, :14, :2], atol=1e-3)
    assert 20 < len(refined.loss) < 1500


def as_pose_and_keypoints(detections):
    """2D joints as a pose, and as keypoints."""
    unknown = np.full((len(detections), 14, 3), np.nan)
    pose = Pose(
        unknown,
        unknown[:, 0],
        detections[:, :14, :2].astype(float),
        paper=PaperVariables(keypoints=detections),
    )
    return pose, Keypoints(detections[:, :14, :2], detections[:, :14, 2])


def test_confident_bones_are_drawn_as_blocks_of_6_px():
    """From the nose to the neck and the left shoulder, which is beyond the right border."""
    joints = np.zeros((15, 3))
    joints[:, 2] = 0.6
    for name, x in (("nose", 14), ("neck", 35), ("l_shoulder", 35 + 21 * 8)):
        joints[METRO_AND_NOSE.index[name]] = x, 40, 0.61
    drawn = np.zeros((HEIGHT, WIDTH), bool)
    for column in (*range(14, 35), *range(35, WIDTH, 8)):
        drawn[37:43, column - 3 : column + 3] = True
    flow = np.ones((HEIGHT, WIDTH, 2), np.float32)
    target = _draw_keypoint_target(flow, joints, joints + [5, -2, 0], 3, clips=False)
    np.testing.assert_allclose(target, np.where(drawn[..., None], [5, -2], 1), atol=1e-5)
    less_confident = joints - [0, 0, 0.02]
    np.testing.assert_array_equal(
        _draw_keypoint_target(flow, joints, less_confident, 3, clips=False), flow
    )


@pytest.fixture
def estimates(body, tmp_path):
    """Joints of DCPose in five frames, (5, 17, 3). The left shin is below the image."""
    names = [name.removesuffix("_posetrack") for name in DCPOSE_17.joints]
    joints = {name: position[:2] for name, position in zip(METRO_14.joints, body, strict=True)}
    joints["nose"] = joints["l_ear"] = joints["r_ear"] = [0.02, -0.7]
    points = np.array([[*(40 * np.array(joints[name]) + [60, 40]), 0.7] for name in names])
    points = np.tile(points, (5, 1, 1))
    points[:, names.index("l_ankle")] = 0
    # Neither the wrist nor anything else is detected in one frame each.
    points[2, names.index("l_wrist")] = 0
    points[3] = 0
    points[4, names.index("l_wrist"), :2] += 8
    return points


def assemble(points, folder):
    """The pose, the keypoints, the camera and the times."""
    info = [
        {"image_path": f"{t}.jpg", "keypoints": joints.tolist()} for t, joints in enumerate(points)
    ]
    (folder / "dcpose.json").write_text(json.dumps({"Info": info}))
    time = np.arange(5) / 10
    header = all_frames(time, (WIDTH, HEIGHT))
    person = read("dcpose", header, file=folder / "dcpose.json")
    return *assemble_checked(person, None, header), PinholeCamera.from_header(header), time


def test_detections_alone_become_a_pose(estimates, tmp_path, provenance, body):
    write_pose(tmp_path / "pose.h5", assemble(estimates, tmp_path)[0], provenance)
    pose = read_pose(tmp_path / "pose.h5")
    joints = dict(zip(METRO_14.joints, pose.joints_2d.transpose(1, 0, 2), strict=True))
    position = {name: estimates[:, j, :2] for j, name in enumerate(DCPOSE_17.joints)}
    np.testing.assert_allclose(joints["l_hip"][0], position["l_hip_posetrack"][0], atol=1e-4)
    # It moves from its position in frame 1 to that in frame 4.
    expected = position["l_wrist"][0] + [[0, 0], [0, 0], [8 / 3] * 2, [16 / 3] * 2, [8, 8]]
    np.testing.assert_allclose(joints["l_wrist"], expected, atol=1e-4)
    assert np.isnan(joints["l_ankle"]).all()
    unknown = np.isnan(pose.joints_3d).all(-1)
    assert unknown[:, ANKLE].all() and unknown.sum() == len(unknown)
    assert pose.missing == (3,)
    np.testing.assert_allclose(pose.paper.keypoints[:, NOSE], estimates[:, 0], atol=1e-5)


def test_2d_joints_alone_become_a_3d_pose(estimates, tmp_path, rng):
    """In still flow, joints that jitter by 1 px do so by less than half as much afterwards.

    This includes the wrist, which was not detected in two of the five frames.
    """
    noise = rng.normal(0, 1, estimates[..., :2].shape)
    estimates[..., :2] += np.where(estimates[..., 2:] > 0, noise, 0)
    pose, keypoints, camera, time = assemble(estimates, tmp_path)
    flow = np.zeros((4, HEIGHT, WIDTH, 2), np.float32)
    refined = refine_pose(pose, keypoints, flow, camera, time)
    before, after = pose.joints_2d, refined.joints_2d
    np.testing.assert_array_equal(np.isnan(after), np.isnan(before))
    np.testing.assert_array_equal(np.isnan(refined.joints_3d[..., 0]), np.isnan(before[..., 0]))
    jitter = [np.diff(points, axis=0).std((0, 2)) for points in (before, after)]
    assert np.nanmean(jitter[0]) > 1 and np.nanmean(jitter[1]) < 0.5 and np.nanmax(jitter[1]) < 0.6
    np.testing.assert_allclose(
        camera.project(refined.joints_camera)[:, :4], after[:, :4], atol=0.01
    )


def test_joints_that_were_never_detected_change_no_others(estimates, tmp_path):
    """They have no position in the image, so the flow in its corner does not count."""
    inputs = assemble(estimates, tmp_path)
    flow = np.zeros((4, HEIGHT, WIDTH, 2), np.float32)
    expected = refine_pose(*inputs[:2], flow, *inputs[2:]).joints_2d
    flow[:, :9, :9] = 4
    actual = refine_pose(*inputs[:2], flow, *inputs[2:]).joints_2d
    np.testing.assert_array_equal(actual, expected)


@pytest.mark.parametrize("name", FILTERS)
def test_joints_that_were_never_detected_are_not_smoothed(estimates, tmp_path, name):
    pose, _, camera, time = assemble(estimates, tmp_path)
    smoothed = smooth_pose(pose, time, camera, name)
    np.testing.assert_array_equal(np.isnan(smoothed.joints_3d), np.isnan(pose.joints_3d))
