"""Monitor the loss and the gradients while an optical flow network is being finetuned.

`LossLog` reports the loss on the progress bar, in the log and in a CSV file, and stops a training
that has diverged. `check_gradients` stops a training whose gradients do not reach the weights.
"""

import logging
import math
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn
from torch.optim import Adam

from flowpose.doubts import report_doubt
from flowpose.errors import check
from flowpose.flow.networks.weight_files import has_finite_weights
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.paper.training.checkpoints import DivergenceError, TrainingOptions

# Reading a loss waits for a GPU. So its losses are read this many at a time, and after each epoch.
_GPU_INTERVAL_STEPS = 100
# Of the weights that are not frozen. A network may have a large part that the flow does not use.
_MIN_TRAINED_FRACTION = 0.01
# A loss that has grown by this factor is "far above" its start.
_MAX_RISE = 3
_REMEDY = "lower finetuning.learning_rate"

_log = logging.getLogger(__name__)


class LossLog:
    """A record of the training loss, which is also shown on the progress bar and written as CSV.

    Args:
        pairs: For each optimiser step of the whole training, the index of its frame pair.
        epoch_steps: The number of optimiser steps in a full epoch.
        names: The names of the loss's terms.
        options: The training options. The record and the CSV file begin with the losses of
            `resume_from`.

    Attributes:
        losses: The loss before each step so far. On a GPU, the list may lag behind by up to 100
            steps, but it is complete at the end of each epoch.
        terms: Likewise, the weighted values of each term by name. Empty if there is only one term.
    """

    def __init__(
        self,
        pairs: Sequence[int],
        epoch_steps: int,
        names: Sequence[str],
        options: TrainingOptions,
    ) -> None:
        self.losses: list[float] = []
        self.terms: dict[str, list[float]] = {name: [] for name in names if len(names) > 1}
        self._pairs, self._epoch_steps, self._options = pairs, epoch_steps, options
        self._unread: list[Tensor] = []
        self._bar: Iterable[int] = ()
        self._write(",".join(["step", "epoch", "pair", "loss", *self.terms]) + "\n", "w")
        if earlier := options.resume_from:
            self._record(earlier.losses, [earlier.terms[name] for name in self.terms])
        if options.loss_csv is not None:
            _log.info("the loss of each step is in %s", options.loss_csv)

    def show(self, steps: range) -> Iterator[int]:
        """Iterate over the remaining optimiser steps while showing a progress bar with the loss."""
        self._bar = self._options.progress(steps)
        yield from self._bar

    def ends_epoch(self, step: int) -> bool:
        """Check whether an optimiser step, counted from 0, ends an epoch or the whole training."""
        return (step + 1) % self._epoch_steps == 0 or step + 1 == len(self._pairs)

    def add(self, terms: Float[Tensor, "terms"]) -> None:
        """Record the loss of the next optimiser step.

        Losses on a GPU are collected and read in batches, because each read waits for the GPU.

        Args:
            terms: The weighted terms of the loss, on any device.

        Raises:
            DivergenceError: One of the losses read so far is not finite.
        """
        ends_epoch = self.ends_epoch(len(self.losses) + len(self._unread))
        self._unread.append(terms)
        if terms.is_cpu or ends_epoch or len(self._unread) == _GPU_INTERVAL_STEPS:
            steps, self._unread = torch.stack(self._unread).cpu(), []
            self._record(steps.sum(1).tolist(), steps.T.tolist() if self.terms else [])
        if ends_epoch:
            epoch = math.ceil(len(self.losses) / self._epoch_steps)
            first, series = (epoch - 1) * self._epoch_steps, [("loss", self.losses)]
            series += self.terms.items()
            means = ", ".join(f"{name} {np.mean(values[first:]):.4g}" for name, values in series)
            _log.info("epoch %d, up to step %d: mean %s", epoch, len(self.losses), means)

    def warn_of_rise(
        self, untrained_losses: Sequence[float], harmless_loss: float, learning_rate: float
    ) -> None:
        """Log a warning if most of the last steps have a far higher loss than before the training.

        Args:
            untrained_losses: The untrained network's loss on the frame pair of each of these steps.
            harmless_loss: A loss that is too small for a warning, however much it has risen.
            learning_rate: The training's highest learning rate, for the message.
        """
        before, after = np.array(untrained_losses), np.array(self.losses[-len(untrained_losses) :])
        if np.mean(after > np.maximum(_MAX_RISE * before, harmless_loss)) >= 0.5:
            report_doubt(
                "loss",
                "the finetuning has raised the loss from %.3g to %.3g on the same frame pairs, so "
                "the flow is probably worse than before; the learning rate %g may be too high (%s)",
                before.mean(),
                after.mean(),
                learning_rate,
                _REMEDY,
            )

    def check_weights(self, model: nn.Module) -> None:
        """Check that a network's weights are still finite after the latest optimiser step.

        The loss cannot reveal this, because it was computed before the step.

        Raises:
            DivergenceError: A weight is NaN or infinite.
        """
        if not has_finite_weights(model):
            problem = f"weights are not finite after step {len(self.losses)}"
            raise DivergenceError(f"the training has diverged: {problem} ({_REMEDY})")

    def _record(self, losses: Sequence[float], terms: Sequence[Sequence[float]]) -> None:
        """Append losses and their terms to the record and the CSV file, and update the bar.

        The bar shows the mean loss over the last epoch's worth of steps. A loss that is not finite
        raises a DivergenceError.
        """
        n_pairs, steps = self._epoch_steps, list(enumerate(losses, len(self.losses)))
        self.losses += losses
        for recorded, values in zip(self.terms.values(), terms, strict=True):
            recorded += values
        self._write("".join(self._format_line(step) for step, _ in steps))
        for step, loss in steps:
            if not math.isfinite(loss):
                problem = f"the loss of step {step + 1} is {loss}"
                raise DivergenceError(f"the training has diverged: {problem} ({_REMEDY})")
        if hasattr(self._bar, "set_postfix"):
            # The loss varies a lot between frame pairs, so the bar shows its mean over an epoch.
            latest = self.losses[-n_pairs:]
            self._bar.set_postfix(loss=f"{sum(latest) / len(latest):.4g}", refresh=False)

    def _format_line(self, step: int) -> str:
        """Write a recorded step as a line of the CSV file."""
        values = ",".join(f"{each[step]:.6g}" for each in (self.losses, *self.terms.values()))
        return f"{step + 1},{step // self._epoch_steps + 1},{self._pairs[step]},{values}\n"

    def _write(self, text: str, mode: str = "a") -> None:
        """Write text to the CSV file of the losses, if the training options name one."""
        if self._options.loss_csv is not None:
            path = Path(self._options.loss_csv)
            with wrap_disk_full(path), path.open(mode) as file:
                file.write(text)


def check_gradients(model: nn.Module, adam: Adam) -> None:
    """Check that at least 1 % of a network's unfrozen weights have received a gradient.

    This catches a user's network that is accidentally detached. Call the function after some
    optimiser steps with a loss above 0.

    Args:
        model: The network that is being trained.
        adam: The optimiser. A parameter tensor counts as trained if its running mean of the
            gradients is not all zeros.

    Raises:
        InputError: Fewer than 1 % of these weights are trained.
    """
    n_all = sum(weights.numel() for weights in model.parameters() if weights.requires_grad)
    means = [state["exp_avg"] for state in adam.state.values()]
    n_trained = int(sum(mean.numel() * mean.any() for mean in means))
    share = f"{n_trained:,} of {n_all:,} parameters received a gradient"
    _log.info("flow.model: %s", share)
    remedy = "look for no_grad, detach, rounding or cached weights in the network"
    check(n_trained >= _MIN_TRAINED_FRACTION * n_all, "flow.model", f"only {share}", remedy)
