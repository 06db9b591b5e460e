"""The loss of a finetuning: a weighted sum of the built-in terms and the user's.

`Objective.load` prepares a step in a background thread, and `Objective.compute` gives its terms.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import l1_loss, mse_loss, smooth_l1_loss

from flowpose.arrays import Flow
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.tensors import upload
from flowpose.paper.supervision import Supervision
from flowpose.paper.training import photometric
from flowpose.paper.user_terms import UserTerm
from flowpose.settings import FinetuningSettings

LOSSES = {"smooth_l1": smooth_l1_loss, "l1": l1_loss, "l2": mse_loss}


class Example(NamedTuple):
    """One pair of frames on the network's device, ready for a training step.

    Attributes:
        inputs: The inputs of `ForwardPass.predict`.
        target: The target of the predicted flow, px. The fast mode's may reach into the padding.
        window: The rows and the columns of `target` that lie in the frame. All other terms see only
            these pixels.
        origin: The x and y of the window's first pixel in the frame.
        constants: The arguments of those terms that do not depend on the prediction, and for a warp
            the whole `next_frame`.
    """

    inputs: Any
    target: Float[Tensor, "1 2 _ _"]
    window: tuple[slice, slice] = np.s_[:, :]
    origin: tuple[int, int] = (0, 0)
    constants: Mapping[str, Tensor] = {}


class Objective:
    """The terms of a finetuning's loss. Each is the mean of `settings.loss` over a residual.

    Args:
        settings: The settings of the finetuning.
        terms: The user's terms by name.
        supervision: The video. The term `target` alone, with the paper's target, does without it.

    Attributes:
        weights: The weight of each term that is not switched off, by name.
        loss: The function that compares two tensors, such as `smooth_l1_loss`.
        compares_frames: Whether any term looks at the warped next frame.
    """

    def __init__(
        self,
        settings: FinetuningSettings,
        terms: Mapping[str, UserTerm] | None = None,
        supervision: Supervision | None = None,
    ) -> None:
        self.loss, self._terms, self._supervision = LOSSES[settings.loss], terms or {}, supervision
        self.weights = {name: weight for name, weight in settings.weights if weight}
        self.weights |= {name: settings.terms[name].weight for name in self._terms}
        self._has_other_target = settings.target != "pose"
        self._asked = {name for term in self._terms.values() for name in term.arguments}
        if "photometric" in self.weights:
            self._asked |= {"frame", "warped_frame"}
        self.compares_frames = "warped_frame" in self._asked

    def load(self, forward: ForwardPass, t: int, target: Flow) -> Example:
        """Copy what the terms need of the pair t to the device. `target` covers the whole frame."""
        device, video = next(forward.model.parameters()).device, self._supervision
        targets = [target, video.draw(t)] if video and self._has_other_target else [target]
        inputs, part = forward.load_step(
            t, *(each.astype(forward.dtype, copy=False) for each in targets)
        )

        def load_image(image: np.ndarray) -> Tensor:
            return upload(image, device).permute(2, 0, 1)[None]

        if not (video and self._asked):
            return Example(inputs, load_image(part))
        start = np.array(forward.locate(inputs))
        first, end = np.maximum(start, 0), np.minimum(start + part.shape[:2], target.shape[:2])
        in_frame, origin = tuple(map(slice, first, end)), first[::-1].astype(np.float32)
        constants = {}
        for name in self._asked & {"frame", "initial_flow"}:
            constants[name] = load_image(video.read(name, t)[in_frame])
        for name in self._asked & {"joints_2d", "next_joints_2d"}:
            constants[name] = upload(video.read(name, t) - origin, device)
        if "confidence" in self._asked:
            constants["confidence"] = upload(video.read("confidence", t), device)
        if self.compares_frames:
            constants["next_frame"] = load_image(video.read("next_frame", t))
        rows, columns = map(slice, first - start, end - start)
        x, y = map(int, origin)
        return Example(inputs, load_image(part), (rows, columns), (x, y), constants)

    def compute(self, flow: Float[Tensor, "1 2 _ _"], example: Example) -> Float[Tensor, "terms"]:
        """Compute the weighted terms for a predicted flow in pixels, in the order of `weights`."""
        values, dtype = {}, example.target.dtype
        if "target" in self.weights:
            values["target"] = self.loss(flow.to(dtype), example.target)
        if self.weights.keys() - {"target"}:
            for name, residual in self._compute_residuals(flow, example).items():
                residual = residual.to(flow.device, dtype)
                # A term may select no pixel at all, and the mean of nothing would be NaN.
                total = self.loss(residual, torch.zeros_like(residual), reduction="sum")
                values[name] = total / max(1, residual.numel())
        return torch.stack([weight * values[name] for name, weight in self.weights.items()])

    def check_gradients(self) -> None:
        """Raise an InputError if a user's term has had no gradient in any step so far."""
        for term in self._terms.values():
            term.check_had_gradient()

    def _compute_residuals(self, flow: Tensor, example: Example) -> dict[str, Tensor]:
        """Compute the residuals of all terms but `target`, in float32 in both modes."""
        arguments = {**example.constants, "flow": flow[..., *example.window].float()}
        if "target" in self._asked:
            arguments["target"] = example.target[..., *example.window].float()
        residuals = {}
        if self.compares_frames:
            ends = photometric.follow_flow(arguments["flow"], example.origin)
            next_frame = arguments["next_frame"]
            warped = arguments["warped_frame"] = photometric.warp(next_frame, ends)
            if "photometric" in self.weights:
                residuals["photometric"] = photometric.compute_residual(
                    arguments["frame"], warped, ends, next_frame.shape[2:]
                )
        own = {name: term.compute_residual(arguments) for name, term in self._terms.items()}
        return residuals | own
