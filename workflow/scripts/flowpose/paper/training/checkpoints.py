"""Checkpoints that let a finetuning resume after an interruption, or be reused once finished.

The workflow wraps each finetuning in `resumable_training`. The training loop then saves a
`Checkpoint` to a `CheckpointFile` after every epoch.
"""

import logging
import shlex
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn

from flowpose.arrays import File, Progress
from flowpose.errors import FlowposeError, InputError, check, wrap_parse_errors
from flowpose.flow.networks.checkpoint_files import load_tensors
from flowpose.flow.networks.fast_weights import read_doubts
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.storage.hashes import hash_file
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.versions import VERSION_ITEM, upgrade_checkpoint
from flowpose.paper.training.step import Trainer

_log = logging.getLogger(__name__)


class DivergenceError(FlowposeError):
    """The error for a training in which a loss or a weight has become NaN or infinite."""


@dataclass(frozen=True)
class Checkpoint:
    """The state of a finetuning at the end of an epoch, from which training can resume.

    Attributes:
        weights: The `state_dict` of the network.
        losses: The loss before each optimiser step so far. The length is the number of steps taken.
        optimizer: The `state_dict` of the `Trainer`. It is empty after the last epoch, which marks
            the finetuning as finished.
        untrained_losses: The loss of the network before the training, on the frame pairs of the
            training's last steps.
        terms: If the loss has several terms, the weighted value of each in each step, by name.
    """

    weights: Mapping[str, Tensor]
    losses: list[float]
    optimizer: dict[str, Any] = field(default_factory=dict)
    untrained_losses: list[float] = field(default_factory=list)
    terms: dict[str, list[float]] = field(default_factory=dict)

    def restore(self, model: nn.Module, trainer: Trainer) -> None:
        """Load the checkpoint's weights into a network, and the rest into the network's trainer.

        Args:
            model: The network whose weights are overwritten. It stays on its device.
            trainer: The checkpoint of a finished training leaves the trainer unchanged.
        """
        model.load_state_dict(self.weights)
        if self.optimizer:
            trainer.load_state_dict(self.optimizer)


class CheckpointFile:
    """The file that holds the latest checkpoint of one finetuning.

    Each epoch replaces the file. The checkpoint of the finished training is never replaced or
    deleted, so that later jobs can reuse the weights. `share_weights` moves those to a second file.

    Args:
        path: The location of the file. Do not declare it as the output of a Snakemake rule, because
            Snakemake deletes the outputs of an interrupted job.
        hardware: The device and the precision of this job, such as `{"device": "cpu", "precision":
            "float32"}`. They are saved with each checkpoint.

    Attributes:
        path: The location of the file.
        hardware: The device and precision stored in the checkpoint that was last read or written.
    """

    def __init__(self, path: File, hardware: Mapping[str, str]) -> None:
        self.path = Path(path)
        self._weights = self.path.with_suffix(".pt")
        self.hardware = self._own_hardware = dict(hardware)

    def read(self) -> Checkpoint | None:
        """Read the training checkpoint from the file.

        Returns:
            The checkpoint, or None if the file is missing or damaged. Damage is logged as a
            warning.

        Raises:
            FlowposeError: The operating system cannot read the file, or a newer flowpose has
                written it. The content may be intact, so the training should not replace it.
        """
        if not self.path.is_file():
            return None
        try:
            checkpoint, self.hardware = self._load()
        except InputError as error:
            _log.warning(
                "ignoring damaged checkpoint %s; the training starts from the beginning", error
            )
            return None
        return checkpoint

    def write(self, checkpoint: Checkpoint) -> None:
        """Save a training checkpoint, unless the file already holds a finished training.

        If saving fails, a warning is logged and no error is raised, so that the training goes on.
        """
        self.hardware = self._own_hardware
        try:
            if not self._is_finished():
                self._save(vars(checkpoint) | {"hardware": self.hardware})
        except (FlowposeError, OSError, RuntimeError) as error:
            _log.warning(
                "cannot save the checkpoint, so an interruption would lose all progress: %s", error
            )

    def share_weights(self, result: File) -> None:
        """Keep a finished training's weights on the disk only once, if the disk has hard links.

        Args:
            result: The file in which `Network.save` has saved the same weights. It becomes a second
                name of the checkpoint's weights, and either name may then be deleted.
        """
        with suppress(FlowposeError, OSError, RuntimeError):
            content = upgrade_checkpoint(self.path, load_tensors(self.path))
            if content["optimizer"]:
                return
            if "weights" in content:
                _link(result, self._weights)
                del content["weights"]
                self._save(content | {"weights_sha256": hash_file(self._weights)})
            # Two results must not be one file: the date of the later one would outdate all that
            # follows from the earlier one. And equal weights can have other doubts.
            elif self._weights.stat().st_nlink == 1 and (
                read_doubts(self._weights) == read_doubts(result)
            ):
                _link(self._weights, result)

    def discard(self) -> None:
        """Delete the checkpoint file, unless it holds a finished training."""
        if not self._is_finished():
            self.path.unlink(missing_ok=True)

    def _is_finished(self) -> bool:
        """Check whether the file holds the checkpoint of a finished training.

        The file is read anew each time: on a file system without locks, another job may have
        finished the same training in the meantime.
        """
        try:
            return not self._load()[0].optimizer
        except InputError:
            return False

    def _load(self) -> tuple[Checkpoint, dict[str, str]]:
        """Load the checkpoint, and the device and precision with which it was computed.

        A missing or damaged file raises an InputError.
        """
        with wrap_parse_errors(self.path, "a checkpoint"):
            content = upgrade_checkpoint(self.path, load_tensors(self.path))
            if digest := content.pop("weights_sha256", None):
                # A program that writes into the other name of the file changes these weights, too.
                check(hash_file(self._weights) == digest, self._weights, "missing or changed")
                saved = load_tensors(self._weights)
                content["weights"] = saved.get("state_dict", saved)
            hardware = content.pop("hardware")
            return Checkpoint(**content), hardware

    def _save(self, content: Mapping[str, Any]) -> None:
        with atomic_write(self.path) as temporary:
            torch.save({**VERSION_ITEM, **content}, temporary)


def _link(source: File, name: File) -> None:
    """Give a file a second name, in place of any file that has this name."""
    with atomic_write(name) as temporary:
        temporary.hardlink_to(source)


@dataclass(frozen=True)
class TrainingOptions:
    """The options of a finetuning that do not affect its result: checkpoints, logs and resources.

    Attributes:
        resume_from: The checkpoint of an earlier run to continue from. On the same CPU and with the
            same number of threads, the result is identical to that of an uninterrupted run.
        save: A function that is called with a checkpoint after each epoch. It must not hold on to
            the checkpoint's tensors, because further training changes them.
        progress: A function such as `tqdm` that wraps the loop over the optimiser steps. A tqdm bar
            also shows the loss.
        loss_csv: A CSV file to which the loss of each step is written. None writes no file.
        scratch: The folder for temporary files. None uses the system's default.
        memory_mb: The memory that the process may use when it trains on a CPU, in MB. None means no
            limit.
    """

    resume_from: Checkpoint | None = None
    save: Callable[[Checkpoint], None] = lambda _: None
    progress: Progress = iter
    loss_csv: File | None = None
    scratch: File | None = None
    memory_mb: float | None = None

    @property
    def is_finished(self) -> bool:
        """Whether the checkpoint `resume_from` was saved after the last step of the training."""
        return self.resume_from is not None and not self.resume_from.optimizer


@contextmanager
def resumable_training(file: CheckpointFile, **options: Any) -> Iterator[TrainingOptions]:
    """Set up a finetuning to save checkpoints, and to resume from an existing checkpoint.

    Run the finetuning inside this context manager. If the checkpoint is of a finished training, the
    finetuning only loads its weights. If another job is running the same finetuning, this function
    first waits for that job. If the training diverges, its unfinished checkpoint is deleted.

    Args:
        file: The checkpoint file to read and to write.
        **options: Further fields of `TrainingOptions`: `progress`, `loss_csv`, `scratch` and
            `memory_mb`.

    Yields:
        The options to pass to `finetune`.

    Raises:
        FlowposeError: The checkpoint file exists, but cannot be read.
    """
    with exclusive(file.path.with_name(f".{file.path.stem}.lock")):
        checkpoint = file.read()
        if checkpoint and checkpoint.optimizer:
            _log.warning("resuming interrupted training after step %d", len(checkpoint.losses))
        elif checkpoint:
            _log.warning("the same training was done before; reusing checkpoint %s", file.path)
        else:
            _log.info("starting a new training; its checkpoint will be %s", file.path)
            _offer_checkpoint_of_other_code(file.path)
        try:
            yield TrainingOptions(checkpoint, file.write, **options)
        except DivergenceError:
            file.discard()
            raise


def _offer_checkpoint_of_other_code(path: Path) -> None:
    """Tell the user if an identical training was already run with another version of flowpose.

    Each version of flowpose's training code has its own folder of checkpoints, and `path` is the
    checkpoint file of this version. If a sibling folder has a file of the same name, a warning is
    logged with the `cp` command for reusing it. A file's name covers the network's own code, so
    the checkpoint of another network is never offered, and has no effect if it is copied along.
    """
    others = set(path.parent.parent.glob(f"*/{path.name}")) - {path}
    if others:
        latest = max(others, key=lambda other: other.stat().st_mtime)
        # Without -n, cp would write through the hard link that a finished result shares.
        _log.warning(
            "training again, because flowpose's code has changed. To reuse the results of the "
            "earlier code instead, stop this run, and copy its checkpoints: cp -n %s/* %s",
            shlex.quote(str(latest.parent)),
            shlex.quote(str(path.parent)),
        )
