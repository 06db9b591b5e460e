"""The stage that runs a user's pose model on a video (docs/own-model.md)."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from flowpose._utils.user_code import explain_errors
from flowpose.arrays import Progress
from flowpose.errors import check
from flowpose.geometry.skeletons import find_skeleton
from flowpose.pose.models.inputs import VideoFrames, compute_boxes
from flowpose.pose.models.loading import name_model, open_model
from flowpose.pose.models.results import parse_result
from flowpose.types.model_output import ModelOutput
from flowpose.types.people import People
from flowpose.video.decoding import probe_video
from flowpose.video.image_array import VideoInput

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
    fps: float | None = None,
    device: str = "cpu",
    progress: Progress = iter,
) -> dict[str, ModelOutput]:
    """Build a model, give it every frame of a video, and collect what it yields.

    Args:
        model: The function that builds it, such as `my_model.py:build`, or the built model.
        skeletons: The key `skeleton` of the "pose", of the "keypoints", or of both.
        weights: A path that this function gets after the device.
        track: The person whose boxes the model gets. With None, it gets only the frames.
        fps: The frame rate of a folder of images, Hz.
        device: "cpu", "cuda" or "auto".

    Returns:
        The output for each key of `skeletons`.

    Raises:
        InputError: The model fails or finds nobody, or its results have a wrong shape, unit or
            number.
    """
    name, n_frames = name_model(model), probe_video(video, fps=fps).video.n_frames
    joints = {
        kind: find_skeleton([names] if isinstance(names, str) else names, f"{name}: skeleton")
        for kind, names in skeletons.items()
    }
    values = {kind: np.full((n_frames, len(joints[kind]), 3), np.nan) for kind in joints}
    # The model may change the working directory.
    video = Path(video).absolute() if isinstance(video, str | Path) else video
    arguments: list[Any] = [VideoFrames(video, n_frames, fps, progress)]
    if track is not None:
        arguments.append(compute_boxes(track, n_frames))
    with open_model(model, weights, device) as built:
        for frame, result in enumerate(_call_model(built, arguments, name, n_frames)):
            for kind, row in parse_result(result, joints, f"{name}, frame {frame}").items():
                values[kind][frame] = row
    for kind, array in values.items():
        check(np.isfinite(array).any(), name, f"no {kind} in any of the {n_frames} frames")
        found = np.nan_to_num(array[np.isfinite(array).any((1, 2))])
        if len(found) > 1 and (found == found[0]).all():
            message = "%s: it gives the same %s in all frames (does it look at the images?)"
            _log.warning(message, name, kind)
    return {kind: ModelOutput(name, joints[kind], values[kind]) for kind in joints}


def _call_model(
    model: Callable[..., Any], arguments: list[Any], name: str, n_frames: int
) -> Iterator[Any]:
    """Yield the result of each frame, and raise an InputError if there are more or fewer."""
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
    for frame in range(n_frames + 1):
        where = f"{name}, frame {frame}"
        with explain_errors(where):
            result = next(results, _END)
        if frame == n_frames:
            check(
                result is _END, where, f"a result, but the video has only {n_frames} frames", remedy
            )
        else:
            check(
                result is not _END, where, f"no result, but the video has {n_frames} frames", remedy
            )
            yield result
