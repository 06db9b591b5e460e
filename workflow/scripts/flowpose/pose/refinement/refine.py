"""Refining the pose of a person in space, in metres."""

import logging
from dataclasses import replace
from functools import partial

import numpy as np

from flowpose._utils.streams import Stream
from flowpose.arrays import (
    FbErrorMap,
    File,
    Flows,
    Joints2D,
    Joints3D,
    Progress,
    Times,
    Vectors,
    Weights,
)
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera, solve_translation
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import HIPS, LIMBS, METRO_14, SHOULDERS, swap_permutations
from flowpose.geometry.vectors import is_finite, norm, root_relative
from flowpose.pose.feet import add_feet
from flowpose.pose.joint_regressor import regress_joint_centres
from flowpose.pose.lifting import WEIGHTS_FILE, lift_pose
from flowpose.pose.refinement.energy import Evidence
from flowpose.pose.refinement.flow_weights import resting, trust_in_flow
from flowpose.pose.refinement.repair import find_errors
from flowpose.pose.refinement.smoothing import smoothed
from flowpose.pose.refinement.solver import minimise
from flowpose.types.pose import Keypoints, Pose, RefinedPose

# Trust in the estimate where it was interpolated or repaired: an estimator that exchanges left and
# right makes other errors, too.
_DOUBTFUL = 0.3
# The least confidence of a detection in the energy.
_LEAST_CONFIDENCE = 0.05

_log = logging.getLogger(__name__)
# Thighs, shins and trunk (from the middle of the hips to the neck), as a part of the body height:
# the mean of men and women (de Leva, J. Biomech. 1996).
_PART_OF_HEIGHT = 0.768


def refine_pose(
    estimate: Pose,
    keypoints: Keypoints,
    flow: Flows,
    camera: PinholeCamera,
    time: Times,
    *,
    fb_errors: Stream[FbErrorMap] | None = None,
    height: float | None = None,
    network: bool | File = True,
    repair: bool = True,
    follow_flow: bool = True,
    smooth: str | None = None,
    progress: Progress = iter,
) -> RefinedPose:
    """Repair an estimated pose, and refine it against the detections and the flow.

    Args:
        fb_errors: None: the flow is trusted everywhere.
        height: of the person, m; None: the estimate has the right size.
        network: whether our network corrects the depth of MediaPipe's poses; or a file with other
            weights for it (docs/lifter.md).
        repair: look for exchanged sides and detections that jump.
        follow_flow: whether the joints should move as the flow does.
        smooth: only smooth the estimate, by one of `smoothing.FILTERS`.

    Raises an InputError if the times of the frames do not increase.
    """
    check((np.diff(time) > 0).all(), "frames", "their times are not known, or do not increase")
    if not estimate.estimated.any():
        return RefinedPose(estimate)
    if smooth is not None:
        return RefinedPose(smoothed(estimate, time, camera, smooth))
    size, px_per_m = flow[0].shape[:2], estimate.px_per_m
    trust = partial(trust_in_flow, fb_errors=fb_errors, size=size, px_per_m=px_per_m)
    hips = np.nan_to_num(estimate.joints_3d[:, HIPS].mean(1))
    joints, repairs = estimate.joints_3d - hips[:, None], None
    sure = np.tile(np.where(estimate.estimated, 1, _DOUBTFUL)[:, None], len(METRO_14))
    if repair:
        repairs = find_errors(joints, keypoints.detected_joints(), flow, trust(keypoints.detected_joints()), camera)
        _log.info("%s", "\n".join(repairs.summary()) or "nothing to repair")
        joints = np.take_along_axis(
            joints, swap_permutations(repairs.pose_swapped)[..., None], axis=1
        )
        keypoints = keypoints.apply_repairs(repairs)
        sure[repairs.outliers | repairs.pose_swapped.any(1, keepdims=True)] = _DOUBTFUL

    seen, confidence = keypoints.detected_joints(), keypoints.confidence
    weights = np.where(confidence > 0, np.clip(confidence, _LEAST_CONFIDENCE, 1), 0)
    pose = replace(estimate, joints_3d=joints, root_translation=estimate.root_translation + hips)
    joints, origin = start_of(pose, seen, weights, camera, time, height, network)

    places = np.where(np.isfinite(seen), seen, camera.project(joints + origin[:, None]))
    moved = sample_flow_at_joints(places, flow)
    # Where a joint was not detected, somebody or something may be in front of it.
    trusted = trust(places) * (is_finite(moved) & (weights[:-1] * weights[1:] > 0))
    rests = resting(places, moved, trusted, origin, camera, time)
    evidence = Evidence(time, seen, weights, np.nan_to_num(moved), follow_flow * trusted, rests)
    joints, origin, loss = minimise(joints.astype(float), origin, evidence, camera, sure, progress)
    pose = replace(
        estimate.with_joints(joints, origin, camera), in_crop_camera=False, needs_lifting=False
    )
    pose = add_feet(pose, keypoints, camera, time).with_detections(seen, weights)
    return RefinedPose(pose, repairs, loss)


def start_of(
    estimate: Pose,
    detections: Joints2D,
    weights: Weights,
    camera: PinholeCamera,
    time: Times,
    height: float | None,
    network: bool | File,
) -> tuple[Joints3D, Vectors]:
    """The joints from which the refinement starts, relative to the hips, and the place of these, m.

    The estimate is corrected if it is MediaPipe's, turned toward the person if its estimator has
    seen only a crop, and scaled to the person's height.
    """
    joints, origin = estimate.joints_3d, estimate.root_translation
    only_2d = estimate.keypoints_with_confidence is not None

    def placed() -> Vectors:
        found = solve_translation(joints, detections, weights, camera)
        return np.where(np.isfinite(found), found, origin)

    # With 2D joints alone, there is no pose without the network.
    if estimate.needs_lifting and (network or only_2d):
        file = WEIGHTS_FILE if isinstance(network, bool) else network
        joints = lift_pose(detections, weights, camera, time, None if only_2d else joints, file)
    if estimate.in_crop_camera:
        origin = placed()
        joints = rotate_from_crop_camera(joints, origin)
    if estimate.needs_lifting and not only_2d:
        joints = regress_joint_centres(joints)
    if estimate.needs_lifting:
        joints = with_constant_lengths(joints)
    if height is not None:
        joints = joints * compute_height_scale(joints, height)
    return joints, placed()


def with_constant_lengths(joints: Joints3D) -> Joints3D:
    """The same pose with constant lengths of the limbs, and widths of hips and shoulders.

    Estimators make people smaller when they sit, which would look like a change of distance.
    Each bone keeps its direction, and gets the median length of both sides.
    """
    rigid = joints.copy()
    for pairs in LIMBS:
        old = new = joints[:, pairs[0]].mean(1, keepdims=True)
        for pair in pairs:
            bones = joints[:, pair] - old
            lengths = np.maximum(np.linalg.norm(bones, axis=-1, keepdims=True), 1e-9)
            old, new = joints[:, pair], new + bones * np.median(lengths) / lengths
            rigid[:, pair] = new
    return rigid


def compute_height_scale(joints: Joints3D, height: float) -> float:
    """The factor that gives a pose the size of a person of this height, m."""
    legs = norm(np.diff(joints[:, LIMBS[0]], axis=1)).sum(1).mean(1)
    length = legs + norm(root_relative(joints)[:, SHOULDERS].mean(1))
    return _PART_OF_HEIGHT * height / float(np.median(length))
