"""Refining a pose by the authors' energy, with Adam (docs/reference.md, 5 and 12)."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Flows, Joints2D, Joints3D, Points2D, Progress, Times, Weights
from flowpose.errors import InputError, check
from flowpose.flow.sampling import FlowPatches
from flowpose.pose.camera import Camera, place
from flowpose.pose.pose_file import Keypoints, Pose, Refined
from flowpose.pose.skeletons import LENGTH_BONES, METRO_14
from flowpose.pose.weak_perspective import Crop, WeakCamera, WeakPerspective, fit_weak_perspective

# torch's PairwiseDistance adds this to every component of the difference.
_DISTANCE_EPS = 1e-6
# Avoids a division by 0 for bones without length.
_TINY = 1e-12
# Variables of a frame: 14 joints, then s, tx, ty of the camera.
_N_JOINTS = 14 * 3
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


def refine(
    estimate: Pose,
    keypoints: Keypoints,
    flow: Flows,
    camera: Camera,
    time: Times,
    *,
    weights: Mapping[str, float],
    misses: Float[np.ndarray, "T-1 r c"] | None = None,
    progress: Progress = iter,
    **options: Any,
) -> Refined:
    """Refine a pose with its weak-perspective camera, or 2D joints if there is no pose.

    The arguments are those of `flowpose.method.refine`, with `PoseWeights` and `AdamOptions`.
    `time` and `misses` are not used, and the camera only places the refined pose in space.

    Raises:
        InputError: the energy is not finite, or a joint is where the lookup of the flow fails.
    """
    adam, weighted = AdamOptions(**options), PoseWeights(**weights)
    if estimate.scored_2d is not None:
        return _refine_joints_2d(estimate, flow, weighted, adam, progress)
    weak = estimate.weak_camera or _fitted(estimate)
    detected = keypoints.weights()
    energy = ReferenceEnergy(
        estimate.joints_3d, weak, keypoints.joints_2d, detected, flow, weighted
    )
    variables, loss = minimise(energy.start, energy, adam, progress)
    joints, parameters = unpack(variables)
    weak = replace(weak, parameters=parameters)
    joints_2d = weak.project(joints)
    origin = place(joints, joints_2d, np.ones(joints.shape[:2]), camera)
    refined = replace(
        estimate, joints_3d=joints, origin=origin, joints_2d=joints_2d, weak_camera=weak
    )
    return Refined(refined.with_detections(keypoints.joints_2d, detected), loss=loss)


def _fitted(pose: Pose) -> WeakCamera:
    """Weak-perspective cameras for estimators that have none."""
    n = len(pose.joints_3d)
    # Px of these crops are those of the frames.
    crop = Crop(np.ones(n), np.zeros((n, 2)))
    weights = np.ones(pose.joints_3d.shape[:2])
    parameters = fit_weak_perspective(pose.joints_3d, pose.joints_2d, weights, crop)
    return WeakCamera(parameters.astype(np.float32), crop)


def minimise(
    start: Float[np.ndarray, "T *n"],
    energy: Callable[[Float[np.ndarray, "T *n"]], tuple[float, Float[np.ndarray, "T *n"]]],
    options: AdamOptions,
    progress: Progress = iter,
) -> tuple[Float[np.ndarray, "T *n"], Float[np.ndarray, "steps"]]:
    """The variables after Adam's last step (Kingma and Ba 2015), and the energy before each."""
    variables = start.copy()
    mean, square = np.zeros_like(variables), np.zeros_like(variables)
    values: list[float] = []
    equal, previous = 0, ""
    for step in progress(range(1, options.steps + 1)):
        value, gradient = energy(variables)
        advice = "lower reference.learning_rate or reference.weights"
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


class ReferenceEnergy:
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
        keypoints: Joints2D,
        keypoint_weights: Weights,
        flow: Flows,
        weights: PoseWeights,
    ) -> None:
        """The joints (m) are the start and the prior. Only keypoints (px) are in float64."""
        self.start = pack(joints, camera.parameters)
        self.weights = vars(weights)
        self._project = WeakPerspective(camera.crop)
        self._factors = keypoint_weights[..., None].astype(np.float64)
        self._keypoints = self._factors * np.nan_to_num(keypoints.astype(np.float64))
        self._flow = FlowPatches(flow, camera.project(joints)[:-1])

    def residuals(self, variables: Float[np.ndarray, "T 45"]) -> dict[str, np.ndarray]:
        """The argument of h in each term."""
        joints, camera = unpack(variables)
        pixels, motion = self._project(joints, camera), np.diff(variables, axis=0)
        return {
            "keypoints": self._factors * pixels - self._keypoints,
            "prior": (variables - self.start)[:, :_N_JOINTS],
            "temporal": motion[:, :_N_JOINTS],
            "camera": motion[:, _N_JOINTS:],
            "bones": np.diff(bone_lengths(bone_vectors(joints)), axis=0),
            "flow": np.diff(pixels, axis=0) - sample_flow_as_reference(self._flow, pixels[:-1]),
        }

    def __call__(
        self, variables: Float[np.ndarray, "T 45"]
    ) -> tuple[float, Float[np.ndarray, "T 45"]]:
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
        on_unit = self._project.px_per_unit * on_pixels
        on_shifted = camera[:, None, :1] * on_unit
        by_joints[..., :2] += on_shifted
        by_camera[:, 1:] += np.einsum("tja->ta", on_shifted)
        by_camera[:, 0] += np.einsum("tja,tja->t", on_unit, joints[..., :2] + camera[:, None, 1:])

        bones = bone_vectors(joints)
        on_lengths = np.zeros_like(bones[..., 0])
        _add_difference(on_lengths, force["bones"])
        on_bones = bones * (on_lengths / np.maximum(bone_lengths(bones), _TINY))[..., None]
        gradient[:, :_N_JOINTS] += on_bones.reshape(len(bones), -1) @ _TO_BONES.T
        return sum(terms) / len(variables), gradient / len(variables)


def sample_flow_as_reference(flow: FlowPatches, points: Points2D) -> Points2D:
    """Flow at points, px.

    Indices are clipped before the weights are computed, so a point on the last row or column, or
    outside, gets 0. A point whose coordinates are both whole numbers below the width and height
    reads that pixel, and negative ones count from the opposite border.

    Raises:
        InputError: a point with whole coordinates is more than the image's size outside the image.
    """
    size, dtype = np.array(flow.size), points.dtype
    points = points.astype(np.float64)
    low = np.floor(points)
    first, second = np.clip(low, 0, size - 1), np.clip(low + 1, 0, size - 1)
    a, b, c, d = flow.corners(*np.moveaxis(np.clip(low, -1, size - 1).astype(np.intp), -1, 0))
    (left, up), (right, down) = (
        np.moveaxis(weight, -1, 0)[..., None] for weight in (second - points, points - first)
    )
    value = a * (left * up) + b * (right * up) + c * (left * down) + d * (right * down)

    whole = ((low == points) & (points < size)).all(-1, keepdims=True)
    if whole.any():
        pixel = np.where(whole, points, 0)
        if (pixel < -size).any():
            raise InputError(
                "pose: a joint is too far outside the image for the reference's lookup of the flow "
                "(use mode: default)"
            )
        pixel = pixel.astype(np.intp)
        value = np.where(whole, flow.corners(*np.moveaxis(pixel % size, -1, 0))[0], value)
    return value.astype(dtype)


def pack(joints: Joints3D, camera: Float[np.ndarray, "T 3"]) -> Float[np.ndarray, "T 45"]:
    """Joints and cameras as the variables of the energy."""
    return np.concatenate([joints.reshape(-1, _N_JOINTS), camera], axis=1, dtype=np.float32)


def unpack(variables: Float[np.ndarray, "T 45"]) -> tuple[Joints3D, Float[np.ndarray, "T 3"]]:
    """Views of the joints and the camera in the variables."""
    return variables[:, :_N_JOINTS].reshape(-1, 14, 3), variables[:, _N_JOINTS:]


def bone_vectors(joints: Joints3D) -> Float[np.ndarray, "T 15 3"]:
    """Each of LENGTH_BONES, m, with _DISTANCE_EPS added to each component."""
    flat = joints.reshape(-1, _N_JOINTS) @ _TO_BONES
    return flat.reshape(-1, len(LENGTH_BONES), 3) + joints.dtype.type(_DISTANCE_EPS)


def bone_lengths(vectors: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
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


def _add_difference(total: Float[np.ndarray, "T *n"], force: Float[np.ndarray, "T-1 *n"]) -> None:
    """Chain rule: add a derivative by differences between frames to that by frames."""
    total[1:] += force
    total[:-1] -= force


def _refine_joints_2d(
    initial: Pose, flow: Flows, weights: PoseWeights, options: AdamOptions, progress: Progress
) -> Refined:
    """Refine 2D joints with two terms: they move with the flow, and stay near their start.

    Joints that were not detected stay as they are.
    """
    assert initial.scored_2d is not None
    start, scores = np.split(initial.scored_2d.astype(np.float64), [2], axis=-1)
    seen = np.any(scores > 0, axis=(1, 2))
    both_seen, patches = seen[:-1] & seen[1:], FlowPatches(flow, start[:-1])
    energy = partial(joints_energy, start=start, both_seen=both_seen, flow=patches, weights=weights)
    joints, loss = minimise(start, energy, options, progress)
    moved = np.where(scores > 0, joints - start, 0)[:, : len(METRO_14)]
    scored = np.dstack([joints, scores]).astype(np.float32)
    return Refined(
        replace(initial, joints_2d=initial.joints_2d + moved, scored_2d=scored), loss=loss
    )


def joints_energy(
    joints: Points2D,
    start: Points2D,
    both_seen: Bool[np.ndarray, "T-1"],
    flow: FlowPatches,
    weights: PoseWeights,
) -> tuple[float, Points2D]:
    """The energy of 2D joints, px, and its gradient, which treats the flow as constant.

    The flow does not count at joints that are at (0, 0), or beyond the right or lower border.
    It counts only in pairs of frames that both have detections.
    """
    before = joints[:-1]
    counts = (before < flow.size).all(-1) & before.any(-1) & both_seen[:, None]
    away = joints - start
    sampled = sample_flow_as_reference(flow, before)
    off = np.where(counts[..., None], np.diff(joints, axis=0) - sampled, 0)
    energy = weights.prior * smooth_l1(away).sum() + weights.flow * smooth_l1(off).sum()
    gradient = weights.prior * np.clip(away, -1, 1)
    _add_difference(gradient, weights.flow * np.clip(off, -1, 1))
    return float(energy) / len(joints), gradient / len(joints)
