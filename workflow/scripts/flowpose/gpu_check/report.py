"""Check and time each way of training RAFT on a GPU at the paper's size, and print the table."""

from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import Literal, NamedTuple, TypeVar

import click
import cv2
import numpy as np
import torch
from tabulate import tabulate

from flowpose._utils.devices import Device, compute_device, find_gpu_problem, free_gpu_memory
from flowpose.api.networks import load_network
from flowpose.arrays import Frames
from flowpose.errors import FlowposeError, check, describe_full_gpu
from flowpose.flow.networks.int8.dead_leaves import draw_pair
from flowpose.gpu_check.authors_way import AuthorsPass
from flowpose.gpu_check.trial import (
    N_FLOWS,
    N_STEPS,
    SHAPE_PX,
    Errors,
    Outcome,
    Trial,
    estimate_hours,
    measure_seconds,
)
from flowpose.settings import FlowSettings

Variant = Literal["float32", "tf32", "float16", "the authors' way"]
Result = TypeVar("Result")

_ROWS: tuple[Variant, ...] = "tf32", "float16", "the authors' way"
_HEADINGS = "", "flow error (px)", "gradient error (%)", "step (ms)", "memory (GB)", "hours", ""
# A CPU would take minutes, and 10 GB, for frames of the paper's size.
_SMALL_SHAPE_PX = 250, 320
# TF32 and float16 have equally many digits. The authors' way has no limit, as it is not ours.
_LIMITS = {"float32": Errors(0.001, 0.02), "tf32": Errors(0.05, 0.3), "float16": Errors(0.05, 0.3)}


class _Row(NamedTuple):
    """The measurements of one variant. `errors` is None if float32 does not fit on the GPU."""

    errors: Errors | None
    step_s: float
    hours: float
    memory_gb: float
    recomputes: bool


@click.command(context_settings={"help_option_names": ["-h", "--help"]})
def command() -> int:
    """Check the paper's finetuning on this machine's GPU, in a few minutes.

    The command prints a table with a row for TF32, for float16, and for the authors' way of
    training RAFT. A row has the errors of a flow and a gradient, the time and the memory of a
    training step, and the hours that the paper's experiment would take. The command downloads
    RAFT's weights once. CUDA_VISIBLE_DEVICES selects a GPU.

    The exit status is 0 if flowpose's results are right, 1 if one is wrong or none could be checked
    at the paper's size, and 2 without a usable GPU.
    """
    if problem := find_gpu_problem():
        raise FlowposeError(problem)
    with compute_device("cuda"):
        click.echo(f"{torch.cuda.get_device_name()}, PyTorch {torch.__version__}")
        is_right = _compare_with_cpu()
        frames = _draw_frames(SHAPE_PX)
        reference = _try(Trial.compute_outcome, frames, "float32")
        rows = {name: _try(partial(_measure, reference), frames, name) for name in _ROWS}
    click.echo(
        f"\nThe errors are against float32, at {SHAPE_PX[1]} x {SHAPE_PX[0]} px. The hours are for "
        f"the {N_STEPS:,} steps and\n{N_FLOWS:,} flows of the paper's experiment, without the "
        "jobs' starts and files.\n"
    )
    lines = [[name, *_format_row(name, row)] for name, row in rows.items()]
    click.echo(tabulate(lines, _HEADINGS, "github", disable_numparse=True) + "\n")
    status, advice = _conclude(rows) if is_right else (1, "Do not rely on this GPU and PyTorch.")
    click.echo(advice)
    return status


def _draw_frames(shape: tuple[int, int]) -> Frames:
    """Draw two frames of a texture that moves by a few pixels."""
    frame = cv2.resize(draw_pair(0)[0], shape[::-1], interpolation=cv2.INTER_CUBIC)
    return [frame, np.roll(frame, (2, 3), (0, 1))]


def _try(
    run: Callable[[Trial], Result], frames: Frames, variant: Variant, device: Device = "cuda"
) -> Result | None:
    """Run a trial of the pretrained RAFT, or return None if the GPU's memory is too small.

    As in a finetuning, flowpose's pass gets a second attempt with gradient checkpointing.
    """
    is_ours = variant != "the authors' way"
    precision = "float32" if variant == "the authors' way" else variant
    settings = FlowSettings(inference="exact", precision=precision)
    with ExitStack() as stack:
        network = stack.enter_context(load_network(settings, None, device, frames))
        network.train_batch_norm()
        forward = network.make_exact_pass(frames) if is_ours else AuthorsPass(network, frames)
        if not is_ours:
            # The authors leave cuDNN at its defaults, whereas flowpose makes it deterministic.
            stack.enter_context(torch.backends.cudnn.flags(enabled=True))
        while True:
            try:
                torch.cuda.reset_peak_memory_stats()
                return run(Trial(forward))
            except RuntimeError as error:
                if not describe_full_gpu(error):
                    raise
            if forward.recompute is not False:
                return None
            forward.recompute = True
            free_gpu_memory()


def _compare_with_cpu() -> bool:
    """Print how far float32 on the GPU is from the CPU, and return whether that is acceptable."""
    run = partial(_try, Trial.compute_outcome, _draw_frames(_SMALL_SHAPE_PX), "float32")
    on_gpu, on_cpu = run("cuda"), run("cpu")
    check(on_gpu is not None, "the GPU", "out of memory even for small frames", "see nvidia-smi")
    assert on_gpu and on_cpu
    errors = on_gpu.compare(on_cpu)
    verdict = _judge("float32", errors)
    click.echo(
        f"On small frames, float32 differs from the CPU by {errors.flow_px:.2g} px in the flow, "
        f"and by {100 * errors.gradient:.2g} % in the gradient: {verdict}"
    )
    return verdict == "ok"


def _measure(reference: Outcome | None, trial: Trial) -> _Row:
    outcome = trial.compute_outcome()
    step_s, flow_s = measure_seconds(trial.take_step), measure_seconds(trial.estimate_flow)
    return _Row(
        outcome.compare(reference) if reference else None,
        step_s,
        estimate_hours(step_s, flow_s),
        torch.cuda.max_memory_allocated() / 1e9,
        bool(trial.forward.recompute),
    )


def _judge(variant: Variant, errors: Errors | None) -> Literal["ok", "WRONG", ""]:
    """Say whether a variant's errors are within its limits. NaN is not."""
    if errors is None or variant not in _LIMITS:
        return ""
    return "ok" if np.less_equal(errors, _LIMITS[variant]).all() else "WRONG"


def _format_row(variant: Variant, row: _Row | None) -> list[str]:
    if row is None:
        return [""] * 5 + ["out of memory"]
    errors = ["", ""]
    notes: list[str] = [_judge(variant, row.errors) if row.errors else "float32 is out of memory"]
    if row.errors:
        errors = [f"{row.errors.flow_px:.4f}", f"{100 * row.errors.gradient:.1f}"]
    if row.recomputes:
        notes.append("with gradient checkpointing")
    costs = f"{1000 * row.step_s:.0f}", f"{row.memory_gb:.1f}", f"{row.hours:.1f}"
    return [*errors, *costs, ", ".join(notes)]


def _conclude(rows: dict[Variant, _Row | None]) -> tuple[int, str]:
    """Return the exit status and the last line, which says what to set."""
    tf32, half = rows["tf32"], rows["float16"]
    verdicts = {name: _judge(name, row.errors) for name, row in rows.items() if row}
    if verdicts.get("tf32") == "WRONG":
        return 1, "Do not rely on this GPU and PyTorch."
    if verdicts.get("float16") == "WRONG":
        return 1, "Do not use float16 with this GPU and PyTorch."
    if "ok" not in verdicts.values():
        return 1, "The GPU has too little free memory to check frames of the paper's size."
    if half and (tf32 is None or half.hours < tf32.hours):
        gain = f"{tf32.hours / half.hours:.2f} times as fast as tf32" if tf32 else "fits"
        return 0, f"float16 is right, and {gain}: set flows.raft-exact.precision to float16."
    return 0, "The results are right, and float16 gains nothing: keep tf32."
