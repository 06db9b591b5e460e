"""A step of the cycles as a job: its files, its code, and what it needs of the machine."""

from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from flowpose.settings import FlowSettings
from planning.code_digest import code_digest, digest_source
from planning.memory import flow_job_mb

if TYPE_CHECKING:
    from planning.sequence import Sequence

# What `flowpose.flow.opening` imports on demand, for each kind of `flow.model`.
_MODULES_OF_ESTIMATORS = {
    "dis": ("dis",),
    "raft": ("raft.network", "raft.openvino_estimator"),
    "function": ("dis", "plain_network"),
    "ptlflow": ("dis", "plain_network", "ptlflow_network"),
}
# The memory of a job without a network and without frames, MB.
_SMALL_JOB_MB = 1000


class PlannedStep:
    """The step of `flowpose.pipeline` that makes a result of a sequence, such as `pose_1`.

    Attributes:
        stage: The name of its function in `flowpose.stages`, and of its script.
        inputs: The results that it reads, by their role.
        settings: The values of the keys on which its result depends.
    """

    def __init__(self, sequence: "Sequence", result: str) -> None:
        self.sequence, self.result = sequence, result
        step = sequence.plan.steps[result]
        self.stage, self.inputs, self.settings = step.stage, step.inputs, step.settings

    def files(self) -> dict[str, Any]:
        """Locate its inputs, by their role."""
        files = {role: self.sequence.file(name) for role, name in self.inputs.items()}
        if self.stage == "import_flow":
            files["folder"] = self.sequence.flow_folder()
        return files

    def int8_file(self) -> Any:
        """Locate its compiled weights. It is an empty list if the step computes in float32.

        A GPU does not use them. They are an input anyway, so that another device repeats nothing.
        """
        weights = self.inputs.get("weights")
        is_fast = self.sequence.settings.flow.precision != "exact" and not self.sequence.is_paper
        return self.sequence.int8_file(weights) if weights and is_fast else []

    @cached_property
    def flow(self) -> FlowSettings | None:
        """The estimator that it runs or trains. None if it refines a pose."""
        return FlowSettings(**self.settings["flow"]) if "flow" in self.settings else None

    @property
    def runs_network(self) -> bool:
        """Whether it can use a GPU."""
        return bool(self.flow and self.flow.is_network)

    @property
    def environment(self) -> str:
        """The name of its conda environment."""
        if self.runs_network:
            return "ptlflow" if self.flow.kind == "ptlflow" else "raft"
        return "raft" if self.sequence.is_paper and not self.flow else "base"

    def device(self, gpus: int) -> str | None:
        """Name the device of a job with so many GPUs. None if it computes in float32 on any."""
        precision = self.settings["flow"].get("precision", "exact")
        return None if precision == "exact" else "cuda" if gpus else "cpu"

    def memory_mb(self, images: str, gpus: int) -> int:
        """Estimate the memory of a job that works on this frames.h5 or crops.h5."""
        if not self.runs_network:
            return _SMALL_JOB_MB
        finetuning = self.sequence.settings if self.result.startswith("raft_") else None
        return flow_job_mb(images, finetuning, gpu=gpus > 0)

    @property
    def unused_modules(self) -> tuple[str, ...]:
        """The modules of the estimators that it does not run."""
        needed = set(_MODULES_OF_ESTIMATORS.get(self.flow.kind, ()) if self.flow else ())
        if self.stage == "adapt_flow":
            # For the backward flow.
            needed.add("dis")
        unused = set().union(*_MODULES_OF_ESTIMATORS.values()) - needed
        return tuple(f"flowpose.flow.{name}" for name in sorted(unused))

    @property
    def code(self) -> str:
        """The digest of its code, with that of the user's network."""
        digest = code_digest(f"{self.stage}.py", without=self.unused_modules)
        if self.flow and self.flow.kind == "function":
            return f"{digest}+{digest_source(Path(self.flow.model.rpartition(':')[0]))}"
        return digest
