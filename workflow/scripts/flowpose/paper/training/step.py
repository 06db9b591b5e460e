"""One optimiser step of a finetuning: the loss, its gradient, and Adam's update."""

from collections.abc import Mapping
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor
from torch.amp import GradScaler
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss
from torch.optim import Adam

from flowpose.flow.networks.forward_pass import ForwardPass

LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}

Target = Float[Tensor, "1 2 H W"]
Loss = Float[Tensor, ""]


class Trainer:
    """Takes the optimiser steps of one finetuning. On a GPU, a step does not wait for its result.

    In float16, most gradients would be rounded to zero. So the loss is multiplied by a *scale*,
    which is halved whenever a gradient overflows. Such a step leaves the weights unchanged.

    Args:
        forward: The forward pass of the network, which is trained in place.
        loss_name: A key of `LOSSES`.

    Attributes:
        adam: The optimiser.
    """

    def __init__(self, forward: ForwardPass, loss_name: str) -> None:
        self._forward, self._loss = forward, LOSSES[loss_name]
        weights = list(forward.model.parameters())
        self._scaler = GradScaler(weights[0].device.type, enabled=forward.scales_loss)
        # Only the fused Adam can skip a step without waiting for the GPU's verdict on it.
        self.adam = Adam(weights, fused=forward.scales_loss or None)

    def compute_loss(self, inputs: Any, target: Target) -> Loss:
        """Compute the loss between the predicted flow and a target, both in pixels."""
        return self._loss(self._forward.predict(inputs).to(target.dtype), target)

    def step(self, inputs: Any, target: Target, learning_rate: float) -> Loss:
        """Train on the inputs from `ForwardPass.load_step`, and return the loss before the step."""
        self.adam.zero_grad()
        loss = self.compute_loss(inputs, target)
        if loss.requires_grad:
            self._scaler.scale(loss).backward()
            self._scaler.unscale_(self.adam)
            self.adam.param_groups[0]["lr"] = learning_rate
            self._scaler.step(self.adam)
            self._scaler.update()
        return loss.detach()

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
