"""Computes all metrics of the poses of a sequence, for each frame and joint."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from flowpose.arrays import Marks, Points2D
from flowpose.errors import check
from flowpose.evaluation.metric import add_scores, rooted
from flowpose.evaluation.pose_metrics import (
    MARKS,
    POSE_METRICS,
    plausibility_scores,
    scores_2d,
    scores_3d,
)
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
# The second axis of metrics that are not by joint.
_POINTS = {"bone_sd_mm": (_BONES, "bone")}


def read_marks(path: Path | str, n_frames: int) -> dict[str, Marks]:
    """Which frames of pose_k.h5 have each of MARKS, for any of their joints."""
    with stage_files.opened(path) as h5:
        return {
            mark: np.any(stage_files.read(h5, mark).reshape(n_frames, -1), axis=1)
            if mark in h5
            else np.zeros(n_frames, bool)
            for mark in MARKS
        }


def used_detections(keypoints: Keypoints, repairs: Repairs | None) -> Points2D:
    """The 2D keypoints as the refinement used them: with sides corrected, and NaN for outliers."""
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
    marks: Sequence[Mapping[str, Marks]],
    truth: Truth,
    detections: Points2D,
    provenance: Provenance,
) -> None:
    """Write pose_scores.h5, with a group of metrics for each pose.

    The dataset `scored` says which frames have an error of the 3D pose. For all poses, the same
    joints count: those of the first estimate.

    Args:
        poses: the first estimate, and the pose after each refinement.
        marks: frames that were corrected in each pose, see `read_marks`.

    Raises:
        InputError: a pose has another number of frames than the ground truth, or lacks joints that
            the first estimate has; or the ground truth is for images of another size.
    """
    there = poses[0].estimated[:, None]
    estimated = np.isfinite(poses[0].joints_3d).all(-1) & there
    estimated_2d = np.isfinite(poses[0].joints_2d).all(-1) & there
    for k, pose in enumerate(poses):
        which = f"the pose of cycle {k}"
        shape, true_shape = pose.joints_3d.shape, truth.joints_3d.shape
        problem = f"{which} has the shape {shape}, but the ground truth has {true_shape}"
        check(shape == true_shape, path, problem)
        complete = np.isfinite(pose.joints_2d[estimated_2d]).all()
        check(complete, path, f"{which} lacks joints that the first estimate has")
    known = np.isfinite(truth.joints_3d).all(-1) & estimated
    true_2d = truth.metro_joints_2d()
    _check_size(true_2d, detections)
    with stage_files.create(path, provenance) as h5:
        stage_files.add(h5, "scored", np.any(rooted(known), axis=1), axes="frame")
        for k, pose in enumerate(poses):
            group = h5.create_group(f"pose_{k}")
            for mark, frames in marks[k].items():
                stage_files.add(group, mark, frames, axes="frame")
            projected = np.where(estimated_2d[..., None], pose.joints_2d, np.nan)
            scores = scores_3d(pose.in_space, estimated, truth.joints_3d, truth.time)
            scores |= scores_2d(projected, true_2d, detections)
            scores |= plausibility_scores(pose.in_space, estimated, truth.time)
            for metric in POSE_METRICS:
                names, point = _POINTS.get(metric.name, (METRO_14.joints, "joint"))
                axes = "frame" if metric.span else "sequence", point
                add_scores(group, metric, scores[metric.name], names, axes)


def _check_size(true: Points2D, detected: Points2D) -> None:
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
