"""The loop that finetunes a flow network, and the plan of its optimiser steps.

`plan_steps` chooses the frame pair and the learning rate of each step, and `train` takes the steps.
Changing the code of this module makes the workflow repeat all finetunings.
"""

import gc
import logging
import math
from copy import deepcopy
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np
import torch

from flowpose._utils.seeding import seeded
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flows, Losses
from flowpose.errors import check, describe_full_gpu
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.tensors import preserve_buffers
from flowpose.paper.training.checkpoints import Checkpoint, TrainingOptions
from flowpose.paper.training.loss_log import LossLog, check_gradients
from flowpose.paper.training.objective import Example, Objective
from flowpose.paper.training.schedule import count_steps
from flowpose.paper.training.step import Trainer
from flowpose.settings import FinetuningSettings

# In the fast mode, the learning rate rises during this fraction of the steps.
_WARM_UP_FRACTION = 0.1
# The authors' learning rate, which is the default in the exact mode.
_EXACT_LEARNING_RATE = 1e-5
# The loss of this many last steps is compared with the untrained network's on the same frame pairs.
_N_COMPARED_STEPS = 3
# A loss that starts near 0 may multiply without harm, up to the loss of this error in every pixel.
_HARMLESS_ERROR_PX = 0.25

_log = logging.getLogger(__name__)


class StepPlan(NamedTuple):
    """The frame pair and the learning rate of every optimiser step of a finetuning.

    Attributes:
        n_pairs: The number of pairs of frames to train on. A full epoch takes one step for each.
        order: For each step, the index of the frame pair that it trains on.
        learning_rates: For each step, Adam's learning rate.
    """

    n_pairs: int
    order: list[int]
    learning_rates: list[float]


def train(
    forward: ForwardPass,
    plan: StepPlan,
    targets: Flows,
    objective: Objective,
    options: TrainingOptions,
    seed: int = 0,
) -> Losses:
    """Train a flow network with Adam to predict target flows, one frame pair per step.

    A checkpoint is passed to `options.save` after each epoch. If the GPU runs out of memory, the
    current epoch is repeated with gradient checkpointing, which gives the same weights. A warning
    is logged if the loss ends far above that of the untrained network.

    Args:
        forward: An object that holds the network and the video's frames, and runs the forward pass
            on a frame pair. The network is trained in place, and is left in evaluation mode.
        plan: The frame pair and the learning rate of each optimiser step.
        targets: The target flow of each frame pair in pixels, each of shape (H, W, 2).
        objective: The terms of the loss.
        options: The checkpoint to resume from, and how to save checkpoints and report progress.
        seed: The seed of any random numbers that the network or a term draws in a step.

    Returns:
        The loss before each step, shape (epochs, pairs), indexed by epoch and frame pair. If the
        training stops in the middle of an epoch, the remaining pairs of that epoch are NaN.

    Raises:
        FlowposeError: Fewer than 1 % of the unfrozen weights get a gradient, a user's term is
            wrong, a loss or a weight is not finite, or the disk is full.
    """
    take_steps = partial(_take_steps, forward, plan, targets, objective, seed)
    if forward.recompute is not False:
        return take_steps(options)
    # A failed step has changed BatchNorm's statistics, and Adam works on the tensors of a restored
    # checkpoint. So the state to return to must be a copy.
    latest = deepcopy(options.resume_from or Checkpoint(forward.model.state_dict(), []))

    def save_and_keep(checkpoint: Checkpoint) -> None:
        nonlocal latest
        options.save(checkpoint)
        latest = deepcopy(checkpoint)

    try:
        return take_steps(replace(options, save=save_and_keep))
    except RuntimeError as error:
        if not describe_full_gpu(error):
            raise
    message = "out of GPU memory; continuing after step %d with gradient checkpointing"
    _log.warning(message, len(latest.losses))
    # The activations of the failed step may hang in a reference cycle with its traceback.
    gc.collect()
    forward.recompute = True
    return take_steps(replace(options, resume_from=latest))


def _take_steps(
    forward: ForwardPass,
    plan: StepPlan,
    targets: Flows,
    objective: Objective,
    seed: int,
    options: TrainingOptions,
) -> Losses:
    """Run the training loop of `train`, from the checkpoint in `options` if there is one."""
    model, checkpoint = forward.model, options.resume_from
    device = next(model.parameters()).device
    n_pairs, order, learning_rates = plan
    earlier_losses = checkpoint.losses if checkpoint else []
    steps = range(len(earlier_losses), len(order))
    log = LossLog(order, n_pairs, list(objective.weights), options)
    trainer = Trainer(forward, objective)

    def load_example(step: int) -> Example:
        return objective.load(forward, order[step], targets[order[step]])

    untrained_losses: list[float] = []
    if checkpoint:
        checkpoint.restore(model, trainer)
        untrained_losses = checkpoint.untrained_losses
    if steps and not earlier_losses:
        # The first steps cannot serve as the start: they see other pairs, or a changed network.
        with torch.no_grad(), preserve_buffers(model), seeded(seed, device):
            compared = map(load_example, steps[-_N_COMPARED_STEPS:])
            before = [trainer.compute_terms(example).sum() for example in compared]
        untrained_losses = torch.stack(before).cpu().tolist()

    # A GPU may finish a step faster than a single thread can load the next example.
    threads = 1 if device.type == "cpu" else torch.get_num_threads()
    examples = prefetch_map(load_example, steps, threads=threads)
    for step, example in zip(log.show(steps), examples, strict=True):
        with seeded(seed, device, step):
            log.add(trainer.step(example, learning_rates[step]))
        if log.ends_epoch(step):
            log.check_weights(model)
            if trainer.has_only_overflowed():
                problem = f"the gradient has overflowed in all {step + 1} steps in float16"
                check(step != steps[-1], "flow.precision", problem, "train longer, or use tf32")
            elif step < n_pairs and any(log.losses):
                check_gradients(model, trainer.adam)
                objective.check_gradients()
            # After the last step, only the weights are needed.
            optimizer = trainer.state_dict() if step != steps[-1] else {}
            weights = model.state_dict()
            options.save(Checkpoint(weights, log.losses, optimizer, untrained_losses, log.terms))
    if untrained_losses:
        harmless_loss = objective.loss(torch.tensor(_HARMLESS_ERROR_PX), torch.tensor(0.0))
        log.warn_of_rise(untrained_losses, float(harmless_loss), max(learning_rates))
    model.eval()
    losses = np.full((math.ceil(len(order) / n_pairs), len(targets)), np.nan)
    losses[np.arange(len(order)) // n_pairs, order] = log.losses
    return losses


def plan_steps(n_pairs: int, settings: FinetuningSettings, fast_learning_rate: float) -> StepPlan:
    """Choose the frame pair and the learning rate for each step of finetuning a flow network.

    With `settings.mode` "exact", the pairs are taken in order, at a constant learning rate.

    With "fast", the pairs are shuffled by `settings.seed`, so that even a few steps sample the
    whole video. The learning rate rises linearly in the first tenth of the steps, and then falls
    linearly toward zero.

    Args:
        n_pairs: The number of pairs of consecutive frames in the video.
        settings: The mode, the number of epochs, the step limit, the learning rate and the seed.
        fast_learning_rate: The peak learning rate in the mode "fast". It is used only if
            `settings.learning_rate` is not set.

    Returns:
        The plan for `train`.
    """
    n_steps = count_steps(settings, n_pairs)
    if settings.mode == "exact":
        rate = settings.learning_rate or _EXACT_LEARNING_RATE
        return StepPlan(n_pairs, [step % n_pairs for step in range(n_steps)], [rate] * n_steps)
    generator, order = np.random.default_rng(settings.seed), list[int]()
    while len(order) < n_steps:
        order += generator.permutation(n_pairs).tolist()
    peak = math.ceil(_WARM_UP_FRACTION * n_steps)
    factors = np.interp(np.arange(1, n_steps + 1), [0, peak, n_steps + 1], [0, 1, 0])
    rate = settings.learning_rate or fast_learning_rate
    return StepPlan(n_pairs, order[:n_steps], (rate * factors).tolist())
