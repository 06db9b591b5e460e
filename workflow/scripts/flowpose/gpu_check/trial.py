"""One step of the exact finetuning, repeated on one pair of frames to measure it."""

import time
from collections.abc import Callable
from statistics import median
from typing import NamedTuple

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor

from flowpose.arrays import Flow
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.tensors import as_array
from flowpose.paper.training.objective import Example, Objective
from flowpose.paper.training.step import Trainer
from flowpose.settings import FinetuningSettings

# The test set of Human3.6M has about so many pairs of frames of this shape.
N_PAIRS, SHAPE_PX = 27_100, (1002, 1000)
# Two cycles have 8 epochs each. Each pair gets an initial flow, and two more in each cycle.
N_STEPS, N_FLOWS = 16 * N_PAIRS, 5 * N_PAIRS

# The target differs from the network's flow by this motion, in a bar that stands for a limb.
_LIMB_MOTION_PX = 1.5
# So many overflows take the scale of the loss from its start to 1.
_MAX_OVERFLOWS = 16
_N_ROUNDS, _CALLS_PER_ROUND = 3, 5


class Errors(NamedTuple):
    """The mean distance between two flows in pixels, and the relative error of a gradient."""

    flow_px: float
    gradient: float


class Outcome(NamedTuple):
    """A network's flow in pixels, and the gradient of all its weights as one vector."""

    flow: Flow
    gradient: Float[np.ndarray, "n"]

    def compare(self, reference: "Outcome") -> Errors:
        """Measure how far this outcome is from a more precise one."""
        distance_px = np.linalg.norm(self.flow - reference.flow, axis=-1).mean()
        error = np.linalg.norm(self.gradient - reference.gradient)
        return Errors(float(distance_px), float(error / np.linalg.norm(reference.gradient)))


class Trial:
    """Runs the training's own code on the first pair of frames, with a learning rate of 0.

    Args:
        forward: The forward pass of a network, with BatchNorm in the mode to train in.
    """

    def __init__(self, forward: ForwardPass) -> None:
        self.forward, self._inputs = forward, forward.load(0)
        self._trainer = Trainer(forward, Objective(FinetuningSettings(mode="exact")))
        self._target = self.estimate_flow().double()
        height, width = self._target.shape[2:]
        rows, columns = slice(height // 3, 2 * height // 3), slice(width // 2, 17 * width // 30)
        self._target[..., rows, columns] += _LIMB_MOTION_PX

    @torch.no_grad()
    def estimate_flow(self) -> Float[Tensor, "1 2 H W"]:
        """Estimate the pair's flow in pixels."""
        return self.forward.predict(self._inputs)

    def take_step(self) -> None:
        """Compute the gradient, and let Adam update its moments."""
        self._trainer.step(Example(self._inputs, self._target), learning_rate=0)

    def compute_outcome(self) -> Outcome:
        """Return the flow, and the gradient of the first step that float16 does not skip."""
        for _ in range(1 + _MAX_OVERFLOWS):
            self.take_step()
            if not self._trainer.has_only_overflowed():
                break
        weights = self.forward.model.parameters()
        gradients = [each.grad for each in weights if each.grad is not None]
        gradient = torch.cat([each.flatten() for each in gradients]).double().cpu().numpy()
        return Outcome(as_array(self.estimate_flow()), gradient)


def measure_seconds(function: Callable[[], object]) -> float:
    """Measure the median time of a call that works on the current GPU, after a first call."""
    function()
    times = []
    for _ in range(_N_ROUNDS):
        torch.cuda.synchronize()
        start = time.perf_counter()
        for _ in range(_CALLS_PER_ROUND):
            function()
        torch.cuda.synchronize()
        times.append((time.perf_counter() - start) / _CALLS_PER_ROUND)
    return median(times)


def estimate_hours(step_s: float, flow_s: float) -> float:
    """Add up the bare steps and flows of the paper's experiment, given the time of one of each."""
    return (N_STEPS * step_s + N_FLOWS * flow_s) / 3600
