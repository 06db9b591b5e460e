"""The stage that refines the pose against the keypoints and the flow (docs/method.md)."""

from dataclasses import replace

import numpy as np

from flowpose._utils.rounding import round_joints
from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Joints3D, Progress, Vectors
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.vectors import norm
from flowpose.guided.lifting.feet import add_feet
from flowpose.guided.refinement.flow_weights import add_foot_contact, sample_joint_flow
from flowpose.guided.refinement.initialisation import initialise_pose
from flowpose.guided.refinement.other_tools import (
    remove_keypoint_offsets,
    weigh_pose_and_keypoints,
)
from flowpose.guided.refinement.preparation import compute_prior_weights, repair_estimate
from flowpose.guided.refinement.smoothing import bridge_bad_frames
from flowpose.guided.refinement.stabilisation import minimise_stabilised_energy
from flowpose.guided.world.camera_motion import estimate_camera
from flowpose.guided.world.ground import add_world_frame
from flowpose.settings import PoseSettings
from flowpose.types.flow import JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import EstimateTraits, Pose

# The default MPJPE of an estimator, and that of MediaPipe.
_DEFAULT_ERROR_MM, _MEDIAPIPE_ERROR_MM = 60.0, 110.0
# The expected tilt grows with this power of the error. A usual pose turns almost freely, but one
# with half of its error is less tilted than the keypoints can show.
_TILT_EXPONENT = 3


def refine_pose(
    initial: InitialEstimate,
    settings: PoseSettings,
    *,
    height: float | None = None,
    error_mm: float | None = None,
    flows: Flows | None = None,
    fb_errors: Stream[FbErrorMap] | None = None,
    progress: Progress = iter,
) -> Pose:
    """Repair an estimated 3D pose, and refine it against the keypoints and the optical flow.

    Args:
        height: The height of the person, m. It scales the joints and the root trajectory. If None,
            the estimate keeps its size.
        error_mm: The usual MPJPE of the estimator. The smaller it is, the less the pose changes.
            None is 60, or 110 for MediaPipe's pose and for one that is lifted from keypoints.
        flows: The T-1 dense flows, px, each of shape (H, W, 2). None uses the sparse flow.
        fb_errors: T-1 maps of their forward-backward error, px, at any resolution. The flow counts
            less where it is large. If None, it has its full weight everywhere.

    Returns:
        The refined pose in m, in the axes of the first frame's camera, with its world frame, the
        repairs and the energy after each iteration. If no frame has an estimate, the pose is
        returned as it is.

    Raises:
        InputError: The times do not increase, the numbers of frames do not match, or the file
            `network` does not have the network's weights.
    """
    initial = _round(initial)
    estimate, time = initial.pose, initial.header.time
    check((np.diff(time) > 0).all(), "frames", "their timestamps are missing or do not increase")
    if not estimate.estimated.any():
        return estimate

    # 1. The background shows how the camera turns. Until step 4, the pose is in its moving axes.
    motion = estimate_camera(initial.background, initial.header)
    camera = initial.camera
    if motion.focal_length_px is not None:
        camera = PinholeCamera.from_header(motion.apply_focal_length(initial.header))

    # 2. The flow shows where the estimator has swapped left and right, or has lost a limb.
    flow = _get_joint_flow(initial, flows, fb_errors)
    estimate = bridge_bad_frames(estimate, time)
    repaired, detections, repairs = repair_estimate(
        estimate, initial.keypoints, flow, camera, time, repair=settings.repair
    )

    # 3. Lift the pose to the person's size.
    default_error_mm = _MEDIAPIPE_ERROR_MM if estimate.traits.needs_lifting else _DEFAULT_ERROR_MM
    error_mm = error_mm or default_error_mm
    settings = _scale_sigmas(settings, error_mm, default_error_mm)
    joints, root = initialise_pose(
        repaired, detections, camera, height=height, network=settings.network, error_mm=error_mm
    )

    # 4. Minimise the energy from there.
    observations, weights = detections, compute_prior_weights(estimate, repairs)
    # A pose that is lifted from the keypoints has their definition of the joints already.
    if not estimate.traits.needs_lifting:
        observations, tilted = remove_keypoint_offsets(observations, joints, root, camera, settings)
        observations, weights = weigh_pose_and_keypoints(
            observations, weights, tilted, root, camera
        )
    observations = add_foot_contact(observations, joints, root, camera, motion.rotation)
    if not settings.follow_flow:
        observations = replace(observations, flow_weights=np.zeros_like(observations.flow_weights))
    joints, root, history = minimise_stabilised_energy(
        joints, root, weights, observations, camera, motion.rotation, settings, progress
    )
    pose = _build_pose(estimate, joints, root, observations.keypoints, camera)

    # 5. Add the feet, take the camera's rotation out of the pose, and find the ground.
    keypoints = initial.keypoints.apply_repairs(repairs)
    pose = add_feet(pose, keypoints, camera, time)
    pose = pose.with_detections(detections.keypoints, detections.confidence)
    pose = add_world_frame(pose.in_first_camera(motion))
    return replace(pose.round(), repairs=repairs, loss=history.total, terms=history.terms)


def _scale_sigmas(settings: PoseSettings, error_mm: float, default_error_mm: float) -> PoseSettings:
    """Let a worse estimate change more, and turn farther."""
    prior = settings.sigma_prior_m * error_mm / default_error_mm
    rotation = settings.sigma_rotation_deg * (error_mm / _DEFAULT_ERROR_MM) ** _TILT_EXPONENT
    return settings.model_copy(update={"sigma_prior_m": prior, "sigma_rotation_deg": rotation})


def _round(initial: InitialEstimate) -> InitialEstimate:
    """Round all positions far below their errors. Their single precision halves the memory."""
    keypoints, flow = initial.keypoints, initial.joint_flow
    return replace(
        initial,
        header=initial.header.count_time_from(initial.header.time[0]),
        pose=initial.pose.round(),
        keypoints=replace(keypoints, joints_2d=round_joints(keypoints.joints_2d, "px")),
        joint_flow=flow and replace(flow, tracks=round_joints(flow.tracks, "px")),
    )


def _get_joint_flow(
    initial: InitialEstimate, flows: Flows | None, fb_errors: Stream[FbErrorMap] | None
) -> JointFlow:
    """Sample the dense flow at the keypoints, or else take the sparse flow."""
    if flows is None:
        assert initial.joint_flow is not None, "the estimate was made without its video"
        return initial.joint_flow
    n_pairs = len(initial.header.time) - 1
    for name, stream in (("flows", flows), ("fb_errors", fb_errors)):
        if stream is not None:
            check(len(stream) == n_pairs, name, f"found {len(stream)} for {n_pairs} frame pairs")
    flow = sample_joint_flow(flows, initial.keypoints.detected_joints(), fb_errors)
    # The votes need the flow in both directions, and a dense one has made them no better.
    return replace(flow, votes=initial.joint_flow.votes) if initial.joint_flow else flow


def _build_pose(
    estimate: Pose, joints: Joints3D, root: Vectors, keypoints: Joints2D, camera: PinholeCamera
) -> Pose:
    """Put the solver's result into the estimate. Its single precision halves the memory."""
    pose = estimate.with_joints(joints.astype(estimate.joints_3d.dtype), root.copy(), camera)
    joints_2d = pose.joints_2d.astype(estimate.joints_2d.dtype)
    errors = camera.unproject(keypoints) - camera.unproject(joints_2d)
    residual = norm(errors) * pose.root_translation[:, 2:]
    return replace(pose, joints_2d=joints_2d, residual=residual, traits=EstimateTraits())
