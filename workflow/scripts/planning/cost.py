"""Estimates of the disk space and the time that a run of the Snakemake workflow needs.

The rule `check` prints the disk estimate. The times give the jobs' limits on a cluster, and stop a
training that would take hours because no GPU was found.
"""

import math
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.errors import FlowposeError, check
from flowpose.io.storage.atomic import format_size, measure_free
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings
from planning.dataset import Dataset
from planning.memory import is_fast

# Typical bytes per pixel of a stored frame. The demo's frames take 1.7 to 2.1.
_FRAME_BYTES, _JPEG_BYTES = 1.7, 0.08
# The bytes per pixel of a stored flow, by its step in px. These are the finetuned RAFT's in a
# recording of Human3.6M, whose background is still (`make bench-scale`).
_FLOW_BYTES = {0: 6.2, 1 / 128: 0.6, 1 / 64: 0.28, 1 / 32: 0.19, 1 / 16: 0.13, 1 / 8: 0.08}
# A finetuning that trains BatchNorm keeps its own flows in a temporary file, as float32.
_SCRATCH_BYTES = 8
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


def estimate_flow_bytes(dataset: Dataset, sequence: str) -> float:
    """Estimate the disk space of all optical flow files of one video, per pixel and frame pair.

    The Snakemake workflow can compare several methods on the same video, and saves their flows. A
    method that improves the flow iteratively saves one file per iteration. A file that several
    methods share is counted once.

    Args:
        dataset: The videos and the methods that the config defines.
        sequence: The name of the video in the config.

    Returns:
        The number of bytes for each pixel of each pair of frames.
    """
    study, paths = dataset.study, set()
    for method in (method for method in study.methods if method.has("flow")):
        for cycle in range(method.parts.get("cycles", 0) + 1):
            shorter = replace(method, parts={**method.parts, "cycles": cycle})
            paths.add(study.locate(shorter, "flow", sequence))
    return len(paths) * _FLOW_BYTES[dataset.config.step_px]


def needs_scratch(dataset: Dataset) -> bool:
    """Tell whether any finetuning trains BatchNorm, and so keeps its flows in a temporary file."""
    names = dataset.study.list_names("finetuning")
    return any(dataset.config.finetunings[name].batch_norm == "train" for name in names)


def describe_disk(
    sequences: Mapping[str, Mapping[str, Any]], folder: str, *, has_scratch: bool = False
) -> str:
    """Report how much disk space a workflow run needs for frames and flows, and how much is free.

    Args:
        sequences: A dictionary with three keys for each video, by the video's name. "video" is the
            path, and "settings" holds the video's settings. "flow_bytes" is the size of its flow
            files, in bytes per pixel and frame pair.
        folder: The folder in which the results will be saved.
        has_scratch: Whether the finetunings keep their flows in temporary files.

    Returns:
        A few lines of text for the user.
    """
    n_pairs, frame_bytes, flow_bytes, longest_px, unknown = 0, 0.0, 0.0, 0, []
    for name, sequence in sequences.items():
        if extent := measure_frames(sequence["video"], VideoSettings(**sequence["settings"])):
            n_px = extent.n_pairs * extent.frame_px
            n_pairs += extent.n_pairs
            frame_bytes += n_px * (_JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES)
            flow_bytes += n_px * sequence["flow_bytes"]
            longest_px = max(longest_px, n_px)
        else:
            unknown.append(name)
    total = format_size(frame_bytes + flow_bytes)
    lines = [f"{n_pairs:,} pairs of frames and their flows take about {total}."]
    if flow_bytes:
        lines.append(
            f"The flows are {format_size(flow_bytes)} of that, if the background is still. With a "
            "moving background or a tight crop, they take several times more."
        )
    lines.append(
        f"This excludes finetuned weights, and a cache of up to {format_size(MAX_CACHE_BYTES)}."
    )
    if has_scratch:
        scratch = format_size(longest_px * _SCRATCH_BYTES)
        lines.append(f"While it runs, each finetuning has a temporary file of up to {scratch}.")
    lines.append(f"The disk of {folder} has {format_size(measure_free(folder))} free.")
    if unknown:
        lines.append(f"Not counted, as their videos cannot be read: {', '.join(unknown)}.")
    return "\n".join(lines)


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
