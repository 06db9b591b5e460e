"""The baseline of the benchmarks computes what the reference does, or its ratios mean nothing."""

import copy
import re
import subprocess
import sys
from typing import get_args

import golden_check
import numpy as np
import pytest
import torch
from exact_raft import finetune_toward
from torchvision.models.optical_flow import raft_small

from benchmarks import gpu_check, reference_flow
from benchmarks.bench_flow import moving_frames
from benchmarks.check_bias import measure_bias
from benchmarks.reference_pose import refine_frame_by_frame
from benchmarks.wide.run import measure
from benchmarks.wide.tasks import TASKS
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.settings import Export
from tools import ROOT


@pytest.mark.slow
def test_baseline_gives_the_golden_losses():
    case = golden_check.Case(ROOT / "tests" / "golden" / "pose_s0_60.npz")
    losses = refine_frame_by_frame(case.pose, case.keypoints, case["flow"], steps=10)
    np.testing.assert_allclose(losses, case["loss"][:10], rtol=1e-6)


@pytest.mark.slow
def test_flow_baseline_takes_the_steps_that_we_take(monkeypatch):
    monkeypatch.setattr(reference_flow, "ITERATIONS", 3)
    torch.manual_seed(0)
    model = raft_small().eval()
    frames, targets = moving_frames((128, 128), 3), np.zeros((2, 128, 128, 2), np.float32)
    ours = finetune_toward(copy.deepcopy(model), frames, targets, epochs=1, iterations=3)
    theirs = reference_flow.finetune_step_by_step(model, frames, targets)
    np.testing.assert_allclose(ours[0], theirs, rtol=1e-3)


def test_a_gpu_check_goes_on_after_an_error_and_fails(tmp_path, monkeypatch):
    parts = {"one": lambda _: 1 / 0, "two": lambda _: [gpu_check.at_most("px", 1, 2)]}
    monkeypatch.setattr(gpu_check, "SECTIONS", parts)
    monkeypatch.setattr(gpu_check, "REPORT", tmp_path / "report.md")
    monkeypatch.setattr(sys, "argv", ["gpu_check.py", "--device", "cpu"])
    assert gpu_check.main() == 1
    *_, one, two = gpu_check.REPORT.read_text().splitlines()
    assert "ZeroDivisionError" in one and "not ok" in one
    assert re.fullmatch(r"\| two \| px: 1\b.*\b2\b.*\| ok \|", two)


@pytest.mark.release
def test_a_gpu_check_runs_the_workflow():
    options = ["--device", "cpu", "--only", "workflow"]
    command = [sys.executable, "-m", "benchmarks.gpu_check", *options]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "MPJPE" in done.stdout, done.stdout + done.stderr


def test_a_gpu_check_needs_a_gpu(monkeypatch, capsys):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(sys, "argv", ["gpu_check.py"])
    assert gpu_check.main() == 1
    assert "GPU" in capsys.readouterr().out


def test_the_wide_benchmark_times_every_export_of_the_command():
    commands = [task.command for task in TASKS if task.command and "--export" in task.command]
    assert {command[-1] for command in commands} == set(get_args(Export))


@pytest.mark.slow
def test_a_programs_cost_includes_its_children(tmp_path):
    child = "import time\nwhile time.process_time() < 0.2: pass"
    parent = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {child!r}])"
    assert measure([sys.executable, "-c", parent], tmp_path).seconds >= 0.2
    with pytest.raises(SystemExit, match="the reason"):
        measure([sys.executable, "-c", "exit('the ' + 'reason')"], tmp_path)


def make_legs(knees_deg, ankle_deg):
    """Two legs with upright shanks, whose thighs and feet are tilted by these angles."""
    joints = np.full((len(knees_deg), len(WITH_FEET), 3), np.nan)
    knees, ankle = np.radians(knees_deg), np.radians(ankle_deg)
    thighs = np.stack([-np.sin(knees), np.cos(knees), 0 * knees], -1)
    places = {
        "hip": (0, 1, 0) + thighs,
        "knee": (0, 1, 0),
        "ankle": (0, 0, 0),
        "heel": (0, 0, 0),
        "toe": (np.cos(ankle), np.sin(ankle), 0),
    }
    for name, place in places.items():
        for side, index in enumerate(WITH_FEET.sides(name)):
            joints[:, index] = np.add(place, (0, 0, side))
    return joints


def test_the_bias_is_the_estimate_minus_the_markers():
    errors = measure_bias(0.8 * make_legs([8, 30, 55], 3), make_legs([5, 40, 60], 10))
    assert list(errors.values()) == pytest.approx([3, -5, -8, -7, -20])
