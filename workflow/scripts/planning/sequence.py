"""The files and settings of one sequence."""

from typing import Any

from snakemake.exceptions import WorkflowError

from planning.configuration import FAST
from planning.dataset import Dataset, errors_for_users, paths_of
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
    """The settings on which flow_0.h5 depends."""
    return {key: config["flow"].get(key) for key in ("model", "weights", "updates", "precision")}


class Sequence:
    """What a wildcard `{sequence}` stands for: `cam01`, or `ablation/no-repair/cam01`."""

    def __init__(self, dataset: Dataset, wildcard: str) -> None:
        variant, _, self.name = wildcard.rpartition("/")
        self.dataset, self.config = dataset, dataset.variants[variant]
        self.folder = f"{dataset.folder}/{wildcard}"
        self.cycles = range(self.config["cycles"] + 1)
        self.is_paper = self.config["mode"] == "paper"

    @property
    def entry(self) -> dict[str, Any]:
        """Its part of the config."""
        if self.name not in self.dataset.sequences:
            raise WorkflowError(f"The config has no sequence {self.name!r}.")
        return self.dataset.sequences[self.name]

    def result(self, name: str) -> str:
        """The path of a result. A variant uses that of the config itself where it is identical."""
        base = self.dataset.config
        identical = name in _INPUTS or (
            name == "flow_0.h5" and first_flow_settings(self.config) == first_flow_settings(base)
        )
        if identical and self.config["mode"] == base["mode"]:
            return f"{self.dataset.folder}/{self.name}/{name}"
        return f"{self.folder}/{name}"

    def pose(self, cycle: int) -> str:
        """The pose of a cycle. In mode: paper, the last cycle keeps the previous pose."""
        return self.result(f"pose_{min(cycle, self.config['cycles'] - self.is_paper)}.h5")

    def flow(self, cycle: int) -> str:
        """The flow of a cycle. Without adaptation, it is always the first."""
        return self.result(f"flow_{0 if self.config['flow']['adaptation'] == 'none' else cycle}.h5")

    def flow_for_pose(self, cycle: int) -> str:
        """The flow against which the pose of a cycle is refined."""
        if self.is_paper:
            return self.flow(cycle)
        if cycle == 1 and self.config["pose_first"] and self.config["flow"]["model"] != FAST:
            return self.result("flow_fast.h5")
        return self.flow(cycle - 1)

    def given(self, path: str) -> str:
        """A path of the config as an input."""
        return self.dataset.given(path, self.folder)

    def video(self) -> str:
        """Its video, or its folder of images."""
        video = self.entry["video"]
        # Snakemake calls this whenever it plans a sequence, so earlier results are checked here.
        if self.name == sequence_name(video):
            with errors_for_users():
                check_same_video(video, self.folder)
        return self.given(video)

    def files(self, *parts: str) -> list[str]:
        """The files and folders of its parts: `pose`, `keypoints`, `truth` or `true_flow`."""
        return [self.given(path) for path in dict.fromkeys(paths_of(self.entry, *parts))]

    def reader(self, part: str) -> dict[str, Any]:
        """The module and the function that read a part, and their arguments."""
        arguments = dict(sorted(self.entry[part].items()))
        found = FORMATS[part][arguments.pop("format")]
        return {"module": found.module, "function": found.function, **arguments}

    def reader_modules(self, *parts: str) -> list[str]:
        """The modules that read these parts."""
        return [self.reader(part)["module"] for part in parts]

    def module(self, step: str) -> str:
        """The module that does a step of the method, `estimate_flow` or `refine`, in its mode."""
        return f"flowpose.paper.{step}" if self.is_paper else _DEFAULT_MODULES[step]

    def is_found(self) -> bool:
        """Whether MediaPipe finds the person. Estimates of other tools have frames of their own."""
        formats = {self.entry[part]["format"] for part in ("pose", "keypoints")}
        return formats <= {"people", "none"}

    def frame_readers(self) -> dict[str, dict[str, Any]]:
        """The readers of the parts that show which frames are used, and where the person is."""
        parts = ["keypoints"] if self.is_found() or self.entry["crop"] == "person" else []
        # Another tool's keypoints may show several people. Then MediaPipe's pose selects one.
        if parts and not self.is_found() and self.entry["pose"]["format"] == "people":
            parts.append("pose")
        return {part: self.reader(part) for part in parts}

    def kept_images(self) -> list[str]:
        """The images that the search for people has kept, if they are large enough as frames."""
        entry = self.entry
        searched = f"{self.folder}/people.h5" in paths_of(entry, "pose", "keypoints")
        small = entry["crop"] == "person" and 0 < (entry["frames"]["max_side"] or 0) <= 320
        return [f"{self.folder}/images.h5"] if searched and small else []
