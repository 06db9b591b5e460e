"""The disk that a run takes, and guards against finetunings that lack a GPU or space."""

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

# Typical bytes for each pixel. The demo's frames take 1.7 to 2.1, and its flows 1.1 to 1.5.
_FRAME_BYTES, _JPEG_BYTES = 1.7, 0.08
_FLOW_BYTES, _EXACT_FLOW_BYTES = 1.3, 6.3
# A finetuning that trains BatchNorm keeps its own flows in the temporary folder, as float32.
_SCRATCH_BYTES = 8
_MOUNTS = Path("/proc/mounts")
# A step that trains a whole network on a CPU, for each million pixels.
_WHOLE_STEP_S = 120
# With `device: auto`, exact finetunings may take this long without a GPU.
_MAX_EXACT_HOURS = 2


@dataclass(frozen=True)
class Extent:
    """How large a sequence is. The numbers are upper limits if its frames follow the person.

    Attributes:
        n_pairs: Its pairs of frames.
        frame_px: The pixels of a frame.
        is_jpeg: Whether the frames are stored as JPEG.
    """

    n_pairs: int
    frame_px: int
    is_jpeg: bool = False

    @property
    def scratch_bytes(self) -> int:
        """The temporary space for a finetuning that trains BatchNorm."""
        return self.n_pairs * self.frame_px * _SCRATCH_BYTES


def estimate_flow_bytes(dataset: Dataset, sequence: str) -> float:
    """Estimate the bytes that all flows of a sequence take together, for each pixel and pair."""
    study, sizes = dataset.study, {}
    for method in (method for method in study.methods if method.has("flow")):
        is_exact = dataset.flows[method.parts["flow"]].inference == "exact"
        for cycle in range(method.parts.get("cycles", 0) + 1):
            shorter = replace(method, parts={**method.parts, "cycles": cycle})
            # Without a true flow, the later flows are rounded far from the person.
            is_large = is_exact and (cycle == 0 or dataset[sequence].true_flow)
            size = _EXACT_FLOW_BYTES if is_large else _FLOW_BYTES
            sizes.setdefault(study.locate(shorter, "flow", sequence), size)
    return sum(sizes.values())


def needs_scratch(dataset: Dataset) -> bool:
    """Tell whether any finetuning keeps flows in the temporary folder."""
    names = dataset.study.list_names("finetuning")
    return any(dataset.config.finetunings[name].batch_norm == "train" for name in names)


def describe_disk(
    sequences: Mapping[str, Mapping[str, Any]], folder: str, scratch: str | None = None
) -> str:
    """Say how much disk the frames and the flows take, and how much is free.

    Args:
        sequences: The `video`, the `settings` and the `flow_bytes` of each sequence, by its name.
        folder: Where the results will be.
        scratch: The temporary folder, if a finetuning needs it.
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
        f"Finetuned weights come on top, and a cache of up to {format_size(MAX_CACHE_BYTES)}.",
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
    """Raise an InputError if the flows of a finetuning do not fit into its temporary folder.

    Args:
        memory_mb: The memory that the job has reserved. A folder in memory counts toward it.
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
    """Only Linux tells this."""
    lines = _MOUNTS.read_text(errors="replace").splitlines() if _MOUNTS.exists() else []
    kinds = {Path(mount): kind for _, mount, kind, *_ in map(str.split, lines)}
    path = Path(folder).resolve()
    return next((kinds[item] == "tmpfs" for item in (path, *path.parents) if item in kinds), False)


def guess_exact_finetuning(finetuning: FinetuningSettings, extent: Extent) -> float:
    """Guess the processor time of an exact finetuning, s."""
    return count_steps(finetuning, extent.n_pairs) * _WHOLE_STEP_S * extent.frame_px / 1e6


def check_time_without_gpu(seconds: float) -> None:
    """Raise an InputError if exact finetunings take too long to be started by accident."""
    hours = seconds / 3600
    check(
        hours <= _MAX_EXACT_HOURS,
        "device: auto",
        f"no GPU was found, and the exact finetuning would take about {hours:,.0f} core hours",
        "use a GPU, or finetuning: fast; to start it anyway, add device=cpu to --config",
    )


def measure_frames(video: str, settings: VideoSettings) -> Extent | None:
    """Find out how many frames a sequence has, and how large they are.

    Args:
        video: A video, or a folder of images.
        settings: Which frames are used, and their size.

    Returns:
        None if the video cannot be opened, or if Snakemake's own environment lacks the packages for
        that.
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
