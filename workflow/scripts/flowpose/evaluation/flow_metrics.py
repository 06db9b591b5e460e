"""Metrics of optical flow. Joints and pixels whose true motion is unknown are ignored.

A metric is a function here and an entry in FLOW_METRICS; docs/metrics.md defines each.
"""

from typing import Literal

import numpy as np
from jaxtyping import Float

from flowpose.evaluation.dense_errors import BELOW_PX, dense_errors
from flowpose.evaluation.metric import FlowComparison, FlowMetric, Scores
from flowpose.flow.sampling import FlowPatches, sample_flow
from flowpose.flow.true_flow_file import TrueField
from flowpose.pose.skeletons import person_height
from flowpose.runtime.streams import Stream

# The authors' code divides the sum of the errors by this number, however many joints there are.
REFERENCE_JOINTS = 32


def compare_flow(
    flows: Stream[Float[np.ndarray, "H W 2"]],
    joints: Float[np.ndarray, "T K 2"],
    pose: Float[np.ndarray, "T 14 2"],
    fields: Stream[TrueField] | None,
) -> FlowComparison:
    """Compute the errors of a flow that the metrics use.

    Args:
        flows: a flow field for each pair of frames, px.
        joints: 2D ground truth of the joints, px; NaN where it is unknown.
        pose: joints of a pose (METRO_14), projected into the frames, px; NaN where not estimated.
        fields: the true flow of each pair; None if it is unknown.

    Example:
        >>> flows = np.full((1, 9, 9, 2), 1.0)  # everything moves by (1, 1) px
        >>> still, moving = np.full((2, 14, 2), 4.0), np.full((2, 14, 2), [[[4.0]], [[5.0]]])
        >>> compared = compare_flow(flows, still, moving, fields=None)
        >>> round(compared.at_joints.mean(), 3), compared.at_pose.mean()
        (1.414, 0.0)
    """
    # Joints of both in one call, so that each flow field is read only once.
    errors, n = end_point_errors(flows, np.concatenate([joints, pose], axis=1)), joints.shape[1]
    return FlowComparison(
        flows=flows,
        joints=joints,
        pose=pose,
        at_joints=Scores(errors.values[:, :n], errors.valid[:, :n], errors.unit),
        at_pose=Scores(errors.values[:, n:], errors.valid[:, n:], errors.unit),
        dense=dense_errors(flows, fields),
    )


def end_point_errors(
    flows: Stream[Float[np.ndarray, "H W 2"]], joints: Float[np.ndarray, "T K 2"]
) -> Scores:
    """End-point error at each joint, px: the distance between the flow and the joint's motion.

    The flow is interpolated bilinearly at the joint's position in the first frame. The mean is EPE.
    Joints that are outside the image in the first frame, or unknown in either, are not valid.

    Example:
        >>> flows = np.zeros((1, 9, 9, 2))  # nothing moves
        >>> joints = np.array([[[1.0, 1.0]], [[4.0, 5.0]]])  # but the joint does, by (3, 4) px
        >>> end_point_errors(flows, joints).values
        array([[5.]])
    """
    points, motion = joints[:-1], np.diff(joints, axis=0)
    flow, inside = sample_flow(FlowPatches(flows, points, margin=0), points)
    values = np.linalg.norm(flow - motion, axis=-1)
    return Scores(values, inside & np.isfinite(values), "px")


def per_height(errors: Scores, joints: Float[np.ndarray, "T K 2"]) -> Scores:
    """Errors in percent of the person's height, to compare frames of different sizes.

    If the height is unknown, no error is valid.

    Args:
        errors: in px.
        joints: 2D joints, px, from which the height is computed (`person_height`).

    Example:
        >>> joints = np.array([[[50.0, 0.0], [50.0, 200.0]]])  # head and foot: 200 px
        >>> errors = Scores(np.array([[4.0, 6.0]]), np.ones((1, 2), bool), "px")
        >>> per_height(errors, joints).values
        array([[2., 3.]])
    """
    height = person_height(joints)
    return Scores(100 * errors.values / height, errors.valid & (height > 0), "%")


def pixelwise_errors(
    flows: Stream[Float[np.ndarray, "H W 2"]],
    points: Float[np.ndarray, "pairs K 2"],
    motion: Float[np.ndarray, "pairs K 2"],
) -> Scores:
    """The end-point error of each pair, px, as the authors of the paper compute it.

    The flow is that of the nearest pixel. If several joints are at one pixel, only the last one
    counts. The sum is divided by REFERENCE_JOINTS, however many joints there are. Joints that are
    unknown or outside the image are ignored.

    Args:
        flows: a flow field for each pair of frames, px.
        points: x, y of the joints in the first frame of each pair, px.
        motion: the motion of the joints to the second frame, px.

    Example:
        >>> flows = np.zeros((1, 9, 9, 2))  # nothing moves
        >>> points = np.array([[[1.0, 1.0], [6.0, 1.0]]])
        >>> motion = np.array([[[0.0, 32.0], [0.0, 64.0]]])  # but the joints do
        >>> pixelwise_errors(flows, points, motion).values  # (32 + 64) / 32
        array([3.])
    """
    height, width = flows[0].shape[:2]
    values = np.full(len(flows), np.nan)
    for t, known in enumerate(np.isfinite(points + motion).all(-1)):
        moved = {}
        for joint in np.flatnonzero(known):
            column, row = (round(float(coordinate)) for coordinate in points[t, joint])
            if 0 <= row < height and 0 <= column < width:
                moved[row, column] = motion[t, joint]
        if moved:
            flow = flows[t]
            errors = [np.hypot(*(by - flow[pixel])) for pixel, by in moved.items()]
            values[t] = sum(errors) / REFERENCE_JOINTS
    return Scores(values, np.isfinite(values), "px")


def _dense(
    name: str,
    title: str,
    summary: str,
    error: str,
    *,
    unit: str = "px",
    better: Literal["lower", "higher"] = "lower",
) -> FlowMetric:
    """A metric whose values are one of the errors that `dense_errors` returns."""
    return FlowMetric(
        name=name,
        title=title,
        unit=unit,
        digits=3 if unit == "px" else 2,
        better=better,
        summary=summary,
        span=None,
        score=lambda of: of.dense[error],
    )


# They need the true flow of all pixels.
DENSE_METRICS = (
    _dense(
        "epe_person_px",
        "EPE on the person",
        "mean end-point error on the person, where the true flow is known",
        "person",
    ),
    _dense(
        "epe_border_px",
        "EPE at the border",
        "the same near the outline of the person, on both sides",
        "border",
    ),
    _dense("epe_background_px", "EPE off the person", "the same outside the person", "background"),
    _dense("epe_everywhere_px", "EPE everywhere", "the same for all pixels", "everywhere"),
    _dense(
        "epe_matched_px",
        "EPE matched",
        "the same for the pixels that the next frame shows, too",
        "matched",
    ),
    _dense(
        "epe_unmatched_px",
        "EPE unmatched",
        "the same for the pixels that are hidden in the next frame, or outside it",
        "unmatched",
    ),
    *(
        _dense(
            f"epe_below_{px}_percent",
            f"EPE < {px} px",
            f"percentage of all pixels with an end-point error below {px} px",
            f"below_{px}",
            unit="%",
            better="higher",
        )
        for px in BELOW_PX
    ),
    _dense(
        "fl_percent",
        "Fl",
        "percentage of all pixels with an end-point error above 3 px and above 5 % of their motion",
        "outliers",
        unit="%",
    ),
)
# In the order of the table's columns.
FLOW_METRICS = (
    FlowMetric(
        name="epe_px",
        title="EPE",
        unit="px",
        digits=3,
        summary="mean end-point error of the flow at the joints of the ground truth",
        span=2,
        pictured=True,
        score=lambda of: of.at_joints,
    ),
    FlowMetric(
        name="epe_height_percent",
        title="EPE per person height",
        unit="%",
        digits=2,
        summary="the same in percent of the person's height, to compare frames of different sizes",
        span=2,
        score=lambda of: per_height(of.at_joints, of.joints),
    ),
    *DENSE_METRICS,
    FlowMetric(
        name="epe_reference",
        title="EPE, reference's count",
        unit="px",
        digits=3,
        summary="the end-point error as in the authors' code: the flow is read at the nearest "
        "pixel, joints on the same pixel count once, and the sum is divided by "
        f"{REFERENCE_JOINTS} joints",
        span=2,
        score=lambda of: pixelwise_errors(of.flows, of.joints[:-1], np.diff(of.joints, axis=0)),
    ),
    FlowMetric(
        name="pose_flow_px",
        title="Pose from flow",
        unit="px",
        digits=3,
        summary="mean distance between the joints' motion in the image and the flow there: how "
        "well pose and flow agree",
        span=2,
        pictured=True,
        instead_of="epe_px",
        score=lambda of: of.at_pose,
        at_pose=True,
    ),
    FlowMetric(
        name="pose_flow_height_percent",
        title="Pose from flow per person height",
        unit="%",
        digits=2,
        summary="the same in percent of the person's height, to compare frames of different sizes",
        span=2,
        instead_of="epe_height_percent",
        spare=True,
        score=lambda of: per_height(of.at_pose, of.pose),
        at_pose=True,
    ),
)
