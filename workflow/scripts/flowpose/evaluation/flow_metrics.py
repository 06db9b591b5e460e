"""Metrics of optical flow. docs/results.md defines each.

Joints and pixels whose true motion is unknown are ignored.
"""

from contextlib import nullcontext
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Flows, Joints2D, Mask, Points2D
from flowpose.errors import InputError, check
from flowpose.evaluation.metric import Metric, Scores, add_scores
from flowpose.flow.field_file import open_flows
from flowpose.flow.sampling import FlowPatches, sample_flow
from flowpose.flow.true_flow_file import TrueField, open_true_flow
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import METRO_14, person_height
from flowpose.pose.truth_file import Truth
from flowpose.runtime.streams import Stream
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance

# The authors' code divides the sum of the errors by this number, however many joints there are.
REFERENCE_JOINTS = 32
# The border reaches this far from the person's outline, as a fraction of the person's height.
_BORDER = 0.02
# KITTI 2015 counts a pixel as an outlier if its error is above 3 px and above 5 % of its motion.
_OUTLIER_PX, _OUTLIER_SHARE = 3, 0.05

# They need the true flow of all pixels.
DENSE_METRICS = (
    Metric("epe_person_px", "EPE on the person", "px", digits=3, span=None),
    Metric("epe_border_px", "EPE at the border", "px", digits=3, span=None),
    Metric("epe_background_px", "EPE off the person", "px", digits=3, span=None),
    Metric("epe_everywhere_px", "EPE everywhere", "px", digits=3, span=None),
    Metric("epe_matched_px", "EPE matched", "px", digits=3, span=None),
    Metric("epe_unmatched_px", "EPE unmatched", "px", digits=3, span=None),
    Metric("epe_below_1_percent", "EPE < 1 px", "%", digits=2, span=None, better="higher"),
    Metric("epe_below_3_percent", "EPE < 3 px", "%", digits=2, span=None, better="higher"),
    Metric("epe_below_5_percent", "EPE < 5 px", "%", digits=2, span=None, better="higher"),
    Metric("fl_percent", "Fl", "%", digits=2, span=None),
)
# In the order of the table's columns.
FLOW_METRICS = (
    Metric("epe_px", "EPE", "px", digits=3, span=2, at_truth=True),
    Metric("epe_height_percent", "EPE per person height", "%", digits=2, span=2, at_truth=True),
    *DENSE_METRICS,
    Metric("epe_reference", "EPE, reference's count", "px", digits=3, span=2),
    Metric("pose_flow_px", "Pose from flow", "px", digits=3, span=2),
    Metric("pose_flow_height_percent", "Pose from flow per person height", "%", digits=2, span=2),
)


def write_flow_scores(
    path: Path | str,
    flows: Path | str,
    truth: Truth,
    pose: Pose,
    true_flow: Path | str | None,
    provenance: Provenance,
    as_reference: bool = False,
) -> None:
    """Write flow_scores_k.h5, from flow_k.h5, the pose of cycle k, and true_flow.h5 if it exists.

    Args:
        as_reference: whether `errors_as_reference` computes `epe_reference`.

    Raises:
        InputError: a flow or the pose does not match the number of frames of the ground truth.
    """
    joints, projected = truth.joints_2d, pose.joints_2d.astype(np.float64)
    projected[list(pose.missing)] = np.nan
    but = f"but the ground truth has {len(joints)}"
    with (
        open_flows(flows) as fields,
        open_true_flow(true_flow) if true_flow else nullcontext() as true_fields,
        stage_files.create(path, provenance) as h5,
    ):
        for name, of in ((flows, fields), (true_flow, true_fields)):
            if of is not None:
                check(len(of) == len(joints) - 1, name, f"{len(of)} flow fields, {but} frames")
        check(len(projected) == len(joints), path, f"the pose has {len(projected)} frames, {but}")
        scores = joint_scores(fields, joints, projected, as_reference)
        scores |= dense_scores(fields, true_fields)
        for metric in FLOW_METRICS:
            names = truth.names_2d if metric.at_truth else METRO_14.joints
            axes = "pair" if metric.span else "sequence", "joint"
            add_scores(h5, metric, scores[metric.name], names, axes)


def joint_scores(
    flows: Flows, true: Points2D, pose: Joints2D, as_reference: bool
) -> dict[str, Scores]:
    """The metrics at the true joints, and at those of a projected pose."""
    # Joints of both in one call, so that each flow field is read only once.
    errors, n = end_point_errors(flows, np.concatenate([true, pose], axis=1)), true.shape[1]
    at_truth = Scores(errors.values[:, :n], errors.valid[:, :n])
    at_pose = Scores(errors.values[:, n:], errors.valid[:, n:])
    if as_reference:
        pixelwise = errors_as_reference(flows, true)
    else:
        pixelwise = pixelwise_errors(flows, true[:-1], np.diff(true, axis=0))
    return {
        "epe_px": at_truth,
        "epe_height_percent": per_height(at_truth, true),
        "epe_reference": pixelwise,
        "pose_flow_px": at_pose,
        "pose_flow_height_percent": per_height(at_pose, pose),
    }


def end_point_errors(flows: Flows, joints: Points2D) -> Scores:
    """End-point error at each joint, px: the distance between the flow and the joint's motion.

    The flow is interpolated bilinearly at the joint's position in the first frame. The mean is EPE.
    Joints that are outside the image in the first frame, or unknown in either, are not valid.
    """
    points, motion = joints[:-1], np.diff(joints, axis=0)
    flow, inside = sample_flow(FlowPatches(flows, points, margin=0), points)
    values = np.linalg.norm(flow - motion, axis=-1)
    return Scores(values, inside & np.isfinite(values))


def per_height(errors: Scores, joints: Points2D) -> Scores:
    """Errors in px as percent of the person's height. If this is unknown, none is valid."""
    height = person_height(joints)
    return Scores(100 * errors.values / height, errors.valid & (height > 0))


def pixelwise_errors(
    flows: Flows, points: Float[np.ndarray, "pairs K 2"], motion: Float[np.ndarray, "pairs K 2"]
) -> Scores:
    """The end-point error of each pair, px, as the authors of the paper compute it.

    The flow is that of the nearest pixel. If several joints are at one pixel, only the last one
    counts. The sum is divided by REFERENCE_JOINTS, however many joints there are. Joints that are
    unknown or outside the image are ignored.

    Args:
        points: x, y of the joints in the first frame of each pair, px.
        motion: the motion of the joints to the second frame, px.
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
    return Scores(values, np.isfinite(values))


def dense_scores(flows: Flows, truth: Stream[TrueField] | None) -> dict[str, Scores]:
    """DENSE_METRICS. As in the benchmarks, each is one mean over the pixels of all pairs."""
    names = [metric.name for metric in DENSE_METRICS]
    sums, counts = dict.fromkeys(names, 0.0), dict.fromkeys(names, 0)
    if truth is not None:
        for t in range(len(flows)):
            for name, values in _pixel_errors(flows[t], truth[t]).items():
                sums[name] += float(values.sum(dtype=np.float64))
                counts[name] += values.size
    means = {name: sums[name] / counts[name] if counts[name] else np.nan for name in names}
    return {name: Scores(np.array([mean]), np.isfinite([mean])) for name, mean in means.items()}


def _pixel_errors(flow: Flow, field: TrueField) -> dict[str, np.ndarray]:
    """For each dense metric, the values of the pixels that count in a pair."""
    errors = np.linalg.norm(flow - field.flow, axis=-1)
    known = np.isfinite(errors)
    values = {f"epe_{region}_px": errors[mask & known] for region, mask in regions(field).items()}
    errors, motion = errors[known], np.linalg.norm(field.flow[known], axis=-1)
    for px in (1, 3, 5):
        values[f"epe_below_{px}_percent"] = 100.0 * (errors < px)
    values["fl_percent"] = 100.0 * ((errors > _OUTLIER_PX) & (errors > _OUTLIER_SHARE * motion))
    return values


def regions(field: TrueField) -> dict[str, Mask]:
    """Masks of the parts of the image. Those that need an unknown mask are left out.

    The border is on both sides of the person's outline, at most `_BORDER` of the person's height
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


def _border(person: Mask) -> Mask:
    height = max(int(np.ptp(pixels)) + 1 for pixels in np.nonzero(person))
    reach = max(1.0, _BORDER * height)
    near = np.zeros_like(person)
    for side in (person, ~person):
        # The distance of each pixel of a side from the nearest pixel of the other side, at least 1.
        distance = cv2.distanceTransform(side.astype(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_PRECISE)
        near |= side & (distance <= reach)
    return near


def errors_as_reference(flows: Flows, joints: Points2D) -> Scores:
    """Like `pixelwise_errors`, but negative coordinates count from the opposite border.

    The authors' code does this (docs/reference.md, 9).

    Raises:
        InputError: a joint is right of the image or below it, or more than the image's size left of
            it or above it.
    """
    height, width = flows[0].shape[:2]
    size = np.array([width, height])
    pixels, motion = np.round(joints[:-1]), np.diff(joints, axis=0)
    outside = ((pixels < -size) | (pixels >= size)).any(-1) & np.isfinite(motion).all(-1)
    if outside.any():
        t, joint = np.argwhere(outside)[0]
        column, row = pixels[t, joint].astype(int)
        raise InputError(
            f"truth: joint {joint} at ({column}, {row}) outside {width} x {height} px: the "
            "reference cannot count such a joint (use mode: default)"
        )
    return pixelwise_errors(flows, np.where(pixels < 0, pixels + size, pixels), motion)
