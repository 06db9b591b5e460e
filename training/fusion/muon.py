"""The optimiser Muon (Jordan et al., 2024), for the convolutions of the fusion network.

PyTorch's own Muon accepts only matrices. It also computes in bfloat16, which almost doubles the
time of a training step on a CPU without that number format.
"""

import torch
from jaxtyping import Float
from torch import Tensor

MOMENTUM = 0.9


class Muon(torch.optim.Optimizer):
    """The optimiser Muon: gradient descent with Nesterov momentum and orthogonalised updates.

    Args:
        parameters: The weights to train. Each is treated as a matrix with a row per output channel.
        lr: The learning rate.
        weight_decay: The factor of the decoupled weight decay, as in AdamW.
    """

    def __init__(self, parameters: list[Tensor], lr: float, weight_decay: float) -> None:
        super().__init__(parameters, {"lr": lr, "weight_decay": weight_decay})

    @torch.no_grad()
    def step(self) -> None:
        """Update each layer's weights with its orthogonalised momentum and the weight decay."""
        (group,) = self.param_groups
        for weights in group["params"]:
            mean = self.state[weights].setdefault("mean", torch.zeros_like(weights))
            mean.lerp_(weights.grad, 1 - MOMENTUM)
            update = orthogonalise(weights.grad.lerp(mean, MOMENTUM).flatten(1)).view_as(weights)
            weights -= group["lr"] * (update + group["weight_decay"] * weights)


def orthogonalise(matrix: Float[Tensor, "m n"]) -> Float[Tensor, "m n"]:
    """Orthogonalise a matrix approximately, by five Newton-Schulz iterations.

    The result has the same singular vectors, and singular values near 1.
    """
    matrix = matrix / (matrix.norm() + 1e-9)
    for _ in range(5):
        gram = matrix @ matrix.T
        matrix = 3.4445 * matrix + (2.0315 * gram @ gram - 4.775 * gram) @ matrix
    return matrix
