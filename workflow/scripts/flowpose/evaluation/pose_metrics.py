"""Metrics that compare a pose with the ground truth.

A metric is a function here and an entry in POSE_METRICS; docs/metrics.md defines each. 3D joints
are taken relative to the middle of the hips. Metrics that need no ground truth are in
`truthless_metrics`.
"""

import math
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float

from flowpose.evaluation.metric import (
    PoseComparison,
    PoseMetric,
    consecutive,
    root_relative,
    rooted,
)
from flowpose.pose.joint_angles import angle_differences, joint_angles
from flowpose.pose.skeletons import HIPS, LENGTH_BONES, person_height
from flowpose.storage import stage_files

# Datasets of pose_k.h5 that mark such frames, and what they mean.
MARKS = {
    "repaired": "frames in which left and right were corrected",
    "masked": "frames in which a 2D keypoint was ignored",
}


def read_marks(path: Path | str, n_frames: int) -> dict[str, Bool[np.ndarray, "T"]]:
    """Read which frames have each of MARKS from pose_k.h5.

    A frame is marked if any of its joints is. If the file lacks a dataset, no frame has that mark.
    """
    with stage_files.opened(path) as h5:
        return {
            mark: np.any(stage_files.read(h5, mark).reshape(n_frames, -1), axis=1)
            if mark in h5
            else np.zeros(n_frames, bool)
            for mark in MARKS
        }


_MM_PER_M = 1000.0
_STARTS, _ENDS = np.array(LENGTH_BONES).T


def detection_distances(
    projected: Float[np.ndarray, "T 14 2"], detections: Float[np.ndarray, "T 14 2"]
) -> Float[np.ndarray, "T 14"]:
    """Distance of each projected joint from its detection, px.

    Example:
        >>> detection_distances(np.full((1, 14, 2), [3.0, 4.0]), np.zeros((1, 14, 2))).mean()
        np.float64(5.0)
    """
    return np.linalg.norm(projected.astype(np.float64) - detections, axis=-1)


def bone_deviations(
    joints: Float[np.ndarray, "T 14 3"], estimated: Bool[np.ndarray, "T 14"]
) -> Float[np.ndarray, "1 15"]:
    """Standard deviation over time of the length of each of LENGTH_BONES, mm.

    It is NaN for bones that are not known in any frame.

    Example:
        >>> joints = np.random.default_rng(0).normal(size=(1, 14, 3)) * [[[0.9]], [[1.1]]]
        >>> mean = np.linalg.norm(joints[:, 0] - joints[:, 1], axis=-1).mean()  # ankle to knee, m
        >>> (bone_deviations(joints, np.ones((2, 14), bool))[0, 0] / mean).round(1)  # mm per m
        np.float64(100.0)
    """
    lengths = np.linalg.norm((joints[:, _STARTS] - joints[:, _ENDS]).astype(np.float64), axis=-1)
    known = np.ma.masked_array(_MM_PER_M * lengths, ~_known_bones(estimated))
    return np.ma.filled(known.std(0, keepdims=True), np.nan)


def varied_bones(estimated: Bool[np.ndarray, "T 14"]) -> Bool[np.ndarray, "1 15"]:
    """Which of LENGTH_BONES have both of their joints in at least two frames."""
    return _known_bones(estimated).sum(0, keepdims=True) > 1


def _known_bones(estimated: Bool[np.ndarray, "T 14"]) -> Bool[np.ndarray, "T 15"]:
    return estimated[:, _STARTS] & estimated[:, _ENDS]


def speeds_of_change(
    joints: Float[np.ndarray, "T 14 3"], time: Float[np.ndarray, "T"], order: int
) -> Float[np.ndarray, "n 14"]:
    """Magnitude of a derivative of the joints, relative to the hips, by time, m/s^order.

    It is computed from order + 1 consecutive frames (as a divided difference times the factorial of
    the order), which need not be equally far apart in time. Row t is that of frames t to t + order.
    It is NaN where times do not increase.

    Example:
        >>> time = np.array([0, 0.1, 0.3])
        >>> joints = np.zeros((3, 14, 3))
        >>> joints[:, 13, 1] = 0.5 * 9.81 * time**2  # the head falls
        >>> speeds_of_change(joints, time, order=2)[0, 13].round(6)
        np.float64(9.81)
    """
    change = root_relative(joints.astype(np.float64))
    for k in range(1, order + 1):
        span = time[k:] - time[:-k]
        change = np.diff(change, axis=0) / np.where(span > 0, span, np.nan)[:, None, None]
    return math.factorial(order) * np.linalg.norm(change, axis=-1)


def _timed(of: PoseComparison, n: int) -> Bool[np.ndarray, "n 14"]:
    """Which joints were estimated, together with the hips, in n consecutive frames.

    If the times of the frames do not always increase, no joint is valid.
    """
    return consecutive(rooted(of.estimated), n) & bool((np.diff(of.time) > 0).all())


# In the order of the table's columns.
TRUTHLESS_METRICS = (
    PoseMetric(
        name="pose_detections_px",
        title="Pose from detections",
        unit="px",
        digits=2,
        summary="mean distance of the joints from the 2D keypoints in the image",
        span=1,
        pictured=True,
        instead_of="mpjpe_mm",
        counts=lambda of: np.isfinite(of.predicted_2d + of.detections).all(-1),
        values=lambda of, _: detection_distances(of.predicted_2d, of.detections),
    ),
    PoseMetric(
        name="bone_sd_mm",
        title="Bone variation",
        unit="mm",
        summary="how much the lengths of bones vary over time: mean standard deviation",
        span=None,
        instead_of="accel_mm",
        spare=True,
        of_bones=True,
        counts=lambda of: varied_bones(of.estimated),
        values=lambda of, _: bone_deviations(of.predicted, of.estimated),
    ),
    PoseMetric(
        name="pose_accel_m_s2",
        title="Acceleration",
        unit="m/s²",
        digits=2,
        summary="mean acceleration of the joints, relative to the hips",
        span=3,
        pictured=True,
        instead_of="accel_mm",
        spare=True,
        counts=lambda of: _timed(of, 3),
        values=lambda of, _: speeds_of_change(of.predicted, of.time, 2),
    ),
    PoseMetric(
        name="pose_jerk_m_s3",
        title="Jerk",
        unit="m/s³",
        summary="mean jerk of the joints, the change of acceleration: how much the pose trembles",
        span=4,
        instead_of="accel_mm",
        spare=True,
        counts=lambda of: _timed(of, 4),
        values=lambda of, _: speeds_of_change(of.predicted, of.time, 3),
    ),
)

_MM_PER_M = 1000.0
# With fewer points, the best rotation is not unique.
_MIN_ALIGNED_JOINTS = 3
_PCK_MM = 150
# Thresholds of AUC: 0, 5, ..., 150 mm.
_AUC_STEP_MM = 5
# A 2D joint is correct within this fraction of the person's height.
_PCK_2D = 0.1


def joint_errors(
    predicted: Float[np.ndarray, "T 14 3"], true: Float[np.ndarray, "T 14 3"]
) -> Float[np.ndarray, "T 14"]:
    """Distance of each joint from the ground truth, relative to the hips, mm. The mean is MPJPE.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(10, 14, 3))
        >>> moved, wrong = true + [0, 0, 5], true.copy()
        >>> wrong[:, 13, 0] += 0.14  # the head, by 140 mm
        >>> joint_errors(moved, true).mean().round(3), joint_errors(wrong, true).mean().round(3)
        (np.float64(0.0), np.float64(10.0))
    """
    return _distance_mm(root_relative(predicted), root_relative(true))


def scaled_joint_errors(
    predicted: Float[np.ndarray, "T J 3"],
    true: Float[np.ndarray, "T J 3"],
    valid: Bool[np.ndarray, "T J"],
) -> Float[np.ndarray, "T J"]:
    """Distance of each joint after scaling the pose of each frame, mm. The mean is N-MPJPE.

    The scale s minimises the sum of |s x - y|^2 over valid joints (Rhodin et al., CVPR 2018). A
    pose whose joints are all at one point is not scaled.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(10, 14, 3))
        >>> bool(scaled_joint_errors(0.9 * true, true, np.ones((10, 14), bool)).max() < 1e-6)
        True
    """
    x, y = root_relative(predicted), root_relative(true)
    weight = valid[..., None]
    norm = (np.where(weight, x, 0) ** 2).sum((1, 2))
    dot = np.where(weight, x * y, 0).sum((1, 2))
    scale = np.divide(dot, norm, out=np.ones_like(dot), where=norm > 0)
    return _distance_mm(scale[:, None, None] * x, y)


def aligned_joint_errors(
    predicted: Float[np.ndarray, "T J 3"],
    true: Float[np.ndarray, "T J 3"],
    valid: Bool[np.ndarray, "T J"],
) -> Float[np.ndarray, "T J"]:
    """Distance of each joint after aligning the pose of each frame, mm. The mean is PA-MPJPE.

    The rotation, scale and translation that fit best over the valid joints are those of Umeyama
    (1991), without reflection.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(10, 14, 3))
        >>> turned = 2 * true[..., [1, 2, 0]] + 1
        >>> bool(aligned_joint_errors(turned, true, np.ones((10, 14), bool)).max() < 1e-6)
        True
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


def acceleration_errors(
    predicted: Float[np.ndarray, "T 14 3"],
    true: Float[np.ndarray, "T 14 3"],
    in_frames: Float[np.ndarray, "T"],
) -> Float[np.ndarray, "T-2 14"]:
    """Error of each joint's acceleration relative to the hips, mm per frame squared.

    Args:
        in_frames: when each frame is shown, see `PoseComparison`.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> late = true.copy()
        >>> late[2, 13, 0] += 0.01  # the head is 10 mm off in the middle one of five frames
        >>> acceleration_errors(late, true, np.arange(5.0))[:, 13].round(6).tolist()
        [10.0, 20.0, 10.0]
    """
    off = predicted.astype(np.float64) - true
    return _MM_PER_M * speeds_of_change(off, in_frames, 2)


def correct_joints(
    predicted: Float[np.ndarray, "T 14 3"], true: Float[np.ndarray, "T 14 3"]
) -> Float[np.ndarray, "T 14"]:
    """100 for each joint within 150 mm of the ground truth, relative to the hips, otherwise 0.

    The mean is PCK, as Mehta et al. (3DV 2017) define it.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(1, 14, 3))
        >>> wrong = true + np.eye(14)[13][:, None] * [0.2, 0, 0]  # the head, by 200 mm
        >>> correct_joints(wrong, true).mean().round(1)
        np.float64(92.9)
    """
    return np.where(joint_errors(predicted, true) <= _PCK_MM, 100.0, 0.0)


def correct_shares(
    predicted: Float[np.ndarray, "T 14 3"], true: Float[np.ndarray, "T 14 3"]
) -> Float[np.ndarray, "T 14"]:
    """The percentage of the thresholds 0, 5, ..., 150 mm at which each joint is correct.

    The mean is AUC: Mehta et al. (3DV 2017) approximate the area under the curve of PCK by the mean
    over these thresholds.

    Example:
        >>> true = np.zeros((1, 14, 3))
        >>> wrong = true + np.eye(14)[13][:, None] * [0.0749, 0, 0]  # the head, by 75 mm
        >>> correct_shares(wrong, true)[0, 12:].round(1).tolist()
        [100.0, 51.6]
    """
    errors = joint_errors(predicted, true)
    thresholds = np.arange(0, _PCK_MM + _AUC_STEP_MM, _AUC_STEP_MM)
    return 100.0 * (errors[..., None] <= thresholds).mean(-1)


def motion_errors(
    predicted: Float[np.ndarray, "T 14 2"], true: Float[np.ndarray, "T 14 2"]
) -> Float[np.ndarray, "T-1 14"]:
    """Error of each joint's motion in the image, px.

    This is the end-point error of a flow in which the joints move as in the pose.

    Example:
        >>> true = np.arange(3)[:, None, None] * np.ones((3, 14, 2))
        >>> motion_errors(true + 50, true).max(), motion_errors(0 * true, true).max().round(3)
        (np.float64(0.0), np.float64(1.414))
    """
    return np.linalg.norm(np.diff(predicted.astype(np.float64) - true, axis=0), axis=-1)


def errors_2d(
    predicted: Float[np.ndarray, "T 14 2"], true: Float[np.ndarray, "T 14 2"]
) -> Float[np.ndarray, "T 14"]:
    """Distance of each projected joint from the true one in the image, px.

    Example:
        >>> errors_2d(np.full((1, 14, 2), [3.0, 4.0]), np.zeros((1, 14, 2))).mean()
        np.float64(5.0)
    """
    return np.linalg.norm(predicted.astype(np.float64) - true, axis=-1)


def correct_joints_2d(
    predicted: Float[np.ndarray, "T 14 2"], true: Float[np.ndarray, "T 14 2"]
) -> Float[np.ndarray, "T 14"]:
    """100 for each joint within a tenth of the person's height from the true one, otherwise 0.

    The mean is PCK as Yang and Ramanan (PAMI 2013) define it for whole bodies. They use the
    person's height in each frame. Here, it is the height in the whole sequence (`person_height`).

    Example:
        >>> true = np.linspace([0, 0], [0, 500], 14)[None]  # a person of 500 px
        >>> [correct_joints_2d(true + [x, 0], true).mean().item() for x in (49, 51)]
        [100.0, 0.0]
    """
    return np.where(errors_2d(predicted, true) <= _PCK_2D * person_height(true), 100.0, 0.0)


def flexion_errors(
    predicted: Float[np.ndarray, "T 14 3"], true: Float[np.ndarray, "T 14 3"]
) -> Float[np.ndarray, "T 14"]:
    """Absolute error of the flexion of hips, knees and elbows, degrees.

    It is NaN for other joints, and where a joint that defines the angle is not known.
    """
    return angle_differences(joint_angles(predicted)["flexion"], joint_angles(true)["flexion"])


def path_errors(
    predicted: Float[np.ndarray, "T 14 3"],
    true: Float[np.ndarray, "T 14 3"],
    valid: Bool[np.ndarray, "T 14"],
) -> Float[np.ndarray, "T 14"]:
    """How far the hips are from their true path, mm, with the same value for all joints.

    Both paths are moved so that their means over the valid frames are equal: the distance from the
    camera cannot be known exactly without the person's size.

    Example:
        >>> true = np.random.default_rng(0).normal(size=(2, 14, 3))
        >>> farther = true + [[[0, 0, 3.0]], [[0, 0, 3.1]]]  # by 3 m, then by 3.1 m
        >>> path_errors(farther, true, np.ones((2, 14), bool))[:, 0].round(6).tolist()
        [50.0, 50.0]
    """
    frames = valid.any(1)
    if not frames.any():
        return np.full(valid.shape, np.nan)
    off = (predicted - true).astype(np.float64)[:, HIPS].mean(1)
    off = off - off[frames].mean(0)
    return np.tile(_MM_PER_M * np.linalg.norm(off, axis=-1, keepdims=True), (1, valid.shape[1]))


def alignable(known: Bool[np.ndarray, "T 14"]) -> Bool[np.ndarray, "T 14"]:
    """Which joints are known, in frames with enough known joints to align the pose."""
    return known & (known.sum(1, keepdims=True) >= _MIN_ALIGNED_JOINTS)


def _distance_mm(a: np.ndarray, b: np.ndarray) -> np.ndarray:
    return _MM_PER_M * np.linalg.norm(a.astype(np.float64) - b.astype(np.float64), axis=-1)


# In the order of the table's columns.
POSE_METRICS = (
    PoseMetric(
        name="mpjpe_mm",
        title="MPJPE",
        unit="mm",
        summary="mean distance of the joints from the ground truth, relative to the hips",
        span=1,
        pictured=True,
        counts=lambda of: rooted(of.known),
        values=lambda of, _: joint_errors(of.predicted, of.true),
    ),
    PoseMetric(
        name="pa_mpjpe_mm",
        title="PA-MPJPE",
        unit="mm",
        summary="MPJPE after the best rotation, translation and scale of each frame",
        span=1,
        counts=lambda of: alignable(of.known),
        values=lambda of, valid: aligned_joint_errors(of.predicted, of.true, valid),
    ),
    PoseMetric(
        name="n_mpjpe_mm",
        title="N-MPJPE",
        unit="mm",
        summary="MPJPE after the best scale of each frame",
        span=1,
        counts=lambda of: rooted(of.known),
        values=lambda of, valid: scaled_joint_errors(of.predicted, of.true, valid),
    ),
    PoseMetric(
        name="accel_mm",
        title="Acceleration error",
        unit="mm/frame²",
        summary="mean error of the joints' acceleration",
        span=3,
        pictured=True,
        counts=lambda of: consecutive(rooted(of.known), 3),
        values=lambda of, _: acceleration_errors(of.predicted, of.true, of.in_frames),
    ),
    PoseMetric(
        name="accel_m_s2",
        title="Acceleration error",
        unit="m/s²",
        digits=2,
        summary="the same in m/s², to compare videos with different frame rates",
        span=3,
        counts=lambda of: consecutive(rooted(of.known), 3) & bool((np.diff(of.time) > 0).all()),
        # The frames of phones may be unevenly spaced.
        values=lambda of, _: speeds_of_change(of.predicted - of.true, of.time, 2),
    ),
    PoseMetric(
        name="path_mm",
        title="Path error",
        unit="mm",
        summary="mean distance of the hips from their true path, if both paths have the same mean",
        span=1,
        counts=lambda of: rooted(of.known),
        values=lambda of, valid: path_errors(of.predicted, of.true, valid),
    ),
    PoseMetric(
        name="pck_150_percent",
        title="PCK at 150 mm",
        unit="%",
        better="higher",
        summary="percentage of the joints within 150 mm of the ground truth, relative to the hips",
        span=1,
        counts=lambda of: rooted(of.known),
        values=lambda of, _: correct_joints(of.predicted, of.true),
    ),
    PoseMetric(
        name="auc_150_percent",
        title="AUC to 150 mm",
        unit="%",
        better="higher",
        summary="mean of PCK at 0, 5, ..., 150 mm",
        span=1,
        counts=lambda of: rooted(of.known),
        values=lambda of, _: correct_shares(of.predicted, of.true),
    ),
    PoseMetric(
        name="flexion_deg",
        title="Flexion error",
        unit="degrees",
        summary="mean error of the flexion of hips, knees and elbows",
        span=1,
        counts=lambda of: np.isfinite(
            flexion_errors(of.predicted, np.where(of.known[..., None], of.true, np.nan))
        ),
        values=lambda of, _: flexion_errors(of.predicted, of.true),
    ),
    PoseMetric(
        name="motion_px",
        title="Motion error",
        unit="px",
        digits=3,
        summary="mean error of the joints' motion in the image: the EPE of a flow that moves as "
        "the pose does",
        span=2,
        counts=lambda of: consecutive(of.known_2d, 2),
        values=lambda of, _: motion_errors(of.predicted_2d, of.true_2d),
    ),
    PoseMetric(
        name="error_2d_px",
        title="2D error",
        unit="px",
        digits=2,
        summary="mean distance of the joints from the ground truth in the image",
        span=1,
        pictured=True,
        instead_of="mpjpe_mm",
        spare=True,
        counts=lambda of: of.known_2d,
        values=lambda of, _: errors_2d(of.predicted_2d, of.true_2d),
    ),
    PoseMetric(
        name="pck_2d_percent",
        title="2D PCK",
        unit="%",
        better="higher",
        summary="percentage of the joints within a tenth of the person's height from the ground "
        "truth in the image",
        span=1,
        instead_of="pck_150_percent",
        spare=True,
        counts=lambda of: of.known_2d & bool(person_height(of.true_2d) > 0),
        values=lambda of, _: correct_joints_2d(of.predicted_2d, of.true_2d),
    ),
    *TRUTHLESS_METRICS,
)
