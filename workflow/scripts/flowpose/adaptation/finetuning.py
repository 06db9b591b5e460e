"""Finetuning RAFT on one video, with checkpoints from which an interrupted run continues."""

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
from jaxtyping import Float, Shaped
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File, Progress
from flowpose.errors import FlowposeError, check
from flowpose.raft.checkpoint import load_tensors
from flowpose.runtime.streams import worked_behind
from flowpose.storage.whole_files import full_disk_named, replacing


@dataclass(frozen=True)
class PassesDone:
    """A checkpoint after a pass. Finetuning is deterministic, so it needs no random state."""

    weights: Mapping[str, Tensor]
    adam: dict[str, Any]
    losses: Float[Tensor, "passes n_pairs"]


class PassesFile:
    """The checkpoint of an unfinished finetuning, rewritten after every pass.

    It is beside the job's output, and no output itself, which Snakemake would delete. It is only
    used if `belongs_to`, everything that the result depends on, is the same.
    """

    def __init__(self, output: File, belongs_to: Mapping[str, object]) -> None:
        self.path = Path(output).with_name(f".{Path(output).stem}.checkpoint")
        self._belongs_to = json.dumps(belongs_to, sort_keys=True)

    def read(self) -> PassesDone | None:
        """The checkpoint, if there is a valid one; the log says why a file is ignored."""
        if not self.path.is_file():
            return None
        try:
            check(zipfile.is_zipfile(self.path), self.path, "not a zip archive")
            found = load_tensors(self.path)
            if found.pop("belongs_to") == self._belongs_to:
                return PassesDone(**found)
            reason = "was made with other inputs, settings or code"
        except Exception as error:  # torch raises many types for damaged files
            reason = f"is damaged: {error}"
        logging.warning("starts from the beginning: %s %s", self.path, reason)
        return None

    def write(self, done: PassesDone) -> None:
        """Replace the checkpoint. A failure is logged, and does not stop the finetuning."""
        try:
            with replacing(self.path) as temporary:
                torch.save({**vars(done), "belongs_to": self._belongs_to}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning("an interruption would lose the passes so far: %s", error)


@dataclass(frozen=True)
class Course:
    """The length of a finetuning, its checkpoints and its progress."""

    passes: int  # over all pairs of frames
    start: PassesDone | None = None  # the result is identical to that of an uninterrupted run
    save: Callable[[PassesDone], None] | None = None  # after every pass; must not keep the tensors
    progress: Progress = iter
    output: File | None = None  # temporary files are written beside it


def train(
    model: RAFT,
    adam: torch.optim.Adam,
    course: Course,
    n_pairs: int,
    read: Callable[[int], tuple[Tensor, ...]],
    loss_of: Callable[..., Tensor],
    falling: bool = False,
) -> Float[np.ndarray, "{course.passes} {n_pairs}"]:
    """Take a step of Adam for each pair, in order, in each pass; returns the loss before each.

    Args:
        read: the arguments of `loss_of` for a pair. It runs during the previous step, and should
            not compute with PyTorch, which would start more threads than there are cores.
        falling: whether the learning rate falls linearly to nearly 0.
    """
    device = next(model.parameters()).device
    # On the device, so that no step waits for a GPU.
    losses = torch.zeros(course.passes, n_pairs, dtype=torch.float64, device=device)
    done = 0
    if course.start:
        model.load_state_dict(course.start.weights)
        adam.load_state_dict(course.start.adam)
        done = len(course.start.losses)
        losses[:done] = course.start.losses
    steps = range(done * n_pairs, course.passes * n_pairs)
    coming = worked_behind(read, (step % n_pairs for step in steps), threads=1)
    for step, tensors in zip(course.progress(steps), coming, strict=True):
        adam.param_groups[0]["lr"] = adam.defaults["lr"] * (1 - falling * step / steps.stop)
        loss = loss_of(*tensors)
        adam.zero_grad()
        loss.backward()
        adam.step()
        done, t = divmod(step, n_pairs)
        losses[done, t] = loss.detach()
        if course.save is not None and t == n_pairs - 1:
            course.save(PassesDone(model.state_dict(), adam.state_dict(), losses[: done + 1]))
    return losses.cpu().numpy()


def spooled(
    arrays: Iterable[Shaped[np.ndarray, "*shape"]], n: int, output: File | None = None
) -> Shaped[np.ndarray, "{n} *shape"]:
    """Keep `n` arrays, which may take gigabytes, in a temporary file beside `output`."""
    path = Path(output or Path(tempfile.gettempdir(), "arrays"))
    with full_disk_named(path), tempfile.TemporaryFile(dir=path.parent) as spool:
        # Not written through the memory map: with a full disk, that would kill the process.
        for array in arrays:
            spool.write(np.ascontiguousarray(array).data)
        spool.flush()
        return np.memmap(spool, array.dtype, "c", shape=(n, *array.shape))
