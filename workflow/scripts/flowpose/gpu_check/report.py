"""Compare RAFT on a GPU with the CPU, time it at the paper's size, and print the results."""

from collections.abc import Iterator
from contextlib import contextmanager

import click
import cv2
import numpy as np
import torch

from flowpose._utils.devices import Device, Precision, compute_device, find_gpu_problem
from flowpose.api.networks import load_network
from flowpose.arrays import Frames
from flowpose.errors import FlowposeError
from flowpose.flow.networks.int8.dead_leaves import draw_pair
from flowpose.gpu_check.trial import (
    N_FLOWS,
    N_STEPS,
    SHAPE_PX,
    Outcome,
    Trial,
    estimate_hours,
    measure_seconds,
)
from flowpose.settings import FlowSettings

# A CPU would take minutes, and 10 GB, for frames of the paper's size.
_SMALL_SHAPE_PX = 250, 320
# The largest mean distance of the flow in pixels, and the largest relative error of the gradient.
_LIMITS = {"float32": (0.001, 0.02), "tf32": (0.05, 0.3)}


@click.command(context_settings={"help_option_names": ["-h", "--help"]})
def command() -> int:
    """Check the paper's finetuning on this machine's GPU, in a few minutes.

    The command compares a flow and a gradient of RAFT with the CPU's, reports the time and the
    memory of a training step, and the hours that the paper's experiment would take. It downloads
    RAFT's weights once. CUDA_VISIBLE_DEVICES selects a GPU.

    The exit status is 0 if the results are right, 1 if they are not, and 2 without a usable GPU.
    """
    if problem := find_gpu_problem():
        raise FlowposeError(problem)
    with compute_device("cuda"):
        click.echo(f"{torch.cuda.get_device_name()}, PyTorch {torch.__version__}")
        small, large = _draw_frames(_SMALL_SHAPE_PX), _draw_frames(SHAPE_PX)
        on_gpu, on_cpu = _compute_float32(small, "cuda"), _compute_float32(small, "cpu")
        is_right = _judge("float32 against the CPU", on_gpu, on_cpu, "float32")
        reference = _compute_float32(large, "cuda")
        torch.cuda.reset_peak_memory_stats()
        with _open_trial(large, "cuda", "tf32") as trial:
            outcome = trial.compute_outcome()
            is_right &= _judge("tf32 against float32", outcome, reference, "tf32")
            _report_speed(trial)
    click.echo("The results are right." if is_right else "Do not rely on this GPU and PyTorch.")
    return 0 if is_right else 1


def _draw_frames(shape: tuple[int, int]) -> Frames:
    """Draw two frames of a texture that moves by a few pixels."""
    frame = cv2.resize(draw_pair(0)[0], shape[::-1], interpolation=cv2.INTER_CUBIC)
    return [frame, np.roll(frame, (2, 3), (0, 1))]


@contextmanager
def _open_trial(frames: Frames, device: Device, precision: Precision) -> Iterator[Trial]:
    """Load the pretrained RAFT as the exact finetuning does."""
    settings = FlowSettings(inference="exact", precision=precision)
    with load_network(settings, None, device, frames) as network:
        network.train_batch_norm()
        yield Trial(network.make_exact_pass(frames))


def _compute_float32(frames: Frames, device: Device) -> Outcome:
    with _open_trial(frames, device, "float32") as trial:
        return trial.compute_outcome()


def _judge(title: str, outcome: Outcome, reference: Outcome, precision: Precision) -> bool:
    """Print how far an outcome is from its reference, and return whether that is acceptable."""
    distance_px, error = outcome.compare(reference)
    max_distance_px, max_error = _LIMITS[precision]
    is_right = distance_px <= max_distance_px and error <= max_error
    click.echo(
        f"{title}: the flow differs by {distance_px:.2g} px (at most {max_distance_px:g}), and the "
        f"gradient by {100 * error:.2g} % (at most {100 * max_error:g}): "
        f"{'ok' if is_right else 'WRONG'}"
    )
    return is_right


def _report_speed(trial: Trial) -> None:
    step_s, flow_s = measure_seconds(trial.take_step), measure_seconds(trial.estimate_flow)
    click.echo(
        f"At {SHAPE_PX[1]} x {SHAPE_PX[0]} px in tf32, a step takes {1000 * step_s:.0f} ms and "
        f"{torch.cuda.max_memory_allocated() / 1e9:.1f} GB, and a flow {1000 * flow_s:.0f} ms.\n"
        f"The {N_STEPS:,} steps and {N_FLOWS:,} flows of the paper's experiment would take "
        f"{estimate_hours(step_s, flow_s):.1f} hours, without the jobs' starts and files."
    )
