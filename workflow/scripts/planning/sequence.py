"""The settings of one sequence, and where its files are."""

from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from flowpose.formats import Format, Source, find_formats
from flowpose.pipeline import Plan, make_plan
from flowpose.settings import DOWNLOADS, Settings
from flowpose.storage.manifest import FOLDER_MANIFEST

# The settings on which the frames depend, and those of the first estimate.
FRAME_KEYS = ("fps", "frames", "crop", "person")
ASSEMBLY_KEYS = (*FRAME_KEYS, "focal_length", "intrinsics")


@dataclass(eq=False)
class Sequence:
    """The sequence that a value of the wildcard `{sequence}` stands for.

    Attributes:
        name: The name of the sequence, such as `cam01`.
        variant: The folder of its variant, such as `ablation/no-repair`. It may be empty.
        folder: The folder of its results.
        cache: That of its HDF5 files, which may be the same one.
        entry: The keys that it sets in the config's `sequences`.
        settings: The settings of the method, with the changes of its variant.
        all_sources: The format and the files of each kind of input; see `Dataset.source`.
        flow_folder: The folder of its flows, if `flow.model` names one.
        config: The config of its data set; see `Dataset.config`.
    """

    name: str
    variant: str
    folder: str
    cache: str
    entry: dict[str, Any]
    settings: Settings
    all_sources: dict[str, Source | None]
    flow_folder: str
    config: dict[str, Any]

    @cached_property
    def plan(self) -> Plan:
        """The steps of its method."""
        return make_plan(self.settings, shares_first_flow=self.config["with_paper"])

    @property
    def is_paper(self) -> bool:
        """Whether it takes the paper's method, and not ours."""
        return self.settings.mode == "paper"

    @property
    def allows_int8(self) -> bool:
        """Whether RAFT may run in int8. With `mode: both`, our first flow is that of the paper."""
        return not (self.is_paper or self.config["with_paper"])

    def source_files(self, *kinds: str) -> dict[str, str]:
        """List the files of some kinds of input, with the names that `jobs.get_source` expects."""
        paths = {}
        for kind in kinds:
            source = self.all_sources[kind] or {}
            key_types = find_formats()[kind][source["format"]].keys if source else {}
            for key, path in source.items():
                # Snakemake downloads files, not folders: the manifest represents the folder.
                if key_types.get(key) == "Folder" and Path(path).is_relative_to(DOWNLOADS):
                    paths[f"{kind}_{key}"] = f"{path}/{FOLDER_MANIFEST}"
                elif key_types.get(key) in ("File", "Folder"):
                    paths[f"{kind}_{key}"] = path
        return paths

    def sources(self, *kinds: str) -> dict[str, dict[str, Any]]:
        """List the formats of some kinds of input, with those of their keys that are not files."""
        files = self.source_files(*kinds)
        return {
            kind: {key: source[key] for key in source if f"{kind}_{key}" not in files}
            for kind in kinds
            if (source := self.all_sources[kind])
        }

    def formats(self, *kinds: str) -> list[Format]:
        """List the formats of the inputs "pose", "keypoints", "truth" or "true_flow"."""
        sources = self.sources(*kinds).items()
        return [find_formats()[kind][source["format"]] for kind, source in sources]

    @property
    def has_true_flow(self) -> bool:
        """Whether the data set has its dense ground truth."""
        return bool(self.entry.get("true_flow"))

    @property
    def is_tracked(self) -> bool:
        """Whether all its estimates come from flowpose's own tracker."""
        return self.settings.estimates.are_tracked

    @property
    def calibrated_size(self) -> Any:
        """The size of the video that Human3.6M's intrinsics are for, px. Users may scale it."""
        return self.entry.get("calibrated_size")

    @property
    def crops_to_person(self) -> bool:
        """Whether its crop is found from its estimates."""
        return self.settings.crop == "person"

    @property
    def has_fixed_crop(self) -> bool:
        """Whether that crop must rest, as a true flow does not contain the motion of a crop."""
        return self.crops_to_person and self.has_true_flow

    @property
    def allows_nobody(self) -> bool:
        """Whether it can be evaluated even if MediaPipe finds nobody: that needs a true flow."""
        needs_person = self.is_paper or self.crops_to_person
        return self.has_true_flow and self.is_tracked and not needs_person

    @property
    def sources_of_frames(self) -> list[str]:
        """The kinds of estimates that decide which frames are used, and where the person is."""
        if self.is_tracked:
            return ["keypoints"]
        if not self.crops_to_person:
            return []
        # Another tool's keypoints may show several people. Then MediaPipe's pose selects one.
        is_tracked = self.sources("pose")["pose"]["format"] in ("people", "people_3dpw")
        return ["keypoints", "pose"] if is_tracked else ["keypoints"]

    def select(self, *keys: str) -> dict[str, Any]:
        """Get the values of some top-level settings."""
        return {key: self.values[key] for key in keys}

    @cached_property
    def values(self) -> dict[str, Any]:
        """Its settings as a config has them."""
        return self.settings.model_dump(mode="json")

    @cached_property
    def unused_modules(self) -> tuple[str, ...]:
        """The modules that the first stages import on demand, and that it does not need."""
        # The paper's method only shows a lifted pose and feet. That is not worth a finetuning.
        is_lifted = self.sources("pose")["pose"]["format"] == "none"
        is_used = {
            "flowpose.pose.person_crop": self.crops_to_person,
            "flowpose.pose.lifting": is_lifted and not self.is_paper,
            "flowpose.pose.feet": not self.is_paper,
            "flowpose.pose.sparse_flow": not self.is_paper,
        }
        return tuple(module for module, used in is_used.items() if not used)
