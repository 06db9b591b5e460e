"""Estimates of the disk space and the time that a run of the Snakemake workflow needs.

The Snakemake rule `check` prints the disk estimate. Two further functions raise an error before a
flow network is finetuned: one if the temporary folder is too small, and one if no GPU was found and
the training would take hours.
"""

import math
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from flowpose._utils.memory import MAX_CACHE_BYTES, PROCESS_MB
from flowpose.errors import FlowposeError, check
from flowpose.io.storage.atomic import format_size, measure_free
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, VideoSettings
from planning.dataset import Dataset

# Typical bytes per pixel. The demo's frames take 1.7 to 2.1, and its flows 1.1 to 1.5.
_FRAME_BYTES, _JPEG_BYTES = 1.7, 0.08
_FLOW_BYTES, _EXACT_FLOW_BYTES = 1.3, 6.3
# A finetuning that trains BatchNorm keeps its own flows in the temporary folder, as float32.
_SCRATCH_BYTES = 8
_MOUNTS = Path("/proc/mounts")
# The CPU time of one optimiser step on a whole network, in seconds per million pixels.
_WHOLE_STEP_S = 120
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

    @property
    def scratch_bytes(self) -> int:
        """The disk space in bytes for a temporary float32 copy of all the video's flow fields.

        Finetuning the flow network needs such a copy if it trains the BatchNorm layers.
        """
        return self.n_pairs * self.frame_px * _SCRATCH_BYTES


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
    study, sizes = dataset.study, {}
    for method in (method for method in study.methods if method.has("flow")):
        is_exact = dataset.flows[method.parts["flow"]].inference == "exact"
        for cycle in range(method.parts.get("cycles", 0) + 1):
            shorter = replace(method, parts={**method.parts, "cycles": cycle})
            # Without ground-truth flow, later cycles save their flow rounded far from the person.
            is_large = is_exact and (cycle == 0 or dataset[sequence].true_flow)
            size = _EXACT_FLOW_BYTES if is_large else _FLOW_BYTES
            sizes.setdefault(study.locate(shorter, "flow", sequence), size)
    return sum(sizes.values())


def needs_scratch(dataset: Dataset) -> bool:
    """Tell whether the workflow needs temporary disk space for finetuning a flow network.

    That is the case if any configured finetuning has `batch_norm: train`, because it then stores
    its flow fields in a temporary folder.
    """
    names = dataset.study.list_names("finetuning")
    return any(dataset.config.finetunings[name].batch_norm == "train" for name in names)


def describe_disk(
    sequences: Mapping[str, Mapping[str, Any]], folder: str, scratch: str | None = None
) -> str:
    """Report how much disk space a workflow run needs for frames and flows, and how much is free.

    Args:
        sequences: A dictionary with three keys for each video, by the video's name. "video" is the
            path, and "settings" holds the video's settings. "flow_bytes" is the size of its flow
            files, in bytes per pixel and frame pair.
        folder: The folder in which the results will be saved.
        scratch: The temporary folder that finetuning the flow network will use, or None if none is
            needed.

    Returns:
        A few lines of text for the user.
    """
    n_pairs, n_bytes, unknown = 0, 0.0, []
    scratch_bytes = 0
    for name, sequence in sequences.items():
        if extent := measure_frames(sequence["video"], VideoSettings(**sequence["settings"])):
            frame_bytes = _JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES
            n_pairs += extent.n_pairs
            n_bytes += extent.n_pairs * extent.frame_px * (frame_bytes + sequence["flow_bytes"])
            scratch_bytes = max(scratch_bytes, extent.scratch_bytes)
        else:
            unknown.append(name)
    lines = [
        f"{n_pairs:,} pairs of frames and their flows take about {format_size(n_bytes)}.",
        f"This excludes finetuned weights, and a cache of up to {format_size(MAX_CACHE_BYTES)}.",
        f"The disk has {format_size(measure_free(folder))} free.",
    ]
    if scratch:
        lines += [
            f"Each finetuning needs up to {format_size(scratch_bytes)} in the temporary folder.",
            f"That folder is {scratch}, and has {format_size(measure_free(scratch))} free.",
        ]
        if _is_in_memory(scratch):
            lines.append("That folder is in memory (tmpfs), so set TMPDIR to a folder on a disk.")
    if unknown:
        lines.append(f"Not counted, as their videos cannot be read: {', '.join(unknown)}.")
    return "\n".join(lines)


def check_scratch(extent: Extent, folder: str, memory_mb: float) -> None:
    """Check that a temporary folder has room for the flow fields saved while finetuning a model.

    Args:
        extent: The number and the size of the video's processed frames.
        folder: The job's temporary folder.
        memory_mb: The job's memory limit, in MB. If the folder is a RAM disk (tmpfs), the flows
            must also fit into this memory.

    Raises:
        InputError: The flows do not fit.
    """
    need = f"the finetuning needs {format_size(extent.scratch_bytes)} in this temporary folder"
    remedy = "set TMPDIR, or the resource tmpdir, to a folder on a large disk"
    free = measure_free(folder)
    problem = f"{need}, but only {format_size(free)} are free"
    check(extent.scratch_bytes <= free, folder, problem, remedy)
    if _is_in_memory(folder):
        problem = f"{need}, which is in memory, and the job has reserved only {memory_mb:,.0f} MB"
        check(PROCESS_MB + extent.scratch_bytes / 1e6 <= memory_mb, folder, problem, remedy)


def _is_in_memory(folder: str) -> bool:
    """Tell whether a folder is on a RAM disk (tmpfs). This is always false outside Linux."""
    lines = _MOUNTS.read_text(errors="replace").splitlines() if _MOUNTS.exists() else []
    kinds = {Path(mount): kind for _, mount, kind, *_ in map(str.split, lines)}
    path = Path(folder).resolve()
    return next((kinds[item] == "tmpfs" for item in (path, *path.parents) if item in kinds), False)


def guess_exact_finetuning(finetuning: FinetuningSettings, extent: Extent) -> float:
    """Roughly estimate the CPU time for finetuning all layers of a flow network on one video.

    Args:
        finetuning: The training settings, which determine the number of optimiser steps.
        extent: The number and the size of the video's processed frames.

    Returns:
        The processor time in seconds, summed over all cores.
    """
    return count_steps(finetuning, extent.n_pairs) * _WHOLE_STEP_S * extent.frame_px / 1e6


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
