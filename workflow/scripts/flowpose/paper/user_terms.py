"""A user's own functions in the paper's method, above all the terms of its two objectives.

This module imports such a function, passes the arguments that the function asks for, and checks the
residual that a term returns (docs/reference/terms.md).
"""

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import torch
from jaxtyping import Float
from torch import Tensor

from flowpose._utils.devices import default_torch_settings
from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.errors import Message, check
from flowpose.settings import TermSettings


class TermKind(NamedTuple):
    """What the terms of one objective can ask for.

    Attributes:
        subject: What the objective optimises, for messages.
        variables: The arguments through which a gradient reaches the subject.
        constants: The other arguments.
    """

    subject: str
    variables: tuple[str, ...]
    constants: tuple[str, ...]


POSE_TERM = TermKind(
    "pose", ("joints_3d", "joints_2d"), ("flow", "keypoints", "confidence", "initial_joints_3d")
)
FLOW_TERM = TermKind(
    "flow",
    ("flow", "warped_frame"),
    ("target", "initial_flow", "frame", "joints_2d", "next_joints_2d", "confidence"),
)


class UserFunction:
    """A user's function, which asks for its arguments by the names of its parameters.

    Args:
        key: The config key that names the function, such as "terms.smooth".
        function: The function, or its file and name, such as `my_terms.py:acceleration`.
        offered: The names that the function can ask for.

    Attributes:
        where: The key and the function's name, with which error messages begin.
        arguments: The names that the function asks for.

    Raises:
        InputError: The file or the function does not exist, or asks for an unknown argument.
        ModelError: Importing the file has raised an exception.
    """

    def __init__(
        self, key: str, function: str | Callable[..., Any], offered: Sequence[str]
    ) -> None:
        self.where = key
        if isinstance(function, str):
            self.where += f": {function}"
            function = _import_function(function, self.where)
        self._function, self.arguments = function, _choose_arguments(function, offered, self.where)

    def call(self, arguments: Mapping[str, Any]) -> Any:
        """Call the function, and raise a ModelError with the user's line of code if it fails."""
        # The function may switch the gradients off.
        with explain_errors(self.where), torch.set_grad_enabled(torch.is_grad_enabled()):
            return self._function(**arguments)


class UserTerm(UserFunction):
    """A user-defined term of an objective: a function whose residual should become 0.

    Args:
        name: The name that the user gave the term in the settings.
        function: The function, or its file and name.
        kind: The objective to which the term belongs.
    """

    def __init__(self, name: str, function: str | Callable[..., Any], kind: TermKind) -> None:
        super().__init__(f"terms.{name}", function, (*kind.variables, *kind.constants))
        self._kind = kind
        self._first_residual: Tensor | None = None
        self._has_changed = self._had_gradient = False

    def compute_residual(self, arguments: Mapping[str, Tensor]) -> Float[Tensor, "..."]:
        """Call the user's function, and check that its residual can be optimised.

        Args:
            arguments: A tensor for each name that the function asks for, and any others.

        Raises:
            ModelError: The user's function has raised an exception.
            InputError: The result is not a tensor, is not finite, or does not depend on a variable.
                A gradient that is not finite raises this error during the backward pass.
        """
        # Only this term's gradient passes through these copies, so the hooks see just this term.
        own = {name: arguments[name].clone() for name in self.arguments}
        variables = [tensor for tensor in own.values() if tensor.requires_grad]
        for variable in variables:
            variable.register_hook(self._note_gradient)
        # The function may change its arguments in place.
        residual: Tensor = self.call({name: tensor.clone() for name, tensor in own.items()})
        self._check_residual(residual)

        if (first := self._first_residual) is not None:
            self._has_changed |= bool(residual.any()) and not torch.equal(residual, first)
        elif torch.is_grad_enabled() and arguments[self._kind.variables[0]].requires_grad:
            self._check_backward_pass(residual, variables)
            self._first_residual = residual.detach()
        return residual

    def check_had_gradient(self) -> None:
        """Raise an InputError if the residual has changed between steps, but never had a gradient.

        Call this after many steps. A single step cannot tell a rounded residual from a term at its
        minimum, such as a limit that no joint exceeds yet.
        """
        self._check_gradient(self._had_gradient or not self._has_changed)

    def _check_gradient(self, has_gradient: object) -> None:
        subject, variables, _ = self._kind
        problem = f"the residual has no gradient, so it cannot change the {subject}"
        without: Message = "without NumPy, detach(), no_grad() or rounding"
        remedy = f"compute it from {' or '.join(variables)}, {without}"
        check(has_gradient, self.where, problem, remedy)

    def _check_residual(self, residual: Any) -> None:
        """Raise an InputError unless the residual is a finite tensor."""
        where = self.where
        problem = f"expected the function to return a tensor, found {type(residual).__name__}"
        check(isinstance(residual, Tensor), where, problem, "compute the residual with PyTorch")
        remedy = (
            "avoid a division by 0, or lower the term's weight if the "
            f"{self._kind.subject} has diverged"
        )
        check(residual.isfinite().all(), where, "the residual is not finite", remedy)

    def _check_backward_pass(self, residual: Tensor, variables: Sequence[Tensor]) -> None:
        """Backpropagate through this term alone, so that an error can name the term."""
        self._check_gradient(variables and residual.requires_grad)
        with explain_errors(self.where):
            gradients = torch.autograd.grad(
                residual, variables, residual.detach(), retain_graph=True, allow_unused=True
            )
        self._check_gradient(any(gradient is not None for gradient in gradients))

    def _note_gradient(self, gradient: Tensor) -> None:
        """Note whether the term's gradient is above 0. Raise an InputError if it is not finite."""
        problem = "the gradient of the residual is not finite"
        remedy = "a square root has no gradient at 0; add a small number to its argument"
        check(gradient.isfinite().all(), self.where, problem, remedy)
        self._had_gradient |= bool(gradient.any())


def load_terms(terms: Mapping[str, TermSettings], kind: TermKind) -> dict[str, UserTerm]:
    """Load the user's terms by their names, apart from those that the weight 0 switches off.

    Raises:
        InputError: A file or a function does not exist, or asks for an unknown argument.
        ModelError: Importing a file has raised an exception.
    """
    return {
        name: UserTerm(name, term.function, kind) for name, term in terms.items() if term.weight
    }


def _import_function(name: str, where: str) -> Callable[..., Any]:
    """Import a function such as `my_terms.py:acceleration`, without lasting effects on PyTorch."""
    # Another term may use files of the same names, so each term is imported in isolation.
    with allow_imports(name.rpartition(":")[0]), explain_errors(where), default_torch_settings():
        return load_function(name, where)


def _choose_arguments(
    function: Callable[..., Any], offered: Sequence[str], where: str
) -> list[str]:
    """List those of the offered names that a function or a PyTorch module asks for."""
    parameters = inspect.signature(getattr(function, "forward", function)).parameters.values()
    named = [item for item in parameters if item.kind is not item.VAR_KEYWORD]
    remedy = f"name each parameter as one of {', '.join(offered)}, or give it a default"
    for item in named:
        is_known = item.name in offered or item.default is not item.empty
        check(is_known, where, f"there is no argument named {item.name}", remedy)
    if len(named) < len(parameters):
        return list(offered)
    return [item.name for item in named if item.name in offered]
