"""The checkpoints of a finetuning, with which it is resumed, and is never computed twice."""

import hashlib
import json
import logging
import os
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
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

    It lies beside the job's output. It is not an output itself, which Snakemake would delete.

    Args:
        output: The file that the finetuning will write.
        fingerprint: See `compute_fingerprint`. A checkpoint with another one is ignored.
    """

    def __init__(self, output: File, fingerprint: str) -> None:
        self.path = Path(output).with_suffix(".checkpoint")
        self._fingerprint = fingerprint

    def read(self) -> Checkpoint | None:
        """Return the checkpoint, if there is a valid one. The log says why a file is ignored."""
        if not self.path.is_file():
            return None
        try:
            check(zipfile.is_zipfile(self.path), self.path, "not a zip archive")
            content = load_tensors(self.path)
            if content.pop("fingerprint") == self._fingerprint:
                return Checkpoint(**content)
            logging.info("%s was made with other inputs, settings or code", self.path)
        except Exception as error:  # torch raises many types for damaged files
            logging.warning("starts from the beginning: %s is damaged: %s", self.path, error)
        return None

    def write(self, checkpoint: Checkpoint) -> None:
        """Replace the checkpoint. A failure is logged, and does not stop the finetuning."""
        try:
            with atomic_write(self.path) as temporary:
                torch.save({**vars(checkpoint), "fingerprint": self._fingerprint}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning("an interruption would lose the steps so far: %s", error)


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


def compute_fingerprint(
    parameters: Mapping[str, Any], model: nn.Module, *inputs: Iterable[np.ndarray]
) -> str:
    """Compute the SHA-256 of what decides the result of a finetuning.

    Of its inputs only the arrays count, and not the names, dates or provenance of their files.
    Neither do the threads, the model of the GPU and the versions of packages.

    Args:
        parameters: Those of its rule: `settings`, `device` and `code`.
        model: The network before the finetuning.
        *inputs: The frames, and the arrays from which the targets are made.
    """
    settings = parameters["settings"]
    settings = settings | {"flow": settings["flow"] | {"weights": None}}
    text = json.dumps([settings, parameters["device"], parameters["code"]], sort_keys=True)
    digest = hashlib.sha256(text.encode())
    weights = (value.cpu().numpy() for value in model.state_dict().values())
    for arrays in (weights, *inputs):
        for array in arrays:
            digest.update(f"{array.dtype}{array.shape}".encode() + array.tobytes())
    return digest.hexdigest()


@contextmanager
def resumable_training(output: File, fingerprint: str, **options: Any) -> Iterator[TrainingOptions]:
    """Yield options that make a finetuning save checkpoints, and continue from an earlier run.

    The last checkpoint stays. So if Snakemake repeats the job with the same arrays, no step is left
    to take. If the training diverges, its checkpoint is deleted.

    Args:
        output: The file that the finetuning will write.
        **options: `progress`, `loss_csv` and `memory_mb` of `TrainingOptions`.
    """
    file = CheckpointFile(output, fingerprint)
    checkpoint = file.read()
    if checkpoint and checkpoint.optimizer:
        logging.warning("continues after step %d, where it was interrupted", len(checkpoint.losses))
    elif checkpoint:
        logging.warning("is not trained again, as its inputs are the same as in %s", file.path)
    # On a cluster, many jobs run at once, and each node has a disk of its own for such files.
    beside = None if "SLURM_JOB_ID" in os.environ else output
    try:
        yield TrainingOptions(checkpoint, file.write, output=beside, **options)
    except DivergenceError:
        file.path.unlink(missing_ok=True)
        raise
