"""Terms that a user adds to the paper's energy, as functions in a file (docs/extend.md)."""

from collections.abc import Sequence
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor

from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.errors import check
from flowpose.settings import TermSettings

# Each difference over time costs a row. The jerk, which is the third difference, has T - 3 rows.
_MAX_DIFFERENCES = 3
_NO_GRADIENT = (
    "the residual has no gradient by the joints, so it cannot change the pose",
    "compute it from joints_3d or joints_2d, without NumPy, detach(), no_grad() or rounding",
)


class UserTerm:
    """A user's function from the joints and the flow to a residual, with its weight.

    Args:
        function: The user's function; see `compute_residual`.
        weight: The factor of the term's loss in the energy.
        where: The key of the term and the file of its function, with which errors begin.
    """

    def __init__(self, name: str, settings: TermSettings) -> None:
        self.weight, self._where = settings.weight, f"terms.{name}: {settings.function}"
        # The next term may have files of the same names, so each file is imported on its own.
        with allow_imports(settings.function.rpartition(":")[0]), explain_errors(self._where):
            self._function = load_function(settings.function, self._where)
        self._is_first_call = True

    def compute_residual(
        self,
        joints_3d: Float[Tensor, "T 14 3"],
        joints_2d: Float[Tensor, "T 14 2"],
        flow: Float[Tensor, "T-1 14 2"],
    ) -> Float[Tensor, "..."]:
        """Call the user's function, and check its result.

        Args:
            joints_3d: The joints relative to the root, m.
            joints_2d: The projection of these joints, px of the video.
            flow: The flow at the projected joints, from each frame to the next, px of the video.

        Returns:
            The residual, with a row for each frame or for each difference of frames. With the
            weight 0, it is a constant, so that the term cannot change a single bit of the pose.

        Raises:
            ModelError: The function has raised an error.
            InputError: Its result is no tensor, has a wrong shape, has no gradient, or is not
                finite. A gradient that is not finite raises this error in the backward pass.
        """
        # Only the gradient of this term passes through these copies.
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
        where = self._where
        problem = f"expected the function to return a tensor, found {type(residual).__name__}"
        check(isinstance(residual, Tensor), where, problem, "compute the residual with PyTorch")

        min_rows = max(0, n_frames - _MAX_DIFFERENCES)
        problem = (
            f"the residual has the shape {tuple(residual.shape)}, but its first axis must be the "
            f"time, with {min_rows} to {n_frames} rows for these {n_frames} frames"
        )
        remedy = "flowpose takes the mean itself; to leave out frames, fill their rows with zeros"
        check(residual.ndim and min_rows <= len(residual) <= n_frames, where, problem, remedy)

        check(residual.requires_grad, where, *_NO_GRADIENT)

        remedy = "avoid a division by 0, or lower the term's weight if the pose has diverged"
        check(residual.isfinite().all(), where, "the residual is not finite", remedy)

    def _check_backward_pass(self, residual: Tensor, joints: Sequence[Tensor]) -> None:
        """Differentiate the residual once on its own, so that a failure can be blamed on it."""
        with explain_errors(self._where):
            gradients = torch.autograd.grad(
                residual, joints, residual.detach(), retain_graph=True, materialize_grads=True
            )
        # A term that is met already, such as a limit that no joint exceeds, has no gradient yet.
        has_gradient = any(gradient.any() for gradient in gradients) or not residual.any()
        check(has_gradient, self._where, *_NO_GRADIENT)

    def _check_gradient(self, gradient: Tensor) -> None:
        problem = "the gradient of the residual is not finite"
        remedy = "a square root has no gradient at 0; add a small number to its argument"
        check(gradient.isfinite().all(), self._where, problem, remedy)
