"""One optimiser step of a finetuning: the loss, its gradient, and Adam's update."""

from collections.abc import Mapping
from typing import Any

from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss
from torch.optim import Adam

from flowpose.flow.networks.forward_pass import ForwardPass

LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}

Target = Float[Tensor, "1 2 H W"]
Loss = Float[Tensor, ""]


class Trainer:
    """Takes the optimiser steps of one finetuning. On a GPU, a step does not wait for its result.

    Args:
        forward: The forward pass of the network, which is trained in place.
        loss_name: A key of `LOSSES`.

    Attributes:
        adam: The optimiser.
    """

    def __init__(self, forward: ForwardPass, loss_name: str) -> None:
        self._forward, self._loss = forward, LOSSES[loss_name]
        self.adam = Adam(forward.model.parameters())

    def compute_loss(self, inputs: Any, target: Target) -> Loss:
        """Compute the loss between the predicted flow and a target, both in pixels."""
        return self._loss(self._forward.predict(inputs).to(target.dtype), target)

    def step(self, inputs: Any, target: Target, learning_rate: float) -> Loss:
        """Train on the inputs from `ForwardPass.load_step`, and return the loss before the step."""
        self.adam.zero_grad()
        loss = self.compute_loss(inputs, target)
        if loss.requires_grad:
            loss.backward()
        self.adam.param_groups[0]["lr"] = learning_rate
        self.adam.step()
        return loss.detach()

    def state_dict(self) -> dict[str, Any]:
        """Return Adam's moments for a checkpoint. Its options belong to the code."""
        return {"state": self.adam.state_dict()["state"]}

    def load_state_dict(self, saved: Mapping[str, Any]) -> None:
        """Continue from the result of `state_dict`, which may be from another device."""
        self.adam.load_state_dict(self.adam.state_dict() | {"state": saved["state"]})
