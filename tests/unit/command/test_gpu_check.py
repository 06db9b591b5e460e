"""`flowpose gpu-check`, with the CPU and a small RAFT standing in for the GPU and the large one."""

import re
import sys
from contextlib import nullcontext
from copy import deepcopy
from functools import partial

import pytest
import torch
from torchvision.models.optical_flow import raft_small

from flowpose.__main__ import _check_gpu
from flowpose.errors import FlowposeError
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.gpu_check import report
from flowpose.gpu_check.authors_way import AuthorsPass
from flowpose.gpu_check.trial import Trial


class Gpu:
    """What the stand-in for a GPU does to each variant."""

    def __init__(self):
        self.faults = {}
        self.step_s = {"tf32": 0.036, "float16": 0.018, "the authors' way": 0.072}
        self.variant = None

    def load_network(self, settings, _, device, frames):
        torch.manual_seed(0)
        model = raft_small()
        is_large = frames[0].shape[0] == 130
        self.variant = settings.precision if is_large else "small"
        if device == "cuda" and self.variant in self.faults:
            self.faults[self.variant](model)
        # Real float16 is slow on a CPU. It has a test of its own below.
        return nullcontext(RaftNetwork(model, 1))

    def open_authors_pass(self, network, frames):
        self.variant = "the authors' way"
        self.faults.get(self.variant, id)(network.model)
        forward = network.make_exact_pass(frames)
        forward.recompute = None
        return forward

    def measure_seconds(self, function):
        return self.step_s[self.variant] / (1 if function.__name__ == "take_step" else 2)


@pytest.fixture
def gpu(monkeypatch):
    gpu = Gpu()
    stand_ins = {
        "find_gpu_problem": str,
        "compute_device": nullcontext,
        "load_network": gpu.load_network,
        "AuthorsPass": gpu.open_authors_pass,
        "measure_seconds": gpu.measure_seconds,
        "SHAPE_PX": (130, 128),
        "_SMALL_SHAPE_PX": (128, 128),
    }
    for name, stand_in in stand_ins.items():
        monkeypatch.setattr(report, name, stand_in)
    monkeypatch.setattr(torch.cuda, "get_device_name", lambda: "Tesla T4")
    monkeypatch.setattr(torch.cuda, "reset_peak_memory_stats", lambda: None)
    monkeypatch.setattr(torch.cuda, "max_memory_allocated", lambda: 5.2e9)
    return gpu


def check_gpu(capsys):
    """Return the exit status, the table's cells by row, and the last line."""
    status, lines = _check_gpu([]), capsys.readouterr().out.splitlines()
    assert "Tesla T4" in lines[0]
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if "| " in line]
    return status, {name: cells for name, *cells in rows[1:]}, lines[-1]


def shift_flow(model):
    model.update_block.flow_head.conv2.bias.data += 0.1


def scale_gradient(factor, model):
    for weights in model.parameters():
        weights.register_hook(lambda gradient: factor * gradient)


def fill_memory(model, n_failures=9):
    failures = [torch.OutOfMemoryError("Tried to allocate 9 GiB")] * n_failures

    def fail(*_):
        if failures and torch.is_grad_enabled():
            raise failures.pop()

    model.feature_encoder.register_forward_pre_hook(fail)


@pytest.mark.slow
def test_each_variant_gets_a_row_and_a_faster_float16_is_recommended(gpu, capsys):
    gpu.faults["the authors' way"] = partial(scale_gradient, 0.5)
    status, rows, advice = check_gpu(capsys)
    # 433,600 steps of 36 ms are 4.34 hours, and 135,500 flows of 18 ms are 0.68.
    assert rows == {
        "tf32": ["0.0000", "0.0", "36", "5.2", "5.0", "ok"],
        "float16": ["0.0000", "0.0", "18", "5.2", "2.5", "ok"],
        "the authors' way": ["0.0000", "50.0", "72", "5.2", "10.0", ""],
    }
    assert status == 0 and re.search(r"2\.00 times.*flows.raft-exact.precision to float16", advice)


@pytest.mark.slow
def test_a_slower_float16_is_not_recommended(gpu, capsys):
    gpu.step_s["float16"] = 0.037
    status, _, advice = check_gpu(capsys)
    assert status == 0 and "keep tf32" in advice


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "fault", "advice"),
    [
        ("small", partial(scale_gradient, 1.1), "not rely"),
        ("tf32", shift_flow, "not rely"),
        ("float16", partial(scale_gradient, 1.4), "not use float16"),
        ("tf32", partial(scale_gradient, torch.nan), "not rely"),
    ],
)
def test_a_wrong_flow_or_gradient_fails(gpu, capsys, variant, fault, advice):
    gpu.faults[variant] = fault
    status, rows, last_line = check_gpu(capsys)
    wrong = {name for name, cells in rows.items() if cells[-1] == "WRONG"}
    assert status == 1 and wrong == {variant} - {"small"} and advice in last_line


@pytest.mark.slow
def test_a_variant_that_runs_out_of_memory_gets_a_row_that_says_so(gpu, capsys):
    once = partial(fill_memory, n_failures=1)
    gpu.faults = {"tf32": fill_memory, "float16": once, "the authors' way": once}
    status, rows, advice = check_gpu(capsys)
    assert rows["tf32"] == rows["the authors' way"] == [""] * 5 + ["out of memory"]
    assert rows["float16"][-1] == "ok, with gradient checkpointing"
    assert status == 0 and "to float16" in advice


def test_nothing_is_recommended_without_a_reference(gpu, capsys):
    gpu.faults["float32"] = fill_memory
    status, rows, advice = check_gpu(capsys)
    assert rows["float16"] == ["", "", "18", "5.2", "2.5", "float32 is out of memory"]
    assert status == 1 and "memory" in advice


@pytest.mark.slow
def test_the_authors_way_runs_in_float16_but_for_the_correlation():
    torch.manual_seed(0)
    frames, model = report._draw_frames((128, 128)), raft_small()
    reference = Trial(RaftNetwork(deepcopy(model), 2).make_exact_pass(frames)).compute_outcome()
    block, dtypes = model.corr_block, set()
    model.update_block.flow_head.register_forward_hook(lambda *call: dtypes.add(call[2].dtype))
    trial = Trial(AuthorsPass(RaftNetwork(model, 2), frames))
    errors = trial.compute_outcome().compare(reference)
    assert dtypes == {torch.float16} and block.corr_pyramid[0].dtype == torch.float32
    assert 0 < errors.flow_px < 0.05 and 0 < errors.gradient < 0.3


def test_a_missing_gpu_or_pytorch_is_named(monkeypatch):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    with pytest.raises(FlowposeError, match="finds no GPU"):
        _check_gpu([])
    monkeypatch.setitem(sys.modules, "torch", None)
    with pytest.raises(FlowposeError, match=r"gpu-check.*\[torch\]"):
        _check_gpu([])
