"""The loss and the training loop of every finetuning. An edit here repeats all finetunings."""

import math
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flows, Losses
from flowpose.errors import check
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.tensors import upload
from flowpose.paper.training.checkpoints import Checkpoint, TrainingOptions
from flowpose.paper.training.loss_log import LossLog, check_gradients
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings

_LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}
# In the fast mode, the learning rate rises during this fraction of the steps.
_WARM_UP_FRACTION = 0.1
# The authors' learning rate, which is the default in the exact mode.
_EXACT_LEARNING_RATE = 1e-5


class StepPlan(NamedTuple):
    """The steps of a finetuning.

    Attributes:
        n_pairs: The number of pairs of frames. A whole epoch takes one step for each.
        order: The pair of each step.
        learning_rates: Adam's rate in each step.
    """

    n_pairs: int
    order: list[int]
    learning_rates: list[float]


def train(
    forward: ForwardPass,
    plan: StepPlan,
    targets: Flows,
    loss_name: str,
    options: TrainingOptions,
) -> Losses:
    """Train a network with Adam.

    Args:
        forward: The network, which is changed in place and ends in evaluation mode.
        targets: The flow to learn for each pair, px.
        loss_name: "smooth_l1", "l1" or "l2".

    Returns:
        The loss before each step, by epoch and pair. It is NaN for the steps beyond the limit.

    Raises:
        FlowposeError: Hardly any weights get a gradient, a loss or a weight is not finite, or the
            disk is full.
    """
    model, checkpoint = forward.model, options.resume_from
    check(list(model.parameters()), "flow.model", "it has no parameters, so it cannot be finetuned")
    device = next(model.parameters()).device
    on_cpu = device.type == "cpu"
    n_pairs, order, learning_rates = plan
    earlier_losses = checkpoint.losses if checkpoint else []
    steps = range(len(earlier_losses), len(order))
    log = LossLog(order, n_pairs, earlier_losses, options)
    # On a CPU, the other versions of Adam would round differently from the authors' code.
    adam = torch.optim.Adam(model.parameters(), foreach=not on_cpu, fused=False)

    def load_example(step: int) -> tuple[Any, Tensor]:
        t = order[step]
        target = targets[t].astype(forward.dtype, copy=False)
        inputs, part = forward.load_step(t, target)
        return inputs, upload(part, device).permute(2, 0, 1)[None]

    if checkpoint:
        checkpoint.restore(model, adam)

    # A GPU may take a step faster than one thread loads it.
    examples = prefetch_map(load_example, steps, threads=1 if on_cpu else torch.get_num_threads())
    for step, (inputs, target) in zip(log.show(steps), examples, strict=True):
        adam.param_groups[0]["lr"] = learning_rates[step]
        adam.zero_grad()
        loss = _LOSSES[loss_name](forward.predict(inputs).to(target.dtype), target)
        if loss.requires_grad:
            loss.backward()
        adam.step()
        log.add(loss.detach())
        if log.ends_epoch(step):
            log.check_weights(model)
            if step < n_pairs and any(log.losses):
                check_gradients(model, adam)
            # After the last step, only the weights are needed.
            optimizer = adam.state_dict() if step != steps[-1] else {}
            options.save(Checkpoint(model.state_dict(), log.losses, optimizer))
    model.eval()
    losses = np.full((math.ceil(len(order) / n_pairs), n_pairs), np.nan)
    losses[np.arange(len(order)) // n_pairs, order] = log.losses
    return losses


def plan_steps(n_pairs: int, settings: FinetuningSettings, fast_learning_rate: float) -> StepPlan:
    """Choose the pair and the learning rate of each step.

    The exact mode takes the pairs in order, with a constant rate. The fast mode shuffles them, so
    that its few steps come from all of a long video. Its rate rises, and then falls toward zero.

    Args:
        fast_learning_rate: The network's own rate, which is the default in the fast mode.
    """
    n_steps = count_steps(settings, n_pairs)
    if settings.mode == "exact":
        rate = settings.learning_rate or _EXACT_LEARNING_RATE
        return StepPlan(n_pairs, [step % n_pairs for step in range(n_steps)], [rate] * n_steps)
    generator, order = np.random.default_rng(0), list[int]()
    while len(order) < n_steps:
        order += generator.permutation(n_pairs).tolist()
    peak = math.ceil(_WARM_UP_FRACTION * n_steps)
    factors = np.interp(np.arange(1, n_steps + 1), [0, peak, n_steps + 1], [0, 1, 0])
    rate = settings.learning_rate or fast_learning_rate
    return StepPlan(n_pairs, order[:n_steps], (rate * factors).tolist())
