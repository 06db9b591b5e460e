"""The optimiser Muon (Jordan et al., 2024), for the weights of convolutions.

PyTorch's own takes only matrices. It also computes in bfloat16, which almost doubles the time of
a step on a CPU without that type.
"""

import torch
from jaxtyping import Float
from torch import Tensor

MOMENTUM = 0.9


class Muon(torch.optim.Optimizer):
    """Gradient descent with Nesterov's momentum, in which each layer's update is orthogonalised."""

    def __init__(self, parameters: list[Tensor], lr: float, weight_decay: float) -> None:
        super().__init__(parameters, {"lr": lr, "weight_decay": weight_decay})

    @torch.no_grad()
    def step(self) -> None:
        """Update the weights from their gradients."""
        (group,) = self.param_groups
        for weights in group["params"]:
            mean = self.state[weights].setdefault("mean", torch.zeros_like(weights))
            mean.lerp_(weights.grad, 1 - MOMENTUM)
            update = orthogonalise(weights.grad.lerp(mean, MOMENTUM).flatten(1)).view_as(weights)
            weights -= group["lr"] * (update + group["weight_decay"] * weights)


def orthogonalise(matrix: Float[Tensor, "m n"]) -> Float[Tensor, "m n"]:
    """Bring the singular values of a matrix near 1, by five Newton-Schulz iterations."""
    matrix = matrix / (matrix.norm() + 1e-9)
    for _ in range(5):
        gram = matrix @ matrix.T
        matrix = 3.4445 * matrix + (2.0315 * gram @ gram - 4.775 * gram) @ matrix
    return matrix
