"""Check that flowpose gives correct results on a GPU, and fits its memory: `make gpu-check`.

The sections run the unit tests, compare with the results of the authors' code, repeat runs, compare
the workflow on the GPU and on the CPU, and measure memory. `--only` selects some of them. They need
a clone, unlike `flowpose gpu-check`, which make runs first.

Each result is printed and added to results/gpu-check.md as soon as it is known. The exit status is
1 if a check fails. `--device cpu` tests this program itself, with small inputs.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from golden_check import check_all
from guided_scene import make_scene
from random_raft import write_random_raft
from toy import CONFIG, new_project, write_inputs

from benchmarks.bench_flow import make_model, moving_frames, run_inference, train_step
from flowpose._utils.devices import configure_torch
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings
from tools import ROOT

REPORT = ROOT / "results" / "gpu-check.md"
# The side of the paper's frames, and of those that are used without a GPU, px.
SIDE_PX = {"cuda": 1000, "cpu": 128}
# A description of the result, and whether it is as expected; None if nothing is expected.
Check = tuple[str, bool | None]


def at_most(description: str, value: float, limit: float) -> Check:
    """Check that a value does not exceed a limit, and describe the result for the report.

    Args:
        description: What the value is, with its unit.
        value: The measurement. NaN fails the check.
        limit: The largest acceptable value.

    Returns:
        A text with the description and both numbers, and whether the check has passed.
    """
    return f"{description}: {value:.3g} (at most {limit:g})", bool(value <= limit)


def tests(device: torch.device) -> Iterator[Check]:
    """Run the unit tests that can use the GPU, and yield whether they have passed.

    tests/unit/conftest.py selects these tests. On a CPU, only the tests of the finetuning run.
    """
    files = (
        "tests/unit" if device.type == "cuda" else "tests/unit/paper/training/test_finetuning.py"
    )
    environment = os.environ | {"FLOWPOSE_DEVICE": device.type}
    run = subprocess.run([sys.executable, "-m", "pytest", "-q", files], cwd=ROOT, env=environment)
    yield files, run.returncode == 0


def golden(device: torch.device) -> Iterator[Check]:
    """Check that the paper's method on this device gives the stored results of the authors' code.

    On a CPU, only the first three quantities of tests/golden are compared.

    Yields:
        One check of all quantities together, and then up to 20 of those that are out of tolerance.
    """
    with configure_torch(torch.get_num_threads()), tempfile.TemporaryDirectory() as folder:
        weights = Path(folder, "raft-random.pth")
        write_random_raft(weights)
        rows = check_all(ROOT / "tests" / "golden", weights, device)
        rows = list(rows if device.type == "cuda" else islice(rows, 3))
    failed = [row for row in rows if not row.ok]
    yield f"{len(failed)} of {len(rows)} quantities out of tolerance", bool(rows) and not failed
    for row in failed[:20]:
        yield at_most(row.name, row.difference, row.tolerance)


def run_finetuning(precision: str, side: int, device: torch.device) -> np.ndarray:
    """Run the fast finetuning on three synthetic frames, and estimate their flow afterwards.

    Args:
        precision: The number format of RAFT, which starts from seeded random weights.
        side: The width and height of the frames in pixels.
        device: The CPU or GPU on which RAFT runs.

    Returns:
        The flow of the finetuned RAFT in pixels, shape (2, side, side, 2).
    """
    model, scene = make_model(precision, device), make_scene(3, (side, side))
    raft, settings = RaftNetwork(model, 6, precision), FinetuningSettings()
    with configure_torch(torch.get_num_threads(), tf32=precision != "float32"):
        finetune(scene.frames, scene.pose, raft, settings, TrainingOptions(), scene.true_flows)
    return run_inference(model, scene.frames, precision)


def repeats(device: torch.device) -> Iterator[Check]:
    """Check that RAFT's results on this device are reproducible, in float32 and in bfloat16.

    Two runs of the inference must be identical. After two finetunings, the flows may differ by 0.05
    pixels on average. Recomputing the activations may change the loss of the second training step
    by 1 %.
    """
    frames = moving_frames((128, 128), 3)
    for precision in ("float32", "bfloat16"):
        first, second = (
            run_inference(make_model(precision, device), frames, precision) for _ in range(2)
        )
        yield at_most(f"flow twice, {precision}, difference in px", np.abs(first - second).max(), 0)
        first, second = (run_finetuning(precision, 128, device) for _ in range(2))
        description = f"finetuned twice, {precision}, mean difference in px"
        yield at_most(description, np.abs(first - second).mean(), 0.05)
    losses = [
        [train_step(model, frames, recompute=recompute) for _ in range(2)]
        for recompute, model in ((flag, make_model("float32", device)) for flag in (False, True))
    ]
    difference = abs(losses[0][1] / losses[1][1] - 1)
    yield at_most(
        "the paper's second loss with and without recomputing, relative difference",
        difference,
        0.01,
    )


def workflow(device: torch.device) -> Iterator[Check]:
    """Check that the tests' toy project has nearly the same errors on this device as on the CPU.

    Yields:
        For each method, one check of the flow's endpoint error and one of the pose's MPJPE.
    """
    percent = 100 * (toy_errors(device.type) / toy_errors("cpu") - 1).abs()
    for method, difference in percent.dropna().iterrows():
        # Finetuning amplifies rounding.
        limit = 0.05 if method == "initial estimate" else 1
        yield at_most(f"EPE of {method}, difference in %", difference["epe_px"], limit)
        yield at_most(f"MPJPE of {method}, difference in %", difference["mpjpe_mm"], 0.5)


def toy_errors(device: str) -> pd.DataFrame:
    """Run the Snakemake workflow on the tests' toy project, and return the errors of its methods.

    Args:
        device: "cpu" or "cuda".

    Returns:
        A row for each method, with its mean `epe_px` and `mpjpe_mm`.

    Raises:
        RuntimeError: The workflow has failed.
    """
    config = CONFIG | {"device": device}
    with tempfile.TemporaryDirectory() as folder:
        project = new_project(Path(folder), config)
        write_inputs(project.folder / "inputs")
        # Two flow jobs start at once. If there is only one GPU, one of them has to wait.
        # A forked job would inherit this program's modules, and with them a wrong time of start.
        run = project.snakemake("--resources", "gpu=2", fork_jobs=False)
        if not run.ok:
            raise RuntimeError(run.text)
        table = project.read_table()
    return table.groupby("method")[["epe_px", "mpjpe_mm"]].mean()


def memory(device: torch.device) -> Iterator[Check]:
    """Check that RAFT's inference and training fit a GPU of 8 GB, at the paper's frame size.

    PyTorch may allocate at most 7 GB for frames of 1000 pixels. On a CPU, the same code runs on
    small frames, and nothing is measured.
    """
    side = SIDE_PX[device.type]
    frames = moving_frames((side, side), 3)
    runs = {
        "inference": lambda: run_inference(make_model("float32", device), frames, "float32"),
        "the fast finetuning": lambda: run_finetuning("float32", side, device),
        "the paper's step": lambda: train_step(
            make_model("float32", device), frames, recompute=True
        ),
    }
    for name, run in runs.items():
        if device.type == "cuda":
            torch.cuda.reset_peak_memory_stats()
        run()
        if device.type == "cuda":
            yield at_most(f"{name}, GB", torch.cuda.max_memory_allocated() / 1e9, 7)
        else:
            yield f"{name} has run; memory is measured only on a GPU", None


SECTIONS = {section.__name__: section for section in (tests, golden, repeats, workflow, memory)}


def run_section(section: str, device: torch.device) -> Iterator[Check]:
    """Run one section of the GPU check, and report an exception in it as a failed check.

    Args:
        section: A key of `SECTIONS`, such as "memory".
        device: The CPU or GPU to check.

    Yields:
        The description of each check, and whether it has passed; None for a mere measurement.
    """
    try:
        yield from SECTIONS[section](device)
    except Exception as error:
        traceback.print_exc()
        yield f"ended with {error!r:.300}", False


def main() -> int:
    """Run the checks, write the report, and return the exit status: 1 for a failure or no GPU."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--device", choices=SIDE_PX, default="cuda")
    parser.add_argument("--only", choices=SECTIONS, nargs="+", default=list(SECTIONS))
    arguments = parser.parse_args()
    on_gpu = arguments.device == "cuda"
    if on_gpu and not torch.cuda.is_available():
        print("gpu-check needs a GPU, and PyTorch sees none here (does nvidia-smi see one?)")
        return 1
    name = torch.cuda.get_device_name() if on_gpu else "a CPU (nothing was measured on a GPU)"
    lines = [f"# flowpose on {name}, PyTorch {torch.__version__}", ""]
    lines += ["| section | check | |", "|---|---|---|"]
    REPORT.parent.mkdir(exist_ok=True)
    failed = False
    for section in arguments.only:
        for description, ok in run_section(section, torch.device(arguments.device)):
            failed |= ok is False
            verdict = {True: "ok", False: "**not ok**", None: ""}[ok]
            lines.append(f"| {section} | {description} | {verdict} |")
            print(lines[-1], flush=True)
            REPORT.write_text("\n".join(lines) + "\n")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
