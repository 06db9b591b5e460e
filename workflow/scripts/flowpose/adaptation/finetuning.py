"""Finetuning RAFT on one video, with checkpoints from which an interrupted run continues."""

import json
import logging
import tempfile
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np
import torch
from jaxtyping import Float, Shaped, UInt8
from torch import Tensor, nn
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

from flowpose.errors import FlowposeError, check
from flowpose.raft.inference import LastUpdate, estimate_flow, last_updates, read_out
from flowpose.raft.padding import PaddedFrames, as_images, upload
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import Stream, read_ahead
from flowpose.storage.whole_files import check_zip, full_disk_named, replacing

# Adam's learning rates at the first step.
READ_OUT, ALL = 1e-3, 1e-4
# The smooth L1 loss is quadratic up to this residual, then linear.
KNEE_PX = 0.3


@dataclass(frozen=True)
class PassesDone:
    """A checkpoint after a pass. Finetuning is deterministic, so it needs no random state.

    Attributes:
        weights: of the model, with BatchNorm's statistics.
        adam: the optimiser's state.
        losses: of every pair before its step, px.
    """

    weights: Mapping[str, Tensor]
    adam: Mapping[str, Any]
    losses: Float[Tensor, "passes n_pairs"]


class PassesFile:
    """The file of an unfinished finetuning, rewritten after every pass."""

    def __init__(self, path: Path | str, belongs_to: Mapping[str, object]) -> None:
        """Use a path, which need not exist.

        Args:
            belongs_to: everything that the result depends on, for JSON. A checkpoint with other
                values is ignored.
        """
        self._path = Path(path)
        self._belongs_to = json.dumps(belongs_to, sort_keys=True)

    @classmethod
    def beside(cls, output: Path | str, belongs_to: Mapping[str, object]) -> "PassesFile":
        """The file for an output of a job, which is not an output itself.

        Snakemake deletes the outputs of interrupted jobs.
        """
        path = Path(output)
        return cls(path.with_name(f".{path.stem}.checkpoint"), belongs_to)

    def read(self) -> PassesDone | None:
        """The checkpoint, if there is a valid one; the log says why a file is ignored."""
        if not self._path.is_file():
            return None
        try:
            check(zipfile.is_zipfile(self._path), self._path, "damaged: not a zip archive")
            check_zip(self._path)
            found = torch.load(self._path, map_location="cpu", weights_only=True)
            belongs_to = found.pop("belongs_to")
            done = PassesDone(**found)
        except Exception as error:  # torch raises many types for damaged files
            logging.warning(
                "starts from the beginning, because the checkpoint is damaged: %s: %s",
                self._path,
                error,
            )
            return None
        if belongs_to != self._belongs_to:
            logging.info(
                "starts from the beginning: %s was made with other inputs, settings or code",
                self._path,
            )
            return None
        return done

    def write(self, done: PassesDone) -> None:
        """Replace the checkpoint. A failure is logged, and does not stop the finetuning."""
        try:
            with replacing(self._path) as temporary:
                torch.save({**vars(done), "belongs_to": self._belongs_to}, temporary)
        except (FlowposeError, OSError, RuntimeError) as error:
            logging.warning(
                "cannot save a checkpoint, so an interruption would lose the passes so far: %s",
                error,
            )

    def remove(self) -> None:
        """Delete the checkpoint after the finetuning."""
        self._path.unlink(missing_ok=True)


@dataclass(frozen=True)
class Course:
    """The length of a finetuning, its checkpoints and its progress.

    Attributes:
        passes: over all pairs of frames.
        start: checkpoint to continue from; the result is identical to an uninterrupted run.
        save: called with a checkpoint after every pass. It must not keep the tensors, because the
            next step changes them.
        progress: wraps the steps to show progress.
    """

    passes: int
    start: PassesDone | None = None
    save: Callable[[PassesDone], None] | None = None
    progress: Callable[[Iterable], Iterable] = iter


def finetune_read_out(
    model: RAFT,
    frames: Stream[UInt8[np.ndarray, "H W 3"]],
    flows: Stream[Float[np.ndarray, "H W 2"]],
    targets: Stream[Float[np.ndarray, "H W 2"]],
    course: Course,
    *,
    precision: Precision = "exact",
    output: Path | str | None = None,
) -> tuple[
    Float[np.ndarray, "{course.passes} {len(frames)-1}"], Iterator[Float[np.ndarray, "H W 2"]]
]:
    """Finetune only the last layers of RAFT: the flow head and the upsampling mask.

    The rest of RAFT runs once for each pair, for one update that starts at the known flow. So a
    step is much faster than one that finetunes all of RAFT. The finetuned flow head is only valid
    for this last update, not for an estimate that starts from zero flow.

    Args:
        model: finetuned in place.
        flows: from each frame to the next, px, as estimated by RAFT or in the previous cycle.
        targets: the target flows, px.
        precision: see `flowpose.raft.inference.estimate_flow`.
        output: the file of the new flows; temporary files are written to its folder.

    Returns:
        The loss of every pair before its step, px; and the flows of the finetuned model, px.
    """
    device = next(model.parameters()).device
    padding = PaddedFrames(frames, device).padding
    found = last_updates(model, frames, updates=1, precision=precision, start=flows)
    states = spooled(
        (torch.cat([last.hidden.float(), last.flow], 1).cpu().numpy() for last in found),
        len(frames) - 1,
        output,
    )
    targets = spooled((targets[t] for t in range(len(targets))), len(targets), output)

    def flow_of(state: Float[Tensor, "1 n r c"]) -> Float[Tensor, "1 2 H W"]:
        last = LastUpdate(state[:, :-2], state[:, -2:])
        return padding.cut(read_out(model, last, precision=precision))

    heads = [model.update_block.flow_head, model.mask_predictor]
    loss = _finetune(
        model,
        nn.ModuleList(head for head in heads if head is not None),
        lambda t: upload(states[t], device),
        flow_of,
        targets,
        course,
        READ_OUT,
    )

    def finetuned() -> Iterator[Float[np.ndarray, "H W 2"]]:
        for state in states:
            with torch.no_grad():
                flow = flow_of(upload(state, device))
            yield flow[0].permute(1, 2, 0).cpu().numpy()

    return loss, finetuned()


def finetune_all(
    model: RAFT,
    frames: Stream[UInt8[np.ndarray, "H W 3"]],
    targets: Stream[Float[np.ndarray, "H W 2"]],
    course: Course,
    *,
    updates: int,
    precision: Precision = "exact",
) -> Float[np.ndarray, "{course.passes} {len(frames)-1}"]:
    """Finetune all parameters of RAFT, with the gradient of the last update only.

    Args:
        model: finetuned in place; in evaluation mode, so that BatchNorm keeps its statistics.
        targets: the target flow from each frame to the next, px.
        updates, precision: see `flowpose.raft.inference.estimate_flow`.

    Returns:
        The loss of every pair before its step, px.
    """
    padded = PaddedFrames(frames, next(model.parameters()).device)
    # Consecutive pairs share a frame.
    frame = lru_cache(2)(padded.__getitem__)

    def flow_of(pair: tuple[UInt8[Tensor, "3 h w"], ...]) -> Float[Tensor, "1 2 H W"]:
        images = as_images(torch.stack(pair))
        flow = estimate_flow(model, images, updates=updates, precision=precision)
        return padded.padding.cut(flow)

    return _finetune(
        model, model, lambda t: (frame(t), frame(t + 1)), flow_of, targets, course, ALL
    )


def _finetune(
    model: RAFT,
    trained: nn.Module,
    read: Callable[[int], Any],
    flow_of: Callable[[Any], Float[Tensor, "1 2 H W"]],
    targets: Stream[Float[np.ndarray, "H W 2"]],
    course: Course,
    learning_rate: float,
) -> Float[np.ndarray, "{course.passes} {len(targets)}"]:
    """Train toward the targets: one step of Adam for each pair, in order, in each pass.

    The loss of a pair is the mean over all pixels and both components of the smooth L1 distance.

    Args:
        trained: the part of the model that changes.
        read: reads the input of `flow_of` for a pair. It runs during the previous step.
        flow_of: computes the flow of a pair, px.
        learning_rate: of the first step; it falls linearly to nearly 0 at the last.

    Returns:
        The loss of every pair before its step, px.
    """
    n_pairs, device = len(targets), next(model.parameters()).device
    n_steps, start = course.passes * n_pairs, course.start
    done = start.losses.numel() if start else 0
    losses = [start.losses.to(device).flatten()] if start else [torch.empty(0, device=device)]
    adam = torch.optim.Adam(trained.parameters(), lr=learning_rate, fused=True)
    if start:
        model.load_state_dict(start.weights)
        adam.load_state_dict(dict(start.adam))

    def read_both(step: int) -> tuple[Any, Tensor]:
        return read(step % n_pairs), upload(targets[step % n_pairs], device)

    left = range(done, n_steps)
    coming = read_ahead(read_both, left)
    for step, (made_from, target) in zip(course.progress(left), coming, strict=True):
        adam.param_groups[0]["lr"] = learning_rate * (1 - step / n_steps)
        loss = smooth_l1_loss(flow_of(made_from), target.permute(2, 0, 1)[None], beta=KNEE_PX)
        adam.zero_grad()
        loss.backward()
        adam.step()
        losses.append(loss.detach()[None])
        if course.save is not None and (step + 1) % n_pairs == 0:
            so_far = torch.cat(losses).view(-1, n_pairs)
            course.save(PassesDone(model.state_dict(), adam.state_dict(), so_far))
    return torch.cat(losses).view(course.passes, n_pairs).cpu().double().numpy()


def spooled(
    arrays: Iterable[Shaped[np.ndarray, "*shape"]], n: int, output: Path | str | None = None
) -> Shaped[np.ndarray, "{n} *shape"]:
    """Keep `n` arrays in a temporary file.

    Args:
        output: the temporary file is in the folder of this one; None: in the system's.

    Raises:
        FlowposeError: the disk is full.
    """
    path = Path(output or Path(tempfile.gettempdir(), "arrays"))
    with full_disk_named(path), tempfile.TemporaryFile(dir=path.parent) as spool:
        # Not written through the memory map: with a full disk, that would kill the process.
        for array in arrays:
            spool.write(np.ascontiguousarray(array).data)
        spool.flush()
        return np.memmap(spool, array.dtype, "c", shape=(n, *array.shape))
