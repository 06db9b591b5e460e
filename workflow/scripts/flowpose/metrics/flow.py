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
    Metric("photometric_error", "Photometric error", "grey levels", digits=2, span=2),
    Metric("network_epe_px", "Network's own EPE", "px", digits=3, span=2, at_truth=True),
    Metric("network_epe_person_px", "Network's own EPE on the person", "px", digits=3, span=None),
    Metric("network_photometric_error", "Network's own photometric error", "grey levels", 2, 2),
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
    """Write flow_scores_k.h5.

    Args:
        path: The file to write.
        flows: The flow_k.h5 to score.
        truth: The true joints.
        pose: The pose of the same cycle.
        true_flow: true_flow.h5, if there is one.
        provenance: Of the new file.
        frames: The frames of the flows.
        persons: Where the photometric error is measured in each pair. The same for all cycles.
        as_paper: See `paper_end_point_errors`.

    Raises:
        InputError: The numbers of frames differ.
    """
    joints, projected = (
        truth.joints_2d,
        mask_points(pose.joints_2d, pose.estimated[:, None]).astype(float),
    )
    but = f"but the ground truth has {len(joints)}"
    with (
        open_flows(flows) as fields,
        open_true_flow(true_flow) if true_flow else nullcontext() as true_fields,
        hdf5.create(path, provenance) as h5,
    ):
        for name, of in ((flows, fields), (true_flow, true_fields)):
            if of is not None:
                check(len(of) == len(joints) - 1, name, f"{len(of)} flow fields, {but} frames")
        check(len(projected) == len(joints), path, f"the pose has {len(projected)} frames, {but}")
        scores = compute_joint_metrics(fields, joints, projected, as_paper)
        scores |= compute_dense_metrics(fields, true_fields)
        scores["photometric_error"] = photometric_errors(fields, frames, persons)
        scores |= _score_network(fields.network_flows, joints, true_fields, frames, persons)
        for metric in FLOW_METRICS:
            names = truth.names_2d if metric.at_truth else METRO_14.joints
            axes = "pair" if metric.span else "sequence", "joint"
            add_metric(h5, metric, scores[metric.name], names, axes)


def compute_joint_metrics(flows: Flows, true: Points2D, pose: Joints2D, as_paper: bool) -> dict[str, MetricValues]:
    """The metrics at the true joints, and at those of a projected pose."""
    # Joints of both in one call, so that each flow field is read only once.
    at_pose, at_truth = np.hsplit(end_point_errors(flows, np.hstack([pose, true])).values, [14])
    return {
        "epe_px": MetricValues(at_truth),
        "epe_height_percent": MetricValues(100 * at_truth / person_height(true)),
        "epe_reference": paper_end_point_errors(flows, true, as_paper),
        "pose_flow_px": MetricValues(at_pose),
        "pose_flow_height_percent": MetricValues(100 * at_pose / person_height(pose)),
    }


def end_point_errors(flows: Flows, joints: Points2D) -> MetricValues:
    """The distance between the flow at each joint and the joint's motion, px. The mean is EPE."""
    return MetricValues(norm(sample_flow_at_joints(joints, flows) - np.diff(joints, axis=0)))


def photometric_errors(flows: Flows, frames: Frames, persons: Stream[Mask]) -> MetricValues:
    """Compute how badly the flows explain the images on the person.

    Args:
        flows: T-1 flows, px.
        frames: The T frames.
        persons: The pixels that count in each pair.

    Returns:
        The mean `photometric_error` of each pair, in grey levels; NaN without a person.
    """
    values = np.full(len(flows), np.nan)
    for t in range(len(flows)):
        if (person := persons[t]).any():
            values[t] = photometric_error(frames[t], frames[t + 1], flows[t])[person].mean()
    return MetricValues(values)


def _score_network(
    flows: Flows | None,
    joints: Points2D,
    true_flows: Stream[GroundTruthFlow] | None,
    frames: Frames,
    persons: Stream[Mask],
) -> dict[str, MetricValues]:
    """The metrics of a finetuned network's own flows; NaN if there are none."""
    if flows is None:
        return {
            "network_epe_px": MetricValues(np.full(joints[1:].shape[:2], np.nan)),
            "network_epe_person_px": MetricValues(np.full(1, np.nan)),
            "network_photometric_error": MetricValues(np.full(len(persons), np.nan)),
        }
    return {
        "network_epe_px": end_point_errors(flows, joints),
        "network_epe_person_px": compute_dense_metrics(flows, true_flows)["epe_person_px"],
        "network_photometric_error": photometric_errors(flows, frames, persons),
    }


def paper_end_point_errors(flows: Flows, joints: Points2D, as_paper: bool = False) -> MetricValues:
    """The end-point error of each pair, px, as the authors count it (docs/paper.md, 9).

    The sum over the joints is divided by `PAPER_N_JOINTS`, however many of them count.
    Of several joints at one pixel, only the last counts. Joints outside the image are ignored;
    `as_paper`, they count from the opposite border if they can, or raise an InputError.
    """
    (height, width), values = flows[0].shape[:2], np.full(len(flows), np.nan)
    for t, motion in enumerate(np.diff(joints, axis=0)):
        moved = {}
        for joint in np.flatnonzero(is_finite(motion)):
            x, y = map(round, joints[t, joint].tolist())
            if as_paper:
                problem = f"joint {joint} at ({x}, {y}) outside {width} x {height} px"
                remedy = "the reference cannot count such a joint: use mode: default"
                check(-width <= x < width and -height <= y < height, "truth", problem, remedy)
            if as_paper or (0 <= x < width and 0 <= y < height):
                moved[y % height, x % width] = motion[joint]
        if moved:
            flow = flows[t]
            values[t] = sum(np.hypot(*(by - flow[at])) for at, by in moved.items())
    return MetricValues(values / PAPER_N_JOINTS)


def compute_dense_metrics(flows: Flows, truth: Stream[GroundTruthFlow] | None) -> dict[str, MetricValues]:
    """DENSE_METRICS. As in the benchmarks, each is one mean over the pixels of all pairs."""
    totals = {metric.name: np.zeros(2) for metric in DENSE_METRICS}  # sum and count
    for t, field in enumerate(iter(truth or ())):
        errors, known = norm(flows[t] - field.flow), is_finite(field.flow)
        values = {f"epe_{of}_px": errors[mask & known] for of, mask in _region_masks(field).items()}
        values |= {f"epe_below_{px}_percent": 100 * (errors[known] < px) for px in (1, 3, 5)}
        outliers = (errors > _OUTLIER_PX) & (errors > _OUTLIER_SHARE * norm(field.flow))
        for name, of in (values | {"fl_percent": 100 * outliers[known]}).items():
            totals[name] += of.sum(dtype=float), of.size
    return {name: MetricValues(np.array([total / (n or np.nan)])) for name, (total, n) in totals.items()}


def _region_masks(field: GroundTruthFlow) -> dict[str, Mask]:
    """Masks of the parts of the image. Those that need an unknown mask are left out."""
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
