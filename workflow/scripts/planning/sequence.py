"""The files and settings of one sequence."""

from typing import Any

from snakemake.exceptions import WorkflowError

from planning.dataset import Dataset, exit_on_input_error, input_paths
from planning.formats import FORMATS
from planning.given_files import check_same_video
from planning.named_videos import sequence_name

# Files that do not depend on the pose or the adaptation of the flow.
_INPUTS = ("frames.h5", "crops.h5", "truth.h5", "true_flow.h5", "keypoints.h5", "pose_0.h5")
_DEFAULT_MODULES = {
    "estimate_flow": "flowpose.flow.raft.estimation",
    "refine": "flowpose.pose.refinement.refine",
}


def first_flow_settings(config: dict[str, Any]) -> dict[str, Any]:
    """Select the settings on which flow_0.h5 depends.

    Args:
        config: A complete config.

    Returns:
        These keys of its section `flow`.
    """
    return {key: config["flow"].get(key) for key in ("model", "weights", "updates", "precision")}


class Sequence:
    """The sequence that a value of the wildcard `{sequence}` stands for.

    Args:
        dataset: The data set of the run.
        wildcard: A value such as `cam01`, or `ablation/no-repair/cam01` for a variant.

    Attributes:
        name: The name of the sequence, without the variant.
        config: The complete config of its variant.
        folder: The folder of its results.
        cycles: The numbers of all cycles, from 0.
        is_paper: Whether its mode is `paper`.
    """

    def __init__(self, dataset: Dataset, wildcard: str) -> None:
        variant, _, self.name = wildcard.rpartition("/")
        self.dataset, self.config = dataset, dataset.variants[variant]
        self.folder = f"{dataset.folder}/{wildcard}"
        self.cycles = range(self.config["cycles"] + 1)
        self.is_paper = self.config["mode"] == "paper"

    @property
    def entry(self) -> dict[str, Any]:
        """Its entry in the config's `sequences`."""
        if self.name not in self.dataset.sequences:
            raise WorkflowError(f"The config has no sequence {self.name!r}.")
        return self.dataset.sequences[self.name]

    def result(self, name: str) -> str:
        """Locate an HDF5 file or a checkpoint. A variant shares identical ones with the config.

        Args:
            name: The name of the file.

        Returns:
            Its path.
        """
        base = self.dataset.config
        identical = name in _INPUTS or (
            name == "flow_0.h5" and first_flow_settings(self.config) == first_flow_settings(base)
        )
        if identical and self.config["mode"] == base["mode"]:
            return f"{self.dataset.folder}/{self.name}{self.dataset.cache}/{name}"
        return f"{self.folder}{self.dataset.cache}/{name}"

    def pose(self, cycle: int) -> str:
        """Locate the pose of a cycle. In mode: paper, the last cycle keeps the previous pose.

        Args:
            cycle: The number of the cycle.

        Returns:
            The path of a pose_k.h5.
        """
        last = self.config["cycles"] - 1 if self.is_paper else self.config["cycles"]
        return self.result(f"pose_{min(cycle, last)}.h5")

    def flow(self, cycle: int) -> str:
        """Locate the flow of a cycle. Without adaptation, it is always the first.

        Args:
            cycle: The number of the cycle.

        Returns:
            The path of a flow_k.h5.
        """
        is_adapted = self.config["flow"]["adaptation"] != "none"
        return self.result(f"flow_{cycle if is_adapted else 0}.h5")

    def flow_for_pose(self, cycle: int) -> str | list[str]:
        """Locate the dense flow against which the pose of a cycle is refined.

        Args:
            cycle: The number of the cycle.

        Returns:
            The path of a flow_k.h5. An empty list stands for the sparse flow in keypoints.h5.
        """
        if self.is_paper:
            return self.flow(cycle)
        if cycle == 1 and self.config["pose_first"]:
            return []
        return self.flow(cycle - 1)

    def as_input(self, path: str) -> str:
        """Turn a path of the config into the input of a rule. End the run if it is missing.

        Args:
            path: A file or folder that the config names.

        Returns:
            The path for Snakemake.
        """
        return self.dataset.as_input(path, self.folder)

    def video(self) -> str:
        """Locate the video. End the run if it would replace another video's results.

        Returns:
            The video or the folder of images, as the input of a rule.
        """
        video = self.entry["video"]
        # Snakemake calls this whenever it plans a sequence, so earlier results are checked here.
        if self.name == sequence_name(video):
            with exit_on_input_error():
                check_same_video(video, self.folder)
        return self.as_input(video)

    def files(self, *kinds: str) -> list[str]:
        """List input files.

        Args:
            *kinds: Any of "pose", "keypoints", "truth" and "true_flow".

        Returns:
            Their files and folders, as the inputs of a rule.
        """
        return [self.as_input(path) for path in dict.fromkeys(input_paths(self.entry, *kinds))]

    def reader(self, kind: str) -> dict[str, Any]:
        """Describe how to read an input, for `jobs.read_input`.

        Args:
            kind: "pose", "keypoints", "truth" or "true_flow".

        Returns:
            The `module` and the `function` of its reader, and the arguments.
        """
        arguments = dict(sorted(self.entry[kind].items()))
        reader = FORMATS[kind][arguments.pop("format")]
        return {"module": reader.module, "function": reader.function, **arguments}

    def reader_modules(self, *kinds: str) -> list[str]:
        """List the code that reads inputs, for `code_digest`.

        Args:
            *kinds: Any of "pose", "keypoints", "truth" and "true_flow".

        Returns:
            The names of the modules.
        """
        return [self.reader(kind)["module"] for kind in kinds]

    def module(self, step: str) -> str:
        """Choose the implementation of a step, which depends on the mode.

        Args:
            step: "estimate_flow" or "refine".

        Returns:
            The name of its module.
        """
        return f"flowpose.paper.{step}" if self.is_paper else _DEFAULT_MODULES[step]

    def uses_people_file(self) -> bool:
        """Test whether all estimates come from the rule `people`.

        Returns:
            False if another tool gives any of them. Such estimates have frames of their own.
        """
        formats = {self.entry[kind]["format"] for kind in ("pose", "keypoints")}
        return formats <= {"people", "none"}

    def frame_readers(self) -> dict[str, dict[str, Any]]:
        """Choose the inputs that decide which frames are used, and where the person is.

        Returns:
            The `reader` of each, by its kind.
        """
        kinds = ["keypoints"] if self.uses_people_file() or self.entry["crop"] == "person" else []
        # Another tool's keypoints may show several people. Then MediaPipe's pose selects one.
        if kinds and not self.uses_people_file() and self.entry["pose"]["format"] == "people":
            kinds.append("pose")
        return {kind: self.reader(kind) for kind in kinds}
