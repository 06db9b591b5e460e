"""What `GpuPass` records and compiles, with stand-ins for CUDA's graphs and for the compiler."""

from functools import partial

import numpy as np
import pytest
import torch
from torchvision.models.optical_flow import raft_small

from flowpose.flow.networks.raft import gpu_pass
from flowpose.flow.networks.raft.gpu_pass import GpuPass
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.training.step import Trainer

FRAMES = np.random.default_rng(0).integers(0, 255, (2, 128, 128, 3), np.uint8)
LONG = 10**6


@pytest.fixture
def events(monkeypatch):
    """The list of all recordings, with whether cuDNN tuned itself, and of the compiled parts."""
    events = []

    def record(function, *_):
        events.append(("recorded", torch.backends.cudnn.benchmark))
        return function

    monkeypatch.setattr(gpu_pass, "CudaGraph", record)
    monkeypatch.setattr(gpu_pass, "warm_up", lambda function, *inputs: function(*inputs))
    monkeypatch.setattr(torch, "compile", lambda part, dynamic: events.append("compiled") or part)
    return events


def take_two_steps(n_steps, recompute=False):
    torch.manual_seed(0)
    model = raft_small()
    model.context_encoder.convnormrelu.append(norm := torch.nn.BatchNorm2d(32))
    forward = GpuPass(RaftNetwork(model, 1), FRAMES)
    forward.recompute = recompute
    step = partial(
        Trainer(forward, "l1", n_steps).step, forward.load(0), torch.ones(1, 2, 128, 128)
    )
    losses = [step(1e-4).item() for _ in range(2)]
    assert norm.num_batches_tracked == 2 and not torch.backends.cudnn.benchmark
    return losses


@pytest.mark.parametrize(
    ("n_steps", "recompute", "expected"),
    [
        (3, False, []),
        (1000, False, [("recorded", False)]),
        (LONG, False, [*["compiled"] * 3, ("recorded", True)]),
        (LONG, True, []),
    ],
)
def test_only_what_the_steps_repay_is_prepared_and_only_once(events, n_steps, recompute, expected):
    take_two_steps(n_steps, recompute)
    assert events == expected


def test_a_training_goes_on_if_compiling_fails(events, monkeypatch, caplog):
    def fail(*_):
        raise RuntimeError("Failed to find C compiler\nand more")

    monkeypatch.setattr(torch, "compile", lambda part, dynamic: fail)
    assert take_two_steps(LONG) == take_two_steps(3) and events == [("recorded", False)]
    assert [message.endswith("C compiler") for message in caplog.messages] == [True]


def test_a_full_gpu_is_not_taken_for_a_failure_to_compile(events, monkeypatch):
    def fail(*_):
        raise torch.OutOfMemoryError("Tried to allocate 9 GiB")

    monkeypatch.setattr(torch, "compile", lambda part, dynamic: fail)
    with pytest.raises(torch.OutOfMemoryError):
        take_two_steps(LONG)
