"""The checkpoints of a finetuning, with which it is resumed, and is never computed twice."""

import logging
import shlex
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn

from flowpose.arrays import File, Progress
from flowpose.errors import FlowposeError, InputError, wrap_parse_errors
from flowpose.flow.networks.weight_files import load_tensors
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.storage.locks import exclusive

_log = logging.getLogger(__name__)


class DivergenceError(FlowposeError):
    """A loss or a weight of a training is not finite."""


@dataclass(frozen=True)
class Checkpoint:
    """A finetuning after an epoch.

    Attributes:
        losses: The loss before each step so far.
        optimizer: The `state_dict` of Adam. It is empty after the last epoch.
    """

    weights: Mapping[str, Tensor]
    losses: list[float]
    optimizer: dict[str, Any] = field(default_factory=dict)

    def restore(self, model: nn.Module, optimizer: torch.optim.Optimizer) -> None:
        """Copy its values into a network and an optimizer, which stay on their device."""
        model.load_state_dict(self.weights)
        if self.optimizer:
            # The options of Adam depend on the device, which may have changed.
            groups = optimizer.state_dict()["param_groups"]
            optimizer.load_state_dict(self.optimizer | {"param_groups": groups})


class CheckpointFile:
    """The latest checkpoint of a finetuning. That of the last epoch is never changed or deleted.

    Args:
        path: It is named by the fingerprint of the finetuning, and its folder by the digest of the
            code. It is not an output of a rule, which Snakemake would delete.
        hardware: See `Network.hardware`.

    Attributes:
        hardware: Where the checkpoint that was last read or written was made.
    """

    def __init__(self, path: File, hardware: Mapping[str, str]) -> None:
        self.path = Path(path)
        self.hardware = self._own_hardware = dict(hardware)

    def read(self) -> Checkpoint | None:
        """Return the checkpoint, if there is one. A damaged file is ignored with a warning.

        Raises:
            FlowposeError: The file cannot be read. It may be intact, so nothing is trained.
        """
        if not self.path.is_file():
            return None
        try:
            checkpoint, self.hardware = self._load()
        except InputError as error:
            _log.warning("ignoring damaged checkpoint %s", error)
            return None
        return checkpoint

    def write(self, checkpoint: Checkpoint) -> None:
        """Replace an unfinished checkpoint. A failure is logged, and the finetuning goes on."""
        self.hardware = self._own_hardware
        try:
            if not self._is_finished():
                with atomic_write(self.path) as temporary:
                    torch.save(vars(checkpoint) | {"hardware": self.hardware}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            _log.warning(
                "cannot save the checkpoint, so an interruption would lose all progress: %s", error
            )

    def discard(self) -> None:
        """Delete the checkpoint, unless it is finished."""
        if not self._is_finished():
            self.path.unlink(missing_ok=True)

    def _is_finished(self) -> bool:
        """Look at the file again: on a disk without locks, another job may have finished it."""
        try:
            return not self._load()[0].optimizer
        except InputError:
            return False

    def _load(self) -> tuple[Checkpoint, dict[str, str]]:
        """Load the checkpoint and its hardware. A missing or damaged file is an InputError."""
        with wrap_parse_errors(self.path, "a checkpoint"):
            content = load_tensors(self.path)
            hardware = content.pop("hardware")
            return Checkpoint(**content), hardware


@dataclass(frozen=True)
class TrainingOptions:
    """How a finetuning runs. None of this changes its result.

    Attributes:
        resume_from: The checkpoint of an earlier run. On the same CPU with as many threads, the
            result is identical to that of an uninterrupted run.
        save: Called with each checkpoint. It must not keep the checkpoint's tensors.
        progress: Shows the progress of the steps. A bar of tqdm also shows the loss.
        loss_csv: A file that gets a line for each step.
        scratch: The folder for temporary files. None is the system's.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """

    resume_from: Checkpoint | None = None
    save: Callable[[Checkpoint], None] = lambda _: None
    progress: Progress = iter
    loss_csv: File | None = None
    scratch: File | None = None
    memory_mb: float | None = None

    @property
    def is_finished(self) -> bool:
        """Whether an earlier run has taken all steps."""
        return self.resume_from is not None and not self.resume_from.optimizer


@contextmanager
def resumable_training(file: CheckpointFile, **options: Any) -> Iterator[TrainingOptions]:
    """Yield options that make a finetuning save checkpoints, and continue from an earlier run.

    If that run has finished, no step is left to take. If another job runs the same finetuning right
    now, this one waits for it. If the training diverges, its unfinished checkpoint is deleted.

    Args:
        **options: `progress`, `loss_csv`, `scratch` and `memory_mb` of `TrainingOptions`.
    """
    with exclusive(file.path.with_name(f".{file.path.stem}.lock")):
        checkpoint = file.read()
        if checkpoint and checkpoint.optimizer:
            _log.warning("resuming interrupted training after step %d", len(checkpoint.losses))
        elif checkpoint:
            _log.warning("trained before; reusing checkpoint %s", file.path)
        else:
            _log.info("training; the checkpoint will be %s", file.path)
            _offer_checkpoint_of_other_code(file.path)
        try:
            yield TrainingOptions(checkpoint, file.write, **options)
        except DivergenceError:
            file.discard()
            raise


def _offer_checkpoint_of_other_code(path: Path) -> None:
    """If other code has done the same training, say how to accept its results."""
    others = set(path.parent.parent.glob(f"*/{path.name}")) - {path}
    if others:
        latest = max(others, key=lambda other: other.stat().st_mtime)
        _log.warning(
            "training again, because the code has changed. To accept the trainings of the earlier "
            "code instead, stop this run, and copy them: cp %s/*.checkpoint %s",
            shlex.quote(str(latest.parent)),
            shlex.quote(str(path.parent)),
        )
