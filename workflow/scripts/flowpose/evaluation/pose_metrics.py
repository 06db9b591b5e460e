"""Metrics that compare a pose with the ground truth, or say how plausible it is without one.

docs/results.md defines each. 3D joints are taken relative to the middle of the hips.
"""

import math

import numpy as np
from jaxtyping import Float

from flowpose.arrays import JointMask, Points2D, Points3D, Times
from flowpose.evaluation.metric import Metric, Scores, consecutive, root_relative, rooted
from flowpose.pose.joint_angles import angle_differences, joint_angles
from flowpose.pose.skeletons import HIPS, LENGTH_BONES, person_height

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
# Datasets of pose_k.h5 that mark where the refinement has changed its input, and what they mean.
MARKS = {
    "repaired": "frames in which left and right were corrected",
    "masked": "frames in which a 2D keypoint was ignored",
}

_MM_PER_M = 1000.0
# With fewer points, the best rotation is not unique.
_MIN_ALIGNED_JOINTS = 3
# PCK and AUC are those of Mehta et al. (3DV 2017). AUC is the mean of PCK at several thresholds.
_PCK_MM = 150
_AUC_THRESHOLDS_MM = np.arange(0, _PCK_MM + 1, 5)
# A 2D joint is correct within this fraction of the person's height (Yang and Ramanan, PAMI 2013).
_PCK_2D = 0.1

Errors = Float[np.ndarray, "T J"]


def scores_3d(
    predicted: Points3D, estimated: JointMask, true: Points3D, time: Times
) -> dict[str, Scores]:
    """The metrics that need 3D ground truth. Only joints that were `estimated` count."""
    known = np.isfinite(true).all(-1) & estimated
    valid = rooted(known)
    alignable = known & (known.sum(1, keepdims=True) >= _MIN_ALIGNED_JOINTS)
    errors = joint_errors(predicted, true)
    accel = speeds_of_change(predicted.astype(np.float64) - true, _in_frames(time), 2)
    has_angle = np.isfinite(_flexion_errors(predicted, np.where(known[..., None], true, np.nan)))
    within_thresholds = errors[..., None] <= _AUC_THRESHOLDS_MM
    return {
        "mpjpe_mm": Scores(errors, valid),
        "pa_mpjpe_mm": Scores(aligned_joint_errors(predicted, true, alignable), alignable),
        "n_mpjpe_mm": Scores(scaled_joint_errors(predicted, true, valid), valid),
        "accel_mm": Scores(_MM_PER_M * accel, consecutive(valid, 3)),
        "accel_m_s2": _derivative(predicted - true, known, time, order=2),
        "path_mm": Scores(path_errors(predicted, true, valid), valid),
        "pck_150_percent": Scores(100.0 * (errors <= _PCK_MM), valid),
        "auc_150_percent": Scores(100.0 * within_thresholds.mean(-1), valid),
        "flexion_deg": Scores(_flexion_errors(predicted, true), has_angle),
    }


def scores_2d(predicted: Points2D, true: Points2D, detections: Points2D) -> dict[str, Scores]:
    """The metrics that compare the projected pose with the ground truth and the 2D keypoints."""
    predicted = predicted.astype(np.float64)
    errors = np.linalg.norm(predicted - true, axis=-1)
    known, height = np.isfinite(errors), person_height(true)
    motion_errors = np.linalg.norm(np.diff(predicted - true, axis=0), axis=-1)
    from_detections = np.linalg.norm(predicted - detections, axis=-1)
    return {
        "motion_px": Scores(motion_errors, consecutive(known, 2)),
        "error_2d_px": Scores(errors, known),
        "pck_2d_percent": Scores(100.0 * (errors <= _PCK_2D * height), known & (height > 0)),
        "pose_detections_px": Scores(from_detections, np.isfinite(from_detections)),
    }


def plausibility_scores(joints: Points3D, estimated: JointMask, time: Times) -> dict[str, Scores]:
    """The metrics of a 3D pose alone. Only joints that were `estimated` count."""
    return {
        "bone_sd_mm": bone_deviations(joints, estimated),
        "pose_accel_m_s2": _derivative(joints, estimated, time, order=2),
        "pose_jerk_m_s3": _derivative(joints, estimated, time, order=3),
    }


def joint_errors(predicted: Points3D, true: Points3D) -> Errors:
    """Distance of each joint from the ground truth, mm. The mean is MPJPE."""
    return _distance_mm(root_relative(predicted), root_relative(true))


def scaled_joint_errors(predicted: Points3D, true: Points3D, valid: JointMask) -> Errors:
    """Distance of each joint after scaling the pose of each frame, mm. The mean is N-MPJPE.

    The scale s minimises the sum of |s x - y|^2 over valid joints (Rhodin et al., CVPR 2018). A
    pose whose joints are all at one point is not scaled.
    """
    x, y = root_relative(predicted), root_relative(true)
    weight = valid[..., None]
    norm = (np.where(weight, x, 0) ** 2).sum((1, 2))
    dot = np.where(weight, x * y, 0).sum((1, 2))
    scale = np.divide(dot, norm, out=np.ones_like(dot), where=norm > 0)
    return _distance_mm(scale[:, None, None] * x, y)


def aligned_joint_errors(predicted: Points3D, true: Points3D, valid: JointMask) -> Errors:
    """Distance of each joint after aligning the pose of each frame, mm. The mean is PA-MPJPE.

    The rotation, scale and translation that fit best over the valid joints are those of Umeyama
    (1991), without reflection.
    """
    weight = valid[..., None].astype(np.float64)
    count = np.maximum(weight.sum(1, keepdims=True), 1)

    def centred(points: np.ndarray) -> np.ndarray:
        points = np.where(weight > 0, points, 0).astype(np.float64)
        return (points - points.sum(1, keepdims=True) / count) * weight

    x, y = centred(predicted), centred(true)
    u, singular, vt = np.linalg.svd(np.einsum("tji,tjk->tik", x, y))
    sign = np.ones_like(singular)
    sign[:, -1] = np.where(np.linalg.det(u @ vt) < 0, -1, 1)
    rotation = (u * sign[:, None]) @ vt
    norm = (x**2).sum((1, 2))
    scale = np.divide((singular * sign).sum(1), norm, out=np.zeros_like(norm), where=norm > 0)
    return _distance_mm(scale[:, None, None] * (x @ rotation), y)


def path_errors(predicted: Points3D, true: Points3D, valid: JointMask) -> Errors:
    """How far the hips are from their true path, mm, with the same value for all joints.

    Both paths are moved so that their means over the valid frames are equal: the distance from the
    camera cannot be known exactly without the person's size.
    """
    frames = valid.any(1)
    if not frames.any():
        return np.full(valid.shape, np.nan)
    off = (predicted - true).astype(np.float64)[:, HIPS].mean(1)
    off = off - off[frames].mean(0)
    return np.tile(_MM_PER_M * np.linalg.norm(off, axis=-1, keepdims=True), (1, valid.shape[1]))


def bone_deviations(joints: Points3D, estimated: JointMask) -> Scores:
    """Standard deviation over time of the length of each of LENGTH_BONES, mm, in one row."""
    starts, ends = np.array(LENGTH_BONES).T
    known = estimated[:, starts] & estimated[:, ends]
    lengths = np.linalg.norm((joints[:, starts] - joints[:, ends]).astype(np.float64), axis=-1)
    deviations = np.ma.masked_array(_MM_PER_M * lengths, ~known).std(0, keepdims=True)
    return Scores(np.ma.filled(deviations, np.nan), known.sum(0, keepdims=True) > 1)


def speeds_of_change(joints: Points3D, time: Times, order: int) -> Float[np.ndarray, "n 14"]:
    """Magnitude of a derivative of the joints, relative to the hips, by time, m/s^order.

    It is computed from order + 1 consecutive frames (as a divided difference times the factorial of
    the order), which need not be equally far apart in time. Row t is that of frames t to t + order.
    It is NaN where times do not increase.
    """
    change = root_relative(joints.astype(np.float64))
    for k in range(1, order + 1):
        span = time[k:] - time[:-k]
        change = np.diff(change, axis=0) / np.where(span > 0, span, np.nan)[:, None, None]
    return math.factorial(order) * np.linalg.norm(change, axis=-1)


def _derivative(joints: Points3D, known: JointMask, time: Times, order: int) -> Scores:
    """`speeds_of_change` as scores. If the times do not always increase, none is valid."""
    valid = consecutive(rooted(known), order + 1) & (np.diff(time) > 0).all()
    return Scores(speeds_of_change(joints, time, order), valid)


def _in_frames(time: Times) -> Float[np.ndarray, "T"]:
    """When each frame is shown, in frames of the mean length: 0, 1, 2 ... if they are even."""
    if len(time) < 2 or not (np.diff(time) > 0).all():
        return np.arange(len(time), dtype=float)
    fps = (len(time) - 1) / float(time[-1] - time[0])
    return (time - time[0]) * fps


def _flexion_errors(predicted: Points3D, true: Points3D) -> Errors:
    """Absolute error of the flexion of hips, knees and elbows, degrees; NaN for other joints."""
    return angle_differences(joint_angles(predicted)["flexion"], joint_angles(true)["flexion"])


def _distance_mm(a: np.ndarray, b: np.ndarray) -> np.ndarray:
    return _MM_PER_M * np.linalg.norm(a.astype(np.float64) - b.astype(np.float64), axis=-1)
