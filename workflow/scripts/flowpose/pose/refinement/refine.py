"""Refining a 3D pose: repair it, initialise it, and minimise its energy (docs/method.md)."""

import logging
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import Stream
from flowpose.arrays import (
    FbErrorMap,
    File,
    Flows,
    FrameMask,
    Joints2D,
    Joints3D,
    Progress,
    Times,
    Vectors,
    Weights,
)
from flowpose.config import EnergyConfig, check_height
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera, solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import HIPS, LIMBS, SHOULDERS, swap_permutations
from flowpose.geometry.vectors import norm, root_relative
from flowpose.kinematics.ground import add_world_frame
from flowpose.pose.camera.fit import CameraFit
from flowpose.pose.feet import add_feet
from flowpose.pose.joint_regressor import regress_joint_centres
from flowpose.pose.lifting import WEIGHTS_FILE, lift_pose
from flowpose.pose.refinement.energy import Observations
from flowpose.pose.refinement.flow_weights import (
    FlowWeights,
    compute_flow_weights,
    detect_foot_contact,
    sample_joint_flow,
)
from flowpose.pose.refinement.repair import detect_swaps_and_outliers, undo_pose_swaps
from flowpose.pose.refinement.smoothing import FILTERS, smooth_pose
from flowpose.pose.refinement.stabilisation import minimise_stabilised_energy
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.pose import Keypoints, Pose, RefinedPose, Repairs

# The weight of the estimate where it was interpolated or repaired. An estimator that swaps left and
# right makes other errors, too.
_UNRELIABLE_PRIOR_WEIGHT = 0.3
# A lower confidence is raised to this: even an uncertain keypoint tells more than none.
_MIN_CONFIDENCE = 0.05
# Thigh, shin and trunk (from the middle of the hips to the neck) as a fraction of the body height.
# This is the mean of men and women (de Leva, J. Biomech. 1996).
_LEG_AND_TRUNK_PER_HEIGHT = 0.768
# Avoids a division by 0 for bones without length.
_MIN_BONE_LENGTH_M = 1e-9

_log = logging.getLogger(__name__)


class _Problem(NamedTuple):
    """What the energy is built from, and the repairs that led to it."""

    joints: Joints3D
    root: Vectors
    prior_weights: Weights
    observations: Observations
    repairs: Repairs | None


def refine_pose(
    estimate: Pose,
    keypoints: Keypoints,
    flow: JointFlow | Flows,
    camera: PinholeCamera,
    time: Times,
    *,
    fb_errors: Stream[FbErrorMap] | None = None,
    background: BackgroundFlow | None = None,
    header: FramesHeader | None = None,
    height: float | None = None,
    network: bool | File = True,
    repair: bool = True,
    follow_flow: bool = True,
    smooth: str | None = None,
    energy: EnergyConfig = EnergyConfig(),  # noqa: B008 (it is frozen)
    progress: Progress = iter,
) -> RefinedPose:
    """Repair an estimated 3D pose, and refine it against the keypoints and the optical flow.

    Left/right swaps are undone, and outliers among the keypoints are dropped. Then the pose is
    optimised to stay near the estimate, fit the keypoints, follow the flow and move smoothly.

    Args:
        estimate: The first estimate of the pose in T frames.
        keypoints: The 2D joints that were detected in these frames, with their confidence.
        flow: The flow at the keypoints. Or the T-1 dense fields from each frame to the next, px,
            each of shape (H, W, 2).
        camera: The camera of the T frames.
        time: The time of each frame, s, shape (T,).
        fb_errors: T-1 maps of a dense flow's forward-backward error, px, at any resolution. The
            flow counts less where it is large. If None, it has its full weight everywhere.
        background: The flow of the background, with a row for each of the T frames. It shows how
            the camera moves, and needs `header`. If None, the camera is taken to be at rest.
        header: The header from which `camera` was made. If its video has no focal length, that is
            estimated. If None, `camera` is taken as it is.
        height: The height of the person in m, from 0.4 to 2.6. It scales the joints and the root
            trajectory. If None, the estimate keeps its size.
        network: Whether the lifting network corrects the depth of MediaPipe's poses, or a file
            with other weights for it (docs/lifter.md). With it, a second network corrects the feet
            of a lifted pose.
        repair: Whether to repair left/right swaps and outliers.
        follow_flow: Whether the energy has its flow term. Without it, the flow still serves the
            repair and the detection of foot contacts.
        smooth: "gaussian" or "savitzky_golay" gives a baseline for comparison: the estimate is only
            scaled to `height` and smoothed by this filter.
        energy: The weights of the energy's terms.
        progress: Wraps the loop over the windows of a long sequence, like `tqdm`.

    Returns:
        The refined pose in m, in the axes of the first frame's camera, with its world frame, the
        repairs and the energy after each iteration. If no frame has an estimate, the pose is
        returned as it is.

    Raises:
        InputError: An option is invalid, the times do not increase, the numbers of frames do not
            match, or the file `network` does not have the network's weights.
    """
    _check_options(height, network, repair, follow_flow, smooth)
    check((np.diff(time) > 0).all(), "frames", "their times are not known, or do not increase")
    n_frames = len(time)
    _check_length("estimate", len(estimate.joints_3d), n_frames)
    if not estimate.estimated.any():
        return RefinedPose(estimate)
    if smooth is not None:
        if height is not None:
            estimate = _scale_pose(estimate, height)
        return RefinedPose(smooth_pose(estimate, time, camera, smooth))
    _check_length("keypoints", len(keypoints.joints_2d), n_frames)
    if not isinstance(flow, JointFlow):
        _check_length("flow", len(flow), n_frames - 1)
        if fb_errors is not None:
            _check_length("fb_errors", len(fb_errors), n_frames - 1)
        flow = sample_joint_flow(flow, keypoints.detected_joints(), fb_errors)
    _check_length("flow", len(flow.fb_error), n_frames - 1)

    # Until the last step, the pose is in the axes of each frame's camera.
    if background is not None:
        check(header is not None, "background", "it needs the header of the frames")
        _check_length("background", len(background.centre), n_frames)
    camera_fit = CameraFit(camera, time, background, header)

    problem = _set_up_problem(
        estimate, keypoints, flow, camera_fit, time, height=height, network=network, repair=repair
    )
    camera, observations, repairs = camera_fit.camera, problem.observations, problem.repairs
    if not follow_flow:
        observations = replace(observations, flow_weights=np.zeros_like(observations.flow_weights))
    joints, root, energy_history = minimise_stabilised_energy(
        problem.joints,
        problem.root,
        observations,
        camera,
        camera_fit.estimate.rotation,
        prior_weights=problem.prior_weights,
        config=energy,
        progress=progress,
    )
    confidence = observations.confidence
    del problem, observations  # 60 MB for an hour

    # The result has the precision of the estimate. For own videos, that halves its memory.
    joints, root = joints.astype(estimate.joints_3d.dtype), root.copy()
    pose = estimate.with_joints(joints, root, camera)
    joints_2d = pose.joints_2d.astype(estimate.joints_2d.dtype)
    pose = replace(pose, joints_2d=joints_2d, in_crop_camera=False, needs_lifting=False)
    keypoints = keypoints.apply_repairs(repairs)
    pose = add_feet(pose, keypoints, camera, time, network=estimate.needs_lifting and bool(network))
    pose = pose.with_detections(keypoints.detected_joints(), confidence)
    del keypoints
    pose = camera_fit.to_fixed_camera(pose)
    return RefinedPose(add_world_frame(pose), repairs, energy_history)


def compute_height_scale(joints: Joints3D, height: float) -> float:
    """Compute the factor that gives a pose the size of a person.

    The size of the pose is the median length of thigh, shin and trunk together. Unlike the
    distance from head to foot, it does not depend on the posture.

    Args:
        joints: The pose, m, shape (T, 14, 3).
        height: The height of the person, m.

    Returns:
        The factor for the joints. It is NaN if a joint of the legs or of the trunk is.
    """
    legs = joints[:, LIMBS[0]]  # frame; hip, knee and ankle; right and left; xyz
    leg_length = norm(np.diff(legs, axis=1)).sum(1).mean(1)
    trunk_length = norm(root_relative(joints)[:, SHOULDERS].mean(1))
    return _LEG_AND_TRUNK_PER_HEIGHT * height / float(np.median(leg_length + trunk_length))


def _check_options(
    height: float | None, network: object, repair: object, follow_flow: object, smooth: object
) -> None:
    """Raise an InputError for an option that the workflow's schema would refuse."""
    check_height(height)
    is_valid = isinstance(network, bool | str | Path)
    check(is_valid, "network", f"{network!r} is not True, False or the path of weights")
    for name, value in (("repair", repair), ("follow_flow", follow_flow)):
        check(isinstance(value, bool), name, f"{value!r} is not True or False")
    check(smooth in (*FILTERS, None), "smooth", f"{smooth!r} is not {', '.join(FILTERS)} or None")


def _check_length(name: str, length: int, expected: int) -> None:
    """Raise an InputError if an argument does not match the number of frames."""
    check(length == expected, name, f"its length is {length}, but `time` requires {expected}")


def _scale_pose(pose: Pose, height: float) -> Pose:
    """Scale a pose to a body height, m. Its distance is scaled too, so its projection stays."""
    scale = compute_height_scale(pose.joints_3d[pose.estimated], height)
    check(
        np.isfinite(scale),
        "height",
        "the pose cannot be scaled, because a joint of the legs or the trunk was never detected",
        "leave out either height or smooth",
    )
    return replace(
        pose,
        joints_3d=scale * pose.joints_3d,
        root_translation=scale * pose.root_translation,
        feet=None if pose.feet is None else scale * pose.feet,
    )


def _set_up_problem(
    estimate: Pose,
    keypoints: Keypoints,
    flow: JointFlow,
    camera_fit: CameraFit,
    time: Times,
    *,
    height: float | None,
    network: bool | File,
    repair: bool,
) -> _Problem:
    """Repair and correct the estimate, and find the foot contacts. They improve `camera_fit`."""
    # Move the root to the middle of the hips.
    hips = np.nan_to_num(estimate.joints_3d[:, HIPS].mean(1))
    joints, root = estimate.joints_3d - hips[:, None], estimate.root_translation + hips
    pixels, camera = keypoints.detected_joints(), camera_fit.camera
    flow_weights = compute_flow_weights(flow, estimate.px_per_m)

    repairs = None
    if repair:
        repairs = detect_swaps_and_outliers(joints, pixels, flow.tracks, flow_weights, camera, time)
        _log.info("%s", "\n".join(repairs.summary()) or "nothing to repair")
        joints = undo_pose_swaps(joints, repairs.pose_swapped)
    observations = _observe(keypoints, flow, flow_weights, repairs, time)
    del pixels, flow_weights

    repaired = replace(estimate, joints_3d=joints, root_translation=root)
    inputs = repaired, observations.keypoints, observations.confidence
    joints, root = _initialise_pose(*inputs, camera, time, height=height, network=network)
    foot_contact = _find_foot_contact(joints, root, observations, camera_fit)
    if camera_fit.use_feet(joints, root, foot_contact):
        camera = camera_fit.camera
        joints, root = _initialise_pose(*inputs, camera, time, height=height, network=network)

    prior_weights = np.ones(joints.shape[:2], np.float32)
    prior_weights[~estimate.estimated] = _UNRELIABLE_PRIOR_WEIGHT
    if repairs is not None:
        was_repaired = repairs.outliers | repairs.pose_swapped.any(1, keepdims=True)
        prior_weights[was_repaired] = _UNRELIABLE_PRIOR_WEIGHT
    observations = replace(observations, foot_contact=foot_contact)
    return _Problem(joints, root, prior_weights, observations, repairs)


def _observe(
    keypoints: Keypoints,
    flow: JointFlow,
    flow_weights: FlowWeights,
    repairs: Repairs | None,
    time: Times,
) -> Observations:
    """Collect the repaired keypoints and their flow. The feet have no contacts yet."""
    joint_flow = flow.tracks[0, :-1] - keypoints.detected_joints()[:-1]
    if repairs is not None:
        keypoints = keypoints.apply_repairs(repairs)
        permutations = swap_permutations(repairs.keypoints_swapped[:-1])
        joint_flow = np.take_along_axis(joint_flow, permutations[..., None], axis=1)
        flow_weights = np.take_along_axis(flow_weights, permutations, axis=1)
    is_detected = keypoints.confidence > 0
    return Observations(
        time=time,
        keypoints=keypoints.detected_joints(),
        confidence=np.where(is_detected, np.clip(keypoints.confidence, _MIN_CONFIDENCE, 1), 0),
        joint_flow=np.nan_to_num(joint_flow),
        # An undetected joint may be occluded. Then the flow there is that of something else.
        flow_weights=np.where(is_detected[:-1] & is_detected[1:], flow_weights, 0),
        foot_contact=np.zeros((len(joint_flow), 2)),
    )


def _find_foot_contact(
    joints: Joints3D, root: Vectors, observations: Observations, camera_fit: CameraFit
) -> Float[np.ndarray, "pairs 2"]:
    """Find the foot contacts. Projected joints stand in for the missing keypoints."""
    camera, keypoints = camera_fit.camera, observations.keypoints
    return detect_foot_contact(
        np.where(np.isfinite(keypoints), keypoints, camera.project(joints + root[:, None])),
        observations.joint_flow,
        observations.flow_weights,
        root,
        camera,
        observations.time,
        camera_fit.estimate.rotation,
    )


def _initialise_pose(
    estimate: Pose,
    keypoints: Joints2D,
    confidence: Weights,
    camera: PinholeCamera,
    time: Times,
    *,
    height: float | None,
    network: bool | File,
) -> tuple[Joints3D, Vectors]:
    """Compute the pose at which the solver starts.

    The estimate is corrected if it is MediaPipe's, rotated into the camera's axes if its estimator
    has seen only a crop, and scaled to the person's height.

    Returns:
        The joints relative to the root, and the root translation, m.
    """
    joints = estimate.joints_3d
    root = estimate.root_translation
    is_2d_only = estimate.keypoints_with_confidence is not None

    def fit_root(joints: Joints3D, fallback: Vectors) -> Vectors:
        translation = solve_translation(joints, keypoints, confidence, camera)
        return np.where(np.isfinite(translation), translation, fallback)

    # From keypoints alone, there is no 3D pose without the network.
    if estimate.needs_lifting and (network or is_2d_only):
        weights_file = WEIGHTS_FILE if isinstance(network, bool) else network
        rough_joints = None if is_2d_only else joints
        joints = lift_pose(keypoints, confidence, camera, time, rough_joints, weights_file)
    if estimate.in_crop_camera:
        root = fit_root(joints, fallback=root)
        joints = rotate_from_crop_camera(joints, root).astype(joints.dtype)
    if estimate.needs_lifting and not is_2d_only:
        joints = regress_joint_centres(joints)
    # In a long gap, the interpolated bones shrink. So only the other frames tell their lengths.
    if estimate.needs_lifting:
        joints = _equalise_bone_lengths(joints, estimate.estimated)
    if height is not None:
        joints = joints * compute_height_scale(joints[estimate.estimated], height)
    return joints, fit_root(joints, fallback=root)


def _equalise_bone_lengths(joints: Joints3D, estimated: FrameMask) -> Joints3D:
    """Give the limbs constant lengths, and the hips and the shoulders constant widths.

    Estimators make people smaller when they sit, which would look like a change of distance.

    Returns:
        The joints. Each bone has its old direction, and its median length over both sides in the
        frames that are `estimated`.
    """
    equalised = joints.copy()
    for limb in LIMBS:
        # Go outward from the middle of the hips or shoulders, on both sides at once.
        old_parents = new_parents = joints[:, limb[0]].mean(1, keepdims=True)
        for right_and_left in limb:
            bones = joints[:, right_and_left] - old_parents
            lengths = np.maximum(np.linalg.norm(bones, axis=-1, keepdims=True), _MIN_BONE_LENGTH_M)
            old_parents = joints[:, right_and_left]
            new_parents = new_parents + bones * np.median(lengths[estimated]) / lengths
            equalised[:, right_and_left] = new_parents
    return equalised
