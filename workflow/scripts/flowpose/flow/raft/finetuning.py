"""The training loop of every finetuning, with checkpoints from which a run can be resumed."""

import json
import logging
import tempfile
import zipfile
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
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


@dataclass(frozen=True)
class Checkpoint:
    """The state of a finetuning after an epoch. Training uses no random numbers."""

    weights: Mapping[str, Tensor]
    optimizer: dict[str, Any]
    losses: Float[Tensor, "epochs n_pairs"]


class CheckpointFile:
    """The checkpoint of an unfinished finetuning, rewritten after every epoch.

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
            checkpoint: The state after the latest epoch.
        """
        try:
            with atomic_write(self.path) as temporary:
                torch.save({**vars(checkpoint), "fingerprint": self._fingerprint}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning("an interruption would lose the epochs so far: %s", error)


@dataclass(frozen=True)
class FinetuneConfig:
    """How a finetuning runs.

    Attributes:
        epochs: Number of passes over all pairs of frames.
        resume_from: The checkpoint of an interrupted run. On a CPU, the result is identical to
            that of an uninterrupted run.
        save: Called after every epoch. It must not keep the checkpoint's tensors.
        progress: Shows the progress of the steps.
        output: Temporary files are written beside this file. None is the system's folder.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """

    epochs: int
    resume_from: Checkpoint | None = None
    save: Callable[[Checkpoint], None] | None = None
    progress: Progress = iter
    output: File | None = None
    memory_mb: float | None = None


def train(
    model: RAFT,
    optimizer: torch.optim.Optimizer,
    config: FinetuneConfig,
    n_pairs: int,
    *,
    load_pair: Callable[[int], tuple[Tensor, ...]],
    compute_loss: Callable[..., Tensor],
    linear_decay: bool = False,
) -> Float[np.ndarray, "{config.epochs} {n_pairs}"]:
    """Take one step of the optimizer for each pair of frames, in order, in every epoch.

    Args:
        model: RAFT, which is changed in place.
        optimizer: Has the parameters to train, in one group.
        config: The number of epochs, and the checkpoints.
        n_pairs: Number of pairs of frames.
        load_pair: Returns the arguments of `compute_loss` for a pair. It runs during the previous
            step, and should not compute with PyTorch, which would start too many threads.
        compute_loss: Returns the loss of a pair.
        linear_decay: Whether the learning rate falls linearly to nearly 0.

    Returns:
        The loss before each step.
    """
    device = next(model.parameters()).device
    # On the device, so that no step waits for a GPU.
    losses = torch.zeros(config.epochs, n_pairs, dtype=torch.float64, device=device)
    first_epoch = 0
    if checkpoint := config.resume_from:
        model.load_state_dict(checkpoint.weights)
        optimizer.load_state_dict(checkpoint.optimizer)
        first_epoch = len(checkpoint.losses)
        losses[:first_epoch] = checkpoint.losses.to(device)
    steps = range(first_epoch * n_pairs, config.epochs * n_pairs)
    batches = prefetch_map(load_pair, (step % n_pairs for step in steps), threads=1)
    for step, batch in zip(config.progress(steps), batches, strict=True):
        if linear_decay:
            optimizer.param_groups[0]["lr"] = optimizer.defaults["lr"] * (1 - step / steps.stop)
        optimizer.zero_grad()
        loss = compute_loss(*batch)
        loss.backward()
        optimizer.step()
        epoch, t = divmod(step, n_pairs)
        losses[epoch, t] = loss.detach()
        if config.save is not None and t == n_pairs - 1:
            config.save(Checkpoint(model.state_dict(), optimizer.state_dict(), losses[: epoch + 1]))
    return losses.cpu().numpy()


def cache_on_disk(
    records: Iterable[Mapping[str, np.ndarray]], n_pairs: int, config: FinetuneConfig
) -> np.memmap:
    """Keep arrays for each pair of frames, which may take gigabytes, in a temporary file.

    Args:
        records: The named arrays of each pair. All pairs have the same names and shapes.
        n_pairs: Their number.
        config: Says where the file is, and shows the progress.

    Returns:
        A structured array in float32, so that `array[t][name]` is an array of pair t.

    Raises:
        FlowposeError: The disk is full.
    """
    path = Path(config.output or Path(tempfile.gettempdir(), "arrays"))
    with wrap_disk_full(path), tempfile.TemporaryFile(dir=path.parent) as file:
        # Not written through the memory map: with a full disk, that would kill the process.
        for record, _ in zip(records, config.progress(range(n_pairs)), strict=True):
            for array in record.values():
                file.write(np.ascontiguousarray(array, np.float32).data)
        file.flush()
        fields = [(name, np.float32, array.shape) for name, array in record.items()]
        return np.memmap(file, np.dtype(fields), "c", shape=n_pairs)
