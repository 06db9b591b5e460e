"""The loss and the training loop of every finetuning. An edit here repeats all finetunings."""

from collections.abc import Callable, Iterator, Sequence

import numpy as np
import torch
from torch import Tensor
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow, Losses
from flowpose.flow.checkpoints import Checkpoint, TrainingOptions
from flowpose.flow.disk_cache import DiskCache
from flowpose.flow.forward_pass import ForwardPass
from flowpose.flow.loss_log import LossLog, check_gradients, check_trainable
from flowpose.flow.tensors import upload
from flowpose.settings import FinetuningSettings

_LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}


def train(
    forward: ForwardPass,
    pairs: Sequence[int],
    make_target: Callable[[int], Flow],
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Losses:
    """Train a network with Adam. Each epoch takes one step for each pair, in order.

    Args:
        forward: The network, which is changed in place and ends in evaluation mode.
        pairs: The numbers of the pairs of frames to train on.
        make_target: Takes the number of a pair, and returns the flow to learn, px.

    Returns:
        The loss before each step, by epoch and pair.

    Raises:
        FlowposeError: Hardly any weights get a gradient, a loss or a weight is not finite, or the
            disk is full.
    """
    check_trainable(forward.model)
    with DiskCache(options.output) as cache:
        if not options.is_finished:
            forward.prepare(_show(pairs, options), cache)

        model, checkpoint = forward.model, options.resume_from
        device = next(model.parameters()).device
        earlier_losses = checkpoint.losses if checkpoint else []
        steps = range(len(earlier_losses), settings.epochs * len(pairs))
        log = LossLog(pairs, earlier_losses, options)
        # The fused version rounds differently from the authors' code.
        adam = torch.optim.Adam(model.parameters(), settings.learning_rate, fused=False)

        def load_example(step: int) -> tuple[int, tuple[Tensor, ...], Tensor]:
            t = pairs[step % len(pairs)]
            target = make_target(t).astype(forward.dtype, copy=False)
            return t, forward.load(t), upload(target, device).permute(2, 0, 1)[None]

        if checkpoint:
            checkpoint.restore(model, adam)

        examples = prefetch_map(load_example, steps, threads=1)
        for step, (t, inputs, target) in zip(log.show(steps), examples, strict=True):
            adam.zero_grad()
            loss = _LOSSES[settings.loss](forward.predict(t, inputs).to(target.dtype), target)
            if loss.requires_grad:
                loss.backward()
            adam.step()
            log.add(loss.detach())
            if (step + 1) % len(pairs) == 0:
                log.check_weights(model)
                if step < len(pairs) and any(log.losses):
                    check_gradients(model, adam)
                # After the last step, only the weights are needed.
                optimizer = adam.state_dict() if step != steps[-1] else {}
                options.save(Checkpoint(model.state_dict(), log.losses, optimizer))
    model.eval()
    return np.reshape(log.losses, (settings.epochs, len(pairs)))


def _show(pairs: Sequence[int], options: TrainingOptions) -> Iterator[int]:
    """Yield the pairs. Their progress bar appears only if somebody asks for them."""
    yield from options.progress(pairs)
