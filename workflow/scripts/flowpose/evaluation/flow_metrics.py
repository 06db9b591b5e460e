"""Metrics of optical flow. Joints and pixels whose true motion is unknown are ignored.

A metric is a function here and an entry in FLOW_METRICS; docs/metrics.md defines each.
"""

from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import Literal

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose.errors import check
from flowpose.evaluation.metric import FlowComparison, FlowMetric, Scores, add_scores
from flowpose.flow.field_file import open_flows
from flowpose.flow.sampling import FlowPatches, sample_flow
from flowpose.flow.true_flow_file import TrueField, open_true_flow
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import METRO_14, person_height
from flowpose.pose.truth_file import Truth
from flowpose.runtime.streams import Stream
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance

# The border reaches this far from the person's outline, as a fraction of the person's height.
BORDER = 0.02
# The parts of the image, each with a mean end-point error.
REGIONS = ("everywhere", "person", "background", "border", "matched", "unmatched")
# Thresholds, px: there is a metric for the percentage of pixels with a smaller end-point error.
BELOW_PX = (1, 3, 5)
# KITTI 2015 counts a pixel as an outlier if its error is above 3 px and above 5 % of its motion.
_OUTLIER_PX, _OUTLIER_SHARE = 3, 0.05
_UNITS = dict.fromkeys(REGIONS, "px") | {f"below_{px}": "%" for px in BELOW_PX} | {"outliers": "%"}


def dense_errors(
    flows: Stream[Float[np.ndarray, "H W 2"]], truth: Stream[TrueField] | None
) -> dict[str, Scores]:
    """The mean end-point error in each of `REGIONS`, and rates of small errors and of outliers.

    Each is one value for the whole sequence: the mean over the pixels of all pairs together, as in
    the benchmarks. Pixels whose true flow is unknown do not count.

    Args:
        flows: a flow field for each pair of frames, px.
        truth: the true flow of each pair; None if it is unknown.

    Returns:
        By name: `REGIONS` (px), `below_1`, `below_3`, `below_5` and `outliers` (%). A value is not
        valid if it would be the mean of no pixels.
    """
    sums, counts = dict.fromkeys(_UNITS, 0.0), dict.fromkeys(_UNITS, 0)
    if truth is not None:
        for t in range(len(flows)):
            for name, values in _pixel_errors(flows[t], truth[t]).items():
                sums[name] += float(values.sum(dtype=np.float64))
                counts[name] += values.size
    means = {name: sums[name] / counts[name] if counts[name] else np.nan for name in _UNITS}
    return {
        name: Scores(np.array([mean]), np.isfinite([mean]), _UNITS[name])
        for name, mean in means.items()
    }


def _pixel_errors(
    flow: Float[np.ndarray, "H W 2"], field: TrueField
) -> dict[str, Float[np.ndarray, "_"]]:
    """For each error, the values of a pair's pixels. The error is the mean of these values."""
    errors = np.linalg.norm(flow - field.flow, axis=-1)
    known = np.isfinite(errors)
    values = {region: errors[mask & known] for region, mask in regions(field).items()}
    errors, motion = errors[known], np.linalg.norm(field.flow[known], axis=-1)
    for px in BELOW_PX:
        values[f"below_{px}"] = 100.0 * (errors < px)
    values["outliers"] = 100.0 * ((errors > _OUTLIER_PX) & (errors > _OUTLIER_SHARE * motion))
    return values


def regions(field: TrueField) -> dict[str, Bool[np.ndarray, "H W"]]:
    """A mask for each of `REGIONS`. Regions that need an unknown mask are left out.

    The border is on both sides of the person's outline, at most `BORDER` of the person's height
    away from it, or 1 px; the height is the longer side of the box around the person's pixels.
    Unmatched pixels are those that the second frame does not show.
    """
    found = {"everywhere": np.ones(field.flow.shape[:2], bool)}
    if (person := field.person) is not None:
        border = _border(person) if person.any() else np.zeros_like(person)
        found |= {"person": person, "background": ~person, "border": border}
    if field.occluded is not None:
        found |= {"matched": ~field.occluded, "unmatched": field.occluded}
    return found


def _border(person: Bool[np.ndarray, "H W"]) -> Bool[np.ndarray, "H W"]:
    height = max(int(np.ptp(pixels)) + 1 for pixels in np.nonzero(person))
    reach = max(1.0, BORDER * height)
    near = np.zeros_like(person)
    for side in (person, ~person):
        # The distance of each pixel of a side from the nearest pixel of the other side, at least 1.
        distance = cv2.distanceTransform(side.astype(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_PRECISE)
        near |= side & (distance <= reach)
    return near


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


def write_flow_scores(
    path: Path | str,
    flows: Path | str,
    truth: Truth,
    pose: Pose,
    true_flow: Path | str | None,
    provenance: Provenance,
    metrics: Sequence[FlowMetric] = FLOW_METRICS,
) -> None:
    """Write flow_scores_k.h5, with the metrics of the flow of cycle k.

    Args:
        flows: path of flow_k.h5.
        truth: ground truth of the joints.
        pose: the pose of the same cycle. Frames in which it was not estimated are ignored.
        true_flow: path of true_flow.h5; None if the true flow is not known.

    Raises:
        InputError: the flow, the true flow or the pose does not match the number of frames of the
            ground truth.
    """
    joints, projected = truth.joints_2d, pose.joints_2d.astype(np.float64)
    projected[list(pose.missing)] = np.nan
    with (
        open_flows(flows) as fields,
        open_true_flow(true_flow) if true_flow else nullcontext() as true_fields,
        stage_files.create(path, provenance) as h5,
    ):
        for name, of in ((flows, fields), (true_flow, true_fields)):
            check(
                of is None or len(of) == len(joints) - 1,
                name,
                f"{0 if of is None else len(of)} flow fields, but the ground truth has "
                f"{len(joints)} frames",
            )
        check(
            len(projected) == len(joints),
            path,
            f"the pose has {len(projected)} frames, but the ground truth has {len(joints)}",
        )
        compared = compare_flow(fields, joints, projected, true_fields)
        for metric in metrics:
            names = METRO_14.joints if metric.at_pose else truth.names_2d
            axes = "pair" if metric.span else "sequence", "joint"
            add_scores(h5, metric.name, metric.score(compared), names, axes=axes)
