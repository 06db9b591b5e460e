"""One optimiser step of a finetuning: the loss, its gradient, and Adam's update."""

from collections.abc import Mapping
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor
from torch.amp import GradScaler
from torch.optim import Adam

from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.paper.training.objective import Example, Objective


class Trainer:
    """Takes the optimiser steps of one finetuning. On a GPU, a step does not wait for its result.

    In float16, most gradients would be rounded to zero. So the loss is multiplied by a *scale*,
    which is halved whenever a gradient overflows. Such a step leaves the weights unchanged.

    Args:
        forward: The forward pass of the network, which is trained in place.
        objective: The terms of the loss.

    Attributes:
        adam: The optimiser.
    """

    def __init__(self, forward: ForwardPass, objective: Objective) -> None:
        self._forward, self._objective = forward, objective
        weights = list(forward.model.parameters())
        self._scaler = GradScaler(weights[0].device.type, enabled=forward.scales_loss)
        # Only the fused Adam can skip a step without waiting for the GPU's verdict on it.
        self.adam = Adam(weights, fused=forward.scales_loss or None)

    def compute_terms(self, example: Example) -> Float[Tensor, "terms"]:
        """Predict the flow of an example, and compute the weighted terms of its loss."""
        return self._objective.compute(self._forward.predict(example.inputs), example)

    def step(self, example: Example, learning_rate: float) -> Float[Tensor, "terms"]:
        """Train on an example, and return the weighted terms of the loss before the step."""
        self.adam.zero_grad()
        loss = (terms := self.compute_terms(example)).sum()
        if loss.requires_grad:
            self._scaler.scale(loss).backward()
            self._scaler.unscale_(self.adam)
            self.adam.param_groups[0]["lr"] = learning_rate
            self._scaler.step(self.adam)
            self._scaler.update()
        return terms.detach()

    def has_only_overflowed(self) -> bool:
        """Tell whether there were steps, and all of them were skipped. This waits for a GPU."""
        counts = [state["step"] for state in self.adam.state.values()]
        return bool(counts) and not any(counts)

    def state_dict(self) -> dict[str, Any]:
        """Return Adam's moments and any scale of the loss. Adam's options belong to the code."""
        return {"state": self.adam.state_dict()["state"], "scaler": self._scaler.state_dict()}

    def load_state_dict(self, saved: Mapping[str, Any]) -> None:
        """Continue from the result of `state_dict`, which may be from another device."""
        self.adam.load_state_dict(self.adam.state_dict() | {"state": saved["state"]})
        # The fused Adam needs the moments in the memory layout of their weights.
        for weights, state in self.adam.state.items():
            for moment in "exp_avg", "exp_avg_sq":
                state[moment] = torch.empty_like(weights).copy_(state[moment])
        # A training that began on a CPU has no scale yet, because float16 means float32 there.
        if saved["scaler"]:
            self._scaler.load_state_dict(saved["scaler"])
