"""The algorithm `paper` gives the same results as the authors' code."""

import sys
from pathlib import Path

import golden_check
import numpy as np
import pytest
import torch
from golden_compare import EXACT_RAFT_PX, Row, absolute, as_rounded
from golden_labels import check_labels
from torch.nn.functional import smooth_l1_loss

from flowpose.flow.networks.raft import training
from flowpose.flow.networks.raft.weights import load_raft

GOLDEN = Path(__file__).parent / "golden"
sys.path.insert(0, str(GOLDEN))

from random_raft import write_random_raft  # noqa: E402


@pytest.fixture(scope="module")
def weights(tmp_path_factory) -> Path:
    path = tmp_path_factory.mktemp("weights") / "raft-random.pth"
    write_random_raft(path)
    return path


def assert_agreement(rows: list[Row], at_least: int) -> None:
    failed = [str(row) for row in rows if not row.ok]
    assert not failed, "\n".join(failed)
    assert len(rows) >= at_least


def test_building_blocks():
    case = golden_check.Case(GOLDEN / "unit_s0.npz")
    assert_agreement(list(golden_check.check_unit(case)), 12)


@pytest.mark.parametrize("name", ["pose_s0", "pose_s0_60"])
def test_pose(name):
    case = golden_check.Case(GOLDEN / f"{name}.npz")
    assert_agreement(list(golden_check.check_pose(case)), 20)


@pytest.mark.release
def test_raft_step(weights):
    """In CI, `make golden` makes this comparison."""
    case = golden_check.Case(GOLDEN / "raft_step_s0.npz")
    assert_agreement(list(as_rounded(golden_check.check_raft_step(case, weights))), 100)


@pytest.mark.release
def test_raft_step_without_rounding(weights):
    """In float64, gradients differ from the authors' only by the rounding of their float32."""
    case = golden_check.Case(GOLDEN / "raft_step_s0.npz")
    pair = torch.tensor(np.stack([case["image1"], case["image2"]])).permute(0, 3, 1, 2)
    model = load_raft(weights, "raft_large").double().train()
    images = 2 * (pair.double() / 255) - 1
    flow = training.predict_flow(model, images, iterations=20)
    flow = flow[0].permute(1, 2, 0)
    smooth_l1_loss(flow, torch.tensor(case["target"])).backward()
    rows = [
        absolute("train_up_20", flow.detach(), case["train_up_20"], EXACT_RAFT_PX),
        *golden_check.compare_parameters(model, case),
    ]
    assert_agreement(rows, 100)


def test_labels():
    assert_agreement(list(check_labels(GOLDEN / "vp3d.npz")), 50)


def test_command_fails_on_a_wrong_number(tmp_path, monkeypatch, capsys):
    for name in ("inputs_s0", "unit_s0"):
        arrays = dict(np.load(GOLDEN / f"{name}.npz"))
        if name == "unit_s0":
            arrays["mpjpe_orig"][0] += 1e-6
        np.savez(tmp_path / f"{name}.npz", **arrays)
    monkeypatch.setattr(sys, "argv", ["golden_check.py", str(tmp_path)])
    assert golden_check.main() == 1
    printed = capsys.readouterr().out
    assert "1 out of tolerance" in printed
    failed = next(line for line in printed.splitlines() if line.endswith("FAIL"))
    assert failed.startswith("unit_s0 mpjpe_orig")


def test_command_fails_on_a_folder_without_cases(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["golden_check.py", str(tmp_path)])
    assert golden_check.main() == 1
    assert "no case found" in capsys.readouterr().out
