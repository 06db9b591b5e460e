"""What each result of a video is made from. Snakemake plans with this, so it needs no NumPy.

A result's record has the values of its inputs. If one of them changes, the result is outdated.
This holds in the same way for one video and for a data set. An update of flowpose alone does not
outdate `FLOW_EXPORTS`.
"""

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, NamedTuple

from flowpose.settings import EstimateSettings, ExtractionSettings

# These come from files. "pose files" are those of the result "poses". "models" also has the
# settings of the user's pose models, and the choice of people if the models get their boxes.
UserFiles = Literal["detector files", "models", "estimates", "lifter", "flow files"]
Digest = Literal["version", "video", "title", "pose files", UserFiles]
# These are the keys of the settings that can change a result.
PoseKey = Literal["people", "person", "heights", "focal_length", "intrinsics", "refinement"]
FlowKey = Literal["flow", "max_side", "bound"]
TrackKey = Literal["crop", "detector", "landmarks"]
VideoKey = Literal["fps", "rotate", "frames", "cuts"]
Key = Literal[VideoKey, "estimator", "exports", TrackKey, PoseKey, FlowKey]
# The page has a `max_side` only if flow.h5 is asked for. It then shows that flow.
# COCO's file names the images of the export `rgb` if that is asked for, and has their size.
Input = Literal[Digest, Key, "the page's max_side", "the images of rgb"]
Inputs = tuple[Input, ...]

_SHOTS: Inputs = ("version", "video", "fps", "rotate", "frames", "cuts")
_TRACKS: Inputs = (*_SHOTS, "crop", "detector", "landmarks", "detector files")
_PEOPLE: Inputs = (*_TRACKS, "models", "estimator", "estimates")
_CHOSEN: Inputs = (*_PEOPLE, "people", "person")
_POSES: Inputs = (*_CHOSEN, "heights", "focal_length", "intrinsics", "refinement", "lifter")
# A flow takes most of the time. So it stays if other settings give the same poses.
_FLOW: Inputs = (*_SHOTS, "pose files", "flow", "flow files")

# The results, in the order in which they are made.
MADE_FROM: dict[str, Inputs] = {
    "shots.csv": _SHOTS,
    "tracks.h5": _TRACKS,
    "model.h5": (*_TRACKS, "models"),
    "people.png": _PEOPLE,
    "poses": _POSES,
    **dict.fromkeys(["bvh", "trc", "c3d", "openpose"], _POSES),
    "pose.coco.json": (*_POSES, "the images of rgb"),
    "skeletons.npz": _POSES,
    "overlay.mp4": (*_POSES, "title"),
    "preview.h5": _FLOW,
    "flow.h5": (*_FLOW, "max_side"),
    "page.html": (*_POSES, *_FLOW, "title", "exports", "the page's max_side"),
    **dict.fromkeys(["flo", "kitti"], (*_FLOW, "max_side")),
    "denseflow": (*_FLOW, "max_side", "bound"),
    "rgb": (*_SHOTS, "max_side"),
}
# These results may have taken hours, so an update of flowpose alone does not outdate them.
FLOW_EXPORTS = ("flow.h5", "flo", "kitti", "denseflow", "rgb")
# Of the inputs of the poses, an update changes only the version. The user changes these.
POSE_SETTINGS = tuple(name for name in _POSES if name != "version")
_RESULT_NAMES = {"coco": "pose.coco.json", "mmaction": "skeletons.npz", "overlay": "overlay.mp4"}


class Task(NamedTuple):
    """One video, the folder of its results, and its settings.

    Attributes:
        name: It replaces `{sequence}` in the paths of another tool's files.
    """

    name: str
    video: Path
    folder: Path
    keys: ExtractionSettings


def list_results(keys: ExtractionSettings) -> list[str]:
    """Name the results that these settings ask for."""
    estimator = EstimateSettings.parse({} if keys.estimator == "mediapipe" else keys.estimator)
    names = ["shots.csv", "people.png", "poses"]
    names += ["tracks.h5"] if estimator.needs_tracks else []
    names += ["model.h5"] if estimator.models else []
    names += [_RESULT_NAMES.get(name, name) for name in keys.exports]
    # denseflow is for those who have no room for the full flow.
    if {"flo", "kitti"} & set(keys.exports):
        names.append("flow.h5")
    elif keys.page:
        names.append("preview.h5")
    return names + ["page.html"] if keys.page else names


def list_used_inputs(keys: ExtractionSettings) -> set[Input]:
    """Name the inputs of these results. The others have no effect."""
    return {name for result in list_results(keys) for name in MADE_FROM[result]}


def collect_inputs(task: Task, digests: Mapping[Digest, str]) -> dict[str, Any]:
    """Give the inputs their values, as JSON has them. Defaults and empty digests are left out."""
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
    if "rgb" in task.keys.exports:
        inputs["the images of rgb"] = {"max_side": task.keys.max_side}
    if "estimator" in inputs:
        text = json.dumps(inputs["estimator"], sort_keys=True)
        inputs["estimator"] = text.replace("{sequence}", task.name)
    return inputs | {name: digest for name, digest in digests.items() if digest}


def digest_value(value: object) -> str:
    """Hash anything that JSON can hold, as 16 hexadecimal digits."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:16]
