"""flowpose gives the same results as the authors' code, in `mode: paper`, and as before."""

import sys
from pathlib import Path

import golden_check
import golden_method
import numpy as np
import pytest
import torch
from golden_compare import CPU, EXACT_RAFT_PX, Row, absolute, as_rounded
from golden_labels import check_labels
from torch.nn.functional import smooth_l1_loss

from flowpose.flow.raft import training
from flowpose.flow.raft.weights import load_raft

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


def test_raft_step(weights):
    case = golden_check.Case(GOLDEN / "raft_step_s0.npz")
    assert_agreement(list(as_rounded(golden_check.check_raft_step(case, weights), CPU)), 100)


def test_raft_step_without_rounding(weights, monkeypatch):
    """In float64, gradients differ from the authors' only by the rounding of their float32."""
    grid = training.make_coords_grid
    monkeypatch.setattr(training, "make_coords_grid", lambda *size: grid(*size).double())
    case = golden_check.Case(GOLDEN / "raft_step_s0.npz")
    pair = torch.tensor(np.stack([case["image1"], case["image2"]])).permute(0, 3, 1, 2)
    model = load_raft(weights, "raft_large").double().train()
    images = 2 * (pair.double() / 255) - 1
    flow = training.predict_flow(model, images, updates=20)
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


@pytest.mark.parametrize(("name", "needs_lifting"), [("accurate", False), ("rough", True)])
def test_the_default_method_gives_the_same_as_before(name, needs_lifting):
    """If results should change, store new ones: tests/golden/README.md."""
    refined, flow = golden_method.run(needs_lifting)
    with np.load(golden_method.STORED) as stored:
        joints, stored_flow = stored[f"{name}_joints_m"], stored[f"{name}_flow_px"]
    # Other versions of NumPy round differently, which moves joints by up to 0.2 mm.
    assert np.abs(refined.pose.joints_camera - joints).max() < 5e-4
    # At the outline of a limb, a rounding error can decide which of two motions a pixel has.
    differs = np.abs(flow[:, ::6, ::6] - stored_flow).max(-1) > 0.01
    assert differs.mean() < 1e-3


def test_the_default_method_finds_all_faults_and_reduces_the_error():
    (scene, *_), (estimate, _) = golden_method.rendered(), golden_method.estimated()
    refined, _ = golden_method.run(False)
    assert np.flatnonzero(refined.repairs.repaired).tolist() == list(golden_method.SWAPS)
    assert np.argwhere(refined.repairs.outliers).tolist() == [list(golden_method.OUTLIER)]
    joints, hips = scene.errors(refined.pose)
    assert joints < 0.5 * scene.errors(estimate)[0]
    # The distance follows from an assumed height, and is within 3 % of 5 m.
    assert hips < 0.15
