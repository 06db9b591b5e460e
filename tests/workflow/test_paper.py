"""A run of the paper's method gives the same errors and flows as the authors' code."""

from pathlib import Path

import h5py
import numpy as np
import pytest
import torch
import yaml
from exact_raft import estimate_flow, finetune_toward
from golden.random_raft import write_random_raft
from golden_compare import (
    LOSS_LATE,
    RAFT_PX,
    Row,
    absolute,
    as_rounded,
    draw_targets,
    relative,
)
from torchvision.models.optical_flow import raft_small
from toy import ROOT, Project, new_project

from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_pose
from planning.human36m import PAPER_ESTIMATES

GOLDEN = ROOT / "tests" / "golden"
CASE = "S9/Walking.60457274/"
# The authors' code divides the sum of errors by 32 joints times the number of pairs of frames.
COUNTED = 32 * 7
ESTIMATES = {
    kind: source | {"file": f"ws_s0/{source['file']}", "frames": {"first": 1, "step": 5}}
    for kind, source in PAPER_ESTIMATES.items()
}
CONFIG = {
    "dataset": "golden",
    "device": "cpu",
    "human36m": {
        "folder": "ws_s0/data/h36m",
        "labels_3d": "ws_s0/data/data_3d_h36m.npz",
        "labels_2d": "ws_s0/data/h36m/data_2d_h36m_gt.npz",
        "subjects": ["S9"],
    },
    "frames": {"jpeg": True},
    "flow_step_px": 0,
    "estimators": {"metro": ESTIMATES},
    "flows": {"raft-exact": {"weights": "raft-random.pth"}},
    "finetunings": {"exact": {"epochs": 2, "limb_width": "30 px"}},
    "methods": yaml.safe_load((ROOT / "config/h36m.yaml").read_text())["methods"][:2],
}
EXACT = "the paper's method, exact mode"
ROWS = ("initial estimate", f"{EXACT}, 1 cycle", f"{EXACT}, 2 cycles")
PAPER = "paper/metro.raft-exact.exact"


def make_project(folder: Path) -> Project:
    """Create a project with the inputs of the authors' code."""
    project = new_project(folder / "project", CONFIG)
    (project.folder / "ws_s0").symlink_to(GOLDEN / "ws_s0")
    write_random_raft(project.folder / "raft-random.pth")
    return project


@pytest.fixture(scope="module")
def folder(tmp_path_factory) -> Path:
    """The project after a whole run."""
    project = make_project(tmp_path_factory.mktemp("paper"))
    run = project.snakemake()
    assert run.ok, run.text
    return project.folder


@pytest.fixture(scope="module")
def golden():
    return np.load(GOLDEN / "e2e_s0.npz")


def assert_agrees(row):
    (row,) = as_rounded([row])
    assert row.ok, str(row)


@pytest.mark.slow
def test_the_initial_flow_and_the_first_steps(tmp_path, golden):
    """The rules give the training the authors' frames, targets and settings.

    `make golden` compares the library over both cycles. The second loss follows a step of Adam.
    """
    project, results = make_project(tmp_path), "results/golden/S9 Walking"
    project.set("frames.count", 3)
    project.set("finetunings.exact.epochs", 1)
    targets = [f"{results}/{PAPER}/weights_1.h5", f"{results}/flows/raft-exact/flow_0.h5"]
    run = project.snakemake(target=targets)
    assert run.ok, run.text
    stride = int(golden["flow_stride"])
    with h5py.File(project.folder / results / "flows/raft-exact/flow_0.h5") as h5:
        flows = h5["flow"][:, ::stride, ::stride]
    assert_agrees(absolute("flow", flows, golden[f"{CASE}flow0/infer1_mode0"][:2], RAFT_PX))
    with h5py.File(project.folder / results / PAPER / "weights_1.h5") as h5:
        losses = h5["loss"][0]
    assert_agrees(relative("loss", losses, golden[f"{CASE}flow0/loss"][0, :2], LOSS_LATE))


@pytest.mark.slow
def test_both_cycles_compute_what_the_functions_of_make_golden_do(tmp_path):
    """`make golden` calls the library directly. A small RAFT shows that the rules do the same."""
    project, results = make_project(tmp_path), "results/golden/S9 Walking"
    # The video has 256 px, so the limbs have the authors' 30 px in these frames.
    project.set("frames", {"jpeg": True, "count": 3, "width": 128})
    project.set("finetunings.exact.limb_width", "60 px")
    project.set("flows.raft-exact", {"model": "raft_small", "weights": "small.pt", "iterations": 2})
    torch.manual_seed(0)
    torch.save((model := raft_small()).state_dict(), project.folder / "small.pt")
    run = project.snakemake(target=f"{results}/{PAPER}/paper/flow_2.h5")
    assert run.ok, run.text
    with open_frames(project.folder / results / "frames.h5") as stored:
        frames = list(stored)
    cycles = {
        "estimators/metro/pose_0.h5": f"{PAPER}/flow_1.h5",
        f"{PAPER}/paper/pose_1.h5": f"{PAPER}/paper/flow_2.h5",
    }
    for pose_file, flow_file in cycles.items():
        joints = read_pose(project.folder / results / pose_file).joints_2d
        before = np.stack(list(estimate_flow(model.train(), frames, iterations=2)))
        finetune_toward(model, frames, draw_targets(before, joints), epochs=2, iterations=2)
        after = np.stack(list(estimate_flow(model, frames, iterations=2)))
        with open_flows(project.folder / results / flow_file) as stored:
            errors = np.abs(list(stored) - after).max(-1)
        x, y = joints[0].round().astype(int).T
        assert errors.max() < 1e-5 < 0.01 * np.abs(after - before)[0, y, x].max()


@pytest.mark.release
def test_errors_of_every_cycle(folder, golden):
    table = Project(folder).read_table().set_index(["sequence", "method"]).loc["S9 Walking"]
    for cycle, row in enumerate(ROWS):
        expected = golden[f"{CASE}epe_sum_cycle{cycle}"] / COUNTED
        off = abs(table.loc[row, "epe_reference"] / expected - 1)
        assert_agrees(Row(f"EPE of cycle {cycle}", off, 3e-5))
    before, after = (golden[f"{CASE}mpjpe_{name}"].mean() for name in ("orig", "optim"))
    assert table.loc[ROWS[0], "mpjpe_reference"] == pytest.approx(before, rel=1e-5)
    # The refinement may stop a few steps earlier or later.
    assert table.loc[ROWS[2], "mpjpe_reference"] == pytest.approx(after, abs=0.3)


@pytest.mark.release
@pytest.mark.parametrize(
    ("stage", "name", "tolerance"),
    [
        ("flows/raft-exact/flow_0", "flow0/infer1_mode0", 1e-5),
        (f"{PAPER}/flow_1", "flow0/infer3_mode0", 2e-3),
        (f"{PAPER}/paper/flow_2", "flow1/infer2_mode0", 1.5e-2),
    ],
)
def test_flow_of_every_cycle(folder, golden, stage, name, tolerance):
    stride = int(golden["flow_stride"])
    with h5py.File(folder / "results" / "golden" / "S9 Walking" / f"{stage}.h5") as h5:
        errors = np.abs(h5["flow"][:, ::stride, ::stride] - golden[CASE + name]).max(-1)
    assert_agrees(Row(stage, float(errors.max()), tolerance))
