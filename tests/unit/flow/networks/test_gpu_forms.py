"""The layers and the pyramid for GPUs compute what the CPU's do. They also run on a CPU."""

from copy import deepcopy
from functools import partial

import pytest
import torch
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.flow.networks.raft.correlation import build_correlation_pyramid, look_up
from flowpose.flow.networks.raft.gpu_correlation import GpuPyramid
from flowpose.flow.networks.raft.gpu_layers import adapt_to_gpu

# Dynamo traces the function, but nothing is compiled.
TRACE = partial(torch.compile, backend="eager", fullgraph=True, dynamic=False)


@pytest.mark.parametrize(
    ("radius", "rows", "columns", "compiler"),
    [
        (4, 16, 16, lambda part: part),
        (3, 17, 23, lambda part: part),
        pytest.param(4, 19, 16, TRACE, marks=pytest.mark.slow),
    ],
)
def test_the_pyramid_has_the_samples_and_the_gradient_of_grid_sample(
    device, radius, rows, columns, compiler
):
    torch.manual_seed(0)
    features = torch.randn(2, 8, rows, columns, dtype=torch.float64, device=device)
    features.requires_grad_()
    # Many positions are outside the image, and the last lookup has whole numbers.
    positions = 15 * torch.randn(3, 1, 2, rows, columns).to(features) + 8
    positions[-1].round_()
    plain = build_correlation_pyramid(*features.split(1))
    expected = torch.stack([look_up(plain, each, radius) for each in positions])
    pyramid = GpuPyramid(features, radius, len(positions), compiler)
    found = torch.stack([pyramid.look_up(each) for each in positions])
    torch.testing.assert_close(found, expected)
    weights = torch.randn_like(expected)
    gradients = [torch.autograd.grad(each, features, weights) for each in (found, expected)]
    torch.testing.assert_close(*gradients)


def test_a_diverged_flow_reads_and_writes_nothing_outside_the_volume(device):
    features = torch.ones(2, 8, 16, 16, device=device, requires_grad=True)
    positions = torch.tensor([torch.nan, torch.inf, -1e30, 3e9], device=device).expand(1, 2, 64, 4)
    pyramid = GpuPyramid(features, 4, 1, lambda part: part)
    samples = pyramid.look_up(positions.reshape(1, 2, 16, 16))
    samples.sum().backward()
    assert samples[..., 0].isnan().all() and not samples[..., 3].any()


@pytest.mark.parametrize("build", [raft_small, pytest.param(raft_large, marks=pytest.mark.slow)])
def test_the_adapted_raft_trains_the_original_and_leaves_its_layers(device, build):
    torch.manual_seed(0)
    model = build().double().to(device).train()
    plain, layers = deepcopy(model), repr(model)
    adapted = adapt_to_gpu(model)
    images = torch.rand(2, 3, 32, 40, dtype=torch.float64, device=device)
    n_samples = model.corr_block.out_channels
    flow, samples = (torch.rand(1, n, 4, 5).to(images) for n in (2, n_samples))
    results = []
    for raft in adapted, plain:
        motion = raft.update_block.motion_encoder(flow, samples)
        outputs = raft.feature_encoder(images), raft.context_encoder(images), motion
        sum(each.sin().sum() for each in outputs).backward()
        results.append(outputs)
    torch.testing.assert_close(*results)
    torch.testing.assert_close(
        *([each.grad for each in raft.parameters()] for raft in (model, plain))
    )
    torch.testing.assert_close(model.state_dict(), plain.state_dict())
    assert repr(model) == layers != repr(adapted)
