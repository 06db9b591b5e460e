"""The stamps by which the command `flowpose` tells whether a saved result is outdated.

The costly results form a chain. Each is made from its own inputs, and from the inputs of all
results before it. A result's *stamp* has a hash of each of these inputs. For example, a new
`--height` changes the stamps of the poses and of all flows, but not the stamp of the tracks.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from flowpose._utils.syntax import read_code
from flowpose.frames.video.file_names import hash_video, name_video
from flowpose.io.storage.hashes import digest_value, hash_file
from flowpose.io.storage.result_folder import HIDDEN, Stamp
from flowpose.settings import EstimateSettings, ExtractionSettings

# Each costly result, with the inputs that it adds. "version" is flowpose's version, "video" is the
# video's content, and "models" are the user's pose models. The other inputs are settings, each
# together with the files that it names.
CHAIN = {
    "shots.csv": ("version", "video", "fps", "rotate", "frames", "cuts"),
    "tracks.h5": ("crop", "detector", "landmarks"),
    "model.h5": ("models",),
    "poses": (
        "estimator",
        "people",
        "person",
        "heights",
        "focal_length",
        "intrinsics",
        "refinement",
        "trust_inputs",
    ),
    "preview.h5": ("flow",),
    "flow.h5": ("max_side",),
    "flo": (),
    "kitti": (),
    "denseflow": ("bound",),
}
# A cheap result has the inputs of the costly result that it shows, by default of the poses, and may
# add its own. "title" is the video's name.
_CHEAP = {
    "people.png": ("model.h5",),
    "overlay.mp4": ("poses", "title"),
    "page.html": ("preview.h5", "title", "exports"),
}
# These results may have taken hours, so an update of flowpose alone does not outdate them.
FLOW_EXPORTS = ("flow.h5", "flo", "kitti", "denseflow")
# The exports whose result has another name than the export itself.
_RESULT_NAMES = {"coco": "pose.coco.json", "overlay": "overlay.mp4"}

# The files and folders that the inputs name, such as {"detector": ["my.py"]}.
InputFiles = Mapping[str, Sequence[str]]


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
    """List the results that a run with these settings must leave in each video's folder.

    Returns:
        Names such as "tracks.h5" or "bvh". The list always has "shots.csv", "people.png" and
        "poses".
    """
    estimator = _parse_estimator(keys)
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


def list_inputs(*results: str) -> set[str]:
    """List the inputs from which some results are made, such as "video" and "fps"."""
    links, inputs = list(CHAIN), set[str]()
    for name in results:
        last, *own = [name] if name in CHAIN else _CHEAP.get(name, ["poses"])
        inputs.update(own, *(CHAIN[link] for link in links[: links.index(last) + 1]))
    return inputs


def stamp_inputs(task: Task, files: InputFiles, version: str) -> Stamp:
    """Hash the current value of every input.

    Args:
        task: The video and its settings.
        files: The files and folders that the settings name.
        version: The version of flowpose, which is stored as it is.

    Returns:
        A hash for each input. A setting that has its default and names no file is left out, so that
        an update that adds a setting or changes a default does not outdate an exported flow.

    Raises:
        FlowposeError: A file cannot be read.
    """
    cache, settings = task.folder / HIDDEN / "sha256", collect_settings(task)
    stamp = {"version": version, "video": hash_video(task.video, cache)}
    for name in list_inputs(*CHAIN, *_CHEAP):
        # Only the estimates belong to this video. All videos share the other files.
        own_cache = cache if name == "estimator" else None
        hashes = [
            # A new comment in a user's model should not cost the flow.
            read_code(Path(path)).digest if path.endswith(".py") else hash_file(path, own_cache)
            for path in files.get(name, ())
        ]
        if hashes or name in settings:
            stamp[name] = digest_value([settings.get(name), hashes])
    return stamp


def hash_settings(keys: ExtractionSettings) -> str:
    """Hash the settings exactly as they were given, including those that no stamp has."""
    return digest_value(keys.model_dump(mode="json", exclude_unset=True))


def collect_settings(task: Task) -> dict[str, Any]:
    """Collect the settings that differ from their defaults, and the other inputs, as JSON."""
    keys, defaults = task.keys, ExtractionSettings().model_dump(mode="json")
    values = keys.model_dump(mode="json", exclude_unset=True)
    if isinstance(frames := values.get("frames"), dict):
        # Within this section, null means that a key is not set.
        values["frames"] = {key: item for key, item in frames.items() if item is not None} or None
    settings = {name: value for name, value in values.items() if value != defaults.get(name)}
    settings["title"] = name_video(task.video)
    # The page links the exports, and shows an exported flow at that flow's size.
    size = "flow.h5" in list_results(keys) and settings.get("max_side", "")
    settings["exports"] = [sorted(set(keys.exports)), size]
    if "estimator" in settings:
        text = json.dumps(settings["estimator"], sort_keys=True)
        settings["estimator"] = text.replace("{sequence}", task.name)
    estimator = _parse_estimator(keys)
    if estimator.models:
        models = {
            kind: model.model_dump(mode="json", exclude_defaults=True)
            for kind, model in estimator.models.items()
        }
        # A model with boxes runs only for the chosen people.
        settings["models"] = [models, estimator.has_boxes and [keys.people, keys.person]]
    return settings


def _parse_estimator(keys: ExtractionSettings) -> EstimateSettings:
    """Validate the setting `estimator`."""
    return EstimateSettings.parse({} if keys.estimator == "mediapipe" else keys.estimator)
