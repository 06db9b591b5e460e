"""The pose proposes a flow, and the images decide. The true flow of the scene is known."""

from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np
import pytest
from far_poses import far_pose
from guided_scene import GuidedScene, make_pose, make_scene
from scipy.ndimage import maximum_filter

from flowpose.errors import InputError
from flowpose.estimates.initial_pose import make_empty_estimates
from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.weights import load_raft
from flowpose.geometry.inverse_search import search_flow
from flowpose.geometry.warping import pixel_grid
from flowpose.guided.adaptation.crops import follow_person
from flowpose.guided.adaptation.person_fusion import PersonFusion
from flowpose.settings import FlowSettings

DIS = DenseInverseSearch()
BONES = [*pairwise(range(6)), *pairwise(range(6, 12)), (2, 8), (3, 9), (12, 13)]
SHAPE = 256, 256
# Farther than a limb is wide, so that the estimator alone loses the limbs.
MOTION = 22, -6


@pytest.fixture(scope="module")
def scene():
    return make_scene(3, SHAPE, MOTION)


def errors(scene, flows):
    """Mean end-point errors on the person and on the background, px."""
    error = np.linalg.norm(np.stack(flows) - scene.true_flows, axis=-1)
    return error[scene.masks[:-1]].mean(), error[~scene.masks[:-1]].mean()


def adapted(guide, estimator=DIS):
    return [result.flow for result in guide(estimator)]


def test_the_pose_finds_limbs_that_the_estimator_has_lost(scene):
    initial = np.stack([search_flow(*pair) for pair in pairwise(scene.frames)])
    before, after = errors(scene, initial), errors(scene, adapted(scene.make_guide(initial)))
    assert before[0] > 10
    assert after[0] < 0.3 * before[0]


def test_the_control_does_not_use_the_motion_of_the_pose(scene, monkeypatch):
    """The pose of its first frame says where the person is. The later ones only place crops."""
    crops = follow_person(scene.pose, scene.header)
    monkeypatch.setattr("flowpose.guided.adapt_flow.follow_person", lambda *_: crops)
    initial = np.stack([search_flow(*pair) for pair in pairwise(scene.frames)])
    guides = [scene.make_guide(initial, pose) for pose in (None, make_pose(3, SHAPE, (-9, 4)))]
    right, wrong = (next(guide(DIS, False)).flow for guide in guides)
    np.testing.assert_allclose(right, wrong, atol=1e-4)
    assert (right != initial[0]).any()
    assert np.abs(adapted(guides[0])[0] - right).max() > 10


def test_a_wrong_pose_is_overruled_by_the_images():
    """Drawing this pose's motion would put the flow on the limbs 4 px off."""
    scene = make_scene(3, SHAPE, (3, -2))
    wrong = make_pose(3, SHAPE, (3, 2))
    flows = adapted(scene.make_guide(scene.true_flows, wrong))
    assert errors(scene, flows)[0] < 1


def test_the_flow_outside_the_crop_is_unchanged(scene, rng):
    old = rng.integers(-2, 3, scene.true_flows.shape).astype(np.float32)
    for t, result in enumerate(scene.make_guide(old)(DIS)):
        # The crop reaches 0.3 m beyond the joints, which is 24 px.
        joints, grid = scene.pose.joints_2d[t], pixel_grid(SHAPE)
        far = ((grid < joints.min(0) - 26) | (grid > joints.max(0) + 26)).any(-1)
        np.testing.assert_array_equal(result.flow[far], old[t][far])
        assert (result.flow != old[t])[scene.masks[t]].mean() > 0.99
        assert result.fb_error.shape == (32, 32) and result.fb_error[0, 0] == 0


def test_without_a_pose_the_flow_is_unchanged(scene, rng):
    old = rng.integers(-2, 3, scene.true_flows.shape).astype(np.float32)
    nobody = replace(scene, pose=make_empty_estimates(3)[0])
    np.testing.assert_array_equal(adapted(nobody.make_guide(old)), old)
    gap = adapted(scene.make_guide(old, replace(scene.pose, missing=(2,))))
    assert [np.array_equal(*both) for both in zip(gap, old, strict=True)] == [False, True]


def make_walk(wall_contrast):
    """Motion capture at 10 Hz moves a doll before a still wall. Also returns the true flows."""
    with np.load(Path(__file__).parents[4] / "resources/mocap/scenes.npz") as mocap:
        joints = mocap["walk"][::3, :14] / 1000
    ahead = (joints[-1] - joints[0]).mean(0) * [1, 0, 1]
    ahead /= np.linalg.norm(ahead)
    axes = np.array([ahead, [0, -1, 0], np.cross(ahead, [0, -1, 0])])
    pose = far_pose((joints - joints.mean((0, 1))) @ axes.T, 100.0, [128, 120])
    # Positions are complex numbers.
    points, grid = pose.joints_2d @ [1, 1j], pixel_grid(SHAPE) @ [1, 1j]
    wall = cv2.GaussianBlur(np.random.default_rng(0).normal(size=SHAPE), (0, 0), 2)
    frames = np.tile(180 + wall_contrast * wall / wall.std(), (len(points), 1, 1))
    flows, masks = np.zeros(frames.shape, complex), np.zeros(frames.shape, bool)
    for t, (now, then) in enumerate(pairwise([*points, points[-1]])):
        for a, b in sorted(BONES, key=lambda bone: -pose.joints_3d[t, bone, 2].sum()):
            along = (grid - now[a]) / (now[b] - now[a])
            on = abs((along - along.real.clip(0, 1)) * (now[b] - now[a])) < 7
            frames[t][on], masks[t][on] = 70 + 30 * np.sin(15 * along[on].real + a), True
            flows[t][on] = then[a] + along[on] * (then[b] - then[a]) - grid[on]
    frames = np.stack([frames.clip(0, 255).astype(np.uint8)] * 3, -1)
    true_flows = np.stack([flows.real, flows.imag], -1)[:-1]
    return GuidedScene(frames, masks, pose, np.zeros(2)), true_flows


@pytest.fixture(scope="module", params=["dis", pytest.param("raft", marks=pytest.mark.release)])
def estimator(request):
    if request.param == "dis":
        return DIS
    weights = request.getfixturevalue("downloads")(FlowSettings().weights)
    return TorchEstimator(RaftNetwork(load_raft(weights), 6))


def compare_with_initial_flow(scene, true_flows, estimator=DIS):
    """The errors before and after the adaptation: on the person, and within 20 cm beside them."""
    initial = np.stack([flow for flow, _ in estimate_flow(scene.frames, estimator, backward=False)])
    flows = np.array([initial, adapted(scene.make_guide(initial), estimator)])
    error = np.linalg.norm(flows - true_flows, axis=-1)
    person = scene.masks[:-1]
    beside = maximum_filter(person, (1, 41, 41)) & ~person
    return error[:, person].mean(1), error[:, beside].mean(1)


@pytest.mark.slow
def test_a_still_plain_wall_gets_no_halo():
    on_person, beside = compare_with_initial_flow(*make_walk(wall_contrast=0))
    assert beside[0] > 5 and beside[1] < 1
    assert on_person[1] < 0.6 * on_person[0]


@pytest.mark.slow
@pytest.mark.parametrize("wall_contrast", [0, 25])
@pytest.mark.parametrize("fault", ["swapped legs", "20 cm beside", "50 cm beside"])
def test_a_wrong_pose_does_little_harm(fault, wall_contrast, estimator, monkeypatch):
    scene, true_flows = make_walk(wall_contrast)
    joints_3d, joints_2d = scene.pose.joints_3d.copy(), scene.pose.joints_2d.copy()
    if fault == "swapped legs":
        # In every second frame, so that the legs of each pair move to each other's places.
        for joints in joints_3d, joints_2d:
            joints[1::2, :6] = joints[1::2, 5::-1]
    else:
        joints_2d[..., 0] += int(fault[:2])
    scene.pose = replace(scene.pose, joints_3d=joints_3d, joints_2d=joints_2d)
    on_person, beside = compare_with_initial_flow(scene, true_flows, estimator)
    if estimator is not DIS and not wall_contrast:
        # No image shows a blank wall's flow. RAFT gives the wall a part of the person's motion, and
        # more so on a crop. The fusion removes that halo only if the pose is on the person, but it
        # must not be worse than both flows that it merges.
        monkeypatch.setattr(PersonFusion, "fuse", lambda _, estimated, **__: estimated)
        beside[0] = compare_with_initial_flow(scene, true_flows, estimator)[1].max()
    # DIS must not get worse at all.
    allowed_px = 0 if estimator is DIS else 0.6
    for before, after in on_person, beside:
        assert after <= before + allowed_px


@pytest.mark.slow
@pytest.mark.parametrize("device", ["cpu", "a GPU"])
def test_the_threads_change_no_bit(scene, device):
    parallel, guide = DenseInverseSearch(threads=3), scene.make_guide()
    parallel.device = device
    np.testing.assert_equal(list(guide(parallel)), list(guide(DIS)))


def test_the_forward_backward_error_is_large_where_the_person_covers_the_background(scene):
    """There, the flow back is the person's: 22.8 px of the frames, although the crops zoom."""
    result = next(scene.make_guide(scene.true_flows)(DIS))
    regions = scene.masks[0], scene.masks[1] & ~scene.masks[0]
    person, covered = (mask.reshape(32, 8, 32, 8).all((1, 3)) for mask in regions)
    assert np.median(result.fb_error[person]) < 1
    assert np.median(result.fb_error[covered]) == pytest.approx(np.hypot(*MOTION), rel=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("shape", [(16, 16), (24, 400), (400, 24), (90, 70)])
@pytest.mark.parametrize("grey", [0, 255])
def test_blank_frames_of_any_shape_stay_at_rest(shape, grey):
    scene = make_scene(2, shape, (0, 0))
    scene.frames[:] = grey
    np.testing.assert_allclose(adapted(scene.make_guide()), 0, atol=0.01)


def test_an_estimate_that_is_not_finite_is_refused(scene):
    broken = DenseInverseSearch()
    broken.estimate_forward = lambda image, next_image, start: np.nan * start
    with pytest.raises(InputError, match=r"crop_flow: .*finite"):
        adapted(scene.make_guide(), broken)
