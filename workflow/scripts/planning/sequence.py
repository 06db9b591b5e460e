"""The files, the settings and the code of one sequence: what the rules ask while they plan."""

import hashlib
from functools import cached_property
from typing import TYPE_CHECKING, Any

from snakemake.exceptions import WorkflowError

from flowpose.formats import Format, find_formats
from flowpose.pipeline import Plan, make_plan
from flowpose.settings import Settings
from planning.code_digest import code_digest
from planning.given_files import check_same_video, exit_on_input_error
from planning.named_videos import sequence_name
from planning.step import PlannedStep

if TYPE_CHECKING:
    from planning.dataset import Dataset

# The settings on which the frames depend, and those of the first estimate.
FRAME_KEYS = ("fps", "frames", "crop", "person")
ASSEMBLY_KEYS = (*FRAME_KEYS, "focal_length", "intrinsics")
# The results that are the same with other estimates, if the frames are. In the paper's first flow,
# the estimates only decide which pixels are stored without rounding.
_WITHOUT_ESTIMATES = ("frames", "truth", "raft_0", "flow_0")


class Sequence:
    """The sequence that a value of the wildcard `{sequence}` stands for.

    Args:
        wildcard: A value such as `cam01`, or `ablation/no-repair/cam01` for a variant.

    Attributes:
        name: The name of the sequence, without the variant.
        variant: The folder of its variant.
        settings: The settings of the method, with the changes of its variant.
        is_paper: Whether its mode is `paper`.
    """

    def __init__(self, dataset: "Dataset", wildcard: str) -> None:
        self.variant, _, self.name = wildcard.rpartition("/")
        self.dataset, self.folder = dataset, f"{dataset.folder}/{wildcard}"
        self.settings: Settings = dataset.settings(self.name, self.variant)
        self.is_paper = self.settings.mode == "paper"

    @property
    def entry(self) -> dict[str, Any]:
        """The keys that it sets in the config's `sequences`."""
        self._check_configured()
        return self.dataset.entry(self.name)

    def _check_configured(self) -> None:
        """Raise unless the config has this sequence.

        Only the rules that read the user's files check this. Snakemake then accepts the later
        results of other sequences as they are, so that these can be inputs.
        """
        if not self.dataset.entry(self.name):
            raise WorkflowError(f"The config has no sequence {self.name!r}.")

    # --- The cycles ---

    @cached_property
    def plan(self) -> Plan:
        """The steps of its method."""
        return make_plan(self.settings)

    @property
    def recordings(self) -> list["Sequence"]:
        """The sequences of the videos that show its pose."""
        return [self]

    def step(self, result: str) -> PlannedStep:
        """Get the step that makes a result of the plan, such as `pose_1`."""
        if result not in self.plan.steps:
            raise WorkflowError(f"With this config, there is no {result}: see cycles and flow.")
        return PlannedStep(self, result)

    def maker(self, result: str) -> "Sequence":
        """Find the first of the variants that make a result in the same way. Only it does."""
        return next(
            (other for other in self._earlier_variants if self._shares(result, other)), self
        )

    def file(self, result: str) -> Any:
        """Locate a result.

        Args:
            result: A name in the plan, or that of another HDF5 file, such as `frames`.

        Returns:
            Its path. For a network that needs no file of weights, `raft_0` is an empty list.
        """
        if result == "raft_0":
            weights = self.settings.flow.weights_file
            return self.as_input(weights) if weights else []
        suffix = ".pt" if result.startswith("raft_") else ".h5"
        return f"{self.maker(result).folder}{self.dataset.cache}/{result}{suffix}"

    def loss_files(self) -> list[str]:
        """Locate the raft_k.h5 of each finetuning."""
        weights = (self.file(name) for name in self.plan.steps if name.startswith("raft_"))
        return [path.removesuffix(".pt") + ".h5" for path in weights]

    def int8_file(self, checkpoint: str) -> str:
        """Locate the result of `compile_raft` for a checkpoint of the plan, such as `raft_1`.

        All sequences share that of `flow.weights`.
        """
        if checkpoint != "raft_0":
            return self.file(checkpoint).removesuffix(".pt") + ".int8.h5"
        # The variants of an ablation may have other weights.
        digest = hashlib.sha256(self.settings.flow.weights.encode()).hexdigest()[:8]
        return f"{self.dataset.folder}/raft_0.{digest}.int8.h5"

    @cached_property
    def _earlier_variants(self) -> list["Sequence"]:
        """The same sequence in the variants before its own that have the same method."""
        names = list(self.dataset.variants)
        return [
            self.dataset.sequence(f"{variant}/{self.name}")
            for variant in names[: names.index(self.variant)]
            if self.dataset.variants[variant].mode == self.settings.mode
        ]

    def _shares(self, result: str, other: "Sequence") -> bool:
        """Whether another variant makes a result from the same inputs and settings."""
        if self.settings.estimates != other.settings.estimates:
            has_same_frames = self._describe_frames() == other._describe_frames()
            if not (result in _WITHOUT_ESTIMATES and has_same_frames):
                return False
        step = self.plan.steps.get(result)
        inputs = step.inputs.values() if step else ()
        is_same = step == other.plan.steps.get(result)
        return is_same and all(self._shares(name, other) for name in inputs)

    def _describe_frames(self) -> list[Any]:
        """List all that the choice of the frames takes from the estimates."""
        estimates = self.settings.estimates
        return [estimates.are_tracked, *(getattr(estimates, k) for k in self.sources_of_frames)]

    # --- The user's files ---

    def as_input(self, path: str) -> str:
        """Turn a path of the config into the input of a rule. End the run if it is missing."""
        return self.dataset.as_input(path, self.folder)

    def video(self) -> str:
        """Locate the video. End the run if it would replace another video's results."""
        video = self.entry["video"]
        # Snakemake calls this whenever it plans a sequence, so earlier results are checked here.
        if self.name == sequence_name(video):
            with exit_on_input_error():
                check_same_video(video, self.folder)
        return self.as_input(video)

    def source_files(self, *kinds: str) -> dict[str, str]:
        """List the files of some kinds of input, with the names that `jobs.get_source` expects."""
        self._check_configured()
        paths = self.dataset.source_files(self.name, *kinds, variant=self.variant)
        return {name: self.as_input(path) for name, path in paths.items()}

    def sources(self, *kinds: str) -> dict[str, dict[str, Any]]:
        """List the formats of some kinds of input, with those of their keys that are not files."""
        files = self.dataset.source_files(self.name, *kinds, variant=self.variant)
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
    def search_settings(self) -> dict[str, Any]:
        """The keys that the search for people reads. It finds them before the frames are cut."""
        settings = self.select("fps", "crop", "frames")
        settings["frames"] |= dict.fromkeys(["count", "width", "max_side"])
        return settings | ({"crop": None} if self.crops_to_person else {})

    @property
    def images_for_estimates(self) -> dict[str, str]:
        """What the first estimate needs of the video. Its own people.h5 has all of that."""
        if not self.settings.estimates.are_tracked:
            return {"frames": self.file("frames"), "video": self.video()}
        return {"video": self.video()} if self.settings.estimates.keypoints else {}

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
        """Get the values of some top-level settings, as the parameter of a rule."""
        return self.settings.model_dump(mode="json", include=set(keys))

    def flow_folder(self) -> str:
        """Locate the flows that `flow.model` names."""
        self._check_configured()
        with exit_on_input_error():
            return self.as_input(self.dataset.flow_folder(self.name, self.variant))

    def depth_network(self) -> Any:
        """Locate the weights of the network for the depth. An empty list stands for ours."""
        network = self.settings.pose.network
        return self.as_input(network) if isinstance(network, str) else []

    # --- The code of the first stages ---

    def environment(self, *kinds: str) -> str:
        """Name the conda environment for reading some kinds of input."""
        return "raft" if any(item.needs_torch for item in self.formats(*kinds)) else "base"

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

    def code(self, script: str, *kinds: str) -> str:
        """Hash the code that a script runs for this sequence, if it reads these kinds of input."""
        readers = (file_format.module for file_format in self.formats(*kinds))
        return code_digest(script, *readers, without=self.unused_modules)
