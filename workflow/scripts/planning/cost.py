"""What the methods of a config cost in processor time and disk space.

The times are rough: they were measured on one core of a Xeon at 2 GHz. The sizes were measured on a
real video with frames of 1000 x 1000 px.
"""

import math
import shutil
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.errors import FlowposeError, InputError, check
from flowpose.flow.schedule import count_steps
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings
from flowpose.video.file_names import is_image_file

# Bytes for each pixel of a frame, or of a pair of frames.
_FRAME_BYTES, _JPEG_BYTES = 1.3, 0.08
_FLOW_BYTES = {"network": 1.0, "other": 1.6, "float32": 6.3}
# The finetuned weights, and their checkpoint.
_WEIGHTS_BYTES = 2 * 21e6
# Seconds for each million pixels of a pair of frames.
_FLOW_S = {"other": 0.5, "int8": 12, "fast": 24, "exact": 40, "continued": 9}
_WHOLE_STEP_S = 120
# RAFT's fast training step sees only a window of the frames.
_FAST_STEP_S = 1
# The start of a job, and the work on the pose and the scores for each pair.
_JOB_S, _PAIR_S = 5, 0.1
# The crop around a person has about this part of the video's pixels, but no more than a frame.
_CROP_FRACTION = 1 / 3
# With `device: auto`, exact finetunings may take this long without a GPU.
_MAX_EXACT_HOURS = 2


@dataclass(frozen=True)
class Extent:
    """How large a sequence is. The numbers are upper limits if its frames follow the person.

    Attributes:
        n_pairs: Its pairs of frames.
        frame_px: The pixels of a frame.
        crop_px: Those of a zoomed crop of the person.
        is_jpeg: Whether the frames are stored as JPEG.
    """

    n_pairs: int
    frame_px: int
    crop_px: float = 0
    is_jpeg: bool = False


class Work(NamedTuple):
    """The cost of one result. Methods share results that have the same `name`."""

    name: tuple[object, ...]
    seconds: float
    disk_bytes: float


def describe_cost(
    methods: Mapping[str, Mapping[str, Any]],
    sequences: Mapping[str, Mapping[str, Any]],
    folder: str,
) -> str:
    """Say how much time and disk each method takes by itself, and all of them together.

    Args:
        methods: The `parts` of each method, and the `settings` of these, by the method's name.
        sequences: The `video`, the `settings` and `has_true_flow` of each sequence, by its name.
        folder: Where the results will be.
    """
    by_method: dict[str, set[tuple[str, Work]]] = {name: set() for name in methods}
    n_pairs, unknown = 0, []
    for name, sequence in sequences.items():
        if not (extent := measure_frames(sequence["video"], VideoSettings(**sequence["settings"]))):
            unknown.append(name)
            continue
        n_pairs += extent.n_pairs
        for row, method in methods.items():
            work = list_work(method["parts"], method["settings"], extent, sequence["has_true_flow"])
            by_method[row] |= {(name, item) for item in work}
    rows = [*by_method.items(), ("all together", set().union(*by_method.values()))]
    width = max(len(name) for name, _ in rows)
    lines = [f"The cost of {n_pairs:,} pairs of frames, from the start and without a GPU:", ""]
    for name, work in rows:
        time = _format_time(sum(item.seconds for _, item in work))
        disk = _format_size(sum(item.disk_bytes for _, item in work))
        lines.append(f"    {name:{width}}  {time:>20}  {disk:>10}")
    path = Path(folder).resolve()
    free = shutil.disk_usage(next(filter(Path.exists, [path, *path.parents]))).free
    lines += [
        "",
        "The times are rough estimates for a core at 2 GHz. Methods share their common results.",
        f"RAFT's cache takes up to {_format_size(MAX_CACHE_BYTES)} more. "
        f"The disk has {_format_size(free)} free.",
    ]
    if unknown:
        lines.append(f"Left out, as their videos cannot be measured: {', '.join(unknown)}.")
    return "\n".join(lines)


def list_work(
    parts: dict[str, Any], settings: Mapping[str, Any], extent: Extent, has_true_flow: bool
) -> Iterator[Work]:
    """Yield the cost of each large result that a method with these parts needs for a sequence."""
    px, crop_px = extent.n_pairs * extent.frame_px, extent.n_pairs * extent.crop_px
    frame_bytes = (px + extent.frame_px) * (_JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES)
    yield Work(("frames",), _JOB_S, frame_bytes)
    yield Work(("pose", *parts.items()), _JOB_S + extent.n_pairs * _PAIR_S, 0)
    if "flow" not in settings:
        return
    flow = FlowSettings(**settings["flow"])
    flow_bytes = px * _FLOW_BYTES["network" if flow.is_network else "other"]
    first_bytes = px * _FLOW_BYTES["float32"] if flow.inference == "exact" else flow_bytes
    yield Work(("flow", parts["flow"]), _time_flow(flow, px), first_bytes)
    for cycle in range(1, parts.get("cycles", 0) + 1):
        name = parts | {"cycles": cycle}
        if "finetuning" in settings:
            finetuning = FinetuningSettings(**settings["finetuning"])
            # The first finetuning comes before the refinement.
            name = name | {"refinement": None} if cycle == 1 else name
            seconds = time_finetuning(flow, finetuning, extent)
            seconds += _time_flow(flow, px, is_continued=finetuning.mode == "fast")
            disk_bytes = _WEIGHTS_BYTES + (first_bytes if has_true_flow else flow_bytes)
            yield Work(("finetuned", *name.items()), seconds, disk_bytes)
        if "crop_flow" in settings:
            crop_flow = FlowSettings(**settings["crop_flow"])
            yield Work(("crops", parts["estimator"]), _JOB_S, crop_px * _FRAME_BYTES)
            yield Work(("adapted", *name.items()), _time_flow(crop_flow, crop_px), flow_bytes)


def time_finetuning(flow: FlowSettings, finetuning: FinetuningSettings, extent: Extent) -> float:
    """Estimate the processor time of one finetuning, s."""
    is_fast = finetuning.mode == "fast" and flow.kind.is_optimised
    step_s = _FAST_STEP_S if is_fast else _WHOLE_STEP_S * extent.frame_px / 1e6
    return _JOB_S + count_steps(finetuning, extent.n_pairs) * step_s


def check_time_without_gpu(seconds: float) -> None:
    """Raise an InputError if exact finetunings take too long to be started by accident."""
    hours = seconds / 3600
    check(
        hours <= _MAX_EXACT_HOURS,
        "device: auto",
        f"no GPU was found, and the exact finetuning would take about {hours:,.0f} core hours",
        "use a GPU, or finetuning: fast; to start it anyway, add device=cpu to --config",
    )


def _time_flow(flow: FlowSettings, px: float, is_continued: bool = False) -> float:
    """Estimate the processor time of the flows for this many pixels, s."""
    if not flow.is_network:
        kind = "other"
    elif is_continued and flow.kind.is_optimised and flow.inference == "fast":
        kind = "continued"
    else:
        kind = "int8" if flow.precision == "int8" else flow.inference
    return _JOB_S + _FLOW_S[kind] * px / 1e6


def measure_frames(video: str, settings: VideoSettings) -> Extent | None:
    """Find out how many frames a sequence has, and how large they are. Nothing is decoded.

    Args:
        video: A video, or a folder of images.
        settings: Which frames are used, and their size.

    Returns:
        None if the video cannot be opened, or if Snakemake's own environment lacks the packages for
        that.
    """
    with suppress(ModuleNotFoundError, FlowposeError):
        import numpy as np

        from flowpose.geometry.frames import CropTransform
        from flowpose.video.frame_selection import select_indices

        n_frames, fps, size = _read_header(video)
        frames, crop = settings.frames, None if settings.crop == "person" else settings.crop
        used = select_indices(frames, np.arange(n_frames) / (settings.fps or fps))
        view = CropTransform.from_video_size(size, crop, frames.width, frames.max_side)
        if len(used) > 2:
            frame_px = math.prod(view.size)
            crop_px = min(frame_px, _CROP_FRACTION * math.prod(size))
            is_jpeg = frames.jpeg and not Path(video).is_dir()
            return Extent(len(used) - 1, frame_px, crop_px, is_jpeg)
    return None


@cache
def _read_header(video: str) -> tuple[int, float, tuple[int, int]]:
    """Read the number of frames that a video declares, their rate in Hz, and their size in px."""
    import av
    from PIL import Image

    try:
        if Path(video).is_dir():
            images = [path for path in Path(video).glob("[!.]*") if is_image_file(path)]
            with Image.open(images[0]) as image:
                return len(images), 1, image.size
        with av.open(f"file:{video}", metadata_errors="replace") as container:
            stream = container.streams.video[0]
            fps = float(stream.average_rate or stream.guessed_rate or 1)
            # Matroska and WebM declare only their duration.
            n_frames = stream.frames or round((container.duration or 0) / av.time_base * fps)
            size = stream.codec_context.width, stream.codec_context.height
            # Phones store upright videos on their side.
            is_turned = next(container.decode(stream)).rotation % 180 == 90
            return n_frames, fps, (size[1], size[0]) if is_turned else size
    except (av.error.FFmpegError, OSError, IndexError, StopIteration, AttributeError) as error:
        # The job that reads the video will say what is wrong with it.
        raise InputError(video) from error


def _format_time(seconds: float) -> str:
    if seconds < 2 * 3600:
        return f"{seconds / 60:.1f} core minutes"
    return f"{seconds / 3600:,.0f} core hours"


def _format_size(n_bytes: float) -> str:
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"
