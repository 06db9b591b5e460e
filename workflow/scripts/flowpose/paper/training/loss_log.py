"""Showing the loss of a finetuning while it runs, and stopping one that cannot succeed."""

import logging
import math
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import torch
from torch import Tensor, nn

from flowpose.errors import check
from flowpose.flow.networks.weight_files import has_finite_weights
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.paper.training.checkpoints import DivergenceError, TrainingOptions

# Reading a loss waits for a GPU. So its losses are read this many at a time, and after each epoch.
_GPU_INTERVAL_STEPS = 100
# A network with a frozen backbone trains a quarter of its weights or more.
_MIN_TRAINED_FRACTION = 0.01
_REMEDY = "lower finetuning.learning_rate"

_log = logging.getLogger(__name__)


class LossLog:
    """Writes each loss to the progress bar and to a CSV file.

    Args:
        pairs: The number of the pair of each step.
        epoch_steps: The steps of a whole epoch.
        earlier_losses: The losses of the steps before a checkpoint. The file begins with them.

    Attributes:
        losses: The loss before each step. It is complete at the end of each epoch.
    """

    def __init__(
        self,
        pairs: Sequence[int],
        epoch_steps: int,
        earlier_losses: Sequence[float],
        options: TrainingOptions,
    ) -> None:
        self.losses: list[float] = []
        self._pairs, self._epoch_steps, self._options = pairs, epoch_steps, options
        self._unread: list[Tensor] = []
        self._bar: Iterable[int] = ()
        self._write("step,epoch,pair,loss\n", "w")
        self._record(earlier_losses)

    def show(self, steps: range) -> Iterator[int]:
        """Yield the steps that remain, with a progress bar."""
        self._bar = self._options.progress(steps)
        yield from self._bar

    def ends_epoch(self, step: int) -> bool:
        """Say whether a step, counted from 0, is the last one of an epoch or of the training."""
        return (step + 1) % self._epoch_steps == 0 or step + 1 == len(self._pairs)

    def add(self, loss: Tensor) -> None:
        """Add the loss of the next step, a scalar on any device.

        Raises:
            DivergenceError: A loss is not finite.
        """
        ends_epoch = self.ends_epoch(len(self.losses) + len(self._unread))
        self._unread.append(loss)
        if loss.is_cpu or ends_epoch or len(self._unread) == _GPU_INTERVAL_STEPS:
            losses, self._unread = torch.stack(self._unread).cpu().tolist(), []
            self._record(losses)

    def check_weights(self, model: nn.Module) -> None:
        """Check the result of the latest step, which no loss has seen yet.

        Raises:
            DivergenceError: A weight is not finite.
        """
        if not has_finite_weights(model):
            problem = f"weights are not finite after step {len(self.losses)}"
            raise DivergenceError(f"the training has diverged: {problem} ({_REMEDY})")

    def _record(self, losses: Sequence[float]) -> None:
        """Write losses to the file and the bar, and check them."""
        n_pairs, steps = self._epoch_steps, list(enumerate(losses, len(self.losses)))
        self.losses += losses
        self._write(
            "".join(
                f"{step + 1},{step // n_pairs + 1},{self._pairs[step]},{loss:.6g}\n"
                for step, loss in steps
            )
        )
        for step, loss in steps:
            if not math.isfinite(loss):
                problem = f"the loss of step {step + 1} is {loss}"
                raise DivergenceError(f"the training has diverged: {problem} ({_REMEDY})")
        if hasattr(self._bar, "set_postfix"):
            # The pairs differ much, so a single loss would say little.
            latest = self.losses[-n_pairs:]
            self._bar.set_postfix(loss=f"{sum(latest) / len(latest):.4g}", refresh=False)

    def _write(self, text: str, mode: str = "a") -> None:
        """Write to the CSV file, if there is one."""
        if self._options.loss_csv is not None:
            path = Path(self._options.loss_csv)
            with wrap_disk_full(path), path.open(mode) as file:
                file.write(text)


def check_gradients(model: nn.Module, adam: torch.optim.Adam) -> None:
    """Check that the training reaches a network's weights, after steps with a loss above 0.

    Raises:
        InputError: Hardly any weights have had a gradient other than 0.
    """
    n_all = sum(weights.numel() for weights in model.parameters())
    means = [state["exp_avg"] for state in adam.state.values()]
    n_trained = int(sum(mean.numel() * mean.any() for mean in means))
    share = f"{n_trained:,} of {n_all:,} parameters received a gradient"
    _log.info("flow.model: %s", share)
    remedy = (
        "look for requires_grad=False, no_grad, detach, rounding or cached weights in the network"
    )
    check(n_trained >= _MIN_TRAINED_FRACTION * n_all, "flow.model", f"only {share}", remedy)
