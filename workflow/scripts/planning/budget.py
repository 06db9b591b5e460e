"""What a run will cost: a table for a dry run and the rule `check`, and a line for a real run."""

import math
from collections.abc import Iterator, Sequence
from itertools import cycle
from pathlib import Path

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.errors import format_count
from flowpose.io.storage.atomic import format_size, measure_free
from planning.cost import (
    Extent,
    Usage,
    estimate_finetuning_job,
    estimate_flow_job,
    estimate_job,
    measure_frames,
    read_extent,
)
from planning.jobs import Job, PendingJobs, Video

# Opening a video takes time, so a few of them stand for a large data set.
_MAX_OPENED = 8
# Before a person has been found, the crop is taken to be as high as allowed, and this much as wide.
_CROP_ASPECT = 0.6
# The kinds of jobs that each row of the table counts.
ROWS = {
    "frames, labels, initial poses": ("tracking", "frames", "labels", "initial pose"),
    "initial flows": ("initial flow",),
    "finetunings": ("finetuning",),
    "finetuned flows": ("finetuned flow",),
    "other flows": ("guided flow", "other flow"),
    "refinements of the pose": ("paper's pose", "other pose"),
    "scores": ("score", "score of a flow"),
}
# Bytes per pixel: of the frames, of RAFT's encoded frames in the cache, and of a finetuning's own
# flows. The demo's frames take 1.7 to 2.1.
_FRAME_BYTES, _JPEG_BYTES, _ENCODING_BYTES, _SCRATCH_BYTES = 1.7, 0.08, 14, 8
# Those of a flow, by its step in px. These are the finetuned RAFT's in a recording of Human3.6M,
# whose background is still (`make bench-scale`).
_FLOW_BYTES = {0: 6.2, 1 / 128: 0.6, 1 / 64: 0.28, 1 / 32: 0.19, 1 / 16: 0.13, 1 / 8: 0.08}
# The large RAFT's weights, which are also those of the finished checkpoint, and a typical export.
_WEIGHTS_BYTES, _EXPORT_BYTES = 21e6, 1e6

Measured = list[tuple[Video, Extent]]


def describe_duration(plan: PendingJobs, cores: int | None) -> str:
    """Say in one sentence how long a run takes, or return "" if that is not known.

    Args:
        plan: The jobs of the run.
        cores: The number of cores, or None on a cluster.
    """
    measured, _ = _measure(plan.videos, _MAX_OPENED)
    return _describe_total(_sum_rows(plan, measured), cores) if measured else ""


def describe_budget(plan: PendingJobs, cores: int | None, *, opens_all: bool = False) -> str:
    """Make a table of the jobs, times, memory and disk space of a run, and say what it rests on.

    Args:
        plan: The jobs of the run.
        cores: The number of cores, or None on a cluster.
        opens_all: Whether to open each video whose frames have not been extracted, or only a few.

    Returns:
        The lines of text, or "" if the plan has no job for any video.
    """
    measured, unknown = _measure(plan.videos, len(plan.videos) if opens_all else _MAX_OPENED)
    lines = [f"Not counted, as their videos cannot be read: {', '.join(unknown)}."] * bool(unknown)
    if not measured:
        return "\n".join(lines)
    rows = _sum_rows(plan, measured)
    n_pairs = sum(extent.n_pairs for _, extent in measured)
    heading = f"{format_count(len(measured), 'video')} with {n_pairs:,} pairs of frames"
    table = _format_table(heading, rows | {"total": [x for row in rows.values() for x in row]})
    total, notes = _describe_total(rows, cores), _list_notes(plan, measured)
    return "\n".join([*table, "", total, *notes, *lines])


def format_duration(seconds: float) -> str:
    """Write a duration as "40 s", "25 min" or "3.5 h"."""
    for unit, unit_s, digits in ("h", 3600, 1), ("min", 60, 0):
        if seconds >= 2 * unit_s:
            return f"{seconds / unit_s:,.{digits}f} {unit}"
    return f"{seconds:.0f} s"


def _measure(videos: Sequence[Video], max_opened: int) -> tuple[Measured, list[str]]:
    """Find the extent of each video's frames, and list the videos that cannot be read."""
    extents = {video.name: video.frames and read_extent(video.frames) for video in videos}
    others = [video for video in videos if not extents[video.name]]
    opened = {
        video.name: _open(video) for video in others[:: math.ceil(len(others) / max_opened) or 1]
    }
    examples = cycle(list(filter(None, opened.values())) or [None])
    extents |= {video.name: next(examples) for video in others} | opened
    measured = [(video, extent) for video in videos if (extent := extents[video.name])]
    return measured, [name for name, extent in opened.items() if not extent]


def _open(video: Video) -> Extent | None:
    """Predict the extent of a video's frames. The settings stand in for a future download."""
    frames = video.settings.frames
    if frames.count and (side := frames.width or frames.max_side) and not Path(video.path).exists():
        return Extent(frames.count, (side, side))
    extent = measure_frames(video.path, video.settings)
    if extent and video.settings.crop == "person" and max(extent.shape) == frames.max_side:
        height = max(extent.shape)
        return extent._replace(shape=(height, round(_CROP_ASPECT * height)))
    return extent


def _sum_rows(plan: PendingJobs, measured: Measured) -> dict[str, list[Usage]]:
    """Estimate the usage of each job, by the name of the job's row in the table."""
    jobs = [(job, extent) for video, extent in measured for job in video.jobs]
    rows = {
        name: [_estimate(job, extent, plan) for job, extent in jobs if job.kind in kinds]
        for name, kinds in ROWS.items()
    }
    export = estimate_job("export", measured[0][1])._replace(n_bytes=_EXPORT_BYTES)
    rows["tables, figures, exports"] = [export] * plan.n_exports
    return {name: row for name, row in rows.items() if row}


def _estimate(job: Job, extent: Extent, plan: PendingJobs) -> Usage:
    """Estimate what one job takes, given the number and the size of its frames."""
    if job.kind == "finetuning":
        assert job.flow and job.finetuning
        usage = estimate_finetuning_job(extent, job.flow, job.finetuning, gpu=plan.has_gpu)
        return usage._replace(n_bytes=_WEIGHTS_BYTES)
    if job.flow:
        fuses = job.kind == "guided flow"
        usage = estimate_flow_job(extent, job.flow, job.finetuning, gpu=plan.has_gpu, fuses=fuses)
    else:
        usage = estimate_job(job.kind, extent, n_steps=extent.n_frames)
    if job.kind == "frames":
        per_px = _JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES
        return usage._replace(n_bytes=extent.n_frames * extent.frame_px * per_px)
    if job.flow or job.kind == "other flow":
        return usage._replace(n_bytes=extent.n_pairs * extent.frame_px * _FLOW_BYTES[plan.step_px])
    return usage


def _format_table(heading: str, rows: dict[str, list[Usage]]) -> list[str]:
    """Align a line for each row, with the sums of its jobs and their largest memory."""
    lines = [[heading, "jobs", "GPU", "CPU", "memory", "disk"]]
    for name, jobs in rows.items():
        gpu_s, cpu_s, mb, n_bytes = zip(*jobs, strict=True)
        times = (format_duration(sum(each)) if any(each) else "-" for each in (gpu_s, cpu_s))
        disk = format_size(sum(n_bytes)) if sum(n_bytes) >= 1e6 else "-"
        lines.append([name, f"{len(jobs):,}", *times, format_size(max(mb) * 1e6), disk])
    first, *others = (max(map(len, column)) + 2 for column in zip(*lines, strict=True))
    return [name.ljust(first) + "".join(map(str.rjust, cells, others)) for name, *cells in lines]


def _describe_total(rows: dict[str, list[Usage]], cores: int | None) -> str:
    """Say how long the jobs take on the GPU or the cores, whichever is the limit."""
    gpu_s, cpu_s, *_ = map(sum, zip(*(job for row in rows.values() for job in row), strict=True))
    start = "This takes about"
    if gpu_s and (cores is None or gpu_s > cpu_s / cores):
        return f"{start} {format_duration(gpu_s)} on one GPU."
    if cores is None:
        return f"{start} {format_duration(cpu_s)}, divided among the cluster's cores."
    return f"{start} {format_duration(cpu_s / cores)} on {format_count(cores, 'core')}."


def _list_notes(plan: PendingJobs, measured: Measured) -> Iterator[str]:
    """Say what the table rests on, and which space on the disk the table leaves out."""
    yield "All figures are estimates, for RAFT and for one core of an AMD EPYC."
    if plan.has_gpu:
        yield "The GPU's times are a guess for 10 TFLOP/s; `flowpose gpu-check` times your GPU."
    if any(v.settings.crop == "person" and not Path(v.frames).is_file() for v, _ in measured):
        yield "The crop around a person is not known yet. A small person takes less time."
    yield "Flows take several times more space if the background moves, or if the crop is tight."
    encoded_px, scratch_px = 0, 0
    for video, extent in measured:
        n_px = extent.n_frames * extent.frame_px
        flows = [job.flow for job in video.jobs if job.flow and job.kind == "initial flow"]
        encoded_px += n_px * sum(x.kind.is_optimised and x.inference == "fast" for x in flows)
        trainings = (job.finetuning for job in video.jobs if job.kind == "finetuning")
        if any(each and each.batch_norm == "train" for each in trainings):
            scratch_px = max(scratch_px, n_px)
    if encoded_px and not plan.has_gpu:
        size = format_size(min(MAX_CACHE_BYTES, encoded_px * _ENCODING_BYTES))
        yield f"The cache of encoded frames, which can be deleted, grows by {size}."
    if scratch_px:
        size = format_size(scratch_px * _SCRATCH_BYTES)
        yield f"While it runs, each finetuning has a temporary file of about {size}."
    yield f"The disk of {plan.folder} has {format_size(measure_free(plan.folder))} free."
