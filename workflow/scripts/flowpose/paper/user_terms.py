"""User-defined loss terms for the pose refinement of Arko et al. (2022).

A user writes a Python function that computes a residual from the joints and the optical flow, and
lists it in the refinement's setting `terms` (docs/extend.md). This module imports the function,
calls it during the optimisation, and checks its result.
"""

from collections.abc import Sequence
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor

from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.errors import check
from flowpose.settings import TermSettings

# Each finite difference over time shortens a residual by one frame. The highest order that is
# allowed is the third, the jerk, which has T - 3 values.
_MAX_DIFFERENCES = 3
_NO_GRADIENT = (
    "the residual has no gradient with respect to the joints, so it cannot change the pose",
    "compute it from joints_3d or joints_2d, without NumPy, detach(), no_grad() or rounding",
)


class UserTerm:
    """A user-defined loss term for the pose refinement, computed by a function in a Python file.

    The constructor imports that file. The function takes the 3D joints, their 2D projections and
    the optical flow at the projections. It returns a residual that the optimisation drives toward
    0.

    Args:
        name: The name that the user gave the term in the settings, for error messages.
        settings: The function, such as `my_terms.py:acceleration`, and the weight of the term.

    Attributes:
        weight: The factor by which the term's loss is multiplied in the total loss.

    Raises:
        InputError: The file or the function does not exist.
        ModelError: Importing the file has raised an exception.
    """

    def __init__(self, name: str, settings: TermSettings) -> None:
        self.weight, self._where = settings.weight, f"terms.{name}: {settings.function}"
        # Another term may use files of the same names, so each term is imported in isolation.
        with allow_imports(settings.function.rpartition(":")[0]), explain_errors(self._where):
            self._function = load_function(settings.function, self._where)
        self._is_first_call = True

    def compute_residual(
        self,
        joints_3d: Float[Tensor, "T 14 3"],
        joints_2d: Float[Tensor, "T 14 2"],
        flow: Float[Tensor, "T-1 14 2"],
    ) -> Float[Tensor, "..."]:
        """Compute the residual of a user-defined energy term, and check that it can be optimised.

        Args:
            joints_3d: The joints relative to the root, in metres.
            joints_2d: The projections of these joints, in pixels of the original video.
            flow: The optical flow at the projected joints from each frame to the next, in pixels of
                the original video.

        Returns:
            The result of the user's function. Its first axis is time, with T-3 to T entries (finite
            differences shorten it). If the term's weight is 0, the residual is detached from the
            autograd graph.

        Raises:
            ModelError: The user's function has raised an exception.
            InputError: The result is not a tensor, has a wrong shape, has no gradient, or is not
                finite. A gradient that is not finite raises this error during the backward pass.
        """
        # Only this term's gradient passes through these copies, so the hooks check just this term.
        joints = joints_3d.clone(), joints_2d.clone()
        for argument in joints:
            argument.register_hook(self._check_gradient)
        # The function may change its arguments in place, so it gets copies of its own.
        with explain_errors(self._where):
            residual = self._function(*(tensor.clone() for tensor in (*joints, flow)))
        self._check_residual(residual, n_frames=len(joints_3d))
        if not self.weight:
            return residual.detach()
        if self._is_first_call:
            self._check_backward_pass(residual, joints)
            self._is_first_call = False
        return residual

    def _check_residual(self, residual: Any, n_frames: int) -> None:
        """Raise an InputError unless the result of a user-defined loss term can be optimised.

        `residual` must be a finite tensor with a gradient. Its first axis is time, and must have
        between `n_frames - 3` and `n_frames` entries.
        """
        where = self._where
        problem = f"expected the function to return a tensor, found {type(residual).__name__}"
        check(isinstance(residual, Tensor), where, problem, "compute the residual with PyTorch")

        min_rows = max(0, n_frames - _MAX_DIFFERENCES)
        problem = (
            f"the residual has the shape {tuple(residual.shape)}, but its first axis must be the "
            f"time, with {min_rows} to {n_frames} rows for these {n_frames} frames"
        )
        remedy = "do not average over the frames; to leave out frames, fill their rows with zeros"
        check(residual.ndim and min_rows <= len(residual) <= n_frames, where, problem, remedy)

        check(residual.requires_grad, where, *_NO_GRADIENT)

        remedy = "avoid a division by 0, or lower the term's weight if the pose has diverged"
        check(residual.isfinite().all(), where, "the residual is not finite", remedy)

    def _check_backward_pass(self, residual: Tensor, joints: Sequence[Tensor]) -> None:
        """Raise an InputError if no gradient reaches the joints from a user-defined loss term.

        The function backpropagates through this term's `residual` alone, so that the error message
        can name the faulty term. A residual that is zero everywhere passes the check.
        """
        with explain_errors(self._where):
            gradients = torch.autograd.grad(
                residual, joints, residual.detach(), retain_graph=True, materialize_grads=True
            )
        # A residual of zeros, such as that of a limit that no joint exceeds, may lack a gradient.
        has_gradient = any(gradient.any() for gradient in gradients) or not residual.any()
        check(has_gradient, self._where, *_NO_GRADIENT)

    def _check_gradient(self, gradient: Tensor) -> None:
        """Raise an InputError if the gradient of a user-defined loss term is NaN or infinite."""
        problem = "the gradient of the residual is not finite"
        remedy = "a square root has no gradient at 0; add a small number to its argument"
        check(gradient.isfinite().all(), self._where, problem, remedy)
