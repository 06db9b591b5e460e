"""Importing a user's network, and checking what it returns (docs/own-network.md)."""

from typing import Any

import numpy as np
from torch import Tensor, nn

from flowpose._utils.user_code import explain_errors, load_function
from flowpose.arrays import Flow
from flowpose.errors import check


def build_module(name: str) -> nn.Module:
    """Call the function that a `flow.model` such as `my_network.py:build` stands for.

    Call it within `allow_imports`.

    Raises:
        InputError: There is no such function, or it fails or returns no module.
    """
    where = f"flow.model: {name}"
    with explain_errors(where):
        model = load_function(name, where)()
    problem = f"expected it to return a torch.nn.Module, found {type(model).__name__}"
    check(isinstance(model, nn.Module), where, problem)
    return model


def check_iterations(name: str, iterations: int | None, takes_iterations: bool) -> None:
    """Raise an InputError if `flow.iterations` is set for a network that has no such number."""
    problem = f"no effect, as {name} has no number of iterations"
    check(iterations is None or takes_iterations, "flow.iterations", problem, "remove it")


def check_shape(name: str, flow: Any, expected: tuple[int, ...]) -> None:
    """Raise an InputError unless a network has returned a tensor of this shape."""
    found = tuple(flow.shape) if isinstance(flow, Tensor) else type(flow).__name__
    problem = f"expected a flow of shape {expected}, found {found}"
    remedy = "return a tensor with x and y in px, at the size of the images"
    check(found == expected, f"flow.model: {name}", problem, remedy)


def check_finite(name: str, flow: Flow) -> Flow:
    """Return a network's flow, or raise an InputError if it has NaN or infinity."""
    problem = "its flow of {1} x {0} px is not finite".format(*flow.shape)
    remedy = "check its weights, and whether it needs larger images"
    check(np.isfinite(flow).all(), f"flow.model: {name}", problem, remedy)
    return flow
