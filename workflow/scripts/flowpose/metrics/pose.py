"""Metrics of a pose, with and without ground truth. docs/results.md defines each."""

from collections.abc import Mapping, Sequence

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, FrameMask, Points2D, Points3D, Times
from flowpose.errors import check
from flowpose.geometry import vectors
from flowpose.geometry.frames import frame_rate
from flowpose.geometry.skeletons import HIPS, LENGTH_BONES, METRO_14
from flowpose.geometry.vectors import (
    is_finite,
    mask_points,
    norm,
    person_height,
    root_relative,
    subtract_mean,
)
from flowpose.io import hdf5
from flowpose.io.pose_file import read_repairs
from flowpose.io.provenance import Provenance
from flowpose.kinematics.joint_angles import angle_differences, joint_angles
from flowpose.metrics.metric import Metric, MetricValues, add_metric
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Pose

# In the order of the table's columns.
POSE_METRICS = (
    Metric("mpjpe_mm", "MPJPE", "mm"),
    Metric("pa_mpjpe_mm", "PA-MPJPE", "mm"),
    Metric("n_mpjpe_mm", "N-MPJPE", "mm"),
    Metric("accel_mm", "Acceleration error", "mm/frame²", span=3),
    Metric("accel_m_s2", "Acceleration error", "m/s²", digits=2, span=3),
    Metric("path_mm", "Path error", "mm"),
    Metric("pck_150_percent", "PCK at 150 mm", "%", better="higher"),
    Metric("auc_150_percent", "AUC to 150 mm", "%", better="higher"),
    Metric("flexion_deg", "Flexion error", "degrees"),
    Metric("motion_px", "Motion error", "px", digits=3, span=2),
    Metric("error_2d_px", "2D error", "px", digits=2),
    Metric("pck_2d_percent", "2D PCK", "%", better="higher"),
    Metric("pose_detections_px", "Pose from detections", "px", digits=2),
    Metric("bone_sd_mm", "Bone variation", "mm", span=None),
    Metric("pose_accel_m_s2", "Acceleration", "m/s²", digits=2, span=3),
    Metric("pose_jerk_m_s3", "Jerk", "m/s³", span=4),
)
# The repairs that the refinement makes to its input: their datasets in pose_scores.h5, and what
# each of them flags.
REPAIR_FLAGS = {
    "repaired": "frames in which left and right were corrected",
    "masked": "frames in which a 2D keypoint was ignored",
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
_BONE_NAMES = tuple(f"{METRO_14.joints[a]}-{METRO_14.joints[b]}" for a, b in LENGTH_BONES)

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
    u, singular_values, vt = np.linalg.svd(source.mT @ target)
    # Flip the last axis where the best orthogonal matrix would be a reflection.
    signs = np.where(np.linalg.det(u @ vt)[:, None] < 0, [1, 1, -1], 1)
    squared_norm = (source**2).sum((1, 2))
    scale = (singular_values * signs).sum(1) / np.where(squared_norm > 0, squared_norm, 1)
    aligned = scale[:, None, None] * source @ (u * signs[:, None]) @ vt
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


def compute_3d_metrics(predicted: Points3D, true: Points3D, time: Times) -> dict[str, MetricValues]:
    """Compute the metrics that need a 3D ground truth.

    Args:
        predicted: Joints in camera coordinates, m, shape (T, 14, 3); NaN where missing.
        true: The ground truth, in the same form.
        time: The time of each frame, s.

    Returns:
        The values of the metrics, by name.
    """
    errors = mpjpe(predicted, true)
    residuals = predicted.astype(float) - true
    # A constant offset of the root trajectory is no error, because the distance from the camera
    # is ambiguous without the person's size.
    root_residuals = subtract_mean(residuals[:, HIPS].mean(1, keepdims=True), 0)
    root_errors = np.where(np.isnan(errors), np.nan, _MM_PER_M * norm(root_residuals))
    time_in_frames = time * frame_rate(time)
    flexion_errors = angle_differences(
        joint_angles(predicted)["flexion"], joint_angles(true)["flexion"]
    )
    return {
        "mpjpe_mm": MetricValues(errors),
        "pa_mpjpe_mm": MetricValues(pa_mpjpe(predicted, true)),
        "n_mpjpe_mm": MetricValues(n_mpjpe(predicted, true)),
        "accel_mm": MetricValues(_MM_PER_M * derivative_magnitude(residuals, time_in_frames, 2)),
        "accel_m_s2": MetricValues(derivative_magnitude(residuals, time, 2)),
        "path_mm": MetricValues(root_errors),
        "pck_150_percent": _percent_correct(errors, _PCK_MM),
        "auc_150_percent": _percent_correct(errors, *range(0, _PCK_MM + 1, _AUC_STEP_MM)),
        "flexion_deg": MetricValues(flexion_errors),
    }


def compute_2d_metrics(
    predicted: Points2D, true: Points2D, keypoints: Points2D
) -> dict[str, MetricValues]:
    """Compare the projected pose with the 2D ground truth and with the detected keypoints.

    Args:
        predicted: The projected joints in px, shape (T, 14, 2); NaN where missing.
        true: The ground truth, in the same form.
        keypoints: The detected keypoints, in the same form.

    Returns:
        The values of the metrics, by name.
    """
    residuals = predicted.astype(float) - true
    errors = norm(residuals)
    return {
        "motion_px": MetricValues(norm(np.diff(residuals, axis=0))),
        "error_2d_px": MetricValues(errors),
        "pck_2d_percent": _percent_correct(errors, _PCK_2D_FRACTION * person_height(true)),
        "pose_detections_px": MetricValues(norm(predicted.astype(float) - keypoints)),
    }


def compute_plausibility_metrics(joints: Points3D, time: Times) -> dict[str, MetricValues]:
    """Measure how constant the bones are and how smooth the motion is, without ground truth.

    Args:
        joints: Positions in m, shape (T, 14, 3); NaN where missing.
        time: The time of each frame, s.

    Returns:
        The values of the metrics, by name.
    """
    lengths_mm = np.ma.masked_invalid(_MM_PER_M * vectors.bone_lengths(joints.astype(float)))
    deviations_mm = np.where(lengths_mm.count(0) > 1, lengths_mm.std(0), np.nan)
    return {
        "bone_sd_mm": MetricValues(deviations_mm[None]),
        "pose_accel_m_s2": MetricValues(derivative_magnitude(joints, time, 2)),
        "pose_jerk_m_s3": MetricValues(derivative_magnitude(joints, time, 3)),
    }


def read_repair_flags(path: File, n_frames: int) -> dict[str, FrameMask]:
    """Read in which frames the refinement has repaired its input.

    Args:
        path: A pose_k.h5.
        n_frames: Its number of frames.

    Returns:
        A mask of the frames for each of REPAIR_FLAGS; all false if the pose was not refined.
    """
    if repairs := read_repairs(path):
        return {"repaired": repairs.repaired, "masked": np.any(repairs.outliers, axis=1)}
    return dict.fromkeys(REPAIR_FLAGS, np.zeros(n_frames, bool))


def write_pose_metrics(
    path: File,
    poses: Sequence[Pose],
    repair_flags: Sequence[Mapping[str, FrameMask]],
    truth: GroundTruth,
    keypoints: Points2D,
    provenance: Provenance,
) -> None:
    """Compute all POSE_METRICS of every cycle, and write them to pose_scores.h5.

    Only the joints that the first estimate has are evaluated, so that the cycles are comparable.

    Args:
        path: The file to write.
        poses: The first estimate, and the pose after each refinement.
        repair_flags: The result of `read_repair_flags` for each pose.
        truth: The true joints.
        keypoints: The detected keypoints in px, shape (T, 14, 2); NaN where missing.
        provenance: Is stored in the new file.

    Raises:
        InputError: A later pose lacks joints of the first estimate. Or the ground truth has another
            number of frames, or is for images of another size.
    """
    has_estimate = poses[0].estimated[:, None]
    estimated_3d = is_finite(poses[0].joints_3d) & has_estimate
    estimated_2d = is_finite(poses[0].joints_2d) & has_estimate
    for k, pose in enumerate(poses):
        name = f"the pose of cycle {k}"
        shape, true_shape = pose.joints_3d.shape, truth.joints_3d.shape
        problem = f"{name} has the shape {shape}, but the ground truth has {true_shape}"
        check(shape == true_shape, path, problem)
        is_complete = is_finite(pose.joints_2d[estimated_2d]).all()
        is_complete &= is_finite(pose.joints_camera[estimated_3d]).all()
        check(is_complete, path, f"{name} lacks joints that the first estimate has")
    true_2d = truth.metro_joints_2d()
    _check_person_size(true_2d, keypoints)

    evaluated = is_finite(truth.joints_3d) & estimated_3d
    with hdf5.create(path, provenance) as h5:
        h5.attrs["has_person"] = has_estimate.any()
        hdf5.add(h5, "scored", np.all(evaluated[:, HIPS], axis=1), axes="frame")
        for k, pose in enumerate(poses):
            group = h5.create_group(f"pose_{k}")
            for flag, frames in repair_flags[k].items():
                hdf5.add(group, flag, frames, axes="frame")
            joints_3d = mask_points(pose.joints_camera, estimated_3d)
            joints_2d = mask_points(pose.joints_2d, estimated_2d)
            results = compute_3d_metrics(joints_3d, truth.joints_3d, truth.time)
            results |= compute_2d_metrics(joints_2d, true_2d, keypoints)
            results |= compute_plausibility_metrics(joints_3d, truth.time)
            for metric in POSE_METRICS:
                columns = METRO_14.joints if metric.span else _BONE_NAMES
                axes = ("frame", "joint") if metric.span else ("sequence", "bone")
                add_metric(group, metric, results[metric.name], columns, axes)


def _percent_correct(errors: Errors, *thresholds: float) -> MetricValues:
    """For each error, the percentage of the thresholds that it does not exceed; NaN stays NaN."""
    return MetricValues(100 * np.heaviside(np.array(thresholds) - errors[..., None], 1).mean(-1))


def _check_person_size(true: Points2D, keypoints: Points2D) -> None:
    """Raise an InputError if the ground truth is for images of another size than the video's."""
    in_both = is_finite(true + keypoints)
    true_height = person_height(mask_points(true, in_both))
    ratio = true_height / person_height(mask_points(keypoints, in_both))
    problem = f"in the image, the true person is {ratio:.2g} times as large as the detected one"
    remedy = "is it, or its calibration, for a smaller or larger copy of the video?"
    is_plausible = np.isnan(ratio) or 1 / _MAX_SIZE_RATIO < ratio < _MAX_SIZE_RATIO
    check(is_plausible, "truth", problem, remedy)
