"""The settings and the input files of a single sequence, which is one person in one video."""

from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from flowpose.errors import check
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS, Format, SourceKeys
from flowpose.io.storage.manifest import FOLDER_MANIFEST
from flowpose.settings import DOWNLOADS, ESTIMATE_KINDS, EstimateSettings, FlowSettings
from planning.configuration import SequenceSettings
from planning.placeholders import fill_placeholders
from planning.pose_models import ModelRun, list_runs, name_run


class SourceFiles(dict[str, SourceKeys]):
    """A dictionary of the file formats and paths of the input data that belong to one video.

    An example is `{"pose": {"format": "npz", "file": "walk.npz"}}`. The possible keys are "pose"
    (3D), "keypoints" (2D), "truth" (ground-truth joints) and "true_flow" (ground-truth flow). A
    Snakemake job needs the paths and the formats separately, and gets them from the properties
    `files` and `formats`.
    """

    @cached_property
    def files(self) -> dict[str, str]:
        """The paths in this dictionary, flattened into the named inputs of a Snakemake rule.

        For example, `{"pose": {"format": "npz", "file": "walk.npz"}}` gives `{"pose_file":
        "walk.npz"}`. A folder that the workflow downloads is represented by the manifest file
        inside it, because the download rule outputs only files.
        """
        paths = {}
        for kind, source in self.items():
            for key, path in source.items():
                # The download rules output files, so a manifest file stands for the folder.
                if key in FOLDER_KEYS and Path(path).is_relative_to(DOWNLOADS):
                    paths[f"{kind}_{key}"] = f"{path}/{FOLDER_MANIFEST}"
                elif key in (*FILE_KEYS, *FOLDER_KEYS):
                    paths[f"{kind}_{key}"] = path
        return paths

    @property
    def formats(self) -> dict[str, dict[str, Any]]:
        """The file format and the reading options of each input, without its paths.

        For example, `{"pose": {"format": "npz", "file": "walk.npz"}}` gives `{"pose": {"format":
        "npz"}}`.
        """
        return {
            kind: {key: source[key] for key in source if f"{kind}_{key}" not in self.files}
            for kind, source in self.items()
        }

    @property
    def readers(self) -> list[Format]:
        """For each input, the `Format` object that says which function reads its file format."""
        return [FORMATS[kind][source["format"]] for kind, source in self.items()]


@dataclass(eq=False)
class VideoSequence:
    """One item to process, called a sequence: a person in a video, with its settings and files.

    Attributes:
        name: The name of the sequence, such as "S9 Walking 1".
        folder: The folder for the sequence's results.
        entry: This sequence's section under the config key `sequences`, as a dictionary. It has the
            path of the video, and any settings for this video alone.
        settings: The settings that apply to this sequence: the config's global ones, overridden by
            those in `entry`.
        picked: The names of the pose estimators that the config's `methods` use.
    """

    name: str
    folder: str
    entry: dict[str, Any]
    settings: SequenceSettings
    picked: Collection[str] = ()

    @property
    def video(self) -> str:
        """The path of the input video, which is a video file or a folder of images."""
        return self.entry["video"]

    @property
    def truth(self) -> SourceFiles:
        """The file format and the paths of this video's ground-truth joints, under the key "truth".

        If the video has no ground truth, the format is "none".
        """
        return SourceFiles(truth=self.entry.get("truth") or {"format": "none"})

    @property
    def true_flow(self) -> SourceFiles:
        """The format and files of the ground-truth optical flow; empty if there is none."""
        source = self.entry.get("true_flow")
        return SourceFiles({"true_flow": source} if source else {})

    def has_labels(self, kind: str) -> bool:
        """Tell whether the sequence has ground truth of a kind: "truth" (joints) or "true_flow"."""
        return bool(getattr(self, kind).files)

    def select(self, *keys: str, estimator: str | None = None) -> dict[str, Any]:
        """Return some of this video's settings as plain values that can be written as JSON.

        Args:
            *keys: The names of the settings, such as "frames" and "crop".
            estimator: The name of a pose estimator, or None. If this estimator's file format holds
                only one person, the setting `person` is irrelevant, and is returned with its
                default value "largest".

        Returns:
            The value of each setting, by name.
        """
        values = self.settings.model_dump(mode="json", include=set(keys))
        if estimator and not self.get_estimator(estimator).may_have_several_people:
            # A person number applies only to estimators that can have several people.
            values["person"] = "largest"
        return values

    def get_estimator(self, name: str) -> EstimateSettings:
        """Look up the settings of a pose estimator by its name in the config's `estimators`.

        Paths in these settings may still contain placeholders such as `{sequence}`.

        Raises:
            InputError: No estimator of this name is defined, either for all videos or for this one.
        """
        remedy = "define it in this sequence, or in estimators for all sequences"
        where, estimators = f"sequences.{self.name}.estimators", self.settings.estimators
        check(name in estimators, where, f"there is no estimator {name}", remedy)
        return estimators[name]

    def locate_estimates(self, estimator: str) -> SourceFiles:
        """Locate the files from which this video's initial 3D pose and 2D keypoints are read.

        Each of the two comes from a file that the config names, from the saved output of a user's
        model, or by default from the output of flowpose's own tracker.

        Args:
            estimator: The name of the entry in the config's `estimators` that says where they come
                from.

        Returns:
            The format and the paths under "pose" and "keypoints". Placeholders in the paths, such
            as `{sequence}`, are replaced by their values.

        Raises:
            InputError: There is no such estimator, or a placeholder has no value.
        """
        settings, sources = self.get_estimator(estimator), SourceFiles()
        for kind in ESTIMATE_KINDS:
            if model := settings.models.get(kind):
                file = f"{self.folder}/models/{name_run(model)}.h5"
                axes = {"axes": model.axes} if kind == "pose" else {}
                sources[kind] = {"format": "model", "file": file, **axes}
            elif source := getattr(settings, kind):
                sources[kind] = {
                    key: self._fill(value, f"estimators.{estimator}.{kind}.{key}")
                    for key, value in source.items()
                }
            else:
                sources[kind] = self._tracks
        return sources

    @property
    def used_estimators(self) -> dict[str, EstimateSettings]:
        """The settings of all pose estimators that are needed for this video, by name.

        These are the estimators that the config's `methods` use, and the one whose keypoints are
        used to crop or trim the video.
        """
        names = filter(None, [*self.picked, self.followed])
        return {name: self.get_estimator(name) for name in names}

    @cached_property
    def models(self) -> dict[str, ModelRun]:
        """The user's own pose models that must be run on this video, with their settings.

        Each key is the name under which a model's output is saved, such as `my_model-3fa2c01b`.
        """
        return list_runs(self.used_estimators)

    def locate_boxes(self, model: str) -> SourceFiles:
        """Locate the file of tracked people from which a user's pose model gets its bounding boxes.

        Args:
            model: The pose model's key in the dictionary `self.models`.

        Returns:
            The file's format and path, under the key "keypoints". The dictionary is empty for a
            model that takes no bounding boxes.
        """
        return SourceFiles(keypoints=self._tracks) if self.models[model].boxes else SourceFiles()

    def list_model_inputs(self, estimator: str) -> list[str]:
        """List the input files that a user's own pose models need, apart from the video.

        These are the models' weights and, for a model that takes bounding boxes, the output of
        flowpose's person tracker. `estimator` is the name of the entry in the config's `estimators`
        that names the models.
        """
        paths = []
        for model in self.get_estimator(estimator).models.values():
            paths += [model.weights, *self.locate_boxes(name_run(model)).files.values()]
        return list(filter(None, paths))

    @property
    def _tracks(self) -> SourceKeys:
        """The format and path of the file in which flowpose's person tracker saves its output."""
        return self.entry.get("tracks", {"format": "people", "file": f"{self.folder}/people.h5"})

    def locate_flows(self, name: str, flow: FlowSettings) -> str:
        """Return the path of the folder with this video's precomputed optical flow.

        The path comes from a setting such as `model: folder:flows/{sequence}`. Placeholders like
        `{sequence}` are replaced by their values for this video.

        Args:
            name: The name of the entry in the config's `flows`, for error messages.
            flow: The settings of that entry.

        Raises:
            InputError: A placeholder has no value.
        """
        return self._fill(flow.folder, f"flows.{name}.model")

    @property
    def followed(self) -> str | None:
        """The name of the pose estimator whose keypoints are used to crop or trim the video.

        The user chooses this estimator with the setting `follow`. The default is "mediapipe" if the
        frames are cropped around the person (`crop: person`), and None otherwise.
        """
        return self.settings.follow or ("mediapipe" if self.settings.crop == "person" else None)

    @property
    def follows_tracker(self) -> bool:
        """Whether the video is trimmed to the time in which flowpose's tracker sees the person.

        This is True if the video is set to follow a person (`follow` or `crop: person`), and that
        person's keypoints come from flowpose's built-in tracker.
        """
        return bool(self.followed) and self.get_estimator(self.followed).are_tracked

    @property
    def followed_sources(self) -> SourceFiles:
        """The format and path of the 2D keypoints that tell where and when the person appears.

        These keypoints are used to crop the frames around the person, or to trim the video to the
        time in which the person appears. The dictionary is empty if the settings ask for neither.
        """
        if not (self.follows_tracker or self.settings.crop == "person"):
            return SourceFiles()
        return SourceFiles(keypoints=self.locate_estimates(self.followed)["keypoints"])

    def _fill(self, value: Any, where: str) -> Any:
        """Replace placeholders such as `{sequence}` in a config value, for this video.

        `where` is the config key that has the value, for error messages.
        """
        return fill_placeholders(value, self.name, self.entry, where)
