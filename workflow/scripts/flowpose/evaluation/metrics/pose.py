"""Metrics of an estimated human pose, with and without ground truth.

`mpjpe`, `pa_mpjpe` and `n_mpjpe` compute the standard 3D errors from arrays of joints. `score_pose`
computes all pose metrics for one video.

To add a metric, write a function that takes a `PoseCase` (the estimated and the true joints), and
decorate it with `POSE_METRICS.define`. The function's docstring is copied to
docs/reference/results.md as the metric's definition.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Indices, Points2D, Points3D, Times
from flowpose.doubts import judge, report_doubt
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import MetricList, MetricValues, Scores
from flowpose.geometry import vectors
from flowpose.geometry.camera import correlate_with_image
from flowpose.geometry.frames import CropTransform, TrackingCrop, frame_rate
from flowpose.geometry.joint_angles import angle_differences, joint_angles
from flowpose.geometry.skeletons import HIPS
from flowpose.geometry.vectors import (
    fit_similarity,
    is_finite,
    is_root_relative,
    mask_points,
    norm,
    person_height,
    root_relative,
    subtract_mean,
)
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Keypoints, Pose
from flowpose.types.spans import find_usable_spans

POSE_METRICS = MetricList()
# The per-frame flags of `Scores`, with their definitions for the docs. sequences.csv counts them.
FRAME_FLAGS = {
    "scored": "The number of frames whose 3D pose is scored. The others lack ground truth.",
    "interpolated": "The number of frames whose initial estimate was missing or implausible.",
    "repaired": "The number of frames in which a left/right swap was corrected.",
    "masked": "The number of frames in which a 2D keypoint was ignored as an outlier.",
}

_MM_PER_M = 1000.0
# With fewer joints, the rotation of the Procrustes alignment is not unique.
_MIN_ALIGNED_JOINTS = 3
# The threshold of the percentage of correct keypoints (PCK) in Mehta et al. (3DV 2017).
_PCK_MM = 150
# The area under the curve (AUC) is the mean of the PCK at thresholds that are this far apart.
_AUC_STEP_MM = 5
# A 2D joint is correct within this fraction of the person's height (Yang and Ramanan, PAMI 2013).
_PCK_2D_FRACTION = 0.1
# If the true and the detected person differ in size by more than this factor, the ground truth may
# be for images of another resolution.
_MAX_SIZE_RATIO = 1.33
# If the projected 3D ground truth correlates less with the keypoints, its axes are wrong.
_MIN_CORRELATION = 0.3

Errors = Float[np.ndarray, "T J"]


def mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the errors (T, 14) in mm of joints (T, 14, 3) in m, after aligning their hips."""
    return _MM_PER_M * norm(root_relative(predicted).astype(float) - root_relative(true))


def n_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the per-joint position errors after scale alignment, whose mean is the N-MPJPE.

    In each frame, both poses are centred at the midpoint of their hips, and the estimate is scaled
    to fit the ground truth in the least-squares sense (Rhodin et al., CVPR 2018).

    Args:
        predicted: The estimated joints in m, shape (T, 14, 3), in the order of `METRO_14`; NaN
            where a joint is missing.
        true: The ground-truth joints, with the same unit, shape and order.

    Returns:
        The errors in mm, shape (T, 14); NaN for missing joints, and in frames that lack a hip.

    Examples:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> print(n_mpjpe(1.2 * true, true).mean().round(1))  # a wrong body size causes no error
        0.0
    """
    source = mask_points(root_relative(predicted), is_finite(true))
    target = root_relative(true)
    squared_norm = np.nansum(source * source, (1, 2), keepdims=True)
    dot_product = np.nansum(source * target, (1, 2), keepdims=True)
    return mpjpe(source * dot_product / np.where(squared_norm > 0, squared_norm, 1), true)


def pa_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the errors (T, J) in mm of joints (T, J, 3) in m, after Procrustes alignment."""
    valid = is_finite(predicted) & is_finite(true)
    valid &= valid.sum(1, keepdims=True) >= _MIN_ALIGNED_JOINTS
    # Centre both poses. Missing joints become 0, so that they add nothing to the sums below.
    source, target = (
        np.nan_to_num(subtract_mean(mask_points(joints.astype(float), valid), 1))
        for joints in (predicted, true)
    )
    aligned = source @ fit_similarity(source, target)
    return _MM_PER_M * norm(mask_points(aligned - target, valid))


def derivative_magnitude(joints: Points3D, time: Times, order: int) -> Float[np.ndarray, "n 14"]:
    """Compute the speed, acceleration or jerk of each joint, relative to the midpoint of the hips.

    Args:
        joints: The joint positions in m, shape (T, 14, 3).
        time: The timestamp of each frame in s, shape (T,). The intervals may be uneven.
        order: The order of the time derivative: 1 for speed, 2 for acceleration, 3 for jerk.

    Returns:
        The Euclidean norm of the derivative in m/s^order, shape (T - order, 14). Row t comes from
        the divided difference of the frames t to t + order.
    """
    derivative = root_relative(joints.astype(np.float64))
    for k in range(1, order + 1):
        derivative = k * np.diff(derivative, axis=0) / (time[k:] - time[:-k])[:, None, None]
    return norm(derivative)


@dataclass(frozen=True)
class PoseCase:
    """The input of every pose metric: an estimated pose, and the references to compare it with.

    All arrays cover the same T frames. Missing joints are NaN.

    Attributes:
        joints_3d: The estimated joints in camera coordinates, m, shape (T, 14, 3).
        true_3d: The ground-truth joints in camera coordinates, m, shape (T, 14, 3).
        joints_2d: The estimated joints, projected to pixels of the original video, shape (T, 14,
            2).
        true_2d: The ground-truth joints in pixels of the original video, shape (T, 14, 2).
        keypoints: The 2D detector's keypoints in pixels of the original video, shape (T, 14, 2).
        time: The timestamp of each frame in s, shape (T,).
        shot: The number of each frame's shot, shape (T,). None for a single shot.
        unturned_3d: The estimated joints in the estimator's own axes, m, shape (T, 14, 3). None if
            the method has turned the pose.
    """

    joints_3d: Points3D
    true_3d: Points3D
    joints_2d: Points2D
    true_2d: Points2D
    keypoints: Points2D
    time: Times
    shot: Indices | None = None
    unturned_3d: Points3D | None = None

    @property
    def residuals_3d(self) -> Points3D:
        """The estimated minus the true 3D joint positions in m, shape (T, 14, 3)."""
        return self.joints_3d.astype(float) - self.true_3d

    @property
    def residuals_2d(self) -> Points2D:
        """The estimated minus the true 2D joint positions in pixels, shape (T, 14, 2)."""
        return self.joints_2d.astype(float) - self.true_2d


@POSE_METRICS.define("mpjpe_mm", "MPJPE", "mm")
def _mpjpe(case: PoseCase) -> np.ndarray:
    """Mean distance of the 3D joints from the ground truth, after aligning the hips' midpoints.

    This is the mean per-joint position error, MPJPE (Ionescu et al., PAMI 2014).
    """
    return mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("pa_mpjpe_mm", "PA-MPJPE", "mm")
def _pa_mpjpe(case: PoseCase) -> np.ndarray:
    """Mean 3D joint error after Procrustes alignment of each frame to the ground truth.

    The alignment is the least-squares rotation, translation and scaling (Umeyama, PAMI 1991).
    """
    return pa_mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("n_mpjpe_mm", "N-MPJPE", "mm")
def _n_mpjpe(case: PoseCase) -> np.ndarray:
    """Mean 3D joint error after aligning the hips and scaling each frame to the ground truth.

    The scale is the least-squares one (Rhodin et al., CVPR 2018).
    """
    return n_mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("accel_mm", "Accel. error", "mm/frame²", span=3)
def _acceleration_error_per_frame(case: PoseCase) -> np.ndarray:
    """Mean difference between the estimated and the true 3D joint acceleration, in mm/frame².

    Accelerations are relative to the hips. Jitter raises this error (Kanazawa et al., CVPR 2019).
    """
    time_in_frames = case.time * frame_rate(case.time)
    return _MM_PER_M * derivative_magnitude(case.residuals_3d, time_in_frames, 2)


@POSE_METRICS.define("accel_m_s2", "Accel. error", "m/s²", digits=2, span=3)
def _acceleration_error(case: PoseCase) -> np.ndarray:
    """Mean difference between the estimated and the true 3D joint acceleration, in m/s².

    Unlike mm/frame², this unit is comparable between videos with different frame rates.
    """
    return derivative_magnitude(case.residuals_3d, case.time, 2)


@POSE_METRICS.define("path_mm", "Trajectory error", "mm")
def _path_error(case: PoseCase) -> np.ndarray:
    """Mean distance between the estimated and the true 3D trajectory of the hips' midpoint.

    A constant offset between the two trajectories is removed first. Ground truth that is relative
    to the hips has no trajectory, and gives no value.
    """
    # A constant offset is no error, because the distance from the camera is ambiguous without the
    # person's size.
    cuts = np.flatnonzero(np.diff([0] if case.shot is None else case.shot)) + 1
    shots = np.split(case.residuals_3d[:, HIPS].mean(1, keepdims=True), cuts)
    root_residuals = np.concatenate([subtract_mean(shot, 0) for shot in shots])
    return np.where(np.isnan(_mpjpe(case)), np.nan, _MM_PER_M * norm(root_residuals))


@POSE_METRICS.define("pck_150_percent", "PCK at 150 mm", "%", better="higher")
def _pck(case: PoseCase) -> np.ndarray:
    """Percentage of correct keypoints (PCK): the 3D joints within 150 mm of the ground truth.

    The midpoints of the hips are aligned first (Mehta et al., 3DV 2017).
    """
    return _percent_correct(_mpjpe(case), _PCK_MM)


@POSE_METRICS.define("auc_150_percent", "AUC to 150 mm", "%", better="higher")
def _auc(case: PoseCase) -> np.ndarray:
    """Area under the curve of the percentage of correct 3D keypoints (PCK), up to 150 mm.

    This is the mean of the PCK at the thresholds 0, 5, ..., 150 mm.
    """
    return _percent_correct(_mpjpe(case), *range(0, _PCK_MM + 1, _AUC_STEP_MM))


@POSE_METRICS.define("flexion_deg", "Flexion MAE", "degrees")
def _flexion_error(case: PoseCase) -> np.ndarray:
    """Mean absolute error of the flexion angles of the hips, knees and elbows, in degrees."""
    angles, true_angles = joint_angles(case.joints_3d), joint_angles(case.true_3d)
    return angle_differences(angles["flexion"], true_angles["flexion"])


@POSE_METRICS.define("motion_px", "2D velocity error", "px", digits=3, span=2)
def _motion_error(case: PoseCase) -> np.ndarray:
    """Mean error of the 2D joints' displacement from one frame to the next, in pixels."""
    return norm(np.diff(case.residuals_2d, axis=0))


@POSE_METRICS.define("error_2d_px", "2D error", "px", digits=2)
def _error_2d(case: PoseCase) -> np.ndarray:
    """Mean distance of the projected joints from the 2D ground truth, in pixels."""
    return norm(case.residuals_2d)


@POSE_METRICS.define("pck_2d_percent", "2D PCK", "%", better="higher")
def _pck_2d(case: PoseCase) -> np.ndarray:
    """Percentage of 2D joints whose error is at most 10 % of the person's size in the image.

    This follows Yang and Ramanan (PAMI 2013).
    """
    return _percent_correct(_error_2d(case), _PCK_2D_FRACTION * person_height(case.true_2d))


@POSE_METRICS.define("pose_detections_px", "Reprojection error", "px", digits=2)
def _distance_from_keypoints(case: PoseCase) -> np.ndarray:
    """Mean distance of the projected joints from the detected 2D keypoints, in pixels.

    No ground truth is needed. If the method has repaired keypoints, such as a left/right swap, the
    repaired keypoints are used.
    """
    return norm(case.joints_2d.astype(float) - case.keypoints)


@POSE_METRICS.define("bone_sd_mm", "Bone length SD", "mm", span=None)
def _bone_variation(case: PoseCase) -> np.ndarray:
    """Standard deviation of each bone's length over time, averaged over the bones.

    Real bones are rigid, so the ideal value is 0. No ground truth is needed.
    """
    lengths = np.ma.masked_invalid(_MM_PER_M * vectors.bone_lengths(case.joints_3d.astype(float)))
    return np.where(lengths.count(0) > 1, lengths.std(0), np.nan)[None]


@POSE_METRICS.define("pose_accel_m_s2", "Acceleration", "m/s²", digits=2, span=3)
def _acceleration(case: PoseCase) -> np.ndarray:
    """Mean magnitude of the joints' 3D acceleration, relative to the hips.

    No ground truth is needed.
    """
    return derivative_magnitude(case.joints_3d, case.time, 2)


@POSE_METRICS.define("pose_jerk_m_s3", "Jerk", "m/s³", span=4)
def _jerk(case: PoseCase) -> np.ndarray:
    """Mean magnitude of the joints' jerk (third time derivative), a measure of jitter.

    Positions are relative to the hips. No ground truth is needed (Flash and Hogan, J. Neurosci.
    1985).
    """
    return derivative_magnitude(case.joints_3d, case.time, 3)


@POSE_METRICS.define("mpjpe_reference", "MPJPE, authors' protocol", "mm")
def _mpjpe_reference(case: PoseCase) -> np.ndarray:
    """MPJPE of the joints in the estimator's own axes, as in the code of Arko et al. (BMVC 2022).

    METRO's joints are not turned from the axes of their crop into the camera's. A method that turns
    the pose, as the guided method does, has no value.
    """
    if case.unturned_3d is None:
        return np.full(case.joints_3d.shape[:2], np.nan)
    return mpjpe(case.unturned_3d, case.true_3d)


def score_pose(
    pose: Pose,
    initial: Pose,
    truth: GroundTruth,
    keypoints: Keypoints,
    crop: CropTransform | TrackingCrop,
    shot: Indices | None = None,
) -> Scores:
    """Compute all pose metrics, such as MPJPE, for one method's pose in one video.

    Every frame that has ground truth is scored, even if the estimator failed there and the pose was
    interpolated. So a method cannot lower its error by skipping hard frames.

    Args:
        pose: The pose to evaluate, in T frames.
        initial: The unrefined pose from which the method started. Joints that are missing in it are
            not evaluated, so that all methods are scored on the same joints.
        truth: The ground-truth joints in the same frames. Any or all of them may be missing.
        keypoints: The detected 2D keypoints, for the reprojection error and for sanity checks.
        crop: The mapping between the original video and the cropped and scaled frames. It converts
            the 2D joints, so that errors are in pixels of the original video.
        shot: The number of each frame's shot, shape (T,). None for a single shot.

    Returns:
        The values of each metric, mostly per frame and joint, and per-frame masks. The masks tell
        where the 3D pose was scored, where it was interpolated, and where swapped or outlier
        keypoints were corrected.

    Raises:
        InputError: `pose` lacks joints that `initial` has. Or the ground truth has another number
            of frames, or is not in camera coordinates.
    """
    _check_joints(pose, initial, truth)
    true_2d = truth.metro_joints_2d()
    has_truth = is_finite(truth.joints_3d).any(1) | is_finite(true_2d).any(1)
    counts = ((initial.estimated | has_truth) & find_usable_spans(initial, None, 1))[:, None]
    estimated_3d = is_finite(initial.joints_3d) & counts
    estimated_2d = is_finite(initial.joints_2d) & counts
    detected = keypoints.apply_repairs(pose.repairs).detected_joints()
    _warn_of_person_size(true_2d, detected)
    is_relative = is_root_relative(truth.joints_3d)
    if not (is_relative or is_finite(true_2d).any()):
        _check_axes(truth.joints_3d, detected)

    seen = pose.in_camera_axes().in_moving_camera()
    joints_3d = mask_points(seen.joints_camera, estimated_3d)
    joints_2d = mask_points(seen.joints_2d, estimated_2d)
    joints_2d, true_2d, detected = map(crop.to_video, (joints_2d, true_2d, detected))
    own = pose.in_estimator_axes()
    is_unturned = _has_axes_of(initial.in_estimator_axes(), own)
    unturned = mask_points(own.joints_3d, estimated_3d) if is_unturned else None
    case = PoseCase(
        joints_3d, truth.joints_3d, joints_2d, true_2d, detected, truth.time, shot, unturned
    )
    scored = np.all((is_finite(truth.joints_3d) & estimated_3d)[:, HIPS], axis=1)
    metrics = {metric.name: MetricValues(metric.compute(case)) for metric in POSE_METRICS}
    # Without 2D joints of its own, a pose has no place in front of the camera.
    if is_relative or np.isnan(pose.joints_2d).all():
        metrics["path_mm"].values[:] = np.nan
    return Scores(
        metrics=metrics,
        flags={"scored": scored, **_flag_repairs(pose)},
        rate_hz=frame_rate(truth.time),
        has_person=bool(initial.estimated.any()),
        true_joints=truth.names_2d,
    )


def _has_axes_of(initial: Pose, pose: Pose) -> bool:
    """Tell whether a method has left its pose in the axes of the initial estimate."""
    # The guided method, which alone finds a world, also tilts a pose that has the camera's axes.
    is_guided = pose.camera_to_world is not None
    return not is_guided and pose.traits.in_crop_camera == initial.traits.in_crop_camera


def _check_joints(pose: Pose, initial: Pose, truth: GroundTruth) -> None:
    """Raise an InputError if a pose cannot be scored against the ground truth.

    The pose must have the same array shape as the ground truth. And it must have no NaN where the
    unrefined pose `initial` has a value, so that a method cannot drop difficult joints. Only all 2D
    or all 3D joints may be missing.
    """
    shape, true_shape = pose.joints_3d.shape, truth.joints_3d.shape
    problem = f"the joints have the shape {shape}, but the ground truth has {true_shape}"
    check(shape == true_shape, "the pose", problem, "both must cover the same frames")
    is_complete = all(
        np.isnan(own).all() or is_finite(own[is_finite(expected)]).all()
        for own, expected in (
            (pose.joints_2d, initial.joints_2d),
            (pose.joints_camera, initial.joints_3d),
        )
    )
    problem = "some joints that the initial estimate has are missing (NaN)"
    check(is_complete, "the pose", problem, "fill them in, for example from the initial estimate")


def _flag_repairs(pose: Pose) -> dict[str, FrameMask]:
    """Mark the frames in which the pose was interpolated or the keypoints were corrected.

    Returns:
        Masks of shape (T,): "interpolated" for frames without a usable estimate, "repaired" for a
        corrected left/right swap, and "masked" for a keypoint that was ignored as an outlier.
    """
    estimated, repairs = pose.estimated, pose.repairs
    return {
        "interpolated": ~estimated & estimated.any(),
        "repaired": repairs.repaired if repairs else np.zeros_like(estimated),
        "masked": np.any(repairs.outliers, axis=1) if repairs else np.zeros_like(estimated),
    }


def _percent_correct(errors: Errors, *thresholds: float) -> Errors:
    """Convert joint errors to PCK scores: 100 if an error is within the threshold, and else 0.

    With several thresholds, the scores are averaged over them. NaN stays NaN.
    """
    return np.asarray(100 * np.heaviside(np.array(thresholds) - errors[..., None], 1).mean(-1))


def _warn_of_person_size(true: Points2D, keypoints: Points2D) -> None:
    """Log a warning if the 2D ground truth and the detected keypoints differ in scale.

    This is no error, because the keypoints may be at fault. A table without the videos in which
    the estimator fails would flatter the methods that rely on the pose.
    """
    in_both = is_finite(true + keypoints)
    true_height = person_height(mask_points(true, in_both))
    ratio = true_height / person_height(mask_points(keypoints, in_both))
    if ratio > _MAX_SIZE_RATIO or ratio < 1 / _MAX_SIZE_RATIO:
        problem = f"the labelled person is {ratio:.2g} times as large as the detected one"
        remedy = "check that the labels and their calibration are for this resolution"
        message = "%s, so the keypoints are wrong, or the ground truth does not fit the video (%s)"
        report_doubt("labels", message, problem, remedy)


def _check_axes(true: Points3D, keypoints: Points2D) -> None:
    """Raise an InputError if the projected 3D ground truth does not correlate with the keypoints.

    The usual cause is ground truth in world coordinates instead of camera coordinates.
    """
    remedy = "give the ground truth in camera coordinates: x right, y down, z forward"
    is_wrong = correlate_with_image(true, keypoints) < _MIN_CORRELATION
    judge(not is_wrong, "truth", "the 3D labels do not match the person in the video", remedy)
