"""Defines which settings and files each output of the command `flowpose` depends on.

Each output is saved together with the values of its settings and the hashes of its input files. A
later run recomputes the output if any of these has changed, or if flowpose was updated. Exported
optical flows and video frames can take hours to compute, so an update alone does not invalidate
them.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, NamedTuple

from flowpose.settings import EstimateSettings, ExtractionSettings

# These inputs describe files, mostly by a hash. "pose files" is the hash of the files of the result
# "poses". "models" also covers the settings of the user's pose models, and the choice of people if
# the models get bounding boxes.
UserFiles = Literal["detector files", "models", "estimates", "lifter", "flow files"]
Digest = Literal["version", "video", "title", "pose files", UserFiles]
# These inputs are the settings that can change a result.
PoseKey = Literal["people", "person", "heights", "focal_length", "intrinsics", "refinement"]
FlowKey = Literal["flow", "max_side", "bound"]
TrackKey = Literal["crop", "detector", "landmarks"]
VideoKey = Literal["fps", "rotate", "frames", "cuts"]
Key = Literal[VideoKey, "estimator", "exports", TrackKey, PoseKey, FlowKey]
# Two inputs apply only together with an export. The web page depends on `max_side` only if flow.h5
# is requested, because it then shows that flow. The COCO file has the names and the size of the
# images of the export `rgb`, if that export is requested.
Input = Literal[Digest, Key, "the page's max_side"]
Inputs = tuple[Input, ...]

_SHOTS: Inputs = ("version", "video", "fps", "rotate", "frames", "cuts")
_TRACKS: Inputs = (*_SHOTS, "crop", "detector", "landmarks", "detector files")
_PEOPLE: Inputs = (*_TRACKS, "models", "estimator", "estimates")
_CHOSEN: Inputs = (*_PEOPLE, "people", "person")
_POSES: Inputs = (*_CHOSEN, "heights", "focal_length", "intrinsics", "refinement", "lifter")
# The flow takes most of the time. It depends on the pose files instead of the poses' settings, so
# that it is reused if new settings give the same poses.
_FLOW: Inputs = (*_SHOTS, "pose files", "flow", "flow files")

# The inputs of each result. The results are listed in the order in which they are computed.
MADE_FROM: dict[str, Inputs] = {
    "shots.csv": _SHOTS,
    "tracks.h5": _TRACKS,
    "model.h5": (*_TRACKS, "models"),
    "people.png": _PEOPLE,
    "poses": _POSES,
    **dict.fromkeys(["bvh", "trc", "c3d", "openpose"], _POSES),
    "pose.coco.json": _POSES,
    "overlay.mp4": (*_POSES, "title"),
    "preview.h5": _FLOW,
    "flow.h5": (*_FLOW, "max_side"),
    "page.html": (*_POSES, *_FLOW, "title", "exports", "the page's max_side"),
    **dict.fromkeys(["flo", "kitti"], (*_FLOW, "max_side")),
    "denseflow": (*_FLOW, "max_side", "bound"),
}
# These results may have taken hours, so an update of flowpose alone does not outdate them.
FLOW_EXPORTS = ("flow.h5", "flo", "kitti", "denseflow")
# The inputs of the poses that the user controls. An update of flowpose changes only the version.
POSE_SETTINGS = tuple(name for name in _POSES if name != "version")
# The exports whose result has another name than the export itself.
_RESULT_NAMES = {"coco": "pose.coco.json", "overlay": "overlay.mp4"}


class Task(NamedTuple):
    """The description of the job for one video: its path, its output folder and its settings.

    Attributes:
        name: The video's name, such as "golf/a". It replaces the placeholder `{sequence}` in the
            paths of imported pose files, such as `poses/{sequence}.npz`.
        video: The video file, or the folder of images.
        folder: The output folder of this video.
        keys: The user's validated settings.
    """

    name: str
    video: Path
    folder: Path
    keys: ExtractionSettings


def list_results(keys: ExtractionSettings) -> list[str]:
    """List the outputs that the command `flowpose` must write for each video with these settings.

    Args:
        keys: The user's validated settings.

    Returns:
        The names of the outputs. Three are always included: "shots.csv" (the video's shots),
        "people.png" (a picture of the detected people) and "poses". Depending on the settings,
        there are also export formats such as "bvh", and intermediate files such as "tracks.h5".
    """
    estimator = EstimateSettings.parse({} if keys.estimator == "mediapipe" else keys.estimator)
    names = ["shots.csv", "people.png", "poses"]
    names += ["tracks.h5"] if estimator.needs_tracks else []
    names += ["model.h5"] if estimator.models else []
    names += [_RESULT_NAMES.get(name, name) for name in keys.exports]
    # The export denseflow does not need flow.h5, because its purpose is to save disk space.
    if {"flo", "kitti"} & set(keys.exports):
        names.append("flow.h5")
    elif keys.page:
        names.append("preview.h5")
    return names + ["page.html"] if keys.page else names


def list_used_inputs(keys: ExtractionSettings) -> set[Input]:
    """List the settings and input files that affect the outputs of a run of the command `flowpose`.

    Args:
        keys: The user's validated settings, which determine the outputs to write.

    Returns:
        Names such as "fps" or "video". For example, the setting "bound" is included only if the
        export "denseflow" is requested.
    """
    return {name for result in list_results(keys) for name in MADE_FROM[result]}


def collect_inputs(task: Task, digests: Mapping[Digest, str]) -> dict[str, Any]:
    """Collect the current settings and file hashes on which the outputs for a video depend.

    They are saved with the outputs, so that a later run can tell whether the outputs are outdated.

    Args:
        task: The video and its settings.
        digests: Further values to include, by name: the content hashes of the input files, the
            version of flowpose, and the title that is displayed for the video.

    Returns:
        A JSON-serialisable dictionary with entries such as "fps" (a setting) or "video" (a hash).
        Settings with their default value and empty hashes are left out.
    """
    values = task.keys.model_dump(mode="json", exclude_unset=True)
    if isinstance(frames := values.get("frames"), dict):
        # Within this section, null means that a key is not set.
        values["frames"] = {key: item for key, item in frames.items() if item is not None} or None
    defaults = ExtractionSettings().model_dump(mode="json")
    inputs = {key: value for key, value in values.items() if value != defaults.get(key)}
    if "exports" in inputs:
        inputs["exports"] = sorted(set(task.keys.exports))
    if "max_side" in inputs and "flow.h5" in list_results(task.keys):
        inputs["the page's max_side"] = inputs["max_side"]
    if "estimator" in inputs:
        text = json.dumps(inputs["estimator"], sort_keys=True)
        inputs["estimator"] = text.replace("{sequence}", task.name)
    return inputs | {name: digest for name, digest in digests.items() if digest}
