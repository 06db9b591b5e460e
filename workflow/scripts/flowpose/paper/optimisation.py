"""Refining a pose by minimising the paper's energy with Adam (docs/paper.md, 5 and 12)."""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.optim.adam import adam

from flowpose.arrays import Flows, Points2D, Points3D, Progress
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.weak_perspective import CROP_SIZE, SquareCrop, WeakCamera
from flowpose.paper.energy import PaperEnergy, PaperEnergy2D
from flowpose.paper.sampling import VideoPixels
from flowpose.paper.user_terms import UserTerm
from flowpose.settings import PaperSettings
from flowpose.types.pose import Keypoints, PaperVariables, Pose, TermValues

# Adam stops when the loss has been equal to this many decimals for this many steps.
_STOP_DECIMALS = 4
_STOP_PATIENCE = 10


def refine_joints_3d(
    estimate: Pose,
    keypoints: Keypoints,
    flows: Flows,
    header: FramesHeader,
    settings: PaperSettings,
    progress: Progress = iter,
) -> Pose:
    """Refine a pose and its weak-perspective camera against the flow.

    Args:
        estimate: The initial estimate of the pose in T frames.
        keypoints: The detections in these frames, px.
        flows: The T-1 flows, px.
        header: Where the frames are in the video, and their camera.

    Returns:
        The refined pose, with the loss before each step, and its terms at the first and last step.

    Raises:
        InputError: The loss is not finite, a joint is where the authors' code cannot read the
            flow, or a user's term returns no valid residual.
        ModelError: The function of a user's term has raised an error.
    """
    weak_camera, pixels = estimate.paper.weak_camera, VideoPixels.from_header(header)
    if weak_camera is None:
        weak_camera = fit_weak_perspective(estimate.joints_3d, pixels.to_video(estimate.joints_2d))
    initial_joints = estimate.joints_3d.astype(np.float32)
    user_terms = {name: UserTerm(name, term) for name, term in settings.terms.items()}
    energy = PaperEnergy(
        initial_joints, weak_camera.crop, keypoints, flows, pixels, settings.weights, user_terms
    )
    initial = [initial_joints, weak_camera.parameters.astype(np.float32)]
    (joints_3d, parameters), losses, terms = _minimize(energy.terms, initial, settings, progress)

    weak_camera = replace(weak_camera, parameters=parameters)
    joints_2d = pixels.to_frame(weak_camera.project(joints_3d))
    equal_weights, camera = np.ones(joints_3d.shape[:2]), PinholeCamera.from_header(header)
    pose = replace(
        estimate,
        joints_3d=joints_3d,
        root_translation=solve_translation(joints_3d, joints_2d, equal_weights, camera),
        joints_2d=joints_2d,
        paper=PaperVariables(weak_camera),
        loss=losses,
        terms=terms,
    )
    return pose.with_detections(keypoints.joints_2d, keypoints.weights())


def fit_weak_perspective(joints_3d: Points3D, joints_2d: Points2D) -> WeakCamera:
    """Fit a weak-perspective camera to each frame by least squares, for estimators without one.

    Args:
        joints_3d: The joints relative to the root, m.
        joints_2d: Their positions in the video, px.

    Returns:
        The cameras. Their crops have the scale 1, and are centred at the pixel (0, 0).
    """
    xy = joints_3d[..., :2].astype(float)
    normalized = joints_2d.astype(float) / (CROP_SIZE / 2)
    xy_centered = xy - xy.mean(1, keepdims=True)
    normalized_centered = normalized - normalized.mean(1, keepdims=True)
    scale = (xy_centered * normalized_centered).sum((1, 2)) / (xy_centered**2).sum((1, 2))
    shift = normalized.mean(1) / scale[:, None] - xy.mean(1)
    crop = SquareCrop(np.ones(len(scale)), np.zeros((len(scale), 2)))
    return WeakCamera(np.column_stack([scale, shift]).astype(np.float32), crop)


def refine_joints_2d(
    estimate: Pose,
    flows: Flows,
    header: FramesHeader,
    settings: PaperSettings,
    progress: Progress = iter,
) -> Pose:
    """Refine 2D joints, so that they move with the flow and stay near their detections.

    Args:
        estimate: A pose that comes from 2D keypoints alone.
        flows: The T-1 flows, px.
        header: Where the frames are in the video.

    Returns:
        The pose with the refined 2D joints, and the loss before each step.

    Raises:
        InputError: The loss is not finite, or the settings have terms of the user's.
    """
    problem = "these terms need 3D joints, but the estimator gives only 2D keypoints"
    check(not settings.terms, "terms", problem, "remove them, or give the estimator a pose")
    assert estimate.paper.keypoints is not None
    detections = estimate.paper.keypoints.astype(np.float64)
    keypoints, confidence = detections[..., :2], detections[..., 2:]
    is_detected, pixels = confidence > 0, VideoPixels.from_header(header)
    initial = np.where(is_detected, pixels.to_video(keypoints), keypoints)
    has_person = np.any(is_detected, axis=(1, 2))
    energy = PaperEnergy2D(initial, has_person, flows, pixels, settings.weights)
    (in_video,), losses, terms = _minimize(energy.terms, [initial], settings, progress)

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
    """Minimise the sum of `compute_terms(*variables)` with Adam.

    Returns:
        The final variables, the loss before each step, and the terms of the first and last loss.
    """
    variables = [torch.tensor(values, requires_grad=True) for values in initial]
    update = _create_adam(variables, settings.learning_rate)
    remedy = "lower refinement.learning_rate or refinement.weights"
    losses: list[float] = []
    for step in progress(range(1, settings.steps + 1)):
        terms = compute_terms(*variables)
        if step == 1:
            first_terms = terms
        loss = torch.stack(list(terms.values())).sum()
        losses.append(loss.item())
        check(math.isfinite(losses[-1]), "pose", f"the energy is not finite at step {step}", remedy)
        update(torch.autograd.grad(loss, variables, materialize_grads=True))
        if _has_converged(losses):
            break
    values = {name: (first_terms[name].item(), terms[name].item()) for name in terms}
    return [variable.detach().numpy() for variable in variables], np.array(losses), values


def _create_adam(
    variables: list[Tensor], learning_rate: float
) -> Callable[[Sequence[Tensor]], None]:
    """Make a function that updates the variables in place with their gradients.

    It computes the same as `torch.optim.Adam`. But that class imports PyTorch's compiler, which
    takes a fifth of a short job's time.
    """
    means, squares = ([torch.zeros_like(variable) for variable in variables] for _ in range(2))
    steps = [torch.tensor(0.0) for _ in variables]

    @torch.no_grad()
    def update(gradients: Sequence[Tensor]) -> None:
        adam(
            variables,
            list(gradients),
            means,
            squares,
            [],
            steps,
            lr=learning_rate,
            beta1=0.9,
            beta2=0.999,
            eps=1e-8,
            weight_decay=0,
            amsgrad=False,
            maximize=False,
        )

    return update


def _has_converged(losses: list[float]) -> bool:
    """Apply the authors' stopping rule: the rounded loss has not changed in the last steps."""
    if len(losses) <= _STOP_PATIENCE:
        return False
    return len({f"{loss:.{_STOP_DECIMALS}f}" for loss in losses[-(_STOP_PATIENCE + 1) :]}) == 1
