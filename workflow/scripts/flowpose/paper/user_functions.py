"""The functions that a user's finetuning names: its terms, and its target."""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import numpy as np
import torch

from flowpose._utils.seeding import seeded
from flowpose._utils.tensors import to_numpy
from flowpose.arrays import Flow
from flowpose.errors import check
from flowpose.paper.supervision import Supervision
from flowpose.paper.user_terms import FLOW_TERM, UserFunction, UserTerm, load_terms
from flowpose.settings import FinetuningSettings

# What the function of a target can ask for. Only the first group is in every fingerprint.
_IMAGES_AND_JOINTS = "target", "initial_flow", "frame", "next_frame", "joints_2d", "next_joints_2d"
_DETAILS = "confidence", "frame_number", "next_frame_number", "box", "next_box", "sequence"


class UserTarget(UserFunction):
    """A user's function that makes the training target of a pair of frames."""

    def __init__(self, function: str | Callable[..., Any]) -> None:
        super().__init__("target", function, [*_IMAGES_AND_JOINTS, *_DETAILS])

    def compute(self, supervision: Supervision, t: int) -> Flow:
        """Make the target of the pair t in pixels, shape (H, W, 2), with the initial flow for NaN.

        Raises:
            ModelError: The user's function has raised an exception.
            InputError: The result is no flow of the frames' size, or has an infinite value.
        """
        arguments = {name: supervision.read(name, t) for name in self.arguments}
        # So a random target is the same in a resumed training, and in cycles.png.
        with seeded(supervision.settings.seed, torch.device("cpu"), t):
            result = self.call(arguments)
        initial, target = supervision.flows[t], to_numpy(result, self.where)
        found = f"{target.dtype} of the shape {target.shape}" if target.ndim else repr(result)
        problem = f"expected a flow of the shape {initial.shape}, found {found}"
        remedy = "return x and y for each pixel of the cropped and scaled frame, as in initial_flow"
        is_flow = target.shape == initial.shape and target.dtype.kind in "fiu"
        check(is_flow, self.where, problem, remedy)

        is_unknown = np.isnan(target) | np.ma.getmask(result)
        target = np.where(is_unknown.any(-1, keepdims=True), initial, target)
        problem, remedy = f"the flow of the pair {t} is infinite", "write NaN for the initial flow"
        check(np.isfinite(target).all(), self.where, problem, remedy)
        return target


class UserFunctions(NamedTuple):
    """The imported functions of a finetuning. Terms with the weight 0 are left out."""

    terms: dict[str, UserTerm]
    target: UserTarget | None

    def list_inputs(self, supervision: Supervision, digests: Mapping[str, str]) -> dict[str, Any]:
        """List what only these functions depend on, for the fingerprint of the finetuning.

        Args:
            supervision: The video, which need not have its flows.
            digests: The hash of each file of the functions, by its path.
        """
        if not (functions := list(filter(None, [*self.terms.values(), self.target]))):
            return {}
        asked = {name for function in functions for name in function.arguments}
        pairs = range(len(supervision.frames) - 1)
        names = (name for name in _DETAILS if name in asked)
        arguments = {name: [supervision.read(name, t) for t in pairs] for name in names}
        return {"files": digests, **arguments}


def load_functions(settings: FinetuningSettings) -> UserFunctions:
    """Import the functions of a finetuning.

    Call this before a user's network is opened, whose files may have the same names.

    Raises:
        InputError: A file or a function does not exist, or asks for an unknown argument.
        ModelError: Importing a file has raised an exception.
    """
    target = None if isinstance(settings.target, str) else UserTarget(settings.target.function)
    return UserFunctions(load_terms(settings.terms, FLOW_TERM), target)
