import copy
import time

import numpy as np
import psutil
import pytest
import torch
from torch.optim.optimizer import register_optimizer_step_pre_hook
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.adaptation.finetuning import Course
from flowpose.method import adapt
from flowpose.method.adapt import LEARNING_RATE, finetune_read_out
from flowpose.method.estimate_flow import estimate_flow
from flowpose.raft.inference import map_pairs, read_out, run_updates
from flowpose.raft.padding import padded

SIDE = 128
ZEROS = np.zeros((2, SIDE, SIDE, 2), np.float32)


@pytest.fixture(scope="module")
def frames():
    """Three frames of coarse noise that moves to the right by 3 px a frame."""
    noise = np.random.default_rng(0).integers(0, 255, (SIDE // 8, SIDE // 8 + 2, 3), np.uint8)
    picture = noise.repeat(8, 0).repeat(8, 1)
    return np.stack([picture[:, 9 - 3 * t : 9 - 3 * t + SIDE] for t in range(3)])


@pytest.fixture
def model(device):
    torch.manual_seed(0)
    return raft_small().eval().to(device)


def estimate(model, frames):
    return np.stack([flow for flow, _ in estimate_flow(model, frames, updates=1)])


@pytest.fixture
def with_batch_norm(device):
    """The large RAFT's context encoder has BatchNorm."""
    torch.manual_seed(0)
    return raft_large().eval().to(device)


@pytest.fixture
def learning(monkeypatch):
    """Sets how finetuning learns."""

    def learn(rate, knee=adapt.KNEE_PX):
        for name, value in (("LEARNING_RATE", rate), ("KNEE_PX", knee)):
            monkeypatch.setattr(adapt, name, value)

    return learn


def finetuned(model, frames, targets, course, **how):
    """Losses and flows of the first update: from a flow of zeros."""
    return finetune_read_out(model, frames, ZEROS, targets, course, **how)


def test_finetuned_flow_is_closer_to_the_target(model, frames, learning):
    learning(1e-4)
    before = estimate(model, frames)
    targets = before + np.float32([0.3, -0.2])
    losses, flows = finetuned(model, frames, targets, Course(3))
    after = np.stack(list(flows))
    assert losses.shape == (3, 2)
    distance = np.abs(before - targets).mean(), np.abs(after - targets).mean()
    assert distance[1] < 0.8 * distance[0]
    assert (losses[2] < losses[0]).all()


def test_without_a_pass_nothing_is_learned(model, frames):
    before = estimate(model, frames)
    losses, flows = finetuned(model, frames, ZEROS, Course(0))
    assert losses.shape == (0, 2)
    np.testing.assert_allclose(np.stack(list(flows)), before, atol=1e-5)


def test_the_read_out_starts_from_the_known_flow(model, frames, device):
    """Of 16 and -8 px: 2 and -1 cells. The frames are padded by two rows above and below."""
    frames = frames[:, :-4]
    known = np.full((2, SIDE - 4, SIDE, 2), np.float32([16, -8]))
    _, flows = finetune_read_out(model, frames, known, known, Course(0))
    start = padded(known[0], device)[None]
    (hidden, flow), _ = map_pairs(
        lambda _, *pair: run_updates(model, *pair, 1, "exact", start), model, frames, "exact"
    )
    assert flow[0, :, 3, 4].tolist() == [2, -1]
    with torch.no_grad():
        expected = read_out(model, hidden, flow, "exact")[0, :, 2:-2].permute(1, 2, 0).cpu()
    np.testing.assert_allclose(next(flows), expected, atol=1e-5)


def test_the_read_out_is_all_that_changes(with_batch_norm, frames):
    before = {name: value.clone() for name, value in with_batch_norm.state_dict().items()}
    finetune_read_out(with_batch_norm, frames[:2], ZEROS[:1], ZEROS[:1], Course(1))
    for name, value in with_batch_norm.state_dict().items():
        read_out = name.startswith(("update_block.flow_head", "mask_predictor"))
        assert torch.equal(value, before[name]) != read_out, name


def test_loss_is_the_mean_smooth_l1_distance_before_the_step(model, frames, learning):
    """Residuals of 3 px and of 0.25 px, a knee of 0.5 px: 3 - 0.25, and 0.25 squared over 1."""
    learning(1e-4, knee=0.5)
    targets = estimate(model, frames) + np.float32([3, 0.25])
    losses, _ = finetuned(model, frames, targets, Course(1))
    assert losses[0, 0] == pytest.approx((2.75 + 0.0625) / 2, rel=1e-3)


def test_only_one_thread_reads_ahead(model, frames, two_threads):
    """Threads of torch's own for it would cost as much as all of the speed gained."""
    process, counted = psutil.Process(), []

    def count(steps):
        # The threads that computed the hidden states need a moment to end.
        time.sleep(0.5)
        for step in steps:
            counted.append(process.num_threads())
            yield step

    for _ in range(2):  # those that compute are there after the first
        before = process.num_threads()
        finetuned(model, frames, ZEROS, Course(2, progress=count))
    assert max(counted) <= before + 1


def test_result_hardly_depends_on_the_precision(model, frames, learning):
    learning(1e-6)
    targets = estimate(model, frames) + np.float32([0.3, -0.2])
    other = copy.deepcopy(model)
    losses, _ = finetuned(model, frames, targets, Course(1))
    changed, _ = finetuned(other, frames, targets, Course(1), precision="fast")
    np.testing.assert_allclose(changed, losses, rtol=0.1)


def test_the_learning_rate_falls_over_all_passes(model, frames):
    rates = []
    hook = register_optimizer_step_pre_hook(
        lambda adam, *_: rates.append(adam.param_groups[0]["lr"])
    )
    finetuned(model, frames, ZEROS, Course(2))
    hook.remove()
    np.testing.assert_allclose(rates, LEARNING_RATE * np.array([1, 0.75, 0.5, 0.25]))
