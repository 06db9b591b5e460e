"""Computes all metrics of the poses of a sequence, for each frame and joint."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float

from flowpose.errors import check
from flowpose.evaluation.metric import PoseComparison, add_scores, rooted
from flowpose.evaluation.pose_metrics import POSE_METRICS
from flowpose.pose.pose_file import Keypoints, Pose, Repairs
from flowpose.pose.skeletons import LENGTH_BONES, METRO_14, person_height
from flowpose.pose.truth_file import Truth
from flowpose.refinement.sides import orders_of
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance

# If the true person is larger or smaller in the image than the detected one by more than this
# factor, the ground truth is for images of another size.
_OTHER_SIZE = 1.33
_BONES = tuple(f"{METRO_14.joints[a]}-{METRO_14.joints[b]}" for a, b in LENGTH_BONES)


def used_detections(keypoints: Keypoints, repairs: Repairs | None) -> Float[np.ndarray, "T 14 2"]:
    """The 2D keypoints that the refinement used, px.

    Those that it ignored as outliers are NaN.

    Args:
        repairs: frames in which the refinement exchanged left and right, and outliers that it
            ignored. None: there were none.
    """
    counts = keypoints.weights() > 0
    detections = np.where(counts[..., None], keypoints.joints_2d.astype(np.float64), np.nan)
    if repairs is not None:
        order = orders_of(repairs.detections_exchanged)
        detections = np.take_along_axis(detections, order[..., None], axis=1)
        detections[repairs.masked] = np.nan
    return detections


def write_pose_scores(
    path: Path | str,
    poses: Sequence[Pose],
    marks: Sequence[Mapping[str, Bool[np.ndarray, "T"]]],
    truth: Truth,
    detections: Float[np.ndarray, "T 14 2"],
    provenance: Provenance,
) -> None:
    """Write pose_scores.h5, with a group of metrics for each pose.

    The dataset `scored` says which frames have an error of the 3D pose. For all poses, the same
    joints count: those of the first estimate.

    Args:
        poses: the first estimate, and the pose after each refinement.
        marks: frames that were corrected in each pose, see `read_marks`.
        truth: ground truth. Joints where it is NaN have no errors.
        detections: 2D keypoints that all poses are compared with, px; NaN is ignored.

    Raises:
        InputError: a pose has another number of frames than the ground truth, or lacks joints that
            the first estimate has; or the ground truth is for images of another size.
    """
    there = poses[0].estimated[:, None]
    estimated = np.isfinite(poses[0].joints_3d).all(-1) & there
    estimated_2d = np.isfinite(poses[0].joints_2d).all(-1) & there
    for k, pose in enumerate(poses):
        check(
            pose.joints_3d.shape == truth.joints_3d.shape,
            path,
            f"the pose of cycle {k} has the shape {pose.joints_3d.shape}, but the ground truth has "
            f"{truth.joints_3d.shape}",
        )
        check(
            bool(np.isfinite(pose.joints_2d[estimated_2d]).all()),
            path,
            f"the pose of cycle {k} lacks joints that the first estimate has",
        )
    known = np.isfinite(truth.joints_3d).all(-1) & estimated
    true_2d = truth.metro_joints_2d()
    known_2d = np.isfinite(true_2d).all(-1) & estimated_2d
    _check_size(true_2d, detections)
    with stage_files.create(path, provenance) as h5:
        stage_files.add(h5, "scored", np.any(rooted(known), axis=1), axes="frame")
        for k, pose in enumerate(poses):
            group = h5.create_group(f"pose_{k}")
            for mark, frames in marks[k].items():
                stage_files.add(group, mark, frames, axes="frame")
            compared = PoseComparison(
                predicted=pose.in_space,
                estimated=estimated,
                true=truth.joints_3d,
                known=known,
                predicted_2d=np.where(estimated_2d[..., None], pose.joints_2d, np.nan),
                true_2d=true_2d,
                known_2d=known_2d,
                detections=detections,
                time=truth.time,
            )
            for metric in POSE_METRICS:
                names, point = (_BONES, "bone") if metric.of_bones else (METRO_14.joints, "joint")
                axes = "frame" if metric.span else "sequence", point
                add_scores(group, metric.name, metric.score(compared), names, axes=axes)


def _check_size(true: Float[np.ndarray, "T 14 2"], detected: Float[np.ndarray, "T 14 2"]) -> None:
    """Raise an InputError if the ground truth is for images of another size than the video's."""
    both = np.isfinite(true + detected).all(-1, keepdims=True)
    ratio = person_height(np.where(both, true, np.nan)) / person_height(
        np.where(both, detected, np.nan)
    )
    check(
        np.isnan(ratio) or 1 / _OTHER_SIZE < ratio < _OTHER_SIZE,
        "truth",
        f"in the image, the true person is {ratio:.2g} times as large as the detected one",
        "is it, or its calibration, for a smaller or larger copy of the video?",
    )
