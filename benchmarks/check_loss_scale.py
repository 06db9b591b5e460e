"""Compare one exact cycle with and without a scaled loss, on a GPU: `make results-loss-scale`.

    python -m benchmarks.check_loss_scale FOLDER

FOLDER is the output of `h36m_sample`. RAFT is finetuned on the 100 pairs in the middle of that
recording, at their full size. The rows go to results/loss-scale.csv.
"""

import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pandas as pd
from torch.amp import GradScaler

import flowpose
from flowpose.steps import estimate_finetuned_flow, estimate_flow, finetune
from tools import ROOT

_FRAMES = {"first": 147, "step": 1, "count": 101, "max_side": 1002}
_INTRINSICS = 1149.68, 1147.59, 508.85, 508.06
_FINETUNING = {"mode": "exact", "limb_width": "30 px"}
# The precision, and whether the loss is scaled. Two runs on a GPU differ by their rounding.
_RUNS = [
    ("float16", True),
    ("float16", False),
    ("tf32", False),
    ("float16", True),
    ("float16", False),
]


def read_clip(folder: Path) -> flowpose.Clip:
    """Read the excerpt, with C2F's poses."""
    c2f = {"format": "npz", "file": str(folder / "c2f.npz")}
    options: dict[str, Any] = {"fps": 10, "intrinsics": _INTRINSICS, "crop": None, "cuts": []}
    estimator = {"pose": c2f, "keypoints": c2f, "error_mm": 70}
    return flowpose.Clip.from_video(
        folder / "images", frames=_FRAMES, estimator=estimator, **options
    )


def main(folder: Path) -> None:
    """Score the initial flow and each run, and write the file again after each."""
    clip, rows = read_clip(folder), []
    truth_2d = np.load(folder / "labels.npz")["joints_2d"]

    def record(name: str, flows: flowpose.OpticalFlow) -> None:
        scores = flowpose.evaluate(clip, clip.pose, truth_2d=truth_2d, flows=np.array(flows))
        rows.append({"run": name, "epe_px": float(scores["epe_px"].iloc[-1])})
        print(rows[-1], flush=True)
        pd.DataFrame(rows).to_csv(ROOT / "results/loss-scale.csv", index=False)

    initial = estimate_flow(clip, flow={"inference": "exact", "precision": "float16"})
    record("initial flow", initial)
    for precision, is_scaled in _RUNS:
        flow = {"inference": "exact", "precision": precision}
        options: dict[str, Any] = {"flow": flow, "finetuning": _FINETUNING}
        scaler = "flowpose.paper.training.step.GradScaler"
        with nullcontext() if is_scaled else patch(scaler, return_value=GradScaler(enabled=False)):
            network = finetune(clip, clip.pose, **options)
        name = f"{precision}, {'scaled' if is_scaled else 'not scaled'}"
        record(name, estimate_finetuned_flow(clip, network, initial, **options))


if __name__ == "__main__":
    # Several trainings of one size repay compiling once.
    with patch("flowpose.flow.networks.raft.gpu_pass.MIN_WORK_TO_COMPILE", 0):
        main(Path(sys.argv[1]))
