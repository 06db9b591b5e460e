"""`flowpose gpu-check`, with the CPU and a small RAFT standing in for the GPU and the large one."""

import re
import sys
from contextlib import nullcontext
from functools import partial

import pytest
import torch
from torchvision.models.optical_flow import raft_small

from flowpose.__main__ import _check_gpu
from flowpose.errors import FlowposeError
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.gpu_check import report


@pytest.fixture
def faults(monkeypatch):
    """The functions that damage the network on the stand-in for a GPU, by precision."""
    faults = {}

    def load_network(settings, _, device, __):
        torch.manual_seed(0)
        model = raft_small()
        if device == "cuda" and settings.precision in faults:
            faults[settings.precision](model)
        return nullcontext(RaftNetwork(model, 1))

    seconds = iter([0.036, 0.018])
    stand_ins = {
        "find_gpu_problem": str,
        "compute_device": nullcontext,
        "load_network": load_network,
        "measure_seconds": lambda _: next(seconds),
        "SHAPE_PX": (130, 128),
        "_SMALL_SHAPE_PX": (128, 128),
    }
    for name, stand_in in stand_ins.items():
        monkeypatch.setattr(report, name, stand_in)
    monkeypatch.setattr(torch.cuda, "get_device_name", lambda: "Tesla T4")
    monkeypatch.setattr(torch.cuda, "reset_peak_memory_stats", lambda: None)
    monkeypatch.setattr(torch.cuda, "max_memory_allocated", lambda: 5.2e9)
    return faults


def test_a_right_gpu_passes_and_gets_its_hours(faults, capsys):
    assert _check_gpu([]) == 0
    # 433,600 steps of 36 ms are 4.34 hours, and 135,500 flows of 18 ms are 0.68.
    expected = r"Tesla T4.*: ok.*: ok.* 36 ms.* 5\.2 GB.* 18 ms.* 5\.0 hours"
    assert re.search(expected, capsys.readouterr().out, re.DOTALL)


def shift_flow(model):
    model.update_block.flow_head.conv2.bias.data += 0.1


def scale_gradient(factor, model):
    for weights in model.parameters():
        weights.register_hook(lambda gradient: factor * gradient)


@pytest.mark.parametrize(
    ("precision", "fault"),
    [
        ("float32", partial(scale_gradient, 1.1)),
        ("tf32", shift_flow),
        ("tf32", partial(scale_gradient, torch.nan)),
    ],
)
def test_a_wrong_flow_or_gradient_fails(faults, capsys, precision, fault):
    faults[precision] = fault
    assert _check_gpu([]) == 1
    assert re.search(rf"^{precision} against.*WRONG", capsys.readouterr().out, re.MULTILINE)


def test_a_missing_gpu_or_pytorch_is_named(monkeypatch):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    with pytest.raises(FlowposeError, match="finds no GPU"):
        _check_gpu([])
    monkeypatch.setitem(sys.modules, "torch", None)
    with pytest.raises(FlowposeError, match=r"gpu-check.*\[torch\]"):
        _check_gpu([])
