"""The stage that runs a user's pose model on a video (docs/own-model.md)."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from flowpose._utils.user_code import explain_errors
from flowpose._utils.user_models import name_model, open_model
from flowpose.arrays import Progress
from flowpose.errors import check
from flowpose.geometry.skeletons import find_skeleton
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.frame_selection import select_indices
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.source import VideoFrames
from flowpose.people.sources.model_inputs import compute_boxes
from flowpose.people.sources.model_results import parse_result
from flowpose.settings import FrameSettings
from flowpose.types.model_output import ModelOutput, join_results
from flowpose.types.people import People

# Marks the end of the results. None is a result.
_END = object()

_log = logging.getLogger(__name__)


def run_pose_model(
    video: VideoInput,
    model: str | Callable[..., Any],
    skeletons: Mapping[str, str | Sequence[str]],
    *,
    weights: str | None = None,
    track: People | None = None,
    frames: FrameSettings | None = None,
    part: range | None = None,
    fps: float | None = None,
    allow_nobody: bool = False,
    device: str = "cpu",
    progress: Progress = iter,
) -> dict[str, ModelOutput]:
    """Build a model, give it the frames of a video, and collect what it yields.

    Args:
        model: The function that builds it, such as `my_model.py:build`, or the built model.
        skeletons: The key `skeleton` of the "pose", of the "keypoints", or of both.
        weights: A path that this function gets after the device.
        track: The person whose boxes the model gets. With None, it gets only the frames.
        frames: Which frames it gets. None is all.
        part: Consecutive frames to which these and the rows are limited. None is the whole video.
        fps: The frame rate of a folder of images, Hz.
        allow_nobody: Whether it is no error if the model finds nobody.
        device: "cpu", "cuda" or "auto".

    Returns:
        The output for each key of `skeletons`.

    Raises:
        InputError: The model fails or finds nobody, or its results have a wrong shape, unit or
            number.
    """
    name, header = name_model(model), probe_video(video, fps=fps)
    part = part or header.frame_range
    numbers = select_indices(frames, header.time, part) if frames else part
    joints = {
        kind: find_skeleton([names] if isinstance(names, str) else names, f"{name}: skeleton")
        for kind, names in skeletons.items()
    }
    results: list[dict[str, np.ndarray]] = [{}] * len(part)
    # The model may change the working directory.
    video = Path(video).absolute() if isinstance(video, str | Path) else video
    arguments: list[Any] = [VideoFrames(video, numbers, fps, progress)]
    if track is not None:
        arguments.append(compute_boxes(track, numbers))
    with open_model(model, weights, device) as built:
        for frame, result in _call_model(built, arguments, name, numbers):
            results[frame - part.start] = parse_result(result, joints, f"{name}, frame {frame}")
    outputs = join_results(name, joints, results, part.start)
    for kind, output in outputs.items():
        array = output.values
        check(
            allow_nobody or np.isfinite(array).any(),
            name,
            f"no {kind} in any of the {len(numbers)} frames",
        )
        found = np.nan_to_num(array[np.isfinite(array).any((1, 2))])
        if len(found) > 1 and (found == found[0]).all():
            message = "%s: it gives the same %s in all frames (does it look at the images?)"
            _log.warning(message, name, kind)
    return outputs


def _call_model(
    model: Callable[..., Any], arguments: list[Any], name: str, numbers: range
) -> Iterator[tuple[int, Any]]:
    """Yield each frame's number and result, and raise an InputError if there are more or fewer."""
    n_frames = len(numbers)
    remedy = "yield one result for each frame, and None where nobody is found"
    with explain_errors(name):
        results = model(*arguments)
    problem = "it returns a function instead of results"
    check(not callable(results), name, problem, 'in Python, pass build("cpu"), and not build')
    check(isinstance(results, Iterable), name, f"it returns {type(results).__name__}", remedy)
    is_pair = isinstance(results, tuple) and len(results) == 2 != n_frames
    check(
        not is_pair, name, "it returns a tuple for the whole video", "return zip(joints, keypoints)"
    )
    results = iter(results)
    for frame in numbers:
        with explain_errors(where := f"{name}, frame {frame}"):
            result = next(results, _END)
        check(result is not _END, where, f"no result, but it has got {n_frames} frames", remedy)
        yield frame, result
    with explain_errors(name):
        check(next(results, _END) is _END, name, f"more results than its {n_frames} frames", remedy)
