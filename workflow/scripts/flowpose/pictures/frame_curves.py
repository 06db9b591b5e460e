"""Curves over the frames of a sequence: errors, agreement, and motion of the joints."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from jaxtyping import Bool, Float

from flowpose.evaluation.flow_metrics import FLOW_METRICS
from flowpose.evaluation.metric import Metric, Scores, consecutive, rooted
from flowpose.evaluation.pose_metrics import POSE_METRICS, speeds_of_change
from flowpose.evaluation.sequence_scores import SUMMARIES, SequenceScores
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import METRO_14
from flowpose.pose.truth_file import Truth
from flowpose.video.frames_file import FollowingView, View

_METRICS: Mapping[str, Metric] = {of.name: of for of in (*POSE_METRICS, *FLOW_METRICS)}
# Errors, agreement with flow and detections, and metrics that the ground truth has, too.
_OWN_ACCELERATION = "pose_accel_m_s2"
_SHOWN = (
    *("mpjpe_mm", "error_2d_px", "accel_mm", "motion_px", "epe_px"),
    *("pose_flow_px", "pose_detections_px", _OWN_ACCELERATION),
)


@dataclass(frozen=True)
class Curves:
    """A metric in every frame.

    Attributes:
        title: readable name.
        unit: unit of the values.
        digits: decimals to show.
        summary: description of one line.
        values: for "truth", "before" and "after", the values of METRO_14's joints, and of their
            mean last; NaN: unknown. Values of two frames are at the first, of three at the middle
            one.
    """

    title: str
    unit: str
    digits: int
    summary: str
    values: Mapping[str, Float[np.ndarray, "T 15"]]


def frame_curves(
    scores: SequenceScores, poses: Sequence[Pose], truth: Truth, view: View | FollowingView
) -> list[Curves]:
    """All curves of a sequence that have known values.

    Args:
        scores: scores of all poses, and of the first and the last flow.
        poses: the estimate and, if there is one, the refined pose.
        view: of the frames.
    """
    shown = [_METRICS[name] for name in _SHOWN if scores.knows(_METRICS[name])]
    return [*(_of_metric(metric, scores, truth) for metric in shown), _motion(poses, truth, view)]


def _of_metric(metric: Metric, scores: SequenceScores, truth: Truth) -> Curves:
    """The curve of a metric before and after, and of the ground truth if it has this metric."""
    n, span = len(truth.time), metric.span or 1
    joints = truth.names_2d if metric.at_truth else METRO_14.joints
    first, *others = scores.history(metric)
    values = {"before": _in_frames(first, span, n, joints)}
    if others:
        values["after"] = _in_frames(others[-1], span, n, joints)
    if metric.name == _OWN_ACCELERATION:
        own = speeds_of_change(truth.joints_3d, truth.time, 2)
        known = consecutive(rooted(np.isfinite(truth.joints_3d).all(-1)), span)
        values |= _if_known(Scores(own, known & np.isfinite(own)), span, n)
    return Curves(metric.title, metric.unit, metric.digits, SUMMARIES[metric.name], values)


def _motion(poses: Sequence[Pose], truth: Truth, view: View | FollowingView) -> Curves:
    """The curve of the joints' motion to the next frame, px, without interpolated frames."""
    values: dict[str, np.ndarray] = {}
    for who, pose in zip(("before", "after"), poses, strict=False):
        joints = pose.joints_2d.astype(np.float64)
        known = np.isfinite(joints).all(-1) & poses[0].estimated[:, None]
        values[who] = _in_frames(_distances(joints, known, view), 2, len(joints), METRO_14.joints)
    true = truth.metro_joints_2d()
    values |= _if_known(_distances(true, np.isfinite(true).all(-1), view), 2, len(true))
    summary = "distance that the projected joints move to the next frame"
    return Curves("Motion", "px/frame", 2, summary, values)


def _distances(
    joints: Float[np.ndarray, "T 14 2"],
    known: Bool[np.ndarray, "T 14"],
    view: View | FollowingView,
) -> Scores:
    """Distances between joints in consecutive frames, px, without the motion of the view."""
    before = np.stack([view.in_next(t, places) for t, places in enumerate(joints[:-1])])
    return Scores(np.linalg.norm(joints[1:] - before, axis=-1), consecutive(known, 2))


def _if_known(scores: Scores, span: int, n: int) -> dict[str, Float[np.ndarray, "T 15"]]:
    """The ground truth's joints, if any is known."""
    if not scores.valid.any():
        return {}
    return {"truth": _in_frames(scores, span, n, METRO_14.joints)}


def _in_frames(
    scores: Scores, span: int, n: int, joints: Sequence[str]
) -> Float[np.ndarray, "T 15"]:
    """Scores of METRO_14's joints in each of n frames, with their mean last."""
    start = (span - 1) // 2
    rows = slice(start, start + len(scores.values))
    curves = np.full((n, len(METRO_14) + 1), np.nan)
    curves[rows, -1] = scores.frame_means()
    for j, joint in enumerate(METRO_14.joints):
        if joint in joints:
            of = list(joints).index(joint)
            curves[rows, j] = np.where(scores.valid[:, of], scores.values[:, of], np.nan)
    return curves
