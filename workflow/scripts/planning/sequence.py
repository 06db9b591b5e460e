"""The settings of one sequence, and the files that the config names for it."""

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
    """The format and the files of some of "pose", "keypoints", "truth" and "true_flow"."""

    @cached_property
    def files(self) -> dict[str, str]:
        """The paths, with the names that `jobs.get_sources` expects, such as `pose_file`."""
        paths = {}
        for kind, source in self.items():
            for key, path in source.items():
                # Snakemake downloads files, not folders: the manifest represents the folder.
                if key in FOLDER_KEYS and Path(path).is_relative_to(DOWNLOADS):
                    paths[f"{kind}_{key}"] = f"{path}/{FOLDER_MANIFEST}"
                elif key in (*FILE_KEYS, *FOLDER_KEYS):
                    paths[f"{kind}_{key}"] = path
        return paths

    @property
    def formats(self) -> dict[str, dict[str, Any]]:
        """The keys that are not files."""
        return {
            kind: {key: source[key] for key in source if f"{kind}_{key}" not in self.files}
            for kind, source in self.items()
        }

    @property
    def readers(self) -> list[Format]:
        """The reader of each source."""
        return [FORMATS[kind][source["format"]] for kind, source in self.items()]


@dataclass(eq=False)
class VideoSequence:
    """One person in one video.

    Attributes:
        folder: The folder of its results.
        entry: The keys that it sets in the config's `sequences`. A benchmark adds some facts.
        settings: The config's settings, with the changes of this sequence.
        picked: The names of the estimators that the methods use.
    """

    name: str
    folder: str
    entry: dict[str, Any]
    settings: SequenceSettings
    picked: Collection[str] = ()

    @property
    def video(self) -> str:
        """The path of its video, or of its folder of images."""
        return self.entry["video"]

    @property
    def truth(self) -> SourceFiles:
        """The ground truth of its joints. Without one, the format is `none`."""
        return SourceFiles(truth=self.entry.get("truth") or {"format": "none"})

    @property
    def true_flow(self) -> SourceFiles:
        """The ground truth of its flow. It is empty without one."""
        source = self.entry.get("true_flow")
        return SourceFiles({"true_flow": source} if source else {})

    def has_labels(self, kind: str) -> bool:
        """Tell whether it has a "truth" or a "true_flow"."""
        return bool(getattr(self, kind).files)

    def select(self, *keys: str, estimator: str | None = None) -> dict[str, Any]:
        """Get some of its settings, as a config has them, or as they apply to an estimator."""
        values = self.settings.model_dump(mode="json", include=set(keys))
        if estimator and not self.get_estimator(estimator).may_have_several_people:
            # The number is meant for the other estimators.
            values["person"] = "largest"
        return values

    def get_estimator(self, name: str) -> EstimateSettings:
        """Get an estimator with its placeholders, or raise an InputError if there is none."""
        remedy = "define it in this sequence, or in estimators for all sequences"
        where, estimators = f"sequences.{self.name}.estimators", self.settings.estimators
        check(name in estimators, where, f"there is no estimator {name}", remedy)
        return estimators[name]

    def locate_estimates(self, estimator: str) -> SourceFiles:
        """Locate an estimator's pose and keypoints. What it leaves out comes from `find_people`.

        Raises:
            InputError: There is no such estimator, or no value for one of its placeholders.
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
        """The estimators that the methods pick or that the frames follow, by their names."""
        names = filter(None, [*self.picked, self.followed])
        return {name: self.get_estimator(name) for name in names}

    @cached_property
    def models(self) -> dict[str, ModelRun]:
        """The pose models that are used, by the names of their results."""
        return list_runs(self.used_estimators)

    def locate_boxes(self, model: str) -> SourceFiles:
        """Locate the tracks from which one of the `models` gets its boxes, if it asks for any."""
        return SourceFiles(keypoints=self._tracks) if self.models[model].boxes else SourceFiles()

    def list_model_inputs(self, estimator: str) -> list[str]:
        """List the weights and the tracks that an estimator's models need."""
        paths = []
        for model in self.get_estimator(estimator).models.values():
            paths += [model.weights, *self.locate_boxes(name_run(model)).files.values()]
        return list(filter(None, paths))

    @property
    def _tracks(self) -> SourceKeys:
        return self.entry.get("tracks", {"format": "people", "file": f"{self.folder}/people.h5"})

    def locate_flows(self, name: str, flow: FlowSettings) -> str:
        """Locate its files in a flow whose `model` is a folder."""
        return self._fill(flow.folder, f"flows.{name}.model")

    @property
    def followed(self) -> str | None:
        """The estimator that the frames follow, if any."""
        return self.settings.follow or ("mediapipe" if self.settings.crop == "person" else None)

    @property
    def follows_tracker(self) -> bool:
        """Whether the frames follow flowpose's tracker, and so begin and end with its person."""
        return bool(self.followed) and self.get_estimator(self.followed).are_tracked

    @property
    def followed_sources(self) -> SourceFiles:
        """The keypoints that decide which frames are used, and where the person is."""
        if not (self.follows_tracker or self.settings.crop == "person"):
            return SourceFiles()
        return SourceFiles(keypoints=self.locate_estimates(self.followed)["keypoints"])

    def _fill(self, value: Any, where: str) -> Any:
        return fill_placeholders(value, self.name, self.entry, where)
