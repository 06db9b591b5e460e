"""The training loop of every finetuning, with checkpoints from which a run can be resumed."""

import json
import logging
import os
import tempfile
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import File, Progress
from flowpose.errors import FlowposeError, check
from flowpose.flow.raft.weights import load_tensors
from flowpose.io.atomic import atomic_write, wrap_disk_full
from flowpose.io.provenance import Provenance


@dataclass(frozen=True)
class Checkpoint:
    """The state of a finetuning between two steps. `losses` has a value for each step so far."""

    weights: Mapping[str, Tensor]
    optimizer: dict[str, Any]
    losses: Float[Tensor, "steps"]


class CheckpointFile:
    """The checkpoint of an unfinished finetuning.

    It lies beside the job's output. It is not an output itself, which Snakemake would delete.

    Args:
        output: The file that the finetuning will write.
        fingerprint: Everything that the result depends on. A checkpoint with another fingerprint
            is ignored.
    """

    def __init__(self, output: File, fingerprint: Mapping[str, object]) -> None:
        self.path = Path(output).with_name(f".{Path(output).stem}.checkpoint")
        self._fingerprint = json.dumps(fingerprint, sort_keys=True)

    def read(self) -> Checkpoint | None:
        """Return the checkpoint, if there is a valid one. The log says why a file is ignored."""
        if not self.path.is_file():
            return None
        try:
            check(zipfile.is_zipfile(self.path), self.path, "not a zip archive")
            content = load_tensors(self.path)
            if content.pop("fingerprint") == self._fingerprint:
                return Checkpoint(**content)
            reason = "was made with other inputs, settings or code"
        except Exception as error:  # torch raises many types for damaged files
            reason = f"is damaged: {error}"
        logging.warning("starts from the beginning: %s %s", self.path, reason)
        return None

    def write(self, checkpoint: Checkpoint) -> None:
        """Replace the checkpoint. A failure is logged, and does not stop the finetuning.

        Args:
            checkpoint: The state after the latest step.
        """
        try:
            with atomic_write(self.path) as temporary:
                torch.save({**vars(checkpoint), "fingerprint": self._fingerprint}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning("an interruption would lose the steps so far: %s", error)


@dataclass(frozen=True)
class TrainingOptions:
    """How a finetuning runs. None of this changes its result.

    Attributes:
        resume_from: The checkpoint of an interrupted run. On a CPU, the result is identical to
            that of an uninterrupted run.
        save: Called with each checkpoint. It must not keep the checkpoint's tensors.
        progress: Shows the progress of the steps.
        output: Temporary files are written beside this file. None is the system's folder.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """

    resume_from: Checkpoint | None = None
    save: Callable[[Checkpoint], None] | None = None
    progress: Progress = iter
    output: File | None = None
    memory_mb: float | None = None


@contextmanager
def resumable_training(
    output: File,
    provenance: Provenance,
    hardware: str,
    progress: Progress = iter,
    memory_mb: float | None = None,
) -> Iterator[TrainingOptions]:
    """Resume a finetuning if it was interrupted. Its checkpoint is deleted at the end.

    Args:
        output: The file that the finetuning will write.
        provenance: A checkpoint is only used if it has the same one.
        hardware: The device and the precision, which must be the same, too.
        progress: Shows the progress of the steps.
        memory_mb: The memory that the process may use on a CPU.

    Yields:
        The options for the finetuning, which make it save checkpoints.
    """
    file = CheckpointFile(output, asdict(provenance) | {"hardware": hardware})
    if checkpoint := file.read():
        logging.warning("continues after step %d, where it was interrupted", len(checkpoint.losses))
    # On a cluster, many jobs run at once, and each node has a disk of its own for such files.
    beside = None if "SLURM_JOB_ID" in os.environ else output
    yield TrainingOptions(checkpoint, file.write, progress, beside, memory_mb)
    file.path.unlink(missing_ok=True)


def train(
    model: RAFT,
    optimizer: torch.optim.Optimizer,
    options: TrainingOptions,
    *,
    n_steps: int,
    checkpoint_interval: int,
    load_example: Callable[[int], tuple[Any, ...]],
    compute_loss: Callable[..., Tensor],
    before_update: Callable[[int], None] | None = None,
) -> Float[np.ndarray, "{n_steps}"]:
    """Take steps of an optimizer.

    Args:
        model: RAFT, which is changed in place.
        optimizer: Has the parameters to train.
        options: The checkpoints and the progress.
        n_steps: The number of steps.
        checkpoint_interval: The number of steps from one checkpoint to the next.
        load_example: Returns the arguments of `compute_loss` for a step. They must depend only on
            its number, so that a run can be resumed. It runs during the previous step, and should
            not compute with PyTorch, which would start too many threads.
        compute_loss: Returns the loss of an example.
        before_update: Called with the number of the step, once its gradients are computed.

    Returns:
        The loss before each step.
    """
    device = next(model.parameters()).device
    # On the device, so that no step waits for a GPU.
    losses = torch.zeros(n_steps, dtype=torch.float64, device=device)
    steps = range(n_steps)
    if checkpoint := options.resume_from:
        model.load_state_dict(checkpoint.weights)
        optimizer.load_state_dict(checkpoint.optimizer)
        steps = steps[len(checkpoint.losses) :]
        losses[: len(checkpoint.losses)] = checkpoint.losses.to(device)
    examples = prefetch_map(load_example, steps, threads=1)
    for step, example in zip(options.progress(steps), examples, strict=True):
        optimizer.zero_grad()
        loss = compute_loss(*example)
        loss.backward()
        if before_update is not None:
            before_update(step)
        optimizer.step()
        losses[step] = loss.detach()
        if options.save is not None and (step + 1) % checkpoint_interval == 0:
            options.save(Checkpoint(model.state_dict(), optimizer.state_dict(), losses[: step + 1]))
    return losses.cpu().numpy()


def cache_on_disk(
    records: Iterable[Mapping[str, np.ndarray]], n_pairs: int, options: TrainingOptions
) -> np.memmap:
    """Keep arrays for each pair of frames, which may take gigabytes, in a temporary file.

    Args:
        records: The named arrays of each pair. All pairs have the same names and shapes.
        n_pairs: Their number.
        options: Says where the file is, and shows the progress.

    Returns:
        A structured array in float32, so that `array[t][name]` is an array of pair t.

    Raises:
        FlowposeError: The disk is full.
    """
    path = Path(options.output or Path(tempfile.gettempdir(), "arrays"))
    with wrap_disk_full(path), tempfile.TemporaryFile(dir=path.parent) as file:
        # Not written through the memory map: with a full disk, that would kill the process.
        for record, _ in zip(records, options.progress(range(n_pairs)), strict=True):
            for array in record.values():
                file.write(np.ascontiguousarray(array, np.float32).data)
        file.flush()
        fields = [(name, np.float32, array.shape) for name, array in record.items()]
        return np.memmap(file, np.dtype(fields), "c", shape=n_pairs)
