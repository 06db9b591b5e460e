"""The optimiser SOAP (Vyas et al., 2024), with which `train_lifter` trains the lifting network.

The inputs of a layer are strongly correlated, because a keypoint is nearly the same 0.1 s later.
Adam scales each weight separately, so it learns only slowly from the small differences between such
inputs. SOAP runs Adam in the eigenbasis of the gradient's covariances, where these differences
count as much as the inputs themselves.
"""

from collections.abc import Iterable

import torch
from torch import Tensor

# The decay rates of the running means of the gradient, of its square and of its covariances.
_MOMENTUM, _SQUARE_DECAY, _COVARIANCE_DECAY = 0.9, 0.98, 0.95
# The covariances and their eigenvectors are expensive and change slowly, so most steps skip them.
_STEPS_PER_COVARIANCE, _STEPS_PER_BASIS = 4, 40


class Soap(torch.optim.Optimizer):
    """The optimiser SOAP: Adam in the eigenbasis of each gradient's row and column covariances.

    Args:
        parameters: The weight matrices and bias vectors to train, on the CPU. Vectors get plain
            Adam.
        lr: The learning rate.
    """

    def __init__(self, parameters: Iterable[Tensor], lr: float) -> None:
        super().__init__(parameters, {"lr": lr})
        self._n_steps = 0

    @torch.no_grad()
    def step(self) -> None:
        """Update the weights from their gradients, and periodically recompute the eigenbases."""
        (group,) = self.param_groups
        step = self._n_steps = self._n_steps + 1
        # Adam's correction for running means that start at 0.
        lr = group["lr"] * (1 - _SQUARE_DECAY**step) ** 0.5 / (1 - _MOMENTUM**step)
        for weights in group["params"]:
            gradient, state = torch.atleast_2d(weights.grad), self.state[weights]
            if not state:
                state["mean"], state["square"] = torch.zeros(2, *gradient.shape)
                state["covariances"] = [torch.zeros(n, n) for n in gradient.shape]
                state["bases"] = [torch.eye(n) for n in gradient.shape]
            left, right = state["bases"]
            rotated = left.T @ gradient @ right
            state["mean"].lerp_(rotated, 1 - _MOMENTUM)
            state["square"].lerp_(rotated.square(), 1 - _SQUARE_DECAY)
            update = left @ (state["mean"] / (state["square"].sqrt() + 1e-8)) @ right.T
            weights.sub_(update.view_as(weights), alpha=lr)

            if step % _STEPS_PER_COVARIANCE == 0:
                for covariance, g in zip(state["covariances"], (gradient, gradient.T), strict=True):
                    covariance.addmm_(g, g.T, beta=_COVARIANCE_DECAY)
            # A bias has few numbers, and stays in its own axes.
            if step % _STEPS_PER_BASIS == 0 and weights.ndim == 2:
                state["bases"] = [torch.linalg.eigh(c).eigenvectors for c in state["covariances"]]
                to_left, to_right = state["bases"][0].T @ left, right.T @ state["bases"][1]
                state["mean"] = to_left @ state["mean"] @ to_right
                state["square"] = to_left.square() @ state["square"] @ to_right.square()
