"""Run a user's own pose model on a video, and collect its 2D keypoints and 3D poses.

docs/how-to/own-model.md describes how to write such a model.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from numbers import Integral
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose._utils.user_code import explain_errors
from flowpose._utils.user_models import name_model, open_model
from flowpose.arrays import PersonChoice, Progress
from flowpose.doubts import add_doubts, collect_doubts, report_doubt
from flowpose.errors import check, format_count
from flowpose.estimates.sources.conversion import make_rows
from flowpose.estimates.sources.model_results import KEYPOINTS_REMEDY, parse_result
from flowpose.frames.frame_selection import select_indices
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.frames.video.source import VideoFrames
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import Skeleton
from flowpose.settings import FrameSettings
from flowpose.types.people import People

# Marks the end of a model's results. None cannot do that, because it means that nobody was found.
_END = object()
# These fields of `People` describe the video and its tracks, and do not depend on the joints.
_TRACK_FIELDS = (
    *("header", "searched", "shots", "background", "estimator"),
    *("ending_at_crossing", "unsure", "spectators", "motionless", "prominence"),
)


class _Row(NamedTuple):
    """The output of a user's pose model for one person in one video frame.

    Attributes:
        frame: The number of the frame in the video.
        number: The ID that flowpose's tracker has given to the person. It is 0 if the model was run
            on whole images, and not on tracked people.
        tool_id: The track ID that the model itself has given to the person, or None.
        values: A dictionary with one or both of the keys "pose" (the 3D joints) and "keypoints" (x,
            y and confidence of the 2D joints). Each array has the shape (J, 3).
    """

    frame: int
    number: int
    tool_id: int | None
    values: dict[str, np.ndarray]


def run_pose_model(
    video: VideoInput,
    model: str | Callable[..., Any],
    skeletons: Mapping[str, str | Sequence[str]],
    *,
    weights: str | None = None,
    tracks: People | None = None,
    chosen: Sequence[PersonChoice] = (),
    frames: FrameSettings | None = None,
    fps: float | None = None,
    device: str = "cpu",
    progress: Progress = iter,
) -> dict[str, People]:
    """Run a user's pose model on the frames of a video, and collect its poses and keypoints.

    The model is a function that takes the frames, and optionally one person's bounding boxes, and
    yields one result for each frame. Each result is validated as soon as it is yielded.

    Args:
        video: A video file, a folder of images, or images in memory.
        model: The name of the function that builds the model, such as `my_model.py:build`, or the
            model itself.
        skeletons: Which outputs to collect ("pose" for 3D, "keypoints" for 2D, or both), each
            mapped to the name of its skeleton or to a list of its joint names.
        weights: The path of the model's weights, which is passed to the function that builds the
            model as its second argument, after the device.
        tracks: The people whom flowpose's tracker has found. If given, the model is called once for
            each person in `chosen`, with that person's bounding boxes, on the part of the video
            that shows them. If None, it is called once, without boxes.
        chosen: The IDs of the people in `tracks` for whom the model is called.
        frames: The settings that select the frames to process (start, end and step). With None, no
            frames are skipped.
        fps: The frame rate of a folder of images, in Hz.
        device: Where the model runs: "cpu", "cuda" or "auto".
        progress: Shows the progress of the loop over the frames.

    Returns:
        A `People` table for each key of `skeletons`, with one row for each person in each frame.

    Raises:
        InputError: The model fails, yields too many or too few results, or yields a result with a
            wrong shape or unit.
    """
    name, whole = name_model(model), probe_video(video, fps=fps)
    joints = {
        kind: find_skeleton([names] if isinstance(names, str) else names, f"{name}: skeleton")
        for kind, names in skeletons.items()
    }
    # The model may change the working directory.
    video = Path(video).absolute() if isinstance(video, str | Path) else video
    rows: list[_Row] = []
    with collect_doubts(tracks) as doubts, open_model(model, weights, device) as built:
        for track in map(tracks.select_person, chosen) if tracks else [None]:
            numbers = _select_frames(whole, frames, track)
            arguments: list[Any] = [VideoFrames(video, numbers, fps, progress)]
            arguments += [compute_boxes(track, numbers)] if track else []
            for frame, result in _call_model(built, arguments, name, numbers):
                rows += _split_result(result, joints, f"{name}, frame {frame}", frame, track)
        rows.sort(key=lambda row: row.frame)
        outputs = {kind: _join_rows(rows, kind, joints[kind], name, whole) for kind in joints}
    outputs = {kind: add_doubts(output, *doubts) for kind, output in outputs.items()}
    if tracks:
        return {kind: _add_tracks(output, tracks) for kind, output in outputs.items()}
    if len(outputs) > 1:
        # A 3D pose has no position in the image, so it takes the box of its keypoints.
        outputs["pose"] = replace(outputs["pose"], boxes=outputs["keypoints"].boxes)
    return outputs


def compute_boxes(track: People, frames: range) -> list[Float[np.ndarray, "4"] | None]:
    """Compute a tracked person's bounding box in each of the frames that a pose model is run on.

    The tracker may have skipped frames to lower the frame rate. The boxes of these frames are
    interpolated.

    Args:
        track: One person's detections from flowpose's tracker, with their frame numbers and boxes.
        frames: The numbers of the frames in the video.

    Returns:
        For each frame, left, top, right and bottom in px of the original video, or None if the
        person is not visible.
    """
    boxes = np.column_stack([np.interp(frames, track.frames, side) for side in track.boxes.T])
    is_tracked = np.isin(frames, track.frames[:, None] + np.arange(track.searched.step))
    has_box = is_tracked & (boxes[:, 2:] > boxes[:, :2]).all(1)
    return [box if is_there else None for box, is_there in zip(boxes, has_box, strict=True)]


def _select_frames(
    whole: FramesHeader, frames: FrameSettings | None, track: People | None
) -> range:
    """Choose the numbers of the video frames on which a user's pose model is run.

    Args:
        whole: The metadata of the whole video, with the timestamps of all frames.
        frames: The user's selection of frames (start, end and step), or None to skip no frames.
        track: The tracked person to run the model on, or None to run it on whole images.

    Returns:
        Without `track`, the frames that `frames` selects. With both `track` and `frames`, the
        selected frames from the person's first to their last appearance. With only `track`, all
        frames between the scene cuts before and after the person appears.
    """
    if track is None:
        return select_indices(frames, whole.time) if frames else whole.frame_range
    if frames:
        return track.span[:: track.searched.step]
    return track.header.video.find_shot(track.span.start)


def _split_result(
    result: Any, skeletons: Mapping[str, Skeleton], where: str, frame: int, track: People | None
) -> list[_Row]:
    """Validate a user's pose model's output for one frame, and split it into one entry per person.

    Args:
        result: The value that the model has yielded. A dictionary with integer keys is read as
            {track ID: that person's result}.
        skeletons: The expected joints of each output of the model, under "pose", "keypoints" or
            both.
        where: The model's name and the frame number, for error messages.
        frame: The number of the frame in the video.
        track: The person in whose bounding boxes the model was run, or None if it was run on the
            whole image. Results for frames before or after this person's track are dropped.

    Raises:
        InputError: The result is malformed, or has several people for one bounding box. For a whole
            image with several people, it is also an error if one of them lacks 2D keypoints, which
            are needed to tell the people apart.
    """
    has_ids = isinstance(result, Mapping) and all(isinstance(key, Integral) for key in result)
    people: list[tuple[int | None, dict[str, np.ndarray]]] = []
    for tool_id, item in result.items() if has_ids else [(None, result)]:
        parts = parse_result(item, skeletons, where)
        rows = zip(*parts.values(), strict=True)
        people += [(tool_id, dict(zip(parts, values, strict=True))) for values in rows]
    if track is None:
        is_located = len(people) < 2 or all("keypoints" in values for _, values in people)
        problem = f"{len(people)} people, but not all have keypoints that show where they are"
        check(is_located, where, problem, KEYPOINTS_REMEDY)
        return [_Row(frame, 0, *person) for person in people]
    problem = f"the model yields {len(people)} people for one box"
    check(len(people) < 2, where, problem, "make it yield only the person in the box")
    return [_Row(frame, int(track.numbers[0]), *person) for person in people if frame in track.span]


def _join_rows(
    rows: list[_Row], kind: str, skeleton: Skeleton, name: str, whole: FramesHeader
) -> People:
    """Stack the per-frame 3D poses or 2D keypoints of a user's model into one `People` table.

    A warning is logged if the output is identical in all frames.
    """
    missing = np.full((len(skeleton), 3), np.nan)
    values = np.array([row.values.get(kind, missing) for row in rows], float)
    values = values.reshape(-1, *missing.shape)
    found = np.nan_to_num(values[np.isfinite(values).any((1, 2))])
    if len(found) > 1 and (found == found[0]).all():
        message = "%s: the model gives the same %s in all frames (does it look at the images?)"
        report_doubt("estimate", message, name, kind)
    arrays: dict[str, Any] = {"joints_3d": values}
    if kind == "keypoints":
        arrays = {"joints_2d": values[..., :2], "confidence": values[..., 2]}
    frames, numbers = np.array([row[:2] for row in rows], int).reshape(-1, 2).T
    ids = [row.tool_id for row in rows]
    people = make_rows(f"{name}: {kind}", whole, frames, skeleton, ids=ids, **arrays)
    return replace(people, numbers=numbers)


def _add_tracks(output: People, tracks: People) -> People:
    """Copy the tracker's bounding boxes, scores and track metadata into a pose model's output.

    `tracks` holds the people that flowpose's tracker has found. `output` holds the poses that a
    user's model has estimated in their boxes, with the same person IDs. The model may have run on
    more frames than the tracker. In those extra frames, a person gets their latest tracked box and
    the score 0.
    """
    rows = np.empty(len(output.frames), int)
    for number in np.unique(output.numbers):
        own, is_own = np.flatnonzero(tracks.numbers == number), output.numbers == number
        rows[is_own] = own[np.searchsorted(tracks.frames[own], output.frames[is_own], "right") - 1]
    scores = np.where(tracks.frames[rows] == output.frames, tracks.scores[rows], 0)
    about_tracks = {name: getattr(tracks, name) for name in _TRACK_FIELDS}
    return replace(output, boxes=tracks.boxes[rows], scores=scores, tool_ids=None, **about_tracks)


def _call_model(
    model: Callable[..., Any], arguments: list[Any], name: str, numbers: range
) -> Iterator[tuple[int, Any]]:
    """Call a user's pose model, and yield each frame's number with the model's result for it.

    Raises:
        InputError: The model raises an exception, or does not give exactly one result for each
            frame.
    """
    count = format_count(len(numbers), "frame")
    remedy = "yield one result for each frame, and None where nobody is found"
    with explain_errors(name):
        results = model(*arguments)
    problem = "the model returns a function instead of results"
    check(not callable(results), name, problem, 'in Python, pass build("cpu"), and not build')
    check(isinstance(results, Iterable), name, f"the model gives {type(results).__name__}", remedy)
    is_pair = isinstance(results, tuple) and len(results) == 2 != len(numbers)
    problem = "the model returns one tuple for the whole video, instead of one for each frame"
    check(not is_pair, name, problem, "return zip(joints, keypoints)")
    results = iter(results)
    for frame in numbers:
        with explain_errors(where := f"{name}, frame {frame}"):
            result = next(results, _END)
        check(result is not _END, where, f"no result, although the model got {count}", remedy)
        yield frame, result
    with explain_errors(name):
        check(next(results, _END) is _END, name, f"too many results for {count}", remedy)
