"""Refining a pose by the authors' energy (docs/reference.md, 5 and 12)."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
from jaxtyping import Bool, Float

from flowpose.flow.patches import FlowPatches
from flowpose.pose.camera import Camera
from flowpose.pose.placing import place
from flowpose.pose.pose_file import Keypoints, Pose, Refined
from flowpose.pose.skeletons import METRO_14
from flowpose.pose.weak_perspective import Crop, WeakCamera, fit_weak_perspective
from flowpose.reference.adam import AdamOptions, minimise
from flowpose.reference.energy import (
    PoseWeights,
    ReferenceEnergy,
    sample_flow_as_reference,
    smooth_l1,
    unpack,
)
from flowpose.runtime.streams import Stream


def refine(
    estimate: Pose,
    keypoints: Keypoints,
    flow: Stream[Float[np.ndarray, "H W 2"]],
    camera: Camera,
    time: Float[np.ndarray, "T"],
    *,
    weights: Mapping[str, float],
    misses: Float[np.ndarray, "T-1 r c"] | None = None,
    progress: Callable[[Iterable], Iterable] = iter,
    **options: Any,
) -> Refined:
    """Refine a pose with its weak-perspective camera, or 2D joints if there is no pose.

    Args:
        flow: from each frame to the next, px.
        camera: only places the refined pose in space.
        time: not used: the authors' energy does not depend on it.
        weights: of the energy's terms, see `PoseWeights`.
        misses: not used, as the flow is trusted everywhere.
        progress: wraps the steps to show progress.
        options: see `AdamOptions`.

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


def _refine_joints_2d(
    initial: Pose,
    flow: Stream[Float[np.ndarray, "H W 2"]],
    weights: PoseWeights,
    options: AdamOptions,
    progress: Callable[[Iterable], Iterable],
) -> Refined:
    """Refine 2D joints with two terms: they move with the flow, and stay near their start.

    Joints that were not detected stay as they are.
    """
    assert initial.scored_2d is not None
    start, scores = np.split(initial.scored_2d.astype(np.float64), [2], axis=-1)
    seen = np.any(scores > 0, axis=(1, 2))
    energy = partial(
        joints_energy,
        start=start,
        both_seen=seen[:-1] & seen[1:],
        flow=FlowPatches(flow, start[:-1]),
        weights=weights,
    )
    joints, loss = minimise(start, energy, options, progress)
    moved = np.where(scores > 0, joints - start, 0)[:, : len(METRO_14)]
    scored = np.dstack([joints, scores]).astype(np.float32)
    return Refined(
        replace(initial, joints_2d=initial.joints_2d + moved, scored_2d=scored), loss=loss
    )


def joints_energy(
    joints: Float[np.ndarray, "T J 2"],
    start: Float[np.ndarray, "T J 2"],
    both_seen: Bool[np.ndarray, "T-1"],
    flow: FlowPatches,
    weights: PoseWeights,
) -> tuple[float, Float[np.ndarray, "T J 2"]]:
    """The energy of 2D joints, px, and its gradient, which treats the flow as constant.

    The flow does not count at joints that are at (0, 0), or beyond the right or lower border.

    Args:
        start: the detections.
        both_seen: the pairs of frames that both have detections. The flow counts only there.
        weights: only `flow` and `prior` are used.
    """
    before = joints[:-1]
    counts = (before < flow.size).all(-1) & before.any(-1) & both_seen[:, None]
    away = joints - start
    sampled = sample_flow_as_reference(flow, before)
    off = np.where(counts[..., None], np.diff(joints, axis=0) - sampled, 0)
    energy = weights.prior * smooth_l1(away).sum() + weights.flow * smooth_l1(off).sum()
    gradient = weights.prior * np.clip(away, -1, 1)
    force = weights.flow * np.clip(off, -1, 1)
    gradient[1:] += force
    gradient[:-1] -= force
    return float(energy) / len(joints), gradient / len(joints)
