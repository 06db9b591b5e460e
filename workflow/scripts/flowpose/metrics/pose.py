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
# Datasets of pose_k.h5 that mark where the refinement has changed its input, and what they mean.
REPAIR_FLAGS = {
    "repaired": "frames in which left and right were corrected",
    "masked": "frames in which a 2D keypoint was ignored",
}

_MM_PER_M = 1000.0
# With fewer points, the best rotation is not unique.
_MIN_ALIGNED_JOINTS = 3
# PCK and AUC are those of Mehta et al. (3DV 2017). AUC is the mean of PCK at several thresholds.
_PCK_MM = 150
# A 2D joint is correct within this fraction of the person's height (Yang and Ramanan, PAMI 2013).
_PCK_2D = 0.1

Errors = Float[np.ndarray, "T J"]  # mm
# If the true person is larger or smaller in the image than the detected one by more than this
# factor, the ground truth is for images of another size.
_OTHER_SIZE = 1.33
_BONES = tuple(f"{METRO_14.joints[a]}-{METRO_14.joints[b]}" for a, b in LENGTH_BONES)


def compute_3d_metrics(predicted: Points3D, true: Points3D, time: Times) -> dict[str, MetricValues]:
    """The metrics that need 3D ground truth."""
    off, errors = predicted.astype(float) - true, mpjpe(predicted, true)
    # Both paths get the same mean: the distance is not known exactly without the person's size.
    path = subtract_mean(off[:, HIPS].mean(1, keepdims=True), 0)
    flexions = (joint_angles(joints)["flexion"] for joints in (predicted, true))
    return {
        "mpjpe_mm": MetricValues(errors),
        "pa_mpjpe_mm": MetricValues(pa_mpjpe(predicted, true)),
        "n_mpjpe_mm": MetricValues(n_mpjpe(predicted, true)),
        "accel_mm": MetricValues(_MM_PER_M * derivative_magnitude(off, time * frame_rate(time), 2)),
        "accel_m_s2": MetricValues(derivative_magnitude(off, time, 2)),
        "path_mm": MetricValues(np.where(np.isnan(errors), np.nan, _MM_PER_M * norm(path))),
        "pck_150_percent": _percent_within(errors, _PCK_MM),
        "auc_150_percent": _percent_within(errors, *range(0, _PCK_MM + 1, 5)),
        "flexion_deg": MetricValues(angle_differences(*flexions)),
    }


def compute_2d_metrics(predicted: Points2D, true: Points2D, detections: Points2D) -> dict[str, MetricValues]:
    """The metrics that compare the projected pose with the ground truth and the 2D keypoints."""
    off = predicted.astype(float) - true
    return {
        "motion_px": MetricValues(norm(np.diff(off, axis=0))),
        "error_2d_px": MetricValues(norm(off)),
        "pck_2d_percent": _percent_within(norm(off), _PCK_2D * person_height(true)),
        "pose_detections_px": MetricValues(norm(predicted.astype(float) - detections)),
    }


def compute_plausibility_metrics(joints: Points3D, time: Times) -> dict[str, MetricValues]:
    """The metrics of a 3D pose alone."""
    lengths = np.ma.masked_invalid(_MM_PER_M * vectors.bone_lengths(joints.astype(float)))
    return {
        "bone_sd_mm": MetricValues(np.where(lengths.count(0) > 1, lengths.std(0), np.nan)[None]),
        "pose_accel_m_s2": MetricValues(derivative_magnitude(joints, time, 2)),
        "pose_jerk_m_s3": MetricValues(derivative_magnitude(joints, time, 3)),
    }


def mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """Distance of each joint from the ground truth, relative to the hips. The mean is MPJPE."""
    return _MM_PER_M * norm(root_relative(predicted).astype(float) - root_relative(true))


def n_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """The same after the least-squares scale of each frame: N-MPJPE (Rhodin et al., CVPR 2018)."""
    x, y = mask_points(root_relative(predicted), is_finite(true)), root_relative(true)
    squares, dot = (np.nansum(x * of, (1, 2), keepdims=True) for of in (x, y))
    return mpjpe(x * dot / np.where(squares > 0, squares, 1), true)


def pa_mpjpe(predicted: Points3D, true: Points3D) -> Errors:
    """The same after the best rotation, scale and shift of each frame: PA-MPJPE (Umeyama 1991)."""
    valid = is_finite(predicted) & is_finite(true)
    valid &= valid.sum(1, keepdims=True) >= _MIN_ALIGNED_JOINTS
    x, y = (
        np.nan_to_num(subtract_mean(mask_points(of.astype(float), valid), 1))
        for of in (predicted, true)
    )
    u, singular, vt = np.linalg.svd(x.mT @ y)
    # The pose must not be mirrored.
    sign = np.where(np.linalg.det(u @ vt)[:, None] < 0, [1, 1, -1], 1)
    squares = (x**2).sum((1, 2))
    scale = (singular * sign).sum(1) / np.where(squares > 0, squares, 1)
    return _MM_PER_M * norm(
        mask_points(scale[:, None, None] * x @ (u * sign[:, None]) @ vt - y, valid)
    )


def derivative_magnitude(joints: Points3D, time: Times, order: int) -> Float[np.ndarray, "n 14"]:
    """Magnitude of a derivative by time of the joints relative to the hips, m/s^order.

    Row t is from the divided difference of frames t to t + order, whose times may be uneven.
    """
    change = root_relative(joints.astype(np.float64))
    for k in range(1, order + 1):
        change = k * np.diff(change, axis=0) / (time[k:] - time[:-k])[:, None, None]
    return norm(change)


def _percent_within(errors: Errors, *limits: float) -> MetricValues:
    """100 for errors up to a limit, else 0, as the mean over the limits."""
    return MetricValues(100 * np.heaviside(np.array(limits) - errors[..., None], 1).mean(-1))


def read_repair_flags(path: File, n_frames: int) -> dict[str, FrameMask]:
    """Which frames of pose_k.h5 have each of MARKS, for any of their joints."""
    if repairs := read_repairs(path):
        return {"repaired": repairs.repaired, "masked": np.any(repairs.outliers, axis=1)}
    return dict.fromkeys(REPAIR_FLAGS, np.zeros(n_frames, bool))


def write_pose_metrics(
    path: File,
    poses: Sequence[Pose],
    marks: Sequence[Mapping[str, FrameMask]],
    truth: GroundTruth,
    detections: Points2D,
    provenance: Provenance,
) -> None:
    """Write pose_scores.h5, with the metrics and `read_repair_flags` of the pose of each cycle.

    The joints of the first estimate count. Raises an InputError if a later pose lacks them, or if
    the ground truth has another number of frames, or is for images of another size.
    """
    there = poses[0].estimated[:, None]
    estimated = is_finite(poses[0].joints_3d) & there
    estimated_2d = is_finite(poses[0].joints_2d) & there
    for k, pose in enumerate(poses):
        which = f"the pose of cycle {k}"
        shape, true_shape = pose.joints_3d.shape, truth.joints_3d.shape
        problem = f"{which} has the shape {shape}, but the ground truth has {true_shape}"
        check(shape == true_shape, path, problem)
        complete = is_finite(pose.joints_2d[estimated_2d]).all()
        complete &= is_finite(pose.joints_camera[estimated]).all()
        check(complete, path, f"{which} lacks joints that the first estimate has")
    known = is_finite(truth.joints_3d) & estimated
    true_2d = truth.metro_joints_2d()
    _check_size(true_2d, detections)
    with hdf5.create(path, provenance) as h5:
        h5.attrs["has_person"] = there.any()
        hdf5.add(h5, "scored", np.all(known[:, HIPS], axis=1), axes="frame")
        for k, pose in enumerate(poses):
            group = h5.create_group(f"pose_{k}")
            for mark, frames in marks[k].items():
                hdf5.add(group, mark, frames, axes="frame")
            joints = mask_points(pose.joints_camera, estimated)
            scores = compute_3d_metrics(joints, truth.joints_3d, truth.time)
            scores |= compute_2d_metrics(mask_points(pose.joints_2d, estimated_2d), true_2d, detections)
            scores |= compute_plausibility_metrics(joints, truth.time)
            for metric in POSE_METRICS:
                names = METRO_14.joints if metric.span else _BONES
                axes = ("frame", "joint") if metric.span else ("sequence", "bone")
                add_metric(group, metric, scores[metric.name], names, axes)


def _check_size(true: Points2D, detected: Points2D) -> None:
    """Raise an InputError if the ground truth is for images of another size than the video's."""
    both = is_finite(true + detected)
    ratio = person_height(mask_points(true, both)) / person_height(mask_points(detected, both))
    problem = f"in the image, the true person is {ratio:.2g} times as large as the detected one"
    remedy = "is it, or its calibration, for a smaller or larger copy of the video?"
    check(np.isnan(ratio) or 1 / _OTHER_SIZE < ratio < _OTHER_SIZE, "truth", problem, remedy)
