"""Refining a pose by the authors' energy, with Adam (docs/paper.md, 5 and 12)."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import numpy as np
from jaxtyping import Bool, Float

from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints3D, Points2D, Points3D, Progress, Times
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.interpolation import Samples, Series
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.geometry.weak_perspective import CROP_SIZE, Crop, WeakCamera
from flowpose.paper.sampling import FlowSampler
from flowpose.types.pose import Keypoints, Pose, RefinedPose

# torch's PairwiseDistance adds this to every component of the difference.
_DISTANCE_EPS = 1e-6
# Avoids a division by 0 for bones without length.
_TINY = 1e-12
# Variables of a frame: 14 joints, then s, tx, ty of the camera.
_N_JOINTS = 14 * 3
Variables = Float[np.ndarray, "T 45"]
# (15, 14): 1 where a bone starts, -1 where it ends. Joints times _TO_BONES are the bones.
_ENDS = np.subtract(*np.eye(14)[np.array(LENGTH_BONES).T])
_TO_BONES = np.kron(_ENDS.T, np.eye(3)).astype(np.float32)
# Beta 1, beta 2 and epsilon of Adam.
_DECAY, _SQUARE_DECAY, _EPSILON = 0.9, 0.999, 1e-8


@dataclass(frozen=True)
class PoseWeights:
    """Weights of the terms of the energy. The defaults are the paper's."""

    prior: float = 400.0
    temporal: float = 300.0
    bones: float = 10000.0
    camera: float = 0.1
    keypoints: float = 0.01
    flow: float = 0.01


@dataclass(frozen=True)
class AdamOptions:
    """Options of the minimisation. The defaults are the paper's.

    It stops early after `stop_patience` energies that are equal to `stop_decimals`; 0: never.
    """

    steps: int = 1500
    learning_rate: float = 1e-3
    stop_decimals: int = 4
    stop_patience: int = 10


def refine_pose(
    estimate: Pose,
    keypoints: Keypoints,
    flow: Flows,
    camera: PinholeCamera,
    time: Times,
    *,
    weights: Mapping[str, float],
    fb_errors: Stream[FbErrorMap] | None = None,
    progress: Progress = iter,
    **options: Any,
) -> RefinedPose:
    """Refine a pose with its weak-perspective camera, or 2D joints if there is no pose.

    The arguments are those of `flowpose.pose.refinement.refine`, with `PoseWeights` and `AdamOptions`.
    `time` and `fb_errors` are not used, and the camera only places the refined pose in space.

    Raises an InputError if the energy is not finite, or a joint is where the lookup of the flow
    fails.
    """
    adam, weighted = AdamOptions(**options), PoseWeights(**weights)
    if estimate.keypoints_with_confidence is not None:
        return _refine_joints_2d(estimate, flow, weighted, adam, progress)
    weak = estimate.weak_camera or fit_weak_perspective(estimate.joints_3d, estimate.joints_2d)
    energy = PaperEnergy(estimate.joints_3d, weak, keypoints, flow, weighted)
    variables, loss = minimise(energy.start, energy, adam, progress)
    joints, parameters = unpack(variables)
    weak = replace(weak, parameters=parameters)
    joints_2d = weak.project(joints)
    origin = solve_translation(joints, joints_2d, np.ones(joints.shape[:2]), camera)
    pose = replace(estimate, joints_3d=joints, root_translation=origin, joints_2d=joints_2d, weak_camera=weak)
    return RefinedPose(pose.with_detections(keypoints.joints_2d, keypoints.weights()), loss=loss)


def fit_weak_perspective(joints: Points3D, pixels: Points2D) -> WeakCamera:
    """Cameras by least squares, for estimators that have none. Their crops are not scaled."""
    xy, unit = joints[..., :2].astype(float), pixels.astype(float) / (CROP_SIZE / 2)
    across, seen = xy - xy.mean(1, keepdims=True), unit - unit.mean(1, keepdims=True)
    s = (across * seen).sum((1, 2)) / (across**2).sum((1, 2))
    parameters = np.column_stack([s, unit.mean(1) / s[:, None] - xy.mean(1)])
    return WeakCamera(parameters.astype(np.float32), Crop(np.ones(len(s)), np.zeros((len(s), 2))))


def minimise(
    start: Series, energy: Callable, options: AdamOptions, progress: Progress = iter
) -> tuple[Series, Float[np.ndarray, "steps"]]:
    """The variables after Adam's last step (Kingma and Ba 2015), and the energy before each."""
    variables = start.copy()
    mean, square = np.zeros_like(variables), np.zeros_like(variables)
    values: list[float] = []
    equal, previous = 0, ""
    for step in progress(range(1, options.steps + 1)):
        value, gradient = energy(variables)
        advice = "lower paper.learning_rate or paper.weights"
        check(math.isfinite(value), "pose", f"the energy is not finite at step {step}", advice)
        values.append(value)
        mean += (1 - _DECAY) * (gradient - mean)
        square += (1 - _SQUARE_DECAY) * (gradient * gradient - square)
        scale = options.learning_rate / (1 - _DECAY**step)
        root = np.sqrt(square) / math.sqrt(1 - _SQUARE_DECAY**step)
        variables = variables - scale * mean / (root + _EPSILON)
        rounded = f"{value:.{options.stop_decimals}f}"
        equal, previous = (equal + 1 if rounded == previous else 0), rounded
        if options.stop_patience and equal == options.stop_patience:
            break
    return variables, np.array(values)


class PaperEnergy:
    """The energy of a pose with a weak-perspective camera.

    With h the smooth L1 function summed over components, p the projection of the joints X by the
    camera c, b the bone lengths and F the flow at p, it is the sum over all frames, divided by
    their number, of the weights times

        keypoints h(γ (p_t - k_t))     prior h(X_t - X0_t)     temporal h(X_t - X_{t-1})
        camera h(c_t - c_{t-1})     bones h(b_t - b_{t-1})     flow h(p_t - p_{t-1} - F_{t-1}).
    """

    def __init__(
        self,
        joints: Joints3D,
        camera: WeakCamera,
        seen: Keypoints,
        flow: Flows,
        weights: PoseWeights,
    ) -> None:
        """The joints (m) are the start and the prior. Only keypoints (px) are in float64."""
        self.start = np.hstack([joints.reshape(-1, _N_JOINTS), camera.parameters], dtype=np.float32)
        self.weights = vars(weights)
        self._crop = camera.crop
        self._factors = seen.weights()[..., None]
        self._keypoints = self._factors * np.nan_to_num(seen.joints_2d.astype(np.float64))
        self._flow = FlowSampler(flow, len(METRO_14))

    def residuals(self, variables: Variables) -> dict[str, np.ndarray]:
        """The argument of h in each term."""
        joints, camera = unpack(variables)
        pixels, motion = self._crop.project(joints, camera), np.diff(variables, axis=0)
        return {
            "keypoints": self._factors * pixels - self._keypoints,
            "prior": (variables - self.start)[:, :_N_JOINTS],
            "temporal": motion[:, :_N_JOINTS],
            "camera": motion[:, _N_JOINTS:],
            "bones": np.diff(rounded_lengths(bone_vectors(joints)), axis=0),
            "flow": np.diff(pixels, axis=0) - self._flow(pixels[:-1]),
        }

    def __call__(self, variables: Variables) -> tuple[float, Variables]:
        """The energy of these variables, and its gradient with the flow treated as constant."""
        terms, force = [], {}
        for name, residual in self.residuals(variables).items():
            terms.append(self.weights[name] * float(smooth_l1(residual).sum()))
            force[name] = self.weights[name] * np.clip(residual, -1, 1)
        gradient = np.zeros_like(variables)
        gradient[:, :_N_JOINTS] += force["prior"]
        _add_difference(gradient, np.concatenate([force["temporal"], force["camera"]], axis=1))

        on_pixels = (self._factors * force["keypoints"]).astype(gradient.dtype)
        _add_difference(on_pixels, force["flow"])
        joints, camera = unpack(variables)
        by_joints, by_camera = unpack(gradient)
        on_unit = 0.5 * CROP_SIZE * self._crop.inverse_scale * on_pixels
        on_shifted = camera[:, None, :1] * on_unit
        by_joints[..., :2] += on_shifted
        by_camera[:, 1:] += np.einsum("tja->ta", on_shifted)
        by_camera[:, 0] += np.einsum("tja,tja->t", on_unit, joints[..., :2] + camera[:, None, 1:])

        bones = bone_vectors(joints)
        on_lengths = np.zeros_like(bones[..., 0])
        _add_difference(on_lengths, force["bones"])
        on_bones = bones * (on_lengths / np.maximum(rounded_lengths(bones), _TINY))[..., None]
        gradient[:, :_N_JOINTS] += on_bones.reshape(len(bones), -1) @ _TO_BONES.T
        return sum(terms) / len(variables), gradient / len(variables)


def unpack(variables: Variables) -> tuple[Joints3D, Float[np.ndarray, "T 3"]]:
    """Views of the joints and the camera in the variables."""
    return variables[:, :_N_JOINTS].reshape(-1, 14, 3), variables[:, _N_JOINTS:]


def bone_vectors(joints: Joints3D) -> Float[np.ndarray, "T 15 3"]:
    """Each of LENGTH_BONES, m, with _DISTANCE_EPS added to each component."""
    flat = joints.reshape(-1, _N_JOINTS) @ _TO_BONES
    return flat.reshape(-1, len(LENGTH_BONES), 3) + joints.dtype.type(_DISTANCE_EPS)


def rounded_lengths(vectors: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
    """Length of each bone, m.

    Squares are added without rounding them first, as PyTorch does: differences of lengths between
    frames are so small that the last digit matters.
    """
    x, y, z = np.moveaxis(vectors, -1, 0)
    total = x * x
    for component in (y, z):
        total = (component.astype(np.float64) ** 2 + total).astype(vectors.dtype)
    return np.sqrt(total)


def smooth_l1(residual: Float[np.ndarray, "*n"]) -> Float[np.ndarray, "*n"]:
    """The smooth L1 function of each value: r^2 / 2 up to 1, and |r| - 1/2 beyond."""
    clipped = np.clip(residual, -1, 1)
    return clipped * (residual - clipped / 2)


def _add_difference(total: Series, force: Samples) -> None:
    """Chain rule: add a derivative by differences between frames to that by frames."""
    total[1:] += force
    total[:-1] -= force


def _refine_joints_2d(
    initial: Pose, flow: Flows, weights: PoseWeights, options: AdamOptions, progress: Progress
) -> RefinedPose:
    """Refine the detected 2D joints: they move with the flow, and stay near their start."""
    assert initial.keypoints_with_confidence is not None
    start, scores = np.split(initial.keypoints_with_confidence.astype(np.float64), [2], axis=-1)
    seen = np.any(scores > 0, axis=(1, 2))
    both_seen, patches = seen[:-1] & seen[1:], FlowSampler(flow, start.shape[1])
    energy = partial(joints_energy, start=start, both_seen=both_seen, flow=patches, weights=weights)
    joints, loss = minimise(start, energy, options, progress)
    moved = initial.joints_2d + np.where(scores > 0, joints - start, 0)[:, : len(METRO_14)]
    scored = np.dstack([joints, scores]).astype(np.float32)
    return RefinedPose(
        replace(initial, joints_2d=moved, keypoints_with_confidence=scored), loss=loss
    )


def joints_energy(
    joints: Points2D,
    start: Points2D,
    both_seen: Bool[np.ndarray, "T-1"],
    flow: FlowSampler,
    weights: PoseWeights,
) -> tuple[float, Points2D]:
    """The energy of 2D joints, px, and its gradient, which treats the flow as constant.

    The flow does not count at joints that are at (0, 0), or beyond the right or lower border.
    It counts only in pairs of frames that both have detections.
    """
    before = joints[:-1]
    counts = (before < flow.size).all(-1) & before.any(-1) & both_seen[:, None]
    away = joints - start
    off = np.where(counts[..., None], np.diff(joints, axis=0) - flow(before), 0)
    energy = weights.prior * smooth_l1(away).sum() + weights.flow * smooth_l1(off).sum()
    gradient = weights.prior * np.clip(away, -1, 1)
    _add_difference(gradient, weights.flow * np.clip(off, -1, 1))
    return float(energy) / len(joints), gradient / len(joints)
