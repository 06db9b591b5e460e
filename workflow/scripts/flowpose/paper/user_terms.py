"""User-defined terms for the paper's energy (docs/tutorials/extend.md).

This module imports a term's function, passes the arguments that the function asks for, and checks
the residual that the function returns.
"""

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor

from flowpose._utils.devices import default_torch_settings
from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.errors import check
from flowpose.settings import TermSettings

# What a term's function can ask for, by the names of its parameters.
_ARGUMENTS = ("joints_3d", "joints_2d", "flow", "keypoints", "confidence", "initial_joints_3d")
# Each finite difference over time shortens a residual by one frame. The highest order that is
# allowed is the third, the jerk, which has T - 3 values.
MAX_DIFFERENCES = 3
_NO_GRADIENT = (
    "the residual has no gradient with respect to the joints, so it cannot change the pose",
    "compute it from joints_3d or joints_2d, without NumPy, detach(), no_grad() or rounding",
)


class UserTerm:
    """A user-defined term of the energy: a function whose residual should become 0.

    Args:
        name: The name that the user gave the term in the settings, for error messages.
        function: The function, or its file and name, such as `my_terms.py:acceleration`.

    Raises:
        InputError: The file or the function does not exist, or asks for an unknown argument.
        ModelError: Importing the file has raised an exception.
    """

    def __init__(self, name: str, function: str | Callable[..., Any]) -> None:
        self._where = f"terms.{name}"
        if isinstance(function, str):
            self._where += f": {function}"
            function = _import_function(function, self._where)
        self._function, self._arguments = function, _choose_arguments(function, self._where)
        self._first_residual: Tensor | None = None
        self._has_changed = self._had_gradient = False

    def compute_residual(self, **arguments: Tensor) -> Float[Tensor, "..."]:
        """Call the user's function, and check that its residual can be optimised.

        Args:
            **arguments: A tensor for each of `_ARGUMENTS`, in a window of n frames.

        Returns:
            The residual on the CPU. Its first axis is time, with n-3 to n entries.

        Raises:
            ModelError: The user's function has raised an exception.
            InputError: The result is not a tensor, has a wrong shape, does not depend on the
                joints, or is not finite. A gradient that is not finite raises this error during the
                backward pass.
        """
        # Only this term's gradient passes through these copies, so the hooks see just this term.
        own = {name: arguments[name].clone() for name in self._arguments}
        variables = [tensor for tensor in own.values() if tensor.requires_grad]
        for variable in variables:
            variable.register_hook(self._note_gradient)
        # The function may change its arguments in place, and may switch the gradients off.
        with explain_errors(self._where), torch.set_grad_enabled(torch.is_grad_enabled()):
            residual = self._function(**{name: tensor.clone() for name, tensor in own.items()})
        self._check_residual(residual, n_frames=len(arguments["joints_3d"]))

        if self._first_residual is not None:
            self._has_changed |= not torch.equal(residual, self._first_residual)
        elif torch.is_grad_enabled() and arguments["joints_3d"].requires_grad:
            self._check_backward_pass(residual, variables)
            self._first_residual = residual.detach()
        return residual.cpu()

    def check_had_gradient(self) -> None:
        """Raise an InputError if the residual has changed with the pose, but never had a gradient.

        Call this after the optimisation. A single step cannot tell a rounded residual from a term
        at its minimum, such as a limit that no joint exceeds yet.
        """
        check(self._had_gradient or not self._has_changed, self._where, *_NO_GRADIENT)

    def _check_residual(self, residual: Any, n_frames: int) -> None:
        """Raise an InputError unless the residual is a finite tensor whose first axis is time."""
        where = self._where
        problem = f"expected the function to return a tensor, found {type(residual).__name__}"
        check(isinstance(residual, Tensor), where, problem, "compute the residual with PyTorch")

        min_rows = max(0, n_frames - MAX_DIFFERENCES)
        problem = (
            f"the residual has the shape {tuple(residual.shape)}, but its first axis must be the "
            f"time, with {min_rows} to {n_frames} rows for these {n_frames} frames"
        )
        remedy = "do not average over the frames; to leave out frames, fill their rows with zeros"
        check(residual.ndim and min_rows <= len(residual) <= n_frames, where, problem, remedy)

        remedy = "avoid a division by 0, or lower the term's weight if the pose has diverged"
        check(residual.isfinite().all(), where, "the residual is not finite", remedy)

    def _check_backward_pass(self, residual: Tensor, variables: Sequence[Tensor]) -> None:
        """Backpropagate through this term alone, so that an error can name the term."""
        check(variables and residual.requires_grad, self._where, *_NO_GRADIENT)
        with explain_errors(self._where):
            gradients = torch.autograd.grad(
                residual, variables, residual.detach(), retain_graph=True, allow_unused=True
            )
        check(any(gradient is not None for gradient in gradients), self._where, *_NO_GRADIENT)

    def _note_gradient(self, gradient: Tensor) -> None:
        """Note whether the term's gradient is above 0. Raise an InputError if it is not finite."""
        problem = "the gradient of the residual is not finite"
        remedy = "a square root has no gradient at 0; add a small number to its argument"
        check(gradient.isfinite().all(), self._where, problem, remedy)
        self._had_gradient |= bool(gradient.any())


def load_terms(terms: Mapping[str, TermSettings]) -> dict[str, UserTerm]:
    """Load the user's terms by their names, apart from those that the weight 0 switches off.

    Raises:
        InputError: A file or a function does not exist, or asks for an unknown argument.
        ModelError: Importing a file has raised an exception.
    """
    return {name: UserTerm(name, term.function) for name, term in terms.items() if term.weight}


def _import_function(name: str, where: str) -> Callable[..., Any]:
    """Import a function such as `my_terms.py:acceleration`, without lasting effects on PyTorch."""
    # Another term may use files of the same names, so each term is imported in isolation.
    with allow_imports(name.rpartition(":")[0]), explain_errors(where), default_torch_settings():
        return load_function(name, where)


def _choose_arguments(function: Callable[..., Any], where: str) -> list[str]:
    """List those of `_ARGUMENTS` that a function or a PyTorch module asks for."""
    parameters = inspect.signature(getattr(function, "forward", function)).parameters.values()
    named = [item for item in parameters if item.kind is not item.VAR_KEYWORD]
    remedy = f"name each parameter as one of {', '.join(_ARGUMENTS)}, or give it a default"
    for item in named:
        is_known = item.name in _ARGUMENTS or item.default is not item.empty
        check(is_known, where, f"a term has no argument named {item.name}", remedy)
    if len(named) < len(parameters):
        return list(_ARGUMENTS)
    return [item.name for item in named if item.name in _ARGUMENTS]
