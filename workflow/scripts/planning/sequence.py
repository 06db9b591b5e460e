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
    """A dictionary that describes some of a sequence's inputs by their file formats and paths.

    The keys are among "pose", "keypoints", "truth" and "true_flow". Each value is a source such as
    `{"format": "npz", "file": "walk.npz"}`. The properties split the sources into the paths, which
    become the inputs of a Snakemake job, and the other keys, which go into the job's settings file.
    """

    @cached_property
    def files(self) -> dict[str, str]:
        """The paths of all files and folders, by names for Snakemake inputs such as `pose_file`.

        A downloaded folder is represented by its manifest file.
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
        """The `format` and the other keys of each source, without any paths."""
        return {
            kind: {key: source[key] for key in source if f"{kind}_{key}" not in self.files}
            for kind, source in self.items()
        }

    @property
    def readers(self) -> list[Format]:
        """The entry in the table of file formats for each source, which names its reader."""
        return [FORMATS[kind][source["format"]] for kind, source in self.items()]


@dataclass(eq=False)
class VideoSequence:
    """One person in one video, with the settings and input files that the config gives for it.

    Attributes:
        name: The name of the sequence, such as "S9 Walking 1".
        folder: The folder for the sequence's results.
        entry: The keys that the sequence itself sets in the config. For Human3.6M and 3DPW, the
            keys are generated, and include extras such as `placeholders`.
        settings: The effective settings: the config's, overridden by the sequence's own.
        picked: The names of the pose estimators that the methods use.
    """

    name: str
    folder: str
    entry: dict[str, Any]
    settings: SequenceSettings
    picked: Collection[str] = ()

    @property
    def video(self) -> str:
        """The path of the sequence's video, or of its folder of images."""
        return self.entry["video"]

    @property
    def truth(self) -> SourceFiles:
        """The format and files of the ground-truth joints. The format is `none` without labels."""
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
        """Return some of the sequence's settings as plain values that can be written as JSON.

        Args:
            *keys: The names of the settings, such as "frames" and "crop".
            estimator: The name of the pose estimator for which the settings are meant. If its
                keypoints can hold only one person, `person` is reset to its default, "largest".

        Returns:
            The value of each setting, by name.
        """
        values = self.settings.model_dump(mode="json", include=set(keys))
        if estimator and not self.get_estimator(estimator).may_have_several_people:
            # A person number applies only to estimators that can have several people.
            values["person"] = "largest"
        return values

    def get_estimator(self, name: str) -> EstimateSettings:
        """Return the settings of a pose estimator by name, with placeholders not yet filled in.

        Raises:
            InputError: Neither the config nor this sequence defines the estimator.
        """
        remedy = "define it in this sequence, or in estimators for all sequences"
        where, estimators = f"sequences.{self.name}.estimators", self.settings.estimators
        check(name in estimators, where, f"there is no estimator {name}", remedy)
        return estimators[name]

    def locate_estimates(self, estimator: str) -> SourceFiles:
        """Locate the files from which an estimator's 3D pose and 2D keypoints are read.

        Each of the two is a file that the config names, the saved output of a user's model, or by
        default the output of flowpose's own tracker.

        Args:
            estimator: The name of the estimator.

        Returns:
            The format and the paths under "pose" and "keypoints", with placeholders filled in.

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
        """The settings of the estimators that the methods use or the frames follow, by name."""
        names = filter(None, [*self.picked, self.followed])
        return {name: self.get_estimator(name) for name in names}

    @cached_property
    def models(self) -> dict[str, ModelRun]:
        """The runs of users' pose models that this sequence needs, by their output names."""
        return list_runs(self.used_estimators)

    def locate_boxes(self, model: str) -> SourceFiles:
        """Locate the tracker's output from which a user's pose model gets its bounding boxes.

        Args:
            model: The name of the model's run, which is a key of `models`.

        Returns:
            The format and the file under "keypoints". Empty if the model takes no boxes.
        """
        return SourceFiles(keypoints=self._tracks) if self.models[model].boxes else SourceFiles()

    def list_model_inputs(self, estimator: str) -> list[str]:
        """List the weights and the tracker outputs that the named estimator's pose models read."""
        paths = []
        for model in self.get_estimator(estimator).models.values():
            paths += [model.weights, *self.locate_boxes(name_run(model)).files.values()]
        return list(filter(None, paths))

    @property
    def _tracks(self) -> SourceKeys:
        """The format and the path of the file in which flowpose's tracker saves the people."""
        return self.entry.get("tracks", {"format": "people", "file": f"{self.folder}/people.h5"})

    def locate_flows(self, name: str, flow: FlowSettings) -> str:
        """Return this sequence's folder of precomputed flows, with the placeholders filled in.

        Args:
            name: The name of the flow preset in the config, for error messages.
            flow: The preset's settings, whose `model` is `folder:PATH`.

        Raises:
            InputError: A placeholder has no value.
        """
        return self._fill(flow.folder, f"flows.{name}.model")

    @property
    def followed(self) -> str | None:
        """The name of the estimator whose person the frames are cropped or trimmed to, or None.

        This is the setting `follow`, which defaults to "mediapipe" if the crop follows the person.
        """
        return self.settings.follow or ("mediapipe" if self.settings.crop == "person" else None)

    @property
    def follows_tracker(self) -> bool:
        """Whether the sequence is trimmed to the time in which the tracker sees the person.

        This is the case if the estimator that the frames follow is flowpose's own tracker.
        """
        return bool(self.followed) and self.get_estimator(self.followed).are_tracked

    @property
    def followed_sources(self) -> SourceFiles:
        """The file of 2D keypoints that frame extraction needs to crop or trim to the person.

        The dictionary is empty if the frames do not depend on where or when the person appears.
        """
        if not (self.follows_tracker or self.settings.crop == "person"):
            return SourceFiles()
        return SourceFiles(keypoints=self.locate_estimates(self.followed)["keypoints"])

    def _fill(self, value: Any, where: str) -> Any:
        """Fill in this sequence's placeholders in the value of the config key `where`."""
        return fill_placeholders(value, self.name, self.entry, where)
