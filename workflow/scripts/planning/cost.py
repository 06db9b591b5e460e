"""What the methods of a config cost in time and disk space.

The rules in check.smk time the flows and the finetunings in the first sequence. Their results are
scaled to the others by the number and the area of the frames.
"""

import json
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
from flowpose.flow.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, VideoSettings
from flowpose.video.file_names import is_image_file

# Bytes for each pixel, if no timing says more: of a frame or a crop, and of a flow from a folder.
_FRAME_BYTES, _JPEG_BYTES, _FLOW_BYTES = 1.3, 0.08, 1.0
# An exact flow shrinks to this fraction if it is rounded far from the person.
_ROUNDED_FRACTION = 1 / 6.3
# The small steps are not timed: the start of a job; decoding and the first estimate for each pair;
# and for each pair of a flow, the refinement against it and its scores.
_JOB_S, _DECODING_S, _PAIR_S = 3, 0.04, 0.06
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
        methods: The `parts` of each method, their `settings` and the files of their `timings`, by
            the method's name.
        sequences: The `video`, the `settings` and `has_true_flow` of each sequence, by its name.
        folder: Where the results will be.
    """
    by_method: dict[str, set[tuple[str, Work]]] = {name: set() for name in methods}
    extents = {
        name: measure_frames(sequence["video"], VideoSettings(**sequence["settings"]))
        for name, sequence in sequences.items()
    }
    known = {name: extent for name, extent in extents.items() if extent}
    timings = {row: _read_timings(method["timings"]) for row, method in methods.items()}
    measured = [timing for of_row in timings.values() for timing in of_row.values()]
    for name, extent in known.items():
        timed = next(iter(extents.values())) or extent
        # Only a timing knows how large a crop around the person is.
        timed_px = measured[0]["frame_px"] if measured else timed.frame_px
        size = timed_px, extent.frame_px / timed.frame_px
        for row, method in methods.items():
            work = list_work(method, timings[row], extent, *size, sequences[name]["has_true_flow"])
            by_method[row] |= {(name, item) for item in work}
    n_pairs = sum(extent.n_pairs for extent in known.values())
    gpus = {timing["device"] for timing in measured} - {"cpu"}
    rows = [*by_method.items(), ("all together", set().union(*by_method.values()))]
    width = max(len(name) for name, _ in rows)
    hardware = f"one {gpus.pop()}" if gpus else "one core"
    lines = [f"The cost of {n_pairs:,} pairs of frames, from the start, on {hardware}:", ""]
    for name, work in rows:
        time = _format_time(sum(item.seconds for _, item in work))
        disk = _format_size(sum(item.disk_bytes for _, item in work))
        lines.append(f"    {name:{width}}  {time:>14}  {disk:>10}")
    path = Path(folder).resolve()
    free = shutil.disk_usage(next(filter(Path.exists, [path, *path.parents]))).free
    lines += [
        "",
        "The networks were timed on a few frames. Methods share their common results.",
        f"RAFT's cache takes up to {_format_size(MAX_CACHE_BYTES)} more. "
        f"The disk has {_format_size(free)} free.",
    ]
    if unknown := [name for name in extents if name not in known]:
        lines.append(f"Left out, as their videos cannot be measured: {', '.join(unknown)}.")
    return "\n".join(lines)


def _read_timings(paths: Mapping[str, str]) -> dict[str, dict[str, Any]]:
    return {part: json.loads(Path(path).read_bytes()) for part, path in paths.items()}


def list_work(
    method: Mapping[str, Any],
    timings: Mapping[str, Mapping[str, Any]],
    extent: Extent,
    timed_px: int,
    factor: float,
    has_true_flow: bool,
) -> Iterator[Work]:
    """Yield the cost of each large result that a method needs for a sequence.

    Args:
        timings: What the rules in check.smk have measured for each part.
        timed_px: The area of the frames that were timed.
        factor: The area of its own frames, divided by that.
    """
    parts, settings, n_pairs = method["parts"], method["settings"], extent.n_pairs
    frame_bytes = factor * timed_px * (_JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES)
    yield Work(("frames",), _JOB_S + n_pairs * _DECODING_S, (n_pairs + 1) * frame_bytes)
    has_flow = "flow" in settings
    yield Work(("pose", *parts.items()), _JOB_S + has_flow * n_pairs * _PAIR_S, 0)
    if not has_flow:
        return
    imported = {"pair_s": 0, "pair_bytes": timed_px * _FLOW_BYTES}
    first, scaled_pairs = timings.get("flow", imported), n_pairs * factor
    flow_bytes = scaled_pairs * first["pair_bytes"]
    yield Work(("flow", parts["flow"]), _JOB_S + scaled_pairs * first["pair_s"], flow_bytes)
    is_exact = settings["flow"]["inference"] == "exact"
    rounded_bytes = flow_bytes * (_ROUNDED_FRACTION if is_exact else 1)
    for cycle in range(1, parts.get("cycles", 0) + 1):
        name = parts | {"cycles": cycle}
        if timing := timings.get("finetuning"):
            # The first finetuning comes before the refinement.
            name = name | {"refinement": None} if cycle == 1 else name
            n_steps = count_steps(FinetuningSettings(**settings["finetuning"]), n_pairs)
            seconds = scaled_pairs * timing["pair_s"] + n_steps * factor * timing["step_s"]
            disk_bytes = timing["weights_bytes"] + (flow_bytes if has_true_flow else rounded_bytes)
            yield Work(("finetuned", *name.items()), 2 * _JOB_S + seconds, disk_bytes)
        if timing := timings.get("crop_flow"):
            crops = "crops", parts["estimator"], timing["crop_px"]
            # Larger frames mostly do not get larger crops.
            crop_bytes = n_pairs * timing["crop_px"] * _FRAME_BYTES
            yield Work(crops, _JOB_S + n_pairs * _DECODING_S, crop_bytes)
            seconds = _JOB_S + n_pairs * timing["pair_s"]
            yield Work(("adapted", *name.items()), seconds, rounded_bytes)


def guess_exact_finetuning(finetuning: FinetuningSettings, extent: Extent) -> float:
    """Guess the processor time of an exact finetuning without a timing, s."""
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
            is_jpeg = frames.jpeg and not Path(video).is_dir()
            return Extent(len(used) - 1, math.prod(view.size), is_jpeg)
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
        return f"{seconds / 60:.1f} minutes"
    return f"{seconds / 3600:,.1f} hours"


def _format_size(n_bytes: float) -> str:
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"
