"""The optimiser Adam, by PyTorch's functional interface.

The class `torch.optim.Adam` computes the same steps. But creating one imports `torch._dynamo`,
which takes as long as the whole finetuning of a short clip.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import torch
from torch import Tensor
from torch.optim.adam import adam

_MOMENTS = ("exp_avg", "exp_avg_sq")
_DEFAULTS: dict[str, Any] = {"beta1": 0.9, "beta2": 0.999, "eps": 1e-8, "weight_decay": 0}


class Adam:
    """Adam with PyTorch's default options.

    Args:
        parameters: The tensors to optimise, all on one device.

    Attributes:
        state: The moments and the number of steps of each parameter that has had a gradient, by the
            parameter's index.
    """

    def __init__(self, parameters: Iterable[Tensor]) -> None:
        self._parameters = list(parameters)
        self.state: dict[int, dict[str, Tensor]] = {}

    def zero_grad(self) -> None:
        """Remove the gradients of all parameters."""
        for parameter in self._parameters:
            parameter.grad = None

    @torch.no_grad()
    def step(self, learning_rate: float) -> None:
        """Update the parameters that have a gradient."""
        trained = {n: item for n, item in enumerate(self._parameters) if item.grad is not None}
        for n in trained.keys() - self.state.keys():
            moments = {name: torch.zeros_like(trained[n]) for name in _MOMENTS}
            self.state[n] = {"step": torch.tensor(0.0), **moments}
        means, squares, steps = (
            [self.state[n][key] for n in trained] for key in (*_MOMENTS, "step")
        )
        adam(
            list(trained.values()),
            [item.grad for item in trained.values() if item.grad is not None],
            means,
            squares,
            [],
            steps,
            lr=learning_rate,
            # On a CPU, the foreach version would round unlike the authors' code.
            foreach=not self._parameters[0].is_cpu,
            has_complex=any(map(torch.is_complex, trained.values())),
            amsgrad=False,
            maximize=False,
            **_DEFAULTS,
        )

    def state_dict(self) -> dict[str, Any]:
        """Return the state for a checkpoint, under the same key as `torch.optim.Adam` does."""
        return {"state": self.state}

    def load_state_dict(self, saved: Mapping[str, Any]) -> None:
        """Continue from the result of `state_dict`, which may be from another device."""
        for n, state in saved["state"].items():
            moments = {name: state[name].to(self._parameters[n]) for name in _MOMENTS}
            self.state[n] = {"step": state["step"], **moments}
