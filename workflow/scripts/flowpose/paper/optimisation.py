"""Refine a pose with the Adam optimiser, as in the paper.

The module `energy` defines the objective of that paper, and this module minimises it.
`refine_joints_3d` refines 3D joints together with their camera. `refine_joints_2d` refines 2D
keypoints that have no 3D pose, as the authors did on Sintel (docs/reference/authors-code.md,
sections 5 and 12).
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.optim.adam import adam

from flowpose.arrays import Flows, Progress
from flowpose.errors import check
from flowpose.geometry.camera import solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.paper.energy import PaperEnergy, PaperEnergy2D
from flowpose.paper.sampling import VideoPixels
from flowpose.settings import PaperSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import PaperVariables, Pose, TermValues

# Adam stops once the loss, rounded to _STOP_DECIMALS, has not changed for _STOP_PATIENCE steps.
_STOP_DECIMALS = 4
_STOP_PATIENCE = 10
# PyTorch's defaults, as in the authors' code.
_ADAM: dict[str, Any] = {"beta1": 0.9, "beta2": 0.999, "eps": 1e-8, "weight_decay": 0}
_ADAM |= dict.fromkeys(["amsgrad", "maximize", "foreach"], False)


def refine_joints_3d(
    initial: InitialEstimate, flows: Flows, settings: PaperSettings, progress: Progress = iter
) -> Pose:
    """Refine a 3D pose sequence and its weak-perspective camera to agree with the optical flow.

    This is the pose optimisation of the paper. Adam minimises an energy over the joints and cameras
    of all frames at once. The energy also keeps the joints smooth, near the initial estimate and
    near the detected keypoints. If the initial estimate has no weak-perspective camera, one is
    first fitted to its 2D and 3D joints.

    Args:
        initial: The initial pose and the detected 2D keypoints in T frames.
        flows: The T-1 flow fields, each (H, W, 2), in pixels of the frames.
        settings: The weights of the energy's terms, any terms added by the user, the learning rate
            and the maximum number of optimiser steps.
        progress: A function such as `tqdm` that wraps the loop over the optimiser steps.

    Returns:
        The refined pose. The field `loss` has the energy before each optimiser step, and `terms`
        has the value of each term at the first and the last step.

    Raises:
        InputError: The energy is not finite, a joint is too far outside the image to look up the
            flow, or a user's term cannot be found or returns an invalid residual.
        ModelError: The code of a user's term has raised an exception.
    """
    energy = PaperEnergy(initial, flows, settings.weights, settings.terms)
    start = [energy.initial_joints.numpy(), energy.initial_camera.numpy()]
    (joints_3d, parameters), losses, terms = _minimize(energy, start, settings, progress)
    for term in energy.user_terms.values():
        term.check_had_gradient()

    weak_camera = WeakCamera(parameters, energy.crop)
    joints_2d = VideoPixels.from_header(initial.header).to_frame(weak_camera.project(joints_3d))
    equal_weights = np.ones(joints_3d.shape[:2])
    pose = replace(
        choose_starting_pose(initial.pose, initial.header.time),
        joints_3d=joints_3d,
        root_translation=solve_translation(joints_3d, joints_2d, equal_weights, initial.camera),
        joints_2d=joints_2d,
        paper=PaperVariables(weak_camera),
        loss=losses,
        terms=terms,
    )
    is_detected = (energy.confidence > 0).double().numpy()
    return pose.with_detections(initial.keypoints.joints_2d, is_detected)


def refine_joints_2d(
    estimate: Pose,
    flows: Flows,
    header: FramesHeader,
    settings: PaperSettings,
    progress: Progress = iter,
) -> Pose:
    """Refine 2D keypoints so that they follow the optical flow and stay near their detections.

    The paper uses this refinement for videos without a 3D pose, such as those of Sintel.

    Args:
        estimate: The initial estimate for T frames, made from 2D keypoints alone. Its attribute
            `paper.keypoints` holds the keypoints to refine.
        flows: The T-1 flow fields between consecutive frames, each (H, W, 2), in pixels of the
            frames.
        header: How the frames were cropped and scaled from the video.
        settings: The weights of the two loss terms (`prior` for staying near the detections, `flow`
            for following the flow), the learning rate and the maximum number of optimiser steps.
        progress: A function such as `tqdm` that wraps the loop over the optimiser steps.

    Returns:
        A copy of the pose with refined `joints_2d` and `paper.keypoints`, and with the total loss
        before each optimiser step in `loss`. All 3D data are copied unchanged.

    Raises:
        InputError: The loss is not finite, or a joint is too far outside the image to look up the
            flow. User-defined loss terms in `settings` are an error too, because they need 3D
            joints.
    """
    problem = "your own energy terms need 3D joints, but the estimator gives only 2D keypoints"
    has_terms = any(term.weight for term in settings.terms.values())
    check(not has_terms, "terms", problem, "remove the terms, or use a 3D estimator")
    assert estimate.paper.keypoints is not None
    detections = estimate.paper.keypoints.astype(np.float64)
    keypoints, confidence = detections[..., :2], detections[..., 2:]
    is_detected, pixels = confidence > 0, VideoPixels.from_header(header)
    initial = np.where(is_detected, pixels.to_video(keypoints), keypoints)
    has_person = np.any(is_detected, axis=(1, 2))
    energy = PaperEnergy2D(initial, has_person, flows, pixels, settings.weights, ~header.is_cut)
    (in_video,), losses, terms = _minimize(energy, [initial], settings, progress)

    refined = np.where(is_detected, pixels.to_frame(in_video), in_video)
    correction = np.where(is_detected, refined - keypoints, 0)
    return replace(
        estimate,
        joints_2d=estimate.joints_2d + correction[:, : len(METRO_14)],
        paper=PaperVariables(keypoints=np.dstack([refined, confidence]).astype(np.float32)),
        loss=losses,
        terms=terms,
    )


def _minimize(
    compute_terms: Callable[..., dict[str, Tensor]],
    initial: Sequence[np.ndarray],
    settings: PaperSettings,
    progress: Progress = iter,
) -> tuple[list[np.ndarray], Float[np.ndarray, "steps"], TermValues]:
    """Minimise a sum of loss terms with Adam, until it converges or the step limit is reached.

    Returns:
        Three things: the optimised variables, the total loss before each step, and the value of
        each loss term at the first and at the last step.

    Raises:
        InputError: The loss is not finite.
    """
    variables = [torch.tensor(values, requires_grad=True) for values in initial]
    # The class `Adam` gives the same numbers, but imports PyTorch's compiler, which takes seconds.
    means, squares = ([torch.zeros_like(each) for each in variables] for _ in range(2))
    counts = [torch.tensor(0.0) for _ in variables]
    remedy = "lower refinement.learning_rate or refinement.weights"
    losses: list[float] = []
    for step in progress(range(1, settings.steps + 1)):
        terms = compute_terms(*variables)
        if step == 1:
            first_terms = terms
        loss = torch.stack(list(terms.values())).sum()
        losses.append(loss.item())
        check(math.isfinite(losses[-1]), "pose", f"the energy is not finite at step {step}", remedy)
        # A user's term may have a network, whose weights need no gradients.
        gradients = list(torch.autograd.grad(loss, variables, materialize_grads=True))
        with torch.no_grad():
            adam(
                variables, gradients, means, squares, [], counts, lr=settings.learning_rate, **_ADAM
            )
        if _has_converged(losses):
            break
    values = {name: (first_terms[name].item(), terms[name].item()) for name in terms}
    return [variable.detach().numpy() for variable in variables], np.array(losses), values


def _has_converged(losses: list[float]) -> bool:
    """Check whether the loss, rounded to four decimals, has not changed for ten optimiser steps.

    This is the stopping rule of the paper's authors. `losses` lists the loss of every step so far.
    """
    if len(losses) <= _STOP_PATIENCE:
        return False
    return len({f"{loss:.{_STOP_DECIMALS}f}" for loss in losses[-(_STOP_PATIENCE + 1) :]}) == 1
