"""Repair and refine an estimated 3D pose with optical flow, and place it in world coordinates.

This is flowpose's default pose refinement. Its entry point `refine_pose` calls the packages
`refinement`, `lifting` and `world`. The Snakemake workflow, the Python API and the command line all
use it. docs/explanations/method.md describes the method.
"""

from dataclasses import replace

import numpy as np

from flowpose._utils.rounding import round_joints
from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Progress
from flowpose.doubts import passes_doubts
from flowpose.errors import check, format_count
from flowpose.estimates.lifting.feet import add_feet
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.vectors import norm
from flowpose.guided.refinement.flow_weights import sample_joint_flow
from flowpose.guided.refinement.initialisation import initialise_pose
from flowpose.guided.refinement.other_tools import (
    USUAL_ERROR_MM,
    infer_error_mm,
    remove_keypoint_offsets,
    weigh_pose_and_keypoints,
)
from flowpose.guided.refinement.preparation import compute_prior_weights, repair_estimate
from flowpose.guided.refinement.stabilisation import minimise_stabilised_energy
from flowpose.guided.shots import refine_each_shot
from flowpose.guided.world.camera_motion import estimate_camera
from flowpose.guided.world.contacts import find_contacts
from flowpose.guided.world.ground import add_world_frame, check_slope, keep_last_distance
from flowpose.guided.world.planting import plant_feet
from flowpose.settings import PoseSettings
from flowpose.types.bad_frames import bridge_bad_frames
from flowpose.types.flow import JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import EstimateTraits, Pose

# The usual mean joint position error (MPJPE) of a pose from MediaPipe, or lifted from keypoints.
_MEDIAPIPE_ERROR_MM = 110.0
# The expected tilt of the whole estimate grows with this power of its error. So a pose with the
# usual error can rotate almost freely, whereas a pose with half of that error hardly rotates: its
# tilt is smaller than the keypoints could reveal.
_TILT_EXPONENT = 3


@passes_doubts("initial", "flows")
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
    """Repair an estimated 3D pose, and refine it against the 2D keypoints and the optical flow.

    Gross errors such as left/right swaps are repaired first. Then a least-squares fit finds a
    smooth pose sequence that stays near the estimate, projects onto the keypoints and moves with
    the flow. Finally, foot joints are added, the direction of gravity and the ground are estimated,
    and the resting feet are held in place.

    Args:
        initial: One person's estimated 3D pose and 2D keypoints in T frames, with the timestamps,
            the optical flow tracked at the keypoints (sparse flow), and the motion of the
            background.
        settings: The standard deviations that weight the terms of the fit, and the 2D-to-3D lifting
            network that corrects the initial depths. They can also switch off the repair of gross
            errors, the flow term, and the planting of the feet.
        height: The person's body height in metres, which scales the joints and the root trajectory.
            If None, the estimate keeps its size.
        error_mm: The typical mean joint position error (MPJPE) of the pose estimator, in mm. The
            smaller the error, the less the pose changes. If None, 110 mm is assumed for a pose from
            MediaPipe or one lifted from 2D keypoints. For other poses, 30 to 60 mm are inferred
            from the variation of the bones' lengths.
        flows: The T-1 dense flow fields, each of shape (H, W, 2), in pixels of the frames. If None,
            the sparse flow in `initial` is used.
        fb_errors: T-1 maps of the forward-backward error of `flows`, in pixels of the frames. The
            maps may have a lower resolution than the flow. The flow counts less where this error is
            large. If None, the dense flow has its full weight everywhere.
        progress: Wraps the solver's loop over windows of frames to show progress, like `tqdm`.

    Returns:
        The refined pose in metres, in the axes of the first frame's camera. The result also has the
        camera-to-world transform, the foot contacts, a record of what was repaired, and the fit's
        cost after each iteration. If no frame has an estimate, the initial pose is returned
        unrefined.

    Raises:
        InputError: The timestamps do not increase, `flows` or `fb_errors` does not have T-1
            elements, or the file `settings.network` does not hold weights of the lifting network.
    """
    for name, stream in (("flows", flows), ("fb_errors", fb_errors)):
        if stream is not None:
            n_pairs = len(initial.header.time) - 1
            problem = f"found {format_count(len(stream), 'array')}, but expected {n_pairs}"
            check(len(stream) == n_pairs, name, problem, "give one per pair of consecutive frames")

    def refine(shot: InitialEstimate, pairs: range) -> Pose:
        own = None if flows is None else LazyStream(flows.__getitem__, pairs)
        own_errors = None if fb_errors is None else LazyStream(fb_errors.__getitem__, pairs)
        return _refine_shot(shot, settings, height, error_mm, own, own_errors, progress)

    return refine_each_shot(initial, refine)


def _refine_shot(
    initial: InitialEstimate,
    settings: PoseSettings,
    height: float | None,
    error_mm: float | None,
    flows: Flows | None,
    fb_errors: Stream[FbErrorMap] | None,
    progress: Progress,
) -> Pose:
    """Do the work of `refine_pose` in frames that have no cut between them."""
    initial = _round(initial)
    estimate, time = initial.pose, initial.header.time
    problem = "the timestamps of the frames are missing or do not increase"
    check((np.diff(time) > 0).all(), "frames", problem, "give the frame rate as `fps`")
    if not estimate.estimated.any():
        return estimate

    # 1. Estimate the camera's rotation from the background. Until step 5, the pose stays in the
    # axes of each frame's camera.
    motion = estimate_camera(initial.background, initial.header)
    camera = initial.camera
    if motion.focal_length_px is not None:
        camera = PinholeCamera.from_header(motion.apply_focal_length(initial.header))

    # 2. Use the flow to repair left/right swaps, lost limbs and outliers.
    flow = _get_joint_flow(initial, flows, fb_errors)
    estimate = bridge_bad_frames(estimate, time)
    repaired, detections, repairs = repair_estimate(
        estimate, initial.keypoints, flow, camera, time, repair=settings.repair
    )

    # 3. Compute the solver's starting pose: correct the depth, and scale it to the person's height.
    usual_error_mm = _MEDIAPIPE_ERROR_MM if estimate.traits.needs_lifting else USUAL_ERROR_MM
    inferred_error_mm = None
    if error_mm is None and not estimate.traits.needs_lifting:
        inferred_error_mm = infer_error_mm(repaired.joints_3d[estimate.estimated])
    error_mm = error_mm or inferred_error_mm or usual_error_mm
    settings = _scale_sigmas(settings, error_mm, usual_error_mm)
    joints, root = initialise_pose(
        repaired, detections, camera, height=height, network=settings.network, error_mm=error_mm
    )

    # 4. Minimise the energy, starting from that pose.
    observations, weights = detections, compute_prior_weights(estimate, repairs)
    # A pose that is lifted from the keypoints already defines the joints as the keypoints do.
    if not estimate.traits.needs_lifting:
        observations, tilted = remove_keypoint_offsets(observations, joints, root, camera, settings)
        observations, weights = weigh_pose_and_keypoints(
            observations, weights, tilted, root, camera, inferred_error_mm
        )

    if not settings.follow_flow:
        observations = replace(observations, flow_weights=np.zeros_like(observations.flow_weights))
    joints, root, history = minimise_stabilised_energy(
        joints, root, weights, observations, camera, motion.rotation, settings, progress
    )

    # 5. Add the feet, remove the camera's rotation from the pose, and find the ground.
    pose = estimate.with_joints(joints.astype(estimate.joints_3d.dtype), root, camera)
    pose = replace(pose, feet=None, traits=EstimateTraits(), repairs=repairs)
    pose = _project(pose, observations.keypoints, camera)
    keypoints = initial.keypoints.apply_repairs(repairs)
    pose = add_feet(pose, keypoints, camera, time).in_first_camera(motion)
    pose = add_world_frame(replace(pose, contact=find_contacts(pose, initial.header)), time)
    has_slope, has_height = check_slope(pose, time), height is not None
    pose = replace(pose, has_doubtful_slope=has_slope, has_given_height=has_height)

    # 6. Bridge the frames in which the estimate has fallen apart, and hold the resting feet.
    placed = keep_last_distance(pose, time)
    if settings.plant_feet:
        placed = plant_feet(placed, time, settings)
    placed = _project(placed, observations.keypoints, camera)
    # The residual serves as a sign of wrong keypoints, which these shifts are not.
    pose = replace(placed, residual=pose.residual)
    pose = pose.with_detections(detections.keypoints, detections.confidence)
    return replace(pose.round(), loss=history.total, terms=history.terms)


def _scale_sigmas(settings: PoseSettings, error_mm: float, usual_error_mm: float) -> PoseSettings:
    """Loosen or tighten the refinement's pose prior according to the pose estimator's error.

    The less accurate the estimator, the further the refined pose may deviate from the estimate. Two
    standard deviations of the prior are scaled:

    * `sigma_prior_m`, for the joint positions, by `error_mm / usual_error_mm`.
    * `sigma_rotation_deg`, for the tilt of the whole pose, by `(error_mm / 60) ** 3`.

    Returns:
        A copy of the settings with the scaled `sigma_prior_m` and `sigma_rotation_deg`.
    """
    prior = settings.sigma_prior_m * error_mm / usual_error_mm
    rotation = settings.sigma_rotation_deg * (error_mm / USUAL_ERROR_MM) ** _TILT_EXPONENT
    return settings.model_copy(update={"sigma_prior_m": prior, "sigma_rotation_deg": rotation})


def _round(initial: InitialEstimate) -> InitialEstimate:
    """Round the joint positions and their optical flow, and store them as float32 to save memory.

    3D positions are rounded to about 0.015 mm, and 2D positions to about 0.008 px. That is far
    below the error of any estimate. The timestamps are also shifted to start at zero.
    """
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
    """Get the optical flow at a person's keypoints, by sampling the dense flow fields `flows`.

    `fb_errors` has the forward-backward errors of these fields. If `flows` is None, the result is
    `initial.joint_flow`, which was measured earlier by tracking the keypoints.

    Raises:
        InputError: `flows` or `fb_errors` does not have one element for each pair of consecutive
            frames.
    """
    if flows is None:
        assert initial.joint_flow is not None, "without dense flows, the sparse flow is needed"
        return initial.joint_flow
    flow = sample_joint_flow(flows, initial.keypoints.detected_joints(), fb_errors)
    # The votes (positions of low-confidence keypoints, predicted by tracking) always come from the
    # sparse flow. They need the flow in both directions, and dense flow did not improve them.
    return replace(flow, votes=initial.joint_flow.votes) if initial.joint_flow else flow


def _project(pose: Pose, keypoints: Joints2D, camera: PinholeCamera) -> Pose:
    """Update a pose's `joints_2d` from its 3D joints, and its `residual` from the keypoints.

    The residual is converted from pixels to metres with the person's distance from the camera.
    """
    seen = pose.in_moving_camera()
    joints_2d = camera.project(seen.joints_camera).astype(pose.joints_3d.dtype)
    errors = camera.unproject(keypoints) - camera.unproject(joints_2d)
    return replace(pose, joints_2d=joints_2d, residual=norm(errors) * seen.root_translation[:, 2:])
