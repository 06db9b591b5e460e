"""Adapting RAFT's flow to a pose, and finetuning its heads or all of it."""

import copy
import time

import numpy as np
import psutil
import pytest
import torch
from guided_scene import make_scene
from torch.optim.optimizer import register_optimizer_step_pre_hook
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.errors import InputError
from flowpose.flow.raft.adaptation import HEADS_LEARNING_RATE, adapt, finetune_all, finetune_heads
from flowpose.flow.raft.estimation import estimate_flow
from flowpose.flow.raft.finetuning import FinetuneConfig
from flowpose.flow.raft.losses import distillation_loss, photometric_loss
from flowpose.flow.raft.weights import load_raft, save_raft

SCENE = make_scene()


@pytest.fixture
def guide():
    return SCENE.make_guide()


@pytest.fixture
def model(device):
    torch.manual_seed(0)
    return raft_small().eval().to(device)


@pytest.fixture
def with_batch_norm(device):
    """The large RAFT's context encoder has BatchNorm."""
    torch.manual_seed(0)
    return raft_large().eval().to(device)


def finetune(layers, model, guide, config, **options):
    if layers == "heads":
        return finetune_heads(model, guide, config, updates=1, **options)
    return finetune_all(model, SCENE.frames, guide, config, updates=1, **options)


@pytest.mark.parametrize("layers", ["heads", "all"])
def test_the_loss_falls(model, guide, layers):
    losses, results = finetune(layers, model, guide, FinetuneConfig(3))
    assert losses.shape == (3, 2)
    assert (losses[2] < losses[0]).all()
    assert [result.network_flow.shape for result in results] == [(128, 128, 2)] * 2


@pytest.mark.parametrize("layers", ["heads", "all"])
def test_without_an_epoch_the_flow_is_that_of_adapt(model, guide, layers):
    expected = list(adapt(model, guide, updates=1))
    losses, results = finetune(layers, model, guide, FinetuneConfig(0))
    assert losses.shape == (0, 2)
    for result, other in zip(results, expected, strict=True):
        np.testing.assert_allclose(result.flow, other.flow, atol=1e-4)
        assert np.abs(result.network_flow - result.flow).max() > 0.1


def test_the_network_starts_from_the_motion_of_the_pose(model):
    """A flow head of zeros changes nothing. The old flow is 10 px wrong on the person."""
    for parameter in model.update_block.flow_head.parameters():
        parameter.data.zero_()
    scene = make_scene(2, (256, 256), (6, -4))
    guide = scene.make_guide(scene.masks[:1, ..., None] * np.float32([-4, -4]))
    _, (result,) = finetune_heads(model, guide, FinetuneConfig(0), updates=2)
    np.testing.assert_allclose(result.network_flow[108, 128], [6, -4], atol=0.1)


def test_only_the_heads_change(with_batch_norm, guide):
    before = copy.deepcopy(with_batch_norm.state_dict())
    finetune("heads", with_batch_norm, guide, FinetuneConfig(1))
    for name, value in with_batch_norm.state_dict().items():
        is_head = name.startswith(("update_block.flow_head", "mask_predictor"))
        assert torch.equal(value, before[name]) != is_head, name


def test_all_weights_change_but_not_the_statistics_of_batch_norm(with_batch_norm, guide):
    before = copy.deepcopy(with_batch_norm.state_dict())
    # The layer that reads the flow gets a gradient only from the second update on.
    finetune_all(with_batch_norm.train(), SCENE.frames, guide, FinetuneConfig(1), updates=2)
    for name, value in with_batch_norm.named_parameters():
        assert not name.endswith("weight") or not torch.equal(value, before[name]), name
    for name, value in with_batch_norm.named_buffers():
        assert torch.equal(value, before[name]), name


def test_all_of_raft_is_an_ordinary_checkpoint(model, guide, device, tmp_path):
    """Loaded as any other, it gives the network's own flow without a pose."""
    _, results = finetune("all", model, guide, FinetuneConfig(1))
    save_raft(model, tmp_path / "all.pt")
    loaded = load_raft(tmp_path / "all.pt", "raft_small").to(device)
    flows = [flow for flow, _ in estimate_flow(loaded, SCENE.frames, updates=1)]
    np.testing.assert_allclose(flows, [result.network_flow for result in results], atol=1e-5)


@pytest.mark.parametrize("build", [raft_small, raft_large])
def test_finetuned_heads_are_refused_as_weights(build, tmp_path):
    save_raft(build(), tmp_path / "flow_1.pt", only_heads=True)
    message = r"flow_1.pt: only RAFT's finetuned heads, .* flow.adaptation to finetune_all"
    with pytest.raises(InputError, match=message):
        load_raft(tmp_path / "flow_1.pt", build.__name__)


def test_the_distillation_loss_is_the_weighted_smooth_l1_distance():
    """Residuals of 3 px and of 0.15 px, with a beta of 0.3 px; one of two pixels counts half."""
    teacher = torch.tensor([3, 0.15])[:, None, None].expand(2, 1, 2)
    loss = distillation_loss(torch.zeros(2, 1, 2), teacher, torch.tensor([[0.5, 0]]))
    assert loss.item() == pytest.approx(0.5 * (2.85 + 0.15**2 / 0.6) / 4)


def test_the_photometric_loss_pulls_toward_the_true_flow():
    images = torch.tensor(SCENE.frames[:2]).permute(0, 3, 1, 2).float()
    true, person = torch.tensor(SCENE.true_flows[0]).permute(2, 0, 1), torch.tensor(SCENE.masks[0])
    assert photometric_loss(true, images, person.float()) < 1e-6
    offset = torch.tensor([0.4, -0.3], requires_grad=True)
    photometric_loss(true + offset[:, None, None], images, person.float()).backward()
    assert offset.grad.sign().tolist() == [1, -1]


def test_only_one_thread_reads_ahead(model, guide, two_threads):
    """Threads of torch's own for it would cost as much as all of the speed gained."""
    process, counted = psutil.Process(), []

    def count(steps):
        # Before the four steps of the training, two pairs are prepared, with more threads.
        if len(steps) == 4:
            # These need a moment to end.
            time.sleep(0.5)
        for step in steps:
            counted.extend([process.num_threads()] * (len(steps) == 4))
            yield step

    for _ in range(2):  # those that compute are there after the first
        before = process.num_threads()
        finetune("heads", model, guide, FinetuneConfig(2, progress=count))
    assert max(counted) <= before + 1


def test_result_hardly_depends_on_the_precision(model, guide):
    other = copy.deepcopy(model)
    losses, _ = finetune("heads", model, guide, FinetuneConfig(1))
    changed, _ = finetune("heads", other, guide, FinetuneConfig(1), precision="fast")
    np.testing.assert_allclose(changed, losses, rtol=0.1)


def test_the_learning_rate_falls_over_all_epochs(model, guide):
    rates = []
    hook = register_optimizer_step_pre_hook(
        lambda adam, *_: rates.append(adam.param_groups[0]["lr"])
    )
    finetune("heads", model, guide, FinetuneConfig(2))
    hook.remove()
    np.testing.assert_allclose(rates, HEADS_LEARNING_RATE * np.array([1, 0.75, 0.5, 0.25]))
