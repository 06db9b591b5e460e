"""The checkpoints of a finetuning, with which it is resumed, and is never computed twice."""

import hashlib
import json
import logging
import os
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from flowpose.arrays import File, Progress
from flowpose.errors import FlowposeError, check
from flowpose.flow.weight_files import load_tensors
from flowpose.storage.atomic import atomic_write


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
            optimizer.load_state_dict(self.optimizer)


class CheckpointFile:
    """The latest checkpoint of a finetuning.

    It lies beside the job's output. It is not an output itself, which Snakemake would delete. That
    of a finished finetuning stays until another one is finished.

    Args:
        output: The file that the finetuning will write.
        fingerprints: See `compute_fingerprints`. A checkpoint needs to have one of them.
        hardware: See `Network.hardware`.

    Attributes:
        finished: The file for the checkpoint after the last epoch.
        unfinished: The file for those before it.
        hardware: Where the checkpoint that was last read or written was made.
    """

    def __init__(self, output: File, fingerprints: list[str], hardware: Mapping[str, str]) -> None:
        self.output, name = Path(output), Path(output).name.partition(".")[0]
        self.finished = self.output.with_name(f"{name}.checkpoint")
        self.unfinished = self.output.with_name(f"{name}.unfinished.checkpoint")
        self._fingerprints = fingerprints
        self.hardware = self._own_hardware = dict(hardware)

    def read(self) -> Checkpoint | None:
        """Return the checkpoint, if there is a valid one. The log says why a file is ignored."""
        for path in filter(Path.is_file, (self.finished, self.unfinished)):
            try:
                check(zipfile.is_zipfile(path), path, "not a zip archive")
                content = load_tensors(path)
                fingerprints = content.pop("fingerprints", [])
                if set(fingerprints) & set(self._fingerprints):
                    hardware = content.pop("hardware")
                    checkpoint, self.hardware = Checkpoint(**content), hardware
                    # With the same arrays, it now also stands for this job's key.
                    if (
                        fingerprints[0] == self._fingerprints[0]
                        and fingerprints != self._fingerprints
                    ):
                        self._save(checkpoint, path)
                    return checkpoint
                logging.info("%s was made with other inputs, settings or code", path)
            except Exception as error:  # torch raises many types for damaged files
                logging.warning("ignoring damaged checkpoint %s: %s", path, error)
        return None

    def write(self, checkpoint: Checkpoint) -> None:
        """Replace the checkpoint. A failure is logged, and does not stop the finetuning."""
        self.hardware = self._own_hardware
        if checkpoint.optimizer:
            self._save(checkpoint, self.unfinished)
        elif self._save(checkpoint, self.finished):
            self.unfinished.unlink(missing_ok=True)

    def _save(self, checkpoint: Checkpoint, path: Path) -> bool:
        """Write a file, and return whether that has worked."""
        content = vars(checkpoint) | {"fingerprints": self._fingerprints, "hardware": self.hardware}
        try:
            with atomic_write(path) as temporary:
                torch.save(content, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning(
                "cannot save the checkpoint, so an interruption would lose all progress: %s", error
            )
            return False
        return True


@dataclass(frozen=True)
class TrainingOptions:
    """How a finetuning runs. None of this changes its result.

    Attributes:
        resume_from: The checkpoint of an earlier run. On the same CPU with as many threads, the
            result is identical to that of an uninterrupted run.
        save: Called with each checkpoint. It must not keep the checkpoint's tensors.
        progress: Shows the progress of the steps. A bar of tqdm also shows the loss.
        loss_csv: A file that gets a line for each step.
        output: Temporary files are written beside this file. None is the system's folder.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """

    resume_from: Checkpoint | None = None
    save: Callable[[Checkpoint], None] = lambda _: None
    progress: Progress = iter
    loss_csv: File | None = None
    output: File | None = None
    memory_mb: float | None = None

    @property
    def is_finished(self) -> bool:
        """Whether an earlier run has taken all steps."""
        return self.resume_from is not None and not self.resume_from.optimizer


def compute_fingerprints(
    recipe: Mapping[str, Any], model: nn.Module, *inputs: Iterable[np.ndarray]
) -> list[str]:
    """Compute the hashes by which a finetuning is recognised. Neither depends on its hardware.

    Args:
        recipe: The parameter of its rule that describes its key.
        model: The network before the finetuning.
        *inputs: The frames, and the arrays from which the targets are made.

    Returns:
        The SHA-256 of its settings, its code and these arrays. It stays the same if an earlier step
        has other code, but gives the same arrays. Then that of its key. It stays the same if
        another machine makes the arrays again, and rounds them differently.
    """

    def compute(description: Any, *inputs: Iterable[np.ndarray]) -> str:
        digest = hashlib.sha256(json.dumps(description, sort_keys=True).encode())
        weights = (value.cpu().numpy() for value in model.state_dict().values())
        for array in chain(weights, *inputs):
            digest.update(f"{array.dtype}{array.shape}".encode() + array.tobytes())
        return digest.hexdigest()

    return [compute([recipe["settings"], recipe["code_digest"]], *inputs), compute(recipe["key"])]


@contextmanager
def resumable_training(file: CheckpointFile, **options: Any) -> Iterator[TrainingOptions]:
    """Yield options that make a finetuning save checkpoints, and continue from an earlier run.

    The last checkpoint stays. So if Snakemake repeats the job with the same arrays, no step is left
    to take. If the training diverges, its unfinished checkpoint is deleted.

    Args:
        **options: `progress`, `loss_csv` and `memory_mb` of `TrainingOptions`.
    """
    checkpoint = file.read()
    if checkpoint and checkpoint.optimizer:
        logging.warning("resuming interrupted training after step %d", len(checkpoint.losses))
    elif checkpoint:
        logging.warning("inputs unchanged; reusing checkpoint %s", file.finished)
    # On a cluster, many jobs run at once, and each node has a disk of its own for such files.
    beside = None if "SLURM_JOB_ID" in os.environ else file.output
    try:
        yield TrainingOptions(checkpoint, file.write, output=beside, **options)
    except DivergenceError:
        file.unfinished.unlink(missing_ok=True)
        raise
