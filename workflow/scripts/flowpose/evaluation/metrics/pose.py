"""Metrics of a pose, with and without ground truth. Each is a function of a `PoseCase`."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Points2D, Points3D, Times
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
    mask_points,
    norm,
    person_height,
    root_relative,
    subtract_mean,
)
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Keypoints, Pose

POSE_METRICS = MetricList()
# The kinds of frames that the scores flag, and that the table counts.
FRAME_FLAGS = {
    "scored": "Frames with a score for the 3D pose; the others lack ground truth.",
    "interpolated": "Frames whose estimate was missing or impossible.",
    "repaired": "Frames in which left and right were corrected.",
    "masked": "Frames in which a 2D keypoint was ignored.",
}

_MM_PER_M = 1000.0
# With fewer points, the best rotation is not unique.
_MIN_ALIGNED_JOINTS = 3
# The threshold of the percentage of correct keypoints (PCK) in Mehta et al. (3DV 2017).
_PCK_MM = 150
# Their area under the curve (AUC) is the mean of PCK at thresholds in steps of this size.
_AUC_STEP_MM = 5
# A 2D joint is correct within this fraction of the person's height (Yang and Ramanan, PAMI 2013).
_PCK_2D_FRACTION = 0.1
# If the true and the detected person differ in size by more than this factor, the ground truth is
# for images of another resolution.
_MAX_SIZE_RATIO = 1.33
# True joints that correlate less with the keypoints are in other axes.
_MIN_CORRELATION = 0.3

Errors = Float[np.ndarray, "T J"]


def mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the position error of each joint, relative to the middle of the hips.

    The mean of these errors is the mean per-joint position error (MPJPE), protocol 1 of Human3.6M
    (Ionescu et al., PAMI 2014).

    Args:
        predicted: Joints in m, shape (T, 14, 3), in the order of `METRO_14`; NaN where missing.
        true: The ground truth, in the same form.

    Returns:
        The errors in mm, shape (T, 14); NaN for missing joints, and in frames that lack a hip.
        `np.nanmean` gives the MPJPE.

    Examples:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> predicted = true + [0, 0, 2]  # a translation is no error
        >>> predicted[:, 13, 0] += 0.07  # but a head that is 7 cm too far right is
        >>> errors = mpjpe(predicted, true)
        >>> print(errors.shape, errors[0, 13].round(1), errors.mean().round(1))
        (5, 14) 70.0 5.0
    """
    return _MM_PER_M * norm(root_relative(predicted).astype(float) - root_relative(true))


def n_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the position error of each joint after the least-squares scaling of each frame.

    The mean of these errors is the normalized MPJPE (Rhodin et al., CVPR 2018).

    Args:
        predicted: Joints in m, shape (T, 14, 3), in the order of `METRO_14`; NaN where missing.
        true: The ground truth, in the same form.

    Returns:
        The errors in mm, shape (T, 14); NaN for missing joints, and in frames that lack a hip.

    Examples:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> print(n_mpjpe(1.2 * true, true).mean().round(1))  # a wrong size is no error
        0.0
    """
    source = mask_points(root_relative(predicted), is_finite(true))
    target = root_relative(true)
    squared_norm = np.nansum(source * source, (1, 2), keepdims=True)
    dot_product = np.nansum(source * target, (1, 2), keepdims=True)
    return mpjpe(source * dot_product / np.where(squared_norm > 0, squared_norm, 1), true)


def pa_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Compute the position error of each joint after the Procrustes alignment of each frame.

    The alignment is the least-squares rotation, scaling and translation (Umeyama, PAMI 1991). The
    mean of these errors is the PA-MPJPE, protocol 2 of Human3.6M.

    Args:
        predicted: Joints of any skeleton in m, shape (T, J, 3); NaN where missing.
        true: The ground truth, in the same form.

    Returns:
        The errors in mm, shape (T, J); NaN for missing joints, and in frames with fewer than three
        joints.

    Examples:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> rotation = np.array([[0, 0, 1], [0, 1, 0], [-1, 0, 0]])
        >>> print(pa_mpjpe(1.2 * true @ rotation + [0, 0, 2], true).mean().round(1))
        0.0
    """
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
    """Compute the magnitude of a time derivative of the joints, relative to the hips.

    Args:
        joints: Positions in m, shape (T, 14, 3).
        time: The time of each frame, s. The steps may be uneven.
        order: 1 for the speed, 2 for the acceleration, 3 for the jerk.

    Returns:
        The magnitudes in m/s^order, shape (T - order, 14). Row t comes from the divided difference
        of the frames t to t + order.
    """
    derivative = root_relative(joints.astype(np.float64))
    for k in range(1, order + 1):
        derivative = k * np.diff(derivative, axis=0) / (time[k:] - time[:-k])[:, None, None]
    return norm(derivative)


@dataclass(frozen=True)
class PoseCase:
    """A pose, and all that it can be compared with. Missing joints are NaN.

    Attributes:
        joints_3d: The pose in camera coordinates, m, shape (T, 14, 3).
        true_3d: Its ground truth.
        joints_2d: The projected pose in px of the video, shape (T, 14, 2).
        true_2d: Its ground truth.
        keypoints: The detected keypoints.
        time: The time of each frame, s.
    """

    joints_3d: Points3D
    true_3d: Points3D
    joints_2d: Points2D
    true_2d: Points2D
    keypoints: Points2D
    time: Times

    @property
    def residuals_3d(self) -> Points3D:
        """The pose minus its ground truth, m."""
        return self.joints_3d.astype(float) - self.true_3d

    @property
    def residuals_2d(self) -> Points2D:
        """The projected pose minus its ground truth, px."""
        return self.joints_2d.astype(float) - self.true_2d


@POSE_METRICS.define("mpjpe_mm", "MPJPE", "mm")
def _mpjpe(case: PoseCase) -> np.ndarray:
    """Mean distance of the joints from the ground truth, relative to the hips.

    (Ionescu et al., PAMI 2014)
    """
    return mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("pa_mpjpe_mm", "PA-MPJPE", "mm")
def _pa_mpjpe(case: PoseCase) -> np.ndarray:
    """MPJPE after the least-squares rotation, translation and scale of each frame.

    (Umeyama, PAMI 1991)
    """
    return pa_mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("n_mpjpe_mm", "N-MPJPE", "mm")
def _n_mpjpe(case: PoseCase) -> np.ndarray:
    """MPJPE after the least-squares scale of each frame.

    (Rhodin et al., CVPR 2018)
    """
    return n_mpjpe(case.joints_3d, case.true_3d)


@POSE_METRICS.define("accel_mm", "Accel. error", "mm/frame²", span=3)
def _acceleration_error_per_frame(case: PoseCase) -> np.ndarray:
    """Mean error of the joints' acceleration.

    (Kanazawa et al., CVPR 2019)
    """
    time_in_frames = case.time * frame_rate(case.time)
    return _MM_PER_M * derivative_magnitude(case.residuals_3d, time_in_frames, 2)


@POSE_METRICS.define("accel_m_s2", "Accel. error", "m/s²", digits=2, span=3)
def _acceleration_error(case: PoseCase) -> np.ndarray:
    """The same in m/s², to compare videos with different frame rates."""
    return derivative_magnitude(case.residuals_3d, case.time, 2)


@POSE_METRICS.define("path_mm", "Trajectory error", "mm")
def _path_error(case: PoseCase) -> np.ndarray:
    """Mean distance of the hips from their true path, if both paths have the same mean."""
    # A constant offset is no error, because the distance from the camera is ambiguous without the
    # person's size.
    root_residuals = subtract_mean(case.residuals_3d[:, HIPS].mean(1, keepdims=True), 0)
    return np.where(np.isnan(_mpjpe(case)), np.nan, _MM_PER_M * norm(root_residuals))


@POSE_METRICS.define("pck_150_percent", "PCK at 150 mm", "%", better="higher")
def _pck(case: PoseCase) -> np.ndarray:
    """Percentage of the joints within 150 mm of the truth, relative to the hips.

    (Mehta et al., 3DV 2017)
    """
    return _percent_correct(_mpjpe(case), _PCK_MM)


@POSE_METRICS.define("auc_150_percent", "AUC to 150 mm", "%", better="higher")
def _auc(case: PoseCase) -> np.ndarray:
    """Mean of PCK at 0, 5, ..., 150 mm."""
    return _percent_correct(_mpjpe(case), *range(0, _PCK_MM + 1, _AUC_STEP_MM))


@POSE_METRICS.define("flexion_deg", "Flexion MAE", "degrees")
def _flexion_error(case: PoseCase) -> np.ndarray:
    """Mean absolute error of the flexion of hips, knees and elbows."""
    angles, true_angles = joint_angles(case.joints_3d), joint_angles(case.true_3d)
    return angle_differences(angles["flexion"], true_angles["flexion"])


@POSE_METRICS.define("motion_px", "2D velocity error", "px", digits=3, span=2)
def _motion_error(case: PoseCase) -> np.ndarray:
    """Mean error of the joints' motion in the image, from frame to frame."""
    return norm(np.diff(case.residuals_2d, axis=0))


@POSE_METRICS.define("error_2d_px", "2D error", "px", digits=2)
def _error_2d(case: PoseCase) -> np.ndarray:
    """Mean distance of the joints from the ground truth in the image."""
    return norm(case.residuals_2d)


@POSE_METRICS.define("pck_2d_percent", "2D PCK", "%", better="higher")
def _pck_2d(case: PoseCase) -> np.ndarray:
    """Percentage of the joints with a 2D error of up to 10 % of the person's size.

    (After Yang and Ramanan, PAMI 2013)
    """
    return _percent_correct(_error_2d(case), _PCK_2D_FRACTION * person_height(case.true_2d))


@POSE_METRICS.define("pose_detections_px", "Reprojection error", "px", digits=2)
def _distance_from_keypoints(case: PoseCase) -> np.ndarray:
    """Mean distance of the joints from the 2D keypoints. It needs no ground truth.

    If the method has repaired the keypoints, it is compared with the repaired ones.
    """
    return norm(case.joints_2d.astype(float) - case.keypoints)


@POSE_METRICS.define("bone_sd_mm", "Bone length SD", "mm", span=None)
def _bone_variation(case: PoseCase) -> np.ndarray:
    """Mean standard deviation of a bone's length over time. It needs no ground truth."""
    lengths = np.ma.masked_invalid(_MM_PER_M * vectors.bone_lengths(case.joints_3d.astype(float)))
    return np.where(lengths.count(0) > 1, lengths.std(0), np.nan)[None]


@POSE_METRICS.define("pose_accel_m_s2", "Acceleration", "m/s²", digits=2, span=3)
def _acceleration(case: PoseCase) -> np.ndarray:
    """Mean acceleration of the joints, relative to the hips. It needs no ground truth."""
    return derivative_magnitude(case.joints_3d, case.time, 2)


@POSE_METRICS.define("pose_jerk_m_s3", "Jerk", "m/s³", span=4)
def _jerk(case: PoseCase) -> np.ndarray:
    """Mean jerk of the joints: how much the pose trembles. It needs no ground truth.

    (Flash and Hogan, J. Neurosci. 1985)
    """
    return derivative_magnitude(case.joints_3d, case.time, 3)


def score_pose(
    pose: Pose,
    initial: Pose,
    truth: GroundTruth,
    keypoints: Keypoints,
    crop: CropTransform | TrackingCrop,
) -> Scores:
    """Compute all POSE_METRICS of a pose.

    Every frame with a ground truth is scored, also if its estimate was interpolated.
    Only the joints of the `initial` estimate are evaluated, so that methods are comparable.
    The 2D joints are converted by the `crop` of the frames, so all errors are in px of the video.

    Raises:
        InputError: The pose lacks joints of the initial estimate. Or the ground truth has another
            number of frames, or is for images of another size.
    """
    _check_joints(pose, initial, truth)
    true_2d = truth.metro_joints_2d()
    has_truth = is_finite(truth.joints_3d).any(1) | is_finite(true_2d).any(1)
    counts = (initial.estimated | has_truth)[:, None]
    estimated_3d = is_finite(initial.joints_3d) & counts
    estimated_2d = is_finite(initial.joints_2d) & counts
    detected = keypoints.apply_repairs(pose.repairs).detected_joints()
    _check_person_size(true_2d, detected)
    if not is_finite(true_2d).any():
        _check_axes(truth.joints_3d, detected)

    joints_3d = mask_points(pose.in_moving_camera().joints_camera, estimated_3d)
    joints_2d = mask_points(pose.joints_2d, estimated_2d)
    joints_2d, true_2d, detected = map(crop.to_video, (joints_2d, true_2d, detected))
    case = PoseCase(joints_3d, truth.joints_3d, joints_2d, true_2d, detected, truth.time)
    scored = np.all((is_finite(truth.joints_3d) & estimated_3d)[:, HIPS], axis=1)
    return Scores(
        metrics={metric.name: MetricValues(metric.compute(case)) for metric in POSE_METRICS},
        flags={"scored": scored, **_flag_repairs(pose)},
        rate_hz=frame_rate(truth.time),
        has_person=bool(initial.estimated.any()),
    )


def _check_joints(pose: Pose, initial: Pose, truth: GroundTruth) -> None:
    """Raise an InputError unless a pose has the truth's frames and the estimate's joints."""
    shape, true_shape = pose.joints_3d.shape, truth.joints_3d.shape
    problem = f"its shape is {shape}, but the ground truth's is {true_shape}"
    check(shape == true_shape, "the pose", problem)
    is_complete = is_finite(pose.joints_2d[is_finite(initial.joints_2d)]).all()
    is_complete &= is_finite(pose.joints_camera[is_finite(initial.joints_3d)]).all()
    check(is_complete, "the pose", "it lacks joints that the initial estimate has")


def _flag_repairs(pose: Pose) -> dict[str, FrameMask]:
    """Find the frames that were interpolated, repaired or masked."""
    estimated, repairs = pose.estimated, pose.repairs
    return {
        "interpolated": ~estimated & estimated.any(),
        "repaired": repairs.repaired if repairs else np.zeros_like(estimated),
        "masked": np.any(repairs.outliers, axis=1) if repairs else np.zeros_like(estimated),
    }


def _percent_correct(errors: Errors, *thresholds: float) -> Errors:
    """For each error, the percentage of the thresholds that it does not exceed; NaN stays NaN."""
    return np.asarray(100 * np.heaviside(np.array(thresholds) - errors[..., None], 1).mean(-1))


def _check_person_size(true: Points2D, keypoints: Points2D) -> None:
    """Raise an InputError if the ground truth is for images of another size than the video's."""
    in_both = is_finite(true + keypoints)
    true_height = person_height(mask_points(true, in_both))
    ratio = true_height / person_height(mask_points(keypoints, in_both))
    problem = (
        f"in the image, the ground-truth person is {ratio:.2g} times as large as the detected one"
    )
    remedy = "is the ground truth or its calibration for a different resolution?"
    is_plausible = np.isnan(ratio) or 1 / _MAX_SIZE_RATIO < ratio < _MAX_SIZE_RATIO
    check(is_plausible, "truth", problem, remedy)


def _check_axes(true: Points3D, keypoints: Points2D) -> None:
    """Raise an InputError unless the rays to the true joints have the shape of the keypoints."""
    remedy = "use the camera's coordinates: x is right, y down, z forward"
    is_wrong = correlate_with_image(true, keypoints) < _MIN_CORRELATION
    check(not is_wrong, "truth", "it does not fit the person in the video", remedy)
