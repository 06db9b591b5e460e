"""Metrics of optical flow. Each is a function of a `FlowCase`. Errors are in px of the video."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Flows, Frames, Joints2D, Mask, Points2D
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import MetricList, MetricValues
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, mask_points, norm, person_height
from flowpose.geometry.warping import flow_to_video, photometric_error
from flowpose.guided.adaptation.limbs import draw_person_masks
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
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

FLOW_METRICS = MetricList()

# Frame px per video px in x and y: one pair for all frames, or one for each.
Scale = Float[np.ndarray, "*T 2"] | tuple[float, float]


@dataclass(frozen=True)
class FlowCase:
    """A flow, and all that it can be compared with. All are in px of the frames.

    Attributes:
        flows: The T-1 flows, px.
        true_joints: The ground truth of the joints in px, shape (T, J, 2); NaN where it is missing.
        pose_joints: The projected pose of the same method, shape (T, 14, 2), in the same form.
        frames: The T frames.
        persons: The pixels of the person in each pair. They are the same for all methods.
        crop: Where the frames are in the video.
        true_flows: The dense ground truth of each pair, with its occlusions; or None.
    """

    flows: Flows
    true_joints: Points2D
    pose_joints: Joints2D
    frames: Frames
    persons: Stream[Mask]
    crop: CropTransform | TrackingCrop
    true_flows: Stream[GroundTruthFlow] | None = None

    @cached_property
    def joint_errors(self) -> list[np.ndarray]:
        """The end-point errors at the pose's joints and at the true ones, px."""
        # One call for both sets of joints, so that each flow is read only once.
        joints = np.hstack([self.pose_joints, self.true_joints])
        errors = end_point_errors(self.flows, joints, self.crop.scale)
        return np.hsplit(errors.values, [len(METRO_14.joints)])

    @cached_property
    def pixel_errors(self) -> dict[str, np.ndarray]:
        """The result of `summarise_pixel_errors` for all pairs."""
        return summarise_pixel_errors(map(self._read_in_video, range(len(self.true_flows or ()))))

    def _read_in_video(self, t: int) -> tuple[Flow, GroundTruthFlow]:
        """Read the flow and the true flow of pair t, as motions in px of the video."""
        assert self.true_flows is not None
        true = self.true_flows[t]
        flow, true_flow = (flow_to_video(item, self.crop, t) for item in (self.flows[t], true.flow))
        return flow, GroundTruthFlow(true_flow, self.persons[t], true.occluded)

    def compute_photometric_error(self, t: int) -> float:
        """Compute the mean error on the person in pair t, in grey levels; NaN without a person."""
        flow = self.flows[t]
        # A true flow may have holes.
        person = self.persons[t] & is_finite(flow)
        if not person.any():
            return np.nan
        errors = photometric_error(self.frames[t], self.frames[t + 1], np.nan_to_num(flow))
        return float(errors[person].mean())


@FLOW_METRICS.define("epe_person_px", "EPE on the person", "px", digits=3, span=None)
def _epe_on_person(case: FlowCase) -> np.ndarray:
    """Mean end-point error (EPE) on the person. This and the next metrics need a true flow.

    All rows have [the same mask](#the-mask-of-the-person). (Baker et al., IJCV 2011)
    """
    return case.pixel_errors["person"]


@FLOW_METRICS.define("epe_border_px", "EPE at the boundary", "px", digits=3, span=None)
def _epe_at_border(case: FlowCase) -> np.ndarray:
    """The same within 2 % of the person's size from their outline, on both sides."""
    return case.pixel_errors["border"]


@FLOW_METRICS.define("epe_background_px", "EPE on the background", "px", digits=3, span=None)
def _epe_in_background(case: FlowCase) -> np.ndarray:
    """The same outside the person."""
    return case.pixel_errors["background"]


@FLOW_METRICS.define("epe_everywhere_px", "EPE all", "px", digits=3, span=None)
def _epe_everywhere(case: FlowCase) -> np.ndarray:
    """The same for all pixels.

    Sintel's masks of invalid pixels are not used. (MPI-Sintel: Butler et al., ECCV 2012)
    """
    return case.pixel_errors["everywhere"]


@FLOW_METRICS.define("epe_matched_px", "EPE matched", "px", digits=3, span=None)
def _epe_matched(case: FlowCase) -> np.ndarray:
    """The same for the pixels that the next frame shows, too."""
    return case.pixel_errors["matched"]


@FLOW_METRICS.define("epe_unmatched_px", "EPE unmatched", "px", digits=3, span=None)
def _epe_unmatched(case: FlowCase) -> np.ndarray:
    """The same for the pixels that are hidden in the next frame, or outside it."""
    return case.pixel_errors["unmatched"]


@FLOW_METRICS.define("epe_below_1_percent", "EPE < 1 px", "%", digits=2, span=None, better="higher")
def _below_1_px(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels with an end-point error below 1 px.

    (Teed and Deng, ECCV 2020)
    """
    return case.pixel_errors["below_1"]


@FLOW_METRICS.define("epe_below_3_percent", "EPE < 3 px", "%", digits=2, span=None, better="higher")
def _below_3_px(case: FlowCase) -> np.ndarray:
    """The same for 3 px."""
    return case.pixel_errors["below_3"]


@FLOW_METRICS.define("epe_below_5_percent", "EPE < 5 px", "%", digits=2, span=None, better="higher")
def _below_5_px(case: FlowCase) -> np.ndarray:
    """The same for 5 px."""
    return case.pixel_errors["below_5"]


@FLOW_METRICS.define("fl_percent", "Fl-all", "%", digits=2, span=None)
def _outliers(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels with an error above 3 px and 5 % of their motion.

    (KITTI: Menze and Geiger, CVPR 2015)
    """
    return case.pixel_errors["outliers"]


@FLOW_METRICS.define("epe_px", "EPE at the joints", "px", digits=3, span=2, at_true_joints=True)
def _epe(case: FlowCase) -> np.ndarray:
    """Mean distance of the flow at the true joints from their motion. It needs no true flow.

    The flow is interpolated bilinearly. [This metric alone does not show a better
    flow](#the-epe-at-the-joints).
    """
    return case.joint_errors[1]


@FLOW_METRICS.define(
    "epe_height_percent", "Normalized EPE", "%", digits=2, span=2, at_true_joints=True
)
def _relative_epe(case: FlowCase) -> np.ndarray:
    """The same in percent of the person's size."""
    return np.asarray(100 * _epe(case) / person_height(case.crop.to_video(case.true_joints)))


@FLOW_METRICS.define("photometric_error", "Photometric error", "grey levels", digits=2, span=2)
def _photometric_error(case: FlowCase) -> np.ndarray:
    """Mean difference on the person between a frame and the next one, warped back by the flow.
    It needs no ground truth. The adaptation itself looks at this error, so a lower one is no proof.
    """
    pairs = range(len(case.flows))
    return np.array([case.compute_photometric_error(t) for t in pairs])


@FLOW_METRICS.define("epe_reference", "EPE, authors' protocol", "px", digits=3, span=2)
def _paper_epe(case: FlowCase) -> np.ndarray:
    """The end-point error as in the authors' code: the flow is read at the nearest pixel, joints on
    the same pixel count once, and the sum is divided by 32 joints.
    """
    return paper_end_point_errors(case.flows, case.true_joints, case.crop.scale).values


@FLOW_METRICS.define("pose_flow_px", "Flow–pose consistency", "px", digits=3, span=2)
def _distance_from_pose(case: FlowCase) -> np.ndarray:
    """Mean distance between the joints' motion and the flow there. It needs no ground truth."""
    return case.joint_errors[0]


@FLOW_METRICS.define(
    "pose_flow_height_percent", "Normalized flow–pose consistency", "%", digits=2, span=2
)
def _relative_distance_from_pose(case: FlowCase) -> np.ndarray:
    """The same in percent of the person's size."""
    height_px = person_height(case.crop.to_video(case.pose_joints))
    return np.asarray(100 * _distance_from_pose(case) / height_px)


def score_flow(
    flows: Flows,
    pose: Pose,
    truth: GroundTruth,
    frames: Frames,
    person: InitialEstimate,
    *,
    true_flows: Stream[GroundTruthFlow] | None = None,
) -> dict[str, MetricValues]:
    """Compute all FLOW_METRICS, by name. `FlowCase` describes the arguments.

    `pose` is that of the same method. `person` has the crop. The mask of the person is drawn from
    it, unless the true flows have masks.

    Raises:
        InputError: The numbers of frames differ.
    """
    pose_joints = mask_points(pose.joints_2d, pose.estimated[:, None]).astype(float)
    n_frames = len(truth.joints_2d)
    expected = f"but the ground truth has {n_frames} frames"
    for name, stream in (("flow", flows), ("true flow", true_flows)):
        if stream is not None:
            check(len(stream) == n_frames - 1, name, f"{len(stream)} flow fields, {expected}")
    check(len(pose_joints) == n_frames, "pose", f"{len(pose_joints)} frames, {expected}")
    crop = person.header.crop
    persons = draw_person_masks(person.pose, person.keypoints, crop.size[::-1])
    if true_flows and true_flows[0].person is not None:
        persons = LazyStream(lambda t: np.asarray(true_flows[t].person), range(len(true_flows)))
    case = FlowCase(flows, truth.joints_2d, pose_joints, frames, persons, crop, true_flows)
    return {metric.name: MetricValues(metric.compute(case)) for metric in FLOW_METRICS}


def end_point_errors(flows: Flows, joints: Points2D, scale: Scale = (1, 1)) -> MetricValues:
    """Compute the end-point error (EPE): the distance between the flow and a joint's motion.

    Args:
        flows: T-1 flows, px. They are sampled bilinearly.
        joints: Positions in px, shape (T, J, 2); NaN where they are missing.
        scale: Their px per px of the video.

    Returns:
        The errors in px of the video, shape (T-1, J); NaN for joints that are missing or outside
        the image.
    """
    residuals = sample_flow_at_joints(joints, flows) - np.diff(joints, axis=0)
    # A residual is the distance between two points of the next frame.
    return MetricValues(norm(residuals / np.broadcast_to(scale, (len(joints), 2))[1:, None]))


def paper_end_point_errors(flows: Flows, joints: Points2D, scale: Scale = (1, 1)) -> MetricValues:
    """Compute the end-point error as the authors' code does (docs/paper.md, 9).

    The flow is read at the nearest pixel. Of several joints at one pixel, only the last counts.
    The sum over the joints is divided by `PAPER_N_JOINTS`, however many of them count.
    Negative coordinates wrap around to the opposite border. Other joints outside the image are
    ignored; the authors' code would fail.

    Args:
        flows: T-1 flows, px.
        joints: Positions in px, shape (T, J, 2); NaN where they are missing.
        scale: Their px per px of the video.

    Returns:
        The errors in px of the video, shape (T-1,); NaN for pairs without joints.
    """
    height, width = flows[0].shape[:2]
    error_sums, scales = np.full(len(flows), np.nan), np.broadcast_to(scale, (len(joints), 2))
    for t, displacements in enumerate(np.diff(joints, axis=0)):
        true_flow = {}  # by (row, column)
        for joint in np.flatnonzero(is_finite(displacements)):
            x, y = map(round, joints[t, joint].tolist())
            if -width <= x < width and -height <= y < height:
                true_flow[y % height, x % width] = displacements[joint]
        if true_flow:
            flow = flows[t]
            residuals = (displacement - flow[pixel] for pixel, displacement in true_flow.items())
            error_sums[t] = sum(np.hypot(*residual / scales[t + 1]) for residual in residuals)
    return MetricValues(error_sums / PAPER_N_JOINTS)


def summarise_pixel_errors(pairs: Iterable[tuple[Flow, GroundTruthFlow]]) -> dict[str, np.ndarray]:
    """Compare flows with a dense ground truth, as the benchmarks MPI-Sintel and KITTI do.

    Args:
        pairs: For each pair of frames, the flow in px, and the true flow with its masks.

    Returns:
        Means over the pixels of all pairs, each of shape (1,): the end-point error by region, and
        the percentages `below_1`, `below_3`, `below_5` and `outliers`. A mean is NaN if there are
        no pairs, or if a mask that it needs is missing.
    """
    totals: dict[str, np.ndarray] = defaultdict(lambda: np.zeros(2))  # sum and count
    for flow, true in pairs:
        errors, motion = norm(flow - true.flow), norm(true.flow)
        valid = is_finite(true.flow)
        values = {region: errors[mask & valid] for region, mask in _region_masks(true).items()}
        for threshold in _ACCURACY_THRESHOLDS_PX:
            values[f"below_{threshold}"] = np.where(errors[valid] < threshold, 100, 0)
        is_outlier = (errors > _OUTLIER_PX) & (errors > _OUTLIER_FRACTION * motion)
        values["outliers"] = np.where(is_outlier[valid], 100, 0)
        for name, pixels in values.items():
            totals[name] += pixels.sum(dtype=float), pixels.size
    means = {name: np.array([total / count]) for name, (total, count) in totals.items() if count}
    return defaultdict(lambda: np.full(1, np.nan), means)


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
