"""Importing a user's network, and checking what it returns (docs/own-network.md)."""

import importlib
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np
from torch import Tensor, nn

from flowpose.arrays import Flow
from flowpose.errors import check

# The folder of the user's file is imported as a package of this name.
_PACKAGE = "_user_network"


def build_module(name: str) -> nn.Module:
    """Call the function that a `flow.model` such as `my_network.py:build` stands for.

    Call it within `allow_imports`.

    Raises:
        InputError: There is no such function, or it returns no module.
    """
    file, _, function_name = name.rpartition(":")
    where = f"flow.model: {name}"
    check(Path(file).is_file(), where, "no such file")
    module = importlib.import_module(f"{_PACKAGE}.{Path(file).resolve().stem}")
    function = getattr(module, function_name, None)
    check(callable(function), where, f"{file} has no function {function_name}")
    model = function()  # type: ignore[misc]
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


@contextmanager
def allow_imports(file: str) -> Iterator[None]:
    """Let a user's file import those beside it within a `with`, by absolute or relative names.

    Afterwards, they are forgotten. Another network may have modules of the same names.
    """
    folder = Path(file).resolve().parent
    package = ModuleType(_PACKAGE)
    package.__path__ = [str(folder)]
    own_names = {_PACKAGE, *(path.stem for path in folder.iterdir())}
    earlier = set(sys.modules)
    sys.modules[_PACKAGE] = package
    sys.path.insert(0, str(folder))
    try:
        yield
    finally:
        with suppress(ValueError):
            sys.path.remove(str(folder))
        for name in sys.modules.keys() - earlier:
            if name.partition(".")[0] in own_names:
                origin = getattr(sys.modules[name], "__file__", None) or folder
                if Path(origin).is_relative_to(folder):
                    del sys.modules[name]
