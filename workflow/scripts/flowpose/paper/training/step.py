"""One optimiser step of a finetuning: the loss, its gradient, and Adam's update."""

from collections.abc import Mapping
from functools import partial
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor
from torch.amp import GradScaler
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss
from torch.optim import Adam

from flowpose.flow.networks.forward_pass import ForwardPass

LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}
_INITIAL_SCALE = 2.0**16

Target = Float[Tensor, "1 2 H W"]
Loss = Float[Tensor, ""]


class Trainer:
    """Takes the optimiser steps of one finetuning. On a GPU, a step does not wait for its result.

    In float16, most gradients would be rounded to zero. So the loss is multiplied by a *scale*,
    which falls whenever a gradient overflows. Such a step leaves the weights unchanged.

    Args:
        forward: The forward pass of the network, which is trained in place.
        loss_name: A key of `LOSSES`.
        n_steps: The number of steps to come, which tells how much preparation they repay.

    Attributes:
        adam: The optimiser.
        scaler: Holds the scale of the loss. It does nothing in any other precision than float16.
    """

    def __init__(self, forward: ForwardPass, loss_name: str, n_steps: int) -> None:
        weights = list(forward.model.parameters())
        is_fused = all(each.is_cuda and each.is_floating_point() for each in weights)
        self.adam = Adam(weights, fused=is_fused or None)
        is_scaled = forward.is_float16 and any(each.requires_grad for each in weights)
        self.scaler = GradScaler(weights[0].device.type, _INITIAL_SCALE, enabled=is_scaled)
        backpropagate = partial(_backpropagate, forward, loss_name, self.scaler)
        self._backpropagate = forward.accelerate(backpropagate, n_steps, trains=True)

    def step(self, inputs: Any, target: Target, learning_rate: float) -> Loss:
        """Train on the inputs from `ForwardPass.load_step`, and return the loss before the step."""
        loss = self._backpropagate(inputs, target)
        self.adam.param_groups[0]["lr"] = learning_rate
        self.scaler.step(self.adam)
        self.scaler.update()
        return loss

    def has_overflowed(self) -> bool:
        """Tell whether the scale has had to fall, so that perhaps no step has had an effect yet."""
        return self.scaler.is_enabled() and self.scaler.get_scale() < _INITIAL_SCALE

    def state_dict(self) -> dict[str, Any]:
        """Return Adam's moments, and the scale of the loss if there is one, for a checkpoint."""
        return {"state": self.adam.state_dict()["state"], "scaler": self.scaler.state_dict()}

    def load_state_dict(self, saved: Mapping[str, Any]) -> None:
        """Continue from the result of `state_dict`, which may be from another device."""
        self.adam.load_state_dict(self.adam.state_dict() | {"state": saved["state"]})
        # The fused Adam needs the moments in the memory layout of their weights.
        for weights, state in self.adam.state.items():
            for moment in "exp_avg", "exp_avg_sq":
                state[moment] = torch.empty_like(weights).copy_(state[moment])
        # On a CPU, the setting float16 means float32, which has no scale.
        if saved["scaler"]:
            self.scaler.load_state_dict(saved["scaler"])


def compute_loss(forward: ForwardPass, loss_name: str, inputs: Any, target: Target) -> Loss:
    """Compute the loss between the flow that a network predicts and a target, both in pixels."""
    return LOSSES[loss_name](forward.predict(inputs).to(target.dtype), target)


def _backpropagate(
    forward: ForwardPass, loss_name: str, scaler: GradScaler, inputs: Any, target: Target
) -> Loss:
    """Replace the gradients of the network's weights by those of the scaled loss."""
    forward.model.zero_grad()
    loss = compute_loss(forward, loss_name, inputs, target)
    if loss.requires_grad:
        scaler.scale(loss).backward()
    return loss.detach()
