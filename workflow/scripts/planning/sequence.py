"""The settings of one sequence, and where its files are."""

import hashlib
import os
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from flowpose.formats import Format, Source, find_formats
from flowpose.pipeline import Plan, make_plan
from flowpose.settings import DOWNLOADS, Settings
from flowpose.storage.manifest import FOLDER_MANIFEST
from planning.given_files import check_same_video, exit_on_input_error
from planning.named_videos import sequence_name
from planning.networks import locate_weights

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

    @property
    def title(self) -> str:
        """The value of the wildcard."""
        return f"{self.variant}/{self.name}".lstrip("/")

    # --- Its results ---

    @cached_property
    def plan(self) -> Plan:
        """The steps of its method."""
        # With `mode: both`, our method has the first flow of the paper's.
        return make_plan(self.settings, allows_int8=not self.config["with_paper"])

    def file(self, result: str) -> Any:
        """Locate a result. If an earlier variant has the same one, `Graph.share` takes that.

        Args:
            result: A name in the plan, or that of another HDF5 file, such as `frames`.

        Returns:
            Its path, or an empty list for weights that need no file.
        """
        flow, network = self.settings.flow, self.settings.pose.network
        match result:
            case "weights_0":
                return locate_weights(flow) or []
            case "weights_0.int8":
                # All sequences share it. But the variants of an ablation may have other weights.
                digest = hashlib.sha256(flow.weights.encode()).hexdigest()[:8]
                return f"{locate_dataset(self.config)}/weights_0.{digest}.int8.h5"
            case "flow_folder":
                return self.flow_folder
            case "depth_network":
                return network if isinstance(network, str) else []
        is_checkpoint = result.removeprefix("weights_").isdecimal()
        return f"{self.cache}/{result}{'.pt' if is_checkpoint else '.h5'}"

    @cached_property
    def poses(self) -> list[str]:
        """The distinct pose files of all cycles."""
        return list(map(self.file, dict.fromkeys(self.plan.poses)))

    @cached_property
    def flows(self) -> list[str]:
        """The distinct flow files of all cycles."""
        return list(map(self.file, dict.fromkeys(self.plan.flows)))

    @property
    def pose_scores(self) -> str:
        """The file with the metrics of all poses."""
        return f"{self.cache}/pose_scores.h5"

    @property
    def flow_scores(self) -> list[str]:
        """The files with the flow's metrics in each cycle."""
        return [f"{self.cache}/flow_scores_{k}.h5" for k in range(self.settings.cycles + 1)]

    @property
    def true_flow(self) -> Any:
        """true_flow.h5, or an empty list if there is no true flow."""
        return self.file("true_flow") if self.has_true_flow else []

    def loss_files(self) -> list[str]:
        """Locate the weights_k.h5 of each finetuning."""
        weights = (self.file(name) for name in self.plan.steps if name.startswith("weights_"))
        return [path.removesuffix(".pt") + ".h5" for path in weights]

    # --- The user's files ---

    def video(self) -> str:
        """Locate the video. End the run if it would replace another video's results."""
        video = self.entry["video"]
        if self.name == sequence_name(video):
            with exit_on_input_error():
                check_same_video(video, self.folder)
        return video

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

    # --- What the first stages do with them ---

    @property
    def has_true_flow(self) -> bool:
        """Whether the data set has its dense ground truth."""
        return bool(self.entry.get("true_flow"))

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
        are_tracked = self.settings.estimates.are_tracked
        return (
            self.has_true_flow and are_tracked and not (self.plan.as_paper or self.crops_to_person)
        )

    @property
    def sources_of_frames(self) -> list[str]:
        """The kinds of estimates that decide which frames are used, and where the person is."""
        if self.settings.estimates.are_tracked:
            return ["keypoints"]
        if not self.crops_to_person:
            return []
        # Another tool's keypoints may show several people. Then MediaPipe's pose selects one.
        is_tracked = self.sources("pose")["pose"]["format"] in ("people", "people_3dpw")
        return ["keypoints", "pose"] if is_tracked else ["keypoints"]

    def select(self, *keys: str) -> dict[str, Any]:
        """Get the values of some top-level settings."""
        return self.settings.model_dump(mode="json", include=set(keys))

    @cached_property
    def unused_modules(self) -> tuple[str, ...]:
        """The modules that the first stages import on demand, and that it does not need."""
        # The paper's method only shows a lifted pose and feet. That is not worth a finetuning.
        is_lifted = self.sources("pose")["pose"]["format"] == "none"
        is_used = {
            "flowpose.pose.person_crop": self.crops_to_person,
            "flowpose.pose.lifting": is_lifted and not self.plan.as_paper,
            "flowpose.pose.feet": not self.plan.as_paper,
            "flowpose.pose.sparse_flow": not self.plan.as_paper,
        }
        return tuple(module for module, used in is_used.items() if not used)


def locate_dataset(config: dict[str, Any]) -> str:
    """Locate the results of a config's data set."""
    return os.path.normpath(f"{config['results']}/{config['dataset']}")
