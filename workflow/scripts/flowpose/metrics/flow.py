"""Metrics of optical flow. docs/results.md defines each."""

from contextlib import nullcontext

import cv2
import numpy as np

from flowpose._utils.streams import Stream
from flowpose.arrays import File, Flows, Frames, Joints2D, Mask, Points2D
from flowpose.errors import check
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, mask_points, norm, person_height
from flowpose.geometry.warping import photometric_error
from flowpose.io import hdf5
from flowpose.io.flow_file import open_flows
from flowpose.io.provenance import Provenance
from flowpose.io.true_flow_file import open_true_flow
from flowpose.metrics.metric import Metric, MetricValues, add_metric
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.pose import Pose

# The authors' code divides the sum of the errors by this number, however many joints there are.
PAPER_N_JOINTS = 32
# The border region extends this far from the person's outline, relative to the person's height.
_BORDER_FRACTION = 0.02
# KITTI 2015 counts a pixel as an outlier if its error is above 3 px and above 5 % of its motion.
_OUTLIER_PX = 3
_OUTLIER_FRACTION = 0.05
# The usual thresholds for the percentage of accurate pixels, as in RAFT's evaluation.
_ACCURACY_THRESHOLDS_PX = (1, 3, 5)

# These metrics need a dense ground truth.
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
    Metric("epe_px", "EPE", "px", digits=3, span=2, at_true_joints=True),
    Metric(
        "epe_height_percent", "EPE per person height", "%", digits=2, span=2, at_true_joints=True
    ),
    *DENSE_METRICS,
    Metric("photometric_error", "Photometric error", "grey levels", digits=2, span=2),
    Metric("network_epe_px", "Network's own EPE", "px", digits=3, span=2, at_true_joints=True),
    Metric("network_epe_person_px", "Network's own EPE on the person", "px", digits=3, span=None),
    Metric(
        "network_photometric_error",
        "Network's own photometric error",
        "grey levels",
        digits=2,
        span=2,
    ),
    Metric("epe_reference", "EPE, reference's count", "px", digits=3, span=2),
    Metric("pose_flow_px", "Pose from flow", "px", digits=3, span=2),
    Metric("pose_flow_height_percent", "Pose from flow per person height", "%", digits=2, span=2),
)


def write_flow_metrics(
    path: File,
    flows: File,
    truth: GroundTruth,
    pose: Pose,
    true_flow: File | None,
    provenance: Provenance,
    *,
    frames: Frames,
    persons: Stream[Mask],
    as_paper: bool = False,
) -> None:
    """Compute all FLOW_METRICS of a cycle, and write them to flow_scores_k.h5.

    Args:
        path: The file to write.
        flows: The flow_k.h5 to evaluate.
        truth: The true joints.
        pose: The pose of the same cycle.
        true_flow: true_flow.h5, if there is one.
        provenance: Is stored in the new file.
        frames: The T frames.
        persons: The pixels for the photometric error in each pair. Use the same for all cycles.
        as_paper: See `paper_end_point_errors`.

    Raises:
        InputError: The numbers of frames differ.
    """
    true_joints = truth.joints_2d
    pose_joints = mask_points(pose.joints_2d, pose.estimated[:, None]).astype(float)
    n_frames = len(true_joints)
    expected = f"but the ground truth has {n_frames}"
    with (
        open_flows(flows) as fields,
        open_true_flow(true_flow) if true_flow else nullcontext() as true_fields,
        hdf5.create(path, provenance) as h5,
    ):
        for file, stream in ((flows, fields), (true_flow, true_fields)):
            if stream is not None:
                problem = f"{len(stream)} flow fields, {expected} frames"
                check(len(stream) == n_frames - 1, file, problem)
        problem = f"the pose has {len(pose_joints)} frames, {expected}"
        check(len(pose_joints) == n_frames, path, problem)

        results = compute_joint_metrics(fields, true_joints, pose_joints, as_paper)
        results |= compute_dense_metrics(fields, true_fields)
        results["photometric_error"] = _photometric_errors(fields, frames, persons)
        results |= _compute_network_metrics(
            fields.network_flows, true_joints, true_fields, frames, persons
        )
        for metric in FLOW_METRICS:
            joint_names = truth.names_2d if metric.at_true_joints else METRO_14.joints
            row_axis = "pair" if metric.span else "sequence"
            add_metric(h5, metric, results[metric.name], joint_names, (row_axis, "joint"))


def compute_joint_metrics(
    flows: Flows, true_joints: Points2D, pose_joints: Joints2D, as_paper: bool
) -> dict[str, MetricValues]:
    """Compare the flow with the motion of the true joints, and with that of the estimated ones.

    Args:
        flows: T-1 flows, px.
        true_joints: The ground truth in px, shape (T, J, 2); NaN where it is missing.
        pose_joints: The projected pose in px, shape (T, 14, 2); NaN where it is missing.
        as_paper: See `paper_end_point_errors`.

    Returns:
        The values of the metrics, by name.
    """
    # One call for both sets of joints, so that each flow is read only once.
    errors = end_point_errors(flows, np.hstack([pose_joints, true_joints])).values
    pose_errors, true_errors = np.hsplit(errors, [len(METRO_14.joints)])
    return {
        "epe_px": MetricValues(true_errors),
        "epe_height_percent": MetricValues(100 * true_errors / person_height(true_joints)),
        "epe_reference": paper_end_point_errors(flows, true_joints, as_paper),
        "pose_flow_px": MetricValues(pose_errors),
        "pose_flow_height_percent": MetricValues(100 * pose_errors / person_height(pose_joints)),
    }


def end_point_errors(flows: Flows, joints: Points2D) -> MetricValues:
    """Compute the end-point error (EPE): the distance between the flow and a joint's motion.

    Args:
        flows: T-1 flows, px. They are sampled bilinearly.
        joints: Positions in px, shape (T, J, 2); NaN where they are missing.

    Returns:
        The errors in px, shape (T-1, J); NaN for joints that are missing or outside the image.
    """
    return MetricValues(norm(sample_flow_at_joints(joints, flows) - np.diff(joints, axis=0)))


def paper_end_point_errors(flows: Flows, joints: Points2D, as_paper: bool = False) -> MetricValues:
    """Compute the end-point error as the authors' code does (docs/paper.md, 9).

    The flow is read at the nearest pixel. Of several joints at one pixel, only the last counts.
    The sum over the joints is divided by `PAPER_N_JOINTS`, however many of them count.

    Args:
        flows: T-1 flows, px.
        joints: Positions in px, shape (T, J, 2); NaN where they are missing.
        as_paper: If true, negative coordinates wrap around to the opposite border, as in the
            authors' code. If false, joints outside the image are ignored.

    Returns:
        The errors in px, shape (T-1,); NaN for pairs without joints.

    Raises:
        InputError: With `as_paper`, a joint is outside the image even after wrapping around.
    """
    height, width = flows[0].shape[:2]
    error_sums = np.full(len(flows), np.nan)
    for t, displacements in enumerate(np.diff(joints, axis=0)):
        true_flow = {}  # by (row, column)
        for joint in np.flatnonzero(is_finite(displacements)):
            x, y = map(round, joints[t, joint].tolist())
            if as_paper:
                problem = f"joint {joint} at ({x}, {y}) outside {width} x {height} px"
                remedy = "the reference cannot count such a joint: use mode: default"
                check(-width <= x < width and -height <= y < height, "truth", problem, remedy)
            if as_paper or (0 <= x < width and 0 <= y < height):
                true_flow[y % height, x % width] = displacements[joint]
        if true_flow:
            flow = flows[t]
            error_sums[t] = sum(
                np.hypot(*(displacement - flow[pixel])) for pixel, displacement in true_flow.items()
            )
    return MetricValues(error_sums / PAPER_N_JOINTS)


def compute_dense_metrics(
    flows: Flows, truth: Stream[GroundTruthFlow] | None
) -> dict[str, MetricValues]:
    """Compare the flow with a dense ground truth, as the benchmarks MPI-Sintel and KITTI do.

    Args:
        flows: T-1 flows, px.
        truth: The true flow of each pair, with its masks; or None.

    Returns:
        DENSE_METRICS by name. Each has one value: the mean over the pixels of all pairs. It is NaN
        if the ground truth, or a mask that the metric needs, is missing.
    """
    totals = {metric.name: np.zeros(2) for metric in DENSE_METRICS}  # sum and count
    for t, true in enumerate(iter(truth or ())):
        errors = norm(flows[t] - true.flow)
        valid = is_finite(true.flow)
        pixel_values = {
            f"epe_{region}_px": errors[mask & valid] for region, mask in _region_masks(true).items()
        }
        for threshold in _ACCURACY_THRESHOLDS_PX:
            is_accurate = errors[valid] < threshold
            pixel_values[f"epe_below_{threshold}_percent"] = np.where(is_accurate, 100, 0)
        is_outlier = (errors > _OUTLIER_PX) & (errors > _OUTLIER_FRACTION * norm(true.flow))
        pixel_values["fl_percent"] = np.where(is_outlier[valid], 100, 0)
        for name, values in pixel_values.items():
            totals[name] += values.sum(dtype=float), values.size
    return {
        name: MetricValues(np.array([total / count if count else np.nan]))
        for name, (total, count) in totals.items()
    }


def _photometric_errors(flows: Flows, frames: Frames, persons: Stream[Mask]) -> MetricValues:
    """The mean photometric error on the person in each pair, grey levels; NaN without a person."""
    errors = np.full(len(flows), np.nan)
    for t in range(len(flows)):
        person = persons[t]
        if person.any():
            errors[t] = photometric_error(frames[t], frames[t + 1], flows[t])[person].mean()
    return MetricValues(errors)


def _compute_network_metrics(
    flows: Flows | None,
    joints: Points2D,
    true_flows: Stream[GroundTruthFlow] | None,
    frames: Frames,
    persons: Stream[Mask],
) -> dict[str, MetricValues]:
    """Evaluate a finetuned network's flows before the fusion; NaN if there are none."""
    if flows is None:
        return {
            "network_epe_px": MetricValues(np.full(joints[1:].shape[:2], np.nan)),
            "network_epe_person_px": MetricValues(np.full(1, np.nan)),
            "network_photometric_error": MetricValues(np.full(len(persons), np.nan)),
        }
    return {
        "network_epe_px": end_point_errors(flows, joints),
        "network_epe_person_px": compute_dense_metrics(flows, true_flows)["epe_person_px"],
        "network_photometric_error": _photometric_errors(flows, frames, persons),
    }


def _region_masks(true: GroundTruthFlow) -> dict[str, Mask]:
    """The regions of the image by name, as far as the ground truth has the masks for them."""
    masks = {"everywhere": np.ones(true.flow.shape[:2], bool)}
    if (person := true.person) is not None:
        border = _border_mask(person) if person.any() else np.zeros_like(person)
        masks |= {"person": person, "background": ~person, "border": border}
    if true.occluded is not None:
        masks |= {"matched": ~true.occluded, "unmatched": true.occluded}
    return masks


def _border_mask(person: Mask) -> Mask:
    """The pixels near the outline of the person, on both sides of it."""
    height_px = max(int(np.ptp(pixels)) + 1 for pixels in np.nonzero(person))
    max_distance_px = max(1.0, _BORDER_FRACTION * height_px)
    border = np.zeros_like(person)
    for side in (person, ~person):
        # The distance of each pixel of a side from the nearest pixel of the other side, at least 1.
        distance = cv2.distanceTransform(side.astype(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_PRECISE)
        border |= side & (distance <= max_distance_px)
    return border
