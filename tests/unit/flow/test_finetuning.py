"""Adapting RAFT's flow to a pose, and teaching RAFT the result."""

import copy
import time

import numpy as np
import psutil
import pytest
import torch
from guided_scene import make_scene
from torch.optim.optimizer import register_optimizer_step_pre_hook
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose._utils.streams import LazyStream
from flowpose.flow.raft.finetuning import TrainingOptions
from flowpose.flow.raft.patches import PatchSampler, choose_region
from flowpose.flow.raft.tensors import as_images
from flowpose.flow.raft.torch_estimator import TorchEstimator
from flowpose.flow.raft.weights import LoadedRaft, load_raft, save_raft
from flowpose.settings import FinetuningSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.stages.finetune_raft import finetune_raft, predict_patches

SCENE = make_scene()


@pytest.fixture
def model(device):
    torch.manual_seed(0)
    return raft_small().eval().to(device)


def finetune(model, steps, *, scene=SCENE, teacher=None, updates=1, progress=iter, **settings):
    """Train toward the true flow, from a first flow of zeros. Returns the losses."""
    first, teacher = (
        np.zeros_like(scene.true_flows),
        scene.true_flows if teacher is None else teacher,
    )
    settings = FinetuningSettings(steps=steps, **settings)
    options = TrainingOptions(progress=progress)
    return finetune_raft(
        scene.frames, first, teacher, LoadedRaft(model, updates), settings, options
    )


def estimate(model, pairs=range(2)):
    estimator = TorchEstimator(LoadedRaft(model, 1))
    return np.stack([flow for flow, _ in estimate_flow(SCENE.frames, estimator, pairs)])


def test_the_network_starts_from_the_motion_of_the_pose(model):
    """A flow head of zeros changes nothing. The old flow is 10 px wrong on the person."""
    for parameter in model.update_block.flow_head.parameters():
        parameter.data.zero_()
    scene = make_scene(2, (256, 256), (6, -4))
    guide = scene.make_guide(scene.masks[:1, ..., None] * np.float32([-4, -4]))
    (result,) = guide.adapt(TorchEstimator(LoadedRaft(model, 2)))
    np.testing.assert_allclose(result.flow[108, 128], [6, -4], atol=0.1)


def test_the_network_learns_its_teacher_also_for_the_pair_that_is_held_out(model):
    teacher = np.full_like(SCENE.true_flows, np.float32([2, -1]))

    def error():
        return np.linalg.norm(estimate(model, range(1, 2)) - teacher[1], axis=-1).mean()

    before = error()
    losses = finetune(model, 12, teacher=teacher, learning_rate=1e-3)
    assert losses.shape == (12,) and losses[-1] < losses[0]
    assert error() < before / 2


def test_the_held_out_pairs_are_never_read(model):
    scene, read = make_scene(7), set()
    teacher = LazyStream(lambda t: read.add(t) or scene.true_flows[t], range(6))
    finetune(model, 14, scene=scene, teacher=teacher)
    assert read == {0, 2, 3, 4}


def test_all_weights_change_but_not_the_feature_encoder_and_the_statistics_of_batch_norm(device):
    """The large RAFT's context encoder has BatchNorm."""
    torch.manual_seed(0)
    model = raft_large().to(device)
    before = copy.deepcopy(model.state_dict())
    # The layer that reads the flow gets a gradient only from the second update on.
    finetune(model.train(), 1, updates=2)
    for name, value in model.named_parameters():
        if name.endswith("weight"):
            assert torch.equal(value, before[name]) == name.startswith("feature_encoder"), name
    for name, value in model.named_buffers():
        assert torch.equal(value, before[name]), name


def test_the_result_is_an_ordinary_checkpoint(model, device, tmp_path):
    before = estimate(model)
    finetune(model, 1)
    save_raft(model, tmp_path / "raft_1.pt")
    flows = estimate(load_raft(tmp_path / "raft_1.pt", "raft_small").to(device))
    np.testing.assert_array_equal(flows, estimate(model))
    assert np.abs(flows - before).mean() > 0.01


def test_frames_may_be_smaller_than_a_patch(model):
    assert np.isfinite(finetune(model, 1, scene=make_scene(3, (70, 150)))).all()


def test_three_quarters_of_the_patches_are_where_the_teacher_differs(rng):
    difference = np.zeros((300, 1000), np.float32)
    difference[290, 500] = 1
    regions = [choose_region(difference, 128, rng) for _ in range(100)]
    patches = [difference[y : y + height, x : x + width] for y, x, height, width in regions]
    assert {patch.shape for patch in patches} == {(128, 128)}
    assert 0.65 < np.mean([patch.any() for patch in patches]) < 0.9


def test_a_patch_is_matched_with_the_whole_next_frame_at_its_own_place(model):
    """It gets the correlation features that torchvision finds there in the whole frame."""
    scene = make_scene(3, (192, 256))
    sampler = PatchSampler(scene.frames, scene.true_flows, scene.true_flows, model.feature_encoder)
    patches = sampler.draw(step=0, batch_size=3)
    inputs = []
    model.update_block.register_forward_pre_hook(lambda _, arguments: inputs.append(arguments))
    images = as_images(torch.as_tensor(scene.frames).permute(0, 3, 1, 2)).to(patches.corners.device)
    with torch.no_grad():
        model(images[:1], images[1:2], num_flow_updates=1)
        predict_patches(model, patches, 1, n_results=1)
    of_frame, of_patches = (correlation for _, _, correlation, _ in inputs)
    assert patches.corners.any()
    for n, (x, y) in enumerate(patches.corners.flatten(1).int().tolist()):
        expected = of_frame[0, :, y : y + 16, x : x + 16]
        torch.testing.assert_close(of_patches[n], expected, atol=1e-3, rtol=0)
        expected = scene.frames[0, 8 * y : 8 * y + 128, 8 * x : 8 * x + 128]
        np.testing.assert_array_equal(patches.images[n].permute(1, 2, 0).cpu(), expected)


def test_where_the_teacher_is_the_first_flow_the_network_keeps_its_own(model):
    """Here these are zero, and the network's own flow is not."""
    before = estimate(model)
    losses = finetune(model, 2, teacher=np.zeros_like(SCENE.true_flows))
    assert np.abs(before).mean() > 0.05 and losses[0] < 1e-5


def test_the_work_does_not_grow_with_the_length_or_the_size_of_the_video():
    """The features take all of the time that could: 100 steps need at most 24 windows."""
    encoder, shapes = torch.nn.Conv2d(3, 1, 1, stride=8), []
    encoder.register_forward_pre_hook(lambda _, inputs: shapes.append(inputs[0].shape))
    frame, flow, read = np.zeros((600, 900, 3), np.uint8), np.zeros((600, 900, 2), "f4"), []
    flows = LazyStream(lambda t: read.append(t) or flow, range(100_000))
    sampler = PatchSampler(LazyStream(lambda _: frame, range(100_001)), flows, flows, encoder)
    for step in range(100):
        sampler.draw(step, batch_size=1)
    assert shapes == [(1, 3, 512, 512)] * 24 and len(read) == 24
    sampler.draw(100, batch_size=1)
    assert len(set(read)) == 13


def test_the_learning_rate_falls_to_zero_and_the_gradients_are_clipped(model):
    rates, norms = [], []

    def record(adam, *_):
        (group,) = adam.param_groups
        rates.append(group["lr"])
        gradients = [weight.grad for weight in group["params"] if weight.grad is not None]
        norms.append(torch.nn.utils.get_total_norm(gradients).item())

    with register_optimizer_step_pre_hook(record):
        finetune(model, 4, teacher=np.full_like(SCENE.true_flows, 5))
    np.testing.assert_allclose(rates, 2e-4 * np.array([1, 0.75, 0.5, 0.25]) ** 2)
    np.testing.assert_allclose(norms, 1, rtol=1e-3)


def test_only_one_thread_reads_ahead(model, two_threads):
    """Threads of torch's own for it would cost as much as all of the speed gained."""
    process, counted = psutil.Process(), []

    def count(steps):
        for step in steps:
            counted.append(process.num_threads())
            yield step

    for _ in range(2):  # those that compute are there after the first
        # The thread of an earlier run needs a moment to end.
        time.sleep(0.2)
        counted.clear()
        before = process.num_threads()
        finetune(model, 3, progress=count)
    assert max(counted) <= before + 1
