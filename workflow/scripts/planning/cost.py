"""Estimates of the disk space and the time that a run of the Snakemake workflow needs.

The rule `check` prints the disk estimate. The times give the jobs' limits on a cluster, and stop a
training that would take hours because no GPU was found.
"""

import math
from contextlib import suppress
from dataclasses import dataclass

from flowpose.errors import FlowposeError, check
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings
from planning.memory import is_fast

# The CPU time of one optimiser step on a whole network, in seconds per million pixels.
_WHOLE_STEP_S = 120
# One flow takes this fraction of such a step (`make results-cost`), and so does at most one of
# RAFT's steps in the fast mode.
_FLOW_PER_STEP = 0.35
# These times are for RAFT with this many iterations. Other networks are assumed to be as fast.
_ITERATIONS = 20
# A step on a GPU in seconds per million pixels: 8.4 TFLOP at an assumed 10 TFLOP/s.
_GPU_STEP_S = 0.84
# A GPU is no faster on frames below this size, because it waits for Python.
_MIN_GPU_PX = 250_000
# The CPU time of dense inverse search in seconds per million pixels, and of the guided method's
# fusion in seconds per pair.
_DIS_S, _FUSION_S = 1, 1
# A time limit is this multiple of the expected time, plus some minutes for the start of the job.
_TIME_MARGIN, _START_MINUTES = 2, 10
# With `device: auto`, exact finetunings may take this long without a GPU.
_MAX_EXACT_HOURS = 2


@dataclass(frozen=True)
class Extent:
    """The number and the size of a video's frames, for estimating run time and disk space.

    The values may be upper bounds, because the video may later be cropped and trimmed to the
    person.

    Attributes:
        n_pairs: The number of pairs of consecutive frames, which is the number of flow fields.
        frame_px: The number of pixels in one frame, after cropping and scaling.
        is_jpeg: Whether the frames are stored with JPEG compression.
    """

    n_pairs: int
    frame_px: int
    is_jpeg: bool = False


def guess_exact_finetuning(finetuning: FinetuningSettings, extent: Extent) -> float:
    """Roughly estimate the CPU time for finetuning all layers of a flow network on one video.

    Args:
        finetuning: The training settings, which determine the number of optimiser steps.
        extent: The number and the size of the video's processed frames.

    Returns:
        The processor time in seconds, summed over all cores.
    """
    return count_steps(finetuning, extent.n_pairs) * _WHOLE_STEP_S * extent.frame_px / 1e6


def limit_flow_minutes(
    extent: Extent, flow: FlowSettings, *, threads: int, gpu: bool, on_crops: bool = False
) -> int:
    """Choose the time limit in minutes for the first attempt of a job that estimates a flow.

    Args:
        extent: The number and the size of the images.
        flow: The settings of the flow estimator.
        threads: The job's number of threads.
        gpu: Whether the network runs on a GPU.
        on_crops: Whether the job is the guided method's, which also fuses several flows.
    """
    if flow.is_network:
        flow_s = _FLOW_PER_STEP * _guess_step_s(extent, flow, threads, gpu)
    else:
        flow_s = _DIS_S * extent.frame_px / 1e6
    # Only the exact inference has no backward flow.
    pair_s = flow_s * (1 if flow.inference == "exact" else 2) + _FUSION_S * on_crops
    return _limit_minutes(extent.n_pairs * pair_s)


def limit_finetuning_minutes(
    extent: Extent, flow: FlowSettings, finetuning: FinetuningSettings, *, threads: int, gpu: bool
) -> int:
    """Choose the time limit in minutes for the first attempt of a finetuning.

    Args:
        extent: The number and the size of the frames.
        flow: The settings of the network.
        finetuning: The training settings, which determine the number of optimiser steps.
        threads: The job's number of threads.
        gpu: Whether the training runs on a GPU.
    """
    n_steps = count_steps(finetuning, extent.n_pairs)
    n_whole_steps = n_steps * (_FLOW_PER_STEP if is_fast(flow, finetuning) else 1)
    if finetuning.batch_norm == "train":
        n_whole_steps += _FLOW_PER_STEP * extent.n_pairs
    return _limit_minutes(n_whole_steps * _guess_step_s(extent, flow, threads, gpu))


def _guess_step_s(extent: Extent, flow: FlowSettings, threads: int, gpu: bool) -> float:
    """Estimate the seconds on the clock for one optimiser step on a whole network."""
    factor = max(1, (flow.iterations or 0) / _ITERATIONS)
    if gpu:
        return factor * _GPU_STEP_S * max(extent.frame_px, _MIN_GPU_PX) / 1e6
    return factor * _WHOLE_STEP_S * extent.frame_px / 1e6 / threads


def _limit_minutes(expected_s: float) -> int:
    return _START_MINUTES + math.ceil(_TIME_MARGIN * expected_s / 60)


def check_time_without_gpu(seconds: float) -> None:
    """Raise an error if finetuning a whole flow network on the CPU takes over two core hours.

    This keeps `device: auto` from silently starting a very slow run when no GPU is found. If the
    user has set `device: cpu`, the check is not called.

    Args:
        seconds: The estimated processor time of the finetuning, summed over all cores.

    Raises:
        InputError: The time is over the limit.
    """
    hours = seconds / 3600
    check(
        hours <= _MAX_EXACT_HOURS,
        "device: auto",
        f"no GPU was found, and the exact finetuning would take about {hours:,.0f} core hours",
        "use a GPU, or finetuning: fast; to start it anyway, add device=cpu to --config",
    )


def measure_frames(video: str, settings: VideoSettings) -> Extent | None:
    """Determine how many frames of a video will be processed, and their size, from its metadata.

    Args:
        video: The path of a video, or of a folder of images.
        settings: The settings that select, crop and scale the frames. If they ask for a crop around
            the person, the whole image is counted, because the person has not been tracked yet.

    Returns:
        The number and the size of the frames. None if the video cannot be opened, or if Snakemake's
        own environment lacks the packages to open it.
    """
    with suppress(ModuleNotFoundError, FlowposeError):
        from flowpose.io.video.decoding import probe_video
        from flowpose.io.video.frame_selection import select_frames
        from flowpose.io.video.rotation import rotate_video

        whole = probe_video(rotate_video(video, settings.rotate), fps=settings.fps)
        crop = None if settings.crop == "person" else settings.crop
        used = select_frames(video, whole, settings.frames, crop)
        is_jpeg = settings.frames.jpeg and not whole.video.filenames
        return Extent(len(used.time) - 1, math.prod(used.crop.size), is_jpeg)
    # The job that reads the video will say what is wrong with it.
    return None
