"""The settings of one sequence, and where its files are."""

import hashlib
from functools import cached_property
from typing import TYPE_CHECKING, Any

from flowpose.formats import Format, find_formats
from flowpose.pipeline import Plan, make_plan
from flowpose.settings import Settings
from planning.given_files import check_same_video, exit_on_input_error
from planning.job import Job
from planning.named_videos import sequence_name
from planning.networks import locate_weights

if TYPE_CHECKING:
    from planning.dataset import Dataset

# The settings on which the frames depend, and those of the first estimate.
FRAME_KEYS = ("fps", "frames", "crop", "person")
ASSEMBLY_KEYS = (*FRAME_KEYS, "focal_length", "intrinsics")


class Sequence:
    """The sequence that a value of the wildcard `{sequence}` stands for.

    Args:
        wildcard: A value such as `cam01`, or `ablation/no-repair/cam01` for a variant.

    Attributes:
        name: The name of the sequence, without the variant.
        variant: The folder of its variant.
        title: The value of the wildcard.
        folder: The folder of its results.
        cache: That of its HDF5 files, which may be the same one.
        entry: The keys that it sets in the config's `sequences`.
        settings: The settings of the method, with the changes of its variant.
        is_paper: Whether its mode is `paper`.
    """

    def __init__(self, dataset: "Dataset", wildcard: str) -> None:
        self.variant, _, self.name = wildcard.rpartition("/")
        self.dataset, self.title, self.entry = dataset, wildcard, dataset.entry(self.name)
        self.folder = f"{dataset.folder}/{wildcard}"
        self.cache = self.folder + dataset.cache
        self.settings: Settings = dataset.settings(self.name, self.variant)
        self.is_paper = self.settings.mode == "paper"

    # --- Its results ---

    @cached_property
    def plan(self) -> Plan:
        """The steps of its method."""
        return make_plan(self.settings)

    @property
    def recordings(self) -> list["Sequence"]:
        """The sequences of the videos that show its pose."""
        return [self]

    def job(self, name: str) -> Job | None:
        """Get its own job for a file in its cache, such as `pose_1.h5`, if the config has one."""
        return self.dataset.job(f"{self.cache}/{name}")

    def maker(self, name: str) -> "Sequence":
        """Find the first variant in which a file has the same key. Only it makes the file."""
        variants, key = list(self.dataset.variants), self.dataset.keys.key
        for variant in variants[: variants.index(self.variant)]:
            other = self.dataset.sequence(f"{variant}/{self.name}")
            if (job := other.job(name)) and key(job) == key(self.job(name)):
                return other
        return self

    def file(self, result: str) -> Any:
        """Locate a result.

        Args:
            result: A name in the plan, or that of another HDF5 file, such as `frames`.

        Returns:
            Its path. For a network that needs no file of weights, `weights_0` is an empty list.
        """
        if result == "weights_0":
            return locate_weights(self.settings.flow) or []
        name = result + (".pt" if result.startswith("weights_") else ".h5")
        return f"{self.maker(name).cache}/{name}"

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

    def int8_file(self, checkpoint: str) -> str:
        """Locate the result of `compile_raft` for a checkpoint of the plan, such as `weights_1`.

        All sequences share that of `flow.weights`.
        """
        if checkpoint != "weights_0":
            return self.file(checkpoint).removesuffix(".pt") + ".int8.h5"
        # The variants of an ablation may have other weights.
        digest = hashlib.sha256(self.settings.flow.weights.encode()).hexdigest()[:8]
        return f"{self.dataset.folder}/weights_0.{digest}.int8.h5"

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
        return self.dataset.source_files(self.name, *kinds, variant=self.variant)

    def sources(self, *kinds: str) -> dict[str, dict[str, Any]]:
        """List the formats of some kinds of input, with those of their keys that are not files."""
        files = self.source_files(*kinds)
        return {
            kind: {key: source[key] for key in source if f"{kind}_{key}" not in files}
            for kind in kinds
            if (source := self.dataset.source(self.name, kind, self.variant))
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
        return self.has_true_flow and are_tracked and not (self.is_paper or self.crops_to_person)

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

    def flow_folder(self) -> str:
        """Locate the flows that `flow.model` names."""
        return self.dataset.flow_folder(self.name, self.variant)

    def depth_network(self) -> Any:
        """Locate the weights of the network for the depth. An empty list stands for ours."""
        network = self.settings.pose.network
        return network if isinstance(network, str) else []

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
