import copy

import numpy as np
import pytest
import torch
from exact_raft import finetune_toward
from hypothesis import assume, given
from hypothesis import strategies as st
from one_convolution import OneConvolution
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.tensors import as_images
from flowpose.geometry.skeletons import FLOW_BONES, METRO_14
from flowpose.paper.finetune import finetune
from flowpose.paper.targets import draw_skeleton_target, draw_target
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings
from flowpose.types.pose import Pose

HEIGHT, WIDTH, SIDE = 40, 50, 128
HEAD = METRO_14.index["head"]


def flow_field():
    """A flow whose values all differ from each other, and from the motions in these tests."""
    return 1000 + np.arange(HEIGHT * WIDTH * 2, dtype=np.float64).reshape(HEIGHT, WIDTH, 2)


def drawn(point, radius):
    """Rows and columns in which a skeleton that is one point has drawn its motion (3, -2)."""
    joints = np.tile(np.float64(point), (14, 1))
    target = draw_skeleton_target(flow_field(), joints, joints + [3, -2], radius=radius)
    changed = (target != flow_field()).any(-1)
    np.testing.assert_allclose(target[changed] - [3, -2], 0, atol=1e-12)
    rows, columns = np.flatnonzero(changed.any(1)), np.flatnonzero(changed.any(0))
    assert changed.sum() == len(rows) * len(columns)
    return rows.tolist(), columns.tolist()


def covered(center, radius, length):
    """docs/reference/authors-code.md, 8, B11: what [center - radius, center + radius) covers of an
    axis."""
    start, stop = center - radius, center + radius
    if start < 0:
        start = max(start + length, 0)
    if stop < 0:
        stop = max(stop + length, 0)
    return range(start, min(stop, length))


def draw_naively(flow, joints, next_joints, radius):
    """The target point by point and pixel by pixel, as docs/reference/authors-code.md, 8 words
    it."""
    target = flow.copy()
    for a, b in FLOW_BONES:
        for i in range(22):
            x, y = joints[a] + i * (joints[b] - joints[a]) / 21
            next_x, next_y = next_joints[a] + i * (next_joints[b] - next_joints[a]) / 21
            for row in covered(round(y), radius, HEIGHT):
                for column in covered(round(x), radius, WIDTH):
                    target[row, column] = next_x - x, next_y - y
    return target


@pytest.mark.parametrize(("x", "column"), [(20.5, 20), (21.5, 22)])
def test_points_are_rounded_half_to_even(x, column):
    assert drawn((x, 20), 1)[1] == [column - 1, column]


@given(st.floats(-70, 70), st.floats(-70, 70), st.integers(1, 30))
def test_blocks_follow_slices(x, y, radius):
    assume(0 not in (x, y, x + 3, y - 2))
    rows, columns = drawn((x, y), radius)
    expected_rows = list(covered(round(y), radius, HEIGHT))
    expected_columns = list(covered(round(x), radius, WIDTH))
    empty = not expected_rows or not expected_columns
    assert (rows, columns) == (([], []) if empty else (expected_rows, expected_columns))


def test_a_whole_skeleton_is_drawn_as_specified(rng):
    joints = rng.uniform(-15, 55, (14, 2))
    next_joints = joints + rng.normal(0, 4, (14, 2))
    target = draw_skeleton_target(flow_field(), joints, next_joints, radius=3)
    np.testing.assert_allclose(
        target, draw_naively(flow_field(), joints, next_joints, 3), atol=1e-9
    )


@pytest.mark.parametrize("motion", [(-20, 5), (5, -20)])
def test_points_with_a_zero_coordinate_are_left_out(motion):
    joints = np.tile([20.0, 20.0], (14, 1))
    for before, after in ((joints, joints + motion), (joints + motion, joints)):
        # Blocks of this radius draw something even where they wrap.
        target = draw_skeleton_target(flow_field(), before, after, radius=30)
        np.testing.assert_array_equal(target, flow_field())


@pytest.mark.parametrize("frame", [0, 1])
def test_bones_of_an_unknown_joint_are_left_out(frame):
    joints = np.tile([[20.0, 20.0]], (2, 14, 1))
    joints[1] += [3, -2]
    joints[:, HEAD] += [20, 0]
    with_head = draw_skeleton_target(flow_field(), *joints, radius=2)
    joints[frame, HEAD] = np.nan
    without = draw_skeleton_target(flow_field(), *joints, radius=2)
    np.testing.assert_allclose(without[20, 20], [3, -2])
    np.testing.assert_allclose(with_head[20, 40], [3, -2])
    np.testing.assert_array_equal(without[:, 22:], flow_field()[:, 22:])


def test_drawing_leaves_the_estimated_flow_alone():
    flow, joints = flow_field().astype(np.float32), np.tile([20.0, 20.0], (14, 1))
    assert draw_skeleton_target(flow, joints, joints + 1, 15).dtype == np.float64
    np.testing.assert_array_equal(flow, flow_field().astype(np.float32))


@pytest.fixture(scope="module")
def frames():
    return np.random.default_rng(0).integers(0, 255, (3, SIDE, SIDE, 3), np.uint8)


@pytest.mark.slow
def test_finetuning_takes_one_step_of_adam_per_pair(frames, device):
    """As a plain loop over torchvision's forward pass takes them."""
    torch.manual_seed(0)
    model = raft_small().eval().to(device)
    targets = np.random.default_rng(1).normal(0, 2, (2, SIDE, SIDE, 2)).astype(np.float32)
    other, losses = copy.deepcopy(model), []
    adam = torch.optim.Adam(other.parameters(), lr=1e-5)
    images = as_images(torch.as_tensor(frames).permute(0, 3, 1, 2))[:, None].to(device)
    for t in (0, 1, 0, 1):
        flow = other(images[t], images[t + 1], num_flow_updates=2)[-1]
        loss = smooth_l1_loss(flow[0], torch.tensor(targets[t], device=device).permute(2, 0, 1))
        adam.zero_grad()
        loss.backward()
        adam.step()
        losses.append(loss.item())
    finetuned = finetune_toward(model, frames, targets, epochs=2, iterations=2)
    np.testing.assert_allclose(finetuned.ravel(), losses, rtol=1e-3)


@pytest.mark.parametrize(
    ("shape", "width", "expected_px"),
    [((1002, 1000), "3 %", 30), ((200, 320), "3 %", 10), ((200, 320), "30 px", 30)],
)
def test_the_limbs_scale_with_the_frame(shape, width, expected_px):
    joints = np.stack([np.full((14, 2), 100.0), np.full((14, 2), 101.0)])
    pose = Pose(np.zeros((2, 14, 3)), np.zeros((2, 3)), joints)
    assert draw_target(np.zeros((*shape, 2)), pose, 0, width)[..., 0].sum() == expected_px**2


LOSSES = {
    "smooth_l1": lambda distance: np.where(distance < 1, 0.5 * distance**2, distance - 0.5),
    "l1": lambda distance: distance,
    "l2": lambda distance: distance**2,
}


@pytest.mark.parametrize("loss", LOSSES)
def test_each_pair_gets_the_motion_of_its_own_skeleton(device, rng, loss):
    """The first losses are the distances of the flows from themselves with the skeleton over it."""
    network = CustomNetwork(OneConvolution().to(device))
    frames = rng.integers(0, 255, (4, SIDE, SIDE, 3), np.uint8)
    joints = rng.uniform(40, 90, (14, 2)) + np.array([[0, 0], [2, 1], [-3, 6], [9, -4]])[:, None]
    pose = Pose(np.zeros((4, 14, 3)), np.zeros((4, 3)), joints)
    expected = [
        LOSSES[loss](np.abs(draw_skeleton_target(flow, *joints[t : t + 2], 4) - flow)).mean()
        for t, flow in enumerate(network.estimate_exactly(frames))
    ]
    settings = FinetuningSettings(
        mode="exact", epochs=1, learning_rate=1e-12, loss=loss, limb_width="8 px"
    )
    losses = finetune(frames, pose, network, settings, TrainingOptions())
    np.testing.assert_allclose(losses, [expected], rtol=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize(("mode", "n_batches"), [("exact", 2 + 2), ("fast", 0)])
def test_batch_norm_learns_only_in_the_exact_mode(frames, device, mode, n_batches):
    """There, it learns in a pass for the targets, and in one for each epoch."""
    pose = Pose(np.zeros((3, 14, 3)), np.zeros((3, 3)), np.full((3, 14, 2), 50.0))
    raft, settings = (
        RaftNetwork(raft_large().to(device), 1),
        FinetuningSettings(mode=mode, epochs=1),
    )
    flows = np.zeros((2, *frames[0].shape[:2], 2), np.float32)
    finetune(frames, pose, raft, settings, TrainingOptions(), flows)
    norm = raft.model.context_encoder.convnormrelu[1]
    assert norm.num_batches_tracked == n_batches and norm.running_mean.any() == bool(n_batches)
