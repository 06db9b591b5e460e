"""Get the initial 2D keypoints and 3D poses of the people in a video.

There are three possible sources: files that another tool has written, the user's own pose models,
and flowpose's built-in MediaPipe tracker. The setting `estimator` chooses among them. For example,
with `{keypoints: {format: coco, file: walk.json}}`, the keypoints are read from a file, and the 3D
poses come from the tracker, which is the default.

Call `read_estimates` to read the files, and `run_models` to run the models. Then
`complete_estimates` takes whatever is still missing from the tracker.
"""

from collections.abc import Mapping, Sequence

from flowpose.arrays import PersonChoice, Progress
from flowpose.estimates.sources.conversion import renumber_with_video
from flowpose.estimates.sources.files import read_files, select_output
from flowpose.estimates.sources.model import run_pose_model
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import FramesHeader
from flowpose.settings import ESTIMATE_KINDS, EstimateSettings, VideoSettings
from flowpose.types.people import People

# The people under the key "keypoints", under the key "pose", or under both.
Estimates = dict[str, People]


def read_estimates(
    video: VideoInput,
    header: FramesHeader,
    estimator: EstimateSettings,
    kinds: Sequence[str] = ESTIMATE_KINDS,
) -> Estimates:
    """Read the 2D keypoints and the 3D poses that another tool has saved to files for a video.

    Args:
        video: The video that the files belong to.
        header: The video's metadata, with the frames selected for processing and the positions of
            the scene cuts. Person IDs start anew after each cut.
        estimator: The settings that give the format and the path of each file.
        kinds: The estimates to read: "keypoints", "pose", or both.

    Returns:
        The people in each file, under the keys "keypoints" and "pose". A key is absent if the
        settings name no file for it.

    Raises:
        InputError: A file is not valid, or does not fit the video.
    """
    sources = {kind: getattr(estimator, kind) or {} for kind in kinds}
    files = {kind: keys for kind, keys in sources.items() if "format" in keys}
    return read_files(files, header, video)


def run_models(
    video: VideoInput,
    header: FramesHeader,
    estimator: EstimateSettings,
    settings: VideoSettings,
    *,
    tracks: People | None,
    chosen: Sequence[PersonChoice],
    device: str,
    progress: Progress,
) -> Estimates:
    """Run the user's own pose models on a video, to get 2D keypoints, 3D poses or both.

    A model that gives both the keypoints and the 3D poses runs only once. docs/how-to/own-model.md
    describes how to write such a model.

    Args:
        video: A video file, a folder of images, or images in memory.
        header: The video's metadata, with the frames selected for processing and the positions of
            the scene cuts. Person IDs start anew after each cut.
        estimator: The settings that name the model for the keypoints and the model for the poses.
        settings: The video's settings, of which the frame selection (`frames`) and the frame rate
            (`fps`) are used.
        tracks: The people whom flowpose's tracker has found. Their bounding boxes are passed to a
            model if its setting `boxes` is true. Other models find the people themselves.
        chosen: The IDs of the people in `tracks` whose bounding boxes are passed to the models.
        device: The device for models whose setting `gpu` is true: "cpu", "cuda" or "auto".
        progress: Shows the progress of the loop over the frames.

    Returns:
        The people that the models have found, under the keys "keypoints" and "pose". A key is
        absent if the settings name no model for it.

    Raises:
        InputError: A model cannot be loaded, or its output is not valid.
    """
    found: Estimates = {}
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


def complete_estimates(
    estimates: Mapping[str, People], estimator: EstimateSettings, tracks: People | None
) -> tuple[People, People | None]:
    """Return the 2D keypoints and 3D poses, using flowpose's tracker for those not supplied.

    A user can supply the keypoints, the poses, both or neither. The built-in tracker, which is
    based on MediaPipe, provides the rest.

    Args:
        estimates: What the user has supplied, under the keys "keypoints" and "pose". Either key may
            be absent.
        estimator: The settings that say where the 2D keypoints and the 3D poses come from.
        tracks: The people whom the tracker has found, or None if the tracker was not needed.

    Returns:
        The keypoints and the poses of all people. If the settings turn off the 3D source with
        `pose: {format: none}`, the second value is None. A later step then lifts the keypoints to
        3D.
    """
    tracked = {kind: tracks for kind in ESTIMATE_KINDS if tracks and not getattr(estimator, kind)}
    complete = {**tracked, **estimates}
    return complete["keypoints"], complete.get("pose")
