"""Choosing the sources of an estimator. The command and the Python API both come here."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TypeVar

from flowpose.arrays import PersonChoice, Progress
from flowpose.geometry.frames import FramesHeader
from flowpose.io.video.image_array import VideoInput
from flowpose.people.sources.conversion import renumber_with_video
from flowpose.people.sources.files import read_files, select_output
from flowpose.people.sources.model import run_pose_model
from flowpose.settings import ESTIMATE_KINDS, EstimateSettings, VideoSettings
from flowpose.types.people import People

# The "keypoints", the "pose", or both.
Found = dict[str, People]
_Person = TypeVar("_Person", bound=PersonChoice)


def open_sources(
    video: VideoInput,
    header: FramesHeader,
    estimator: EstimateSettings,
    settings: VideoSettings,
    *,
    track: Callable[[], People],
    choose: Callable[[People], list[_Person]],
    given: Mapping[str, People] | None = None,
    cache: Callable[[Callable[[], Found]], Found] = lambda run: run(),
    device: str = "cpu",
    progress: Progress = iter,
) -> tuple[People, People | None, list[_Person]]:
    """Read an estimator's files, and run its models. The tracker gives what it leaves out.

    Args:
        header: The frames that are used. People are numbered within each of its shots.
        settings: Its keys `frames` and `fps` are used.
        track: Runs the tracker. It is called only if it is needed.
        choose: Selects those who get a pose. It is called once, before any model with boxes runs.
        given: The "keypoints" or the "pose", which take the place of the estimator's.
        cache: Gets a function that runs the models. It may return an earlier result instead.

    Returns:
        The keypoints, the poses, and the result of `choose`. The poses are None if they are to be
        lifted from the keypoints.

    Raises:
        InputError: A file or a model is not valid, or does not fit the video.
    """
    found = dict(given or {})
    sources = {kind: getattr(estimator, kind) for kind in ESTIMATE_KINDS if kind not in found}
    files = {kind: keys for kind, keys in sources.items() if keys and "format" in keys}
    found |= read_files(files, header, video)
    tracks = track() if estimator.has_boxes or None in sources.values() else None
    chosen = choose(tracks) if tracks and estimator.has_boxes else None
    if estimator.models:
        run = partial(_run_models, video, header, estimator, settings, device, progress)
        found = cache(partial(run, tracks, chosen or [])) | found
    found |= {kind: tracks for kind, keys in sources.items() if tracks and not keys}
    keypoints = found["keypoints"]
    return keypoints, found.get("pose"), choose(keypoints) if chosen is None else chosen


def _run_models(
    video: VideoInput,
    header: FramesHeader,
    estimator: EstimateSettings,
    settings: VideoSettings,
    device: str,
    progress: Progress,
    tracks: People | None,
    chosen: Sequence[PersonChoice],
) -> Found:
    """A model that gives both the pose and the keypoints runs once."""
    found: Found = {}
    for kind, keys in estimator.models.items():
        if kind in found:
            continue
        same = {name: other for name, other in estimator.models.items() if other.call == keys.call}
        outputs = run_pose_model(
            video,
            keys.model,
            {name: other.skeleton for name, other in same.items()},
            weights=keys.weights,
            tracks=tracks if keys.boxes else None,
            chosen=chosen,
            frames=settings.frames if keys.only_used_frames else None,
            fps=settings.fps,
            device=device if keys.gpu else "cpu",
            progress=progress,
        )
        found |= {name: select_output(outputs, name, header, same[name].axes) for name in same}
    if "keypoints" in found:
        found["keypoints"] = renumber_with_video(found["keypoints"], header, video)
    return found
