"""Getting the keypoints and the 3D poses of an estimator: from files, models or the tracker.

An *estimator* is the setting that says where the initial 2D keypoints and 3D poses come from. For
example, `{keypoints: {format: coco, file: walk.json}}` reads the keypoints from a file. It names no
source for the poses, so flowpose's own tracker provides these. The command `flowpose` and the
Python API call the three functions of this module in their order.
"""

from collections.abc import Mapping, Sequence

from flowpose.arrays import PersonChoice, Progress
from flowpose.geometry.frames import FramesHeader
from flowpose.io.video.image_array import VideoInput
from flowpose.people.sources.conversion import renumber_with_video
from flowpose.people.sources.files import read_files, select_output
from flowpose.people.sources.model import run_pose_model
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
    """Read the files of keypoints and of 3D poses that an estimator names.

    Args:
        video: The video of which the files are estimates.
        header: The frames that are used. People are numbered within each of its shots.
        estimator: The sources of the keypoints and of the poses.
        kinds: The estimates to read: "keypoints", "pose", or both.

    Returns:
        The people in each file. The result is empty if the estimator names no file.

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
    """Run the user's pose models that an estimator names on a video (docs/own-model.md).

    A model that gives both the keypoints and the 3D poses runs only once.

    Args:
        video: A video file, a folder of images, or images in memory.
        header: The frames that are used. People are numbered within each of its shots.
        estimator: The sources of the keypoints and of the poses.
        settings: The keys `frames` and `fps` are used.
        tracks: The people whom flowpose's tracker has found. A model with the key `boxes` gets
            their bounding boxes. Other models find the people themselves.
        chosen: The numbers of the tracked people whose boxes the models get.
        device: Where a model with the key `gpu` runs: "cpu", "cuda" or "auto".
        progress: Shows the progress of the loop over the frames.

    Returns:
        The output of the models. The result is empty if the estimator names no model.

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
    """Take the keypoints or the 3D poses from flowpose's tracker if they have no other source.

    Args:
        estimates: The people from files, models or arrays, under "keypoints" and "pose".
        estimator: The sources of the keypoints and of the poses.
        tracks: The people whom the tracker has found, or None if the tracker was not needed.

    Returns:
        The keypoints and the poses. The poses are None for `pose: {format: none}`, which means that
        they are to be lifted from the keypoints.
    """
    tracked = {kind: tracks for kind in ESTIMATE_KINDS if tracks and not getattr(estimator, kind)}
    complete = {**tracked, **estimates}
    return complete["keypoints"], complete.get("pose")
