"""Metrics of an estimated optical flow, with and without ground truth.

The dense metrics compare each pixel with a ground-truth flow. Datasets such as Human3.6M have none,
so other metrics compare the flow at the joints with the motion of these joints. All distances are
in pixels of the original video, whatever the size of the processed frames.

Each metric is a function with the decorator `FLOW_METRICS.define`, and becomes a column of the
result tables. Its docstring is copied into docs/reference/results.md. `score_flow` computes all
metrics for one video.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache, partial

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Flows, Frame, Frames, Joints2D, Mask, Points2D
from flowpose.errors import check, format_count
from flowpose.evaluation.metrics.metric import Metric, MetricList, MetricValues
from flowpose.evaluation.metrics.names import CROP_METRICS
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.vectors import is_finite, mask_points, norm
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

# The x and y factors from pixels of the original video to pixels of the frames: one pair for all
# frames, or one for each.
Scale = Float[np.ndarray, "*T 2"] | tuple[float, float]


@dataclass(frozen=True)
class FlowCase:
    """The input of every flow metric: an estimated flow, and the references to compare it with.

    All positions and flows are in pixels of the frames. Missing joints are NaN.

    Attributes:
        flows: The T-1 estimated flows, each of shape (H, W, 2).
        true_joints: The ground-truth 2D joints of any skeleton, shape (T, J, 2).
        pose_joints: The image positions of the 3D joints that were estimated together with `flows`,
            shape (T, 14, 2).
        frames: The T RGB frames, each of shape (H, W, 3).
        persons: The person's mask in the first frame of each pair, shape (H, W).
        crop: The mapping between the original video and the frames.
        true_flows: The T-1 dense ground-truth flows with their occlusion masks, or None.
        is_scored: The pairs of frames that count in the dense metrics, shape (T-1,).
    """

    flows: Flows
    true_joints: Points2D
    pose_joints: Joints2D
    frames: Frames
    persons: Stream[Mask]
    crop: CropTransform | TrackingCrop
    true_flows: Stream[GroundTruthFlow] | None = None
    is_scored: Bool[np.ndarray, "pairs"] | bool = True

    @cached_property
    def pair_errors(self) -> dict[str, np.ndarray]:
        """The errors that have a row for each of the T-1 pairs of frames, by name.

        "at_pose" and "at_truth" are the distances between the flow at each estimated or true joint
        and that joint's displacement, in pixels of the original video. "reference" is the authors'
        form of the latter, and "photometric" is the photometric error on the person.
        """
        # Reading takes most of the time, so each flow and each frame is read once for all errors.
        read_frame = lru_cache(2)(self.frames.__getitem__)
        scales = np.broadcast_to(self.crop.scale, (len(self.true_joints), 2))
        rows = defaultdict(list)
        for t in range(len(self.flows)):
            flow, pair = self.flows[t], slice(t, t + 2)
            for name, compute, joints in (
                ("at_pose", end_point_errors, self.pose_joints),
                ("at_truth", end_point_errors, self.true_joints),
                ("reference", paper_end_point_errors, self.true_joints),
            ):
                rows[name].append(compute([flow], joints[pair], scales[pair]).values[0])
            images = read_frame(t), read_frame(t + 1)
            rows["photometric"].append(_compare_colours(*images, flow, self.persons[t]))
        return {name: np.array(values) for name, values in rows.items()}

    @cached_property
    def pixel_errors(self) -> dict[str, np.ndarray]:
        """The flow's errors against the dense ground truth, averaged over all frames, by name.

        For example, "person" is the end-point error on the person's pixels, and "outliers" is the
        percentage of pixels with a large error. Each value has the shape (1,). It is NaN if there
        is no ground-truth flow.
        """
        pairs = np.flatnonzero(np.full(len(self.flows), self.is_scored)) if self.true_flows else ()
        return summarise_pixel_errors(self._read_in_video(int(t)) for t in pairs)

    def _read_in_video(self, t: int) -> tuple[Flow, GroundTruthFlow]:
        """Return the estimated and true flow of frame pair t, in pixels of the original video."""
        assert self.true_flows is not None
        true = self.true_flows[t]
        flow, true_flow = (flow_to_video(item, self.crop, t) for item in (self.flows[t], true.flow))
        return flow, GroundTruthFlow(true_flow, self.persons[t], true.occluded)


@FLOW_METRICS.define("epe_person_px", "EPE on the person", "px", digits=3, span=None)
def _epe_on_person(case: FlowCase) -> np.ndarray:
    """Mean end-point error (EPE) of the flow over the person's pixels.

    The EPE is the distance between the estimated and the true flow vector (Baker et al., IJCV
    2011). A dense ground-truth flow is needed. All methods are scored with [the same
    mask](#the-mask-of-the-person).
    """
    return case.pixel_errors["person"]


@FLOW_METRICS.define("epe_border_px", "EPE at the boundary", "px", digits=3, span=None)
def _epe_at_border(case: FlowCase) -> np.ndarray:
    """Mean end-point error of the flow in a band around the person's outline.

    The band extends 2 % of the person's size to both sides. A dense ground-truth flow is needed.
    """
    return case.pixel_errors["border"]


@FLOW_METRICS.define("epe_background_px", "EPE on the background", "px", digits=3, span=None)
def _epe_in_background(case: FlowCase) -> np.ndarray:
    """Mean end-point error of the flow over all pixels outside the person, within any crop.

    A dense ground-truth flow is needed.
    """
    return case.pixel_errors["background"]


@FLOW_METRICS.define("epe_everywhere_px", "EPE all", "px", digits=3, span=None)
def _epe_everywhere(case: FlowCase) -> np.ndarray:
    """Mean end-point error of the flow over all pixels of whole frames.

    A dense ground-truth flow is needed. The invalid-pixel masks of MPI-Sintel (Butler et al., ECCV
    2012) are not applied.
    """
    return case.pixel_errors["everywhere"]


@FLOW_METRICS.define("epe_matched_px", "EPE matched", "px", digits=3, span=None)
def _epe_matched(case: FlowCase) -> np.ndarray:
    """Mean end-point error of the flow over the pixels that are still visible in the next frame.

    A dense ground-truth flow with occlusion masks is needed.
    """
    return case.pixel_errors["matched"]


@FLOW_METRICS.define("epe_unmatched_px", "EPE unmatched", "px", digits=3, span=None)
def _epe_unmatched(case: FlowCase) -> np.ndarray:
    """Mean end-point error of the flow over the pixels that become occluded or leave the image.

    A dense ground-truth flow with occlusion masks is needed.
    """
    return case.pixel_errors["unmatched"]


@FLOW_METRICS.define("epe_below_1_percent", "EPE < 1 px", "%", digits=2, span=None, better="higher")
def _below_1_px(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels whose flow has an end-point error below 1 px.

    RAFT's evaluation reports it (Teed and Deng, ECCV 2020). A dense ground-truth flow is needed.
    """
    return case.pixel_errors["below_1"]


@FLOW_METRICS.define("epe_below_3_percent", "EPE < 3 px", "%", digits=2, span=None, better="higher")
def _below_3_px(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels whose flow has an end-point error below 3 px.

    A dense ground-truth flow is needed.
    """
    return case.pixel_errors["below_3"]


@FLOW_METRICS.define("epe_below_5_percent", "EPE < 5 px", "%", digits=2, span=None, better="higher")
def _below_5_px(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels whose flow has an end-point error below 5 px.

    A dense ground-truth flow is needed.
    """
    return case.pixel_errors["below_5"]


@FLOW_METRICS.define("fl_percent", "Fl-all", "%", digits=2, span=None)
def _outliers(case: FlowCase) -> np.ndarray:
    """Percentage of all pixels whose flow error exceeds both 3 px and 5 % of the true motion.

    This is the outlier rate of KITTI (Menze and Geiger, CVPR 2015). A dense ground-truth flow is
    needed.
    """
    return case.pixel_errors["outliers"]


@FLOW_METRICS.define("epe_px", "EPE at the joints", "px", digits=3, span=2, at_true_joints=True)
def _epe(case: FlowCase) -> np.ndarray:
    """Mean distance between the flow at each ground-truth joint and that joint's true motion.

    Only 2D joint labels are needed, and no ground-truth flow. The flow is sampled bilinearly. [This
    metric alone cannot show that a flow is better](#the-epe-at-the-joints).
    """
    return case.pair_errors["at_truth"]


@FLOW_METRICS.define("photometric_error", "Photometric error", "grey levels", digits=2, span=2)
def _photometric_error(case: FlowCase) -> np.ndarray:
    """Mean colour difference on the person between a frame and the flow-warped next frame.

    No ground truth is needed. The method `guided` prefers flow vectors with a low colour difference
    by design, so a low value does not prove that its flow is more accurate. A flow whose
    finetuning has compared the frames has no value.
    """
    return case.pair_errors["photometric"]


@FLOW_METRICS.define("epe_reference", "EPE, authors' protocol", "px", digits=3, span=2)
def _paper_epe(case: FlowCase) -> np.ndarray:
    """End-point error of the flow at the true joints, as in the code of Arko et al. (BMVC 2022).

    The flow is read at the pixel nearest to each joint. Joints on the same pixel count once. The
    sum of the errors in a frame is divided by 32, regardless of the number of joints.
    """
    return case.pair_errors["reference"]


@FLOW_METRICS.define("pose_flow_px", "Flow–pose consistency", "px", digits=3, span=2)
def _distance_from_pose(case: FlowCase) -> np.ndarray:
    """Mean distance between the flow at each estimated joint and that joint's estimated motion.

    This measures how well a method's flow and pose agree. No ground truth is needed.
    """
    return case.pair_errors["at_pose"]


def _restrict_to_crop(metric: Metric) -> Metric:
    """Define the twin of a metric of whole frames, which takes its place in cropped frames."""
    compute = partial(metric.compute)
    compute.__doc__ = f"`{metric.name}` within the crop."
    title = re.sub(r"[ -]all$", "", metric.title) + " in the crop"
    return replace(metric, name=CROP_METRICS[metric.name], title=title, compute=compute)


FLOW_METRICS.extend([_restrict_to_crop(item) for item in FLOW_METRICS if item.name in CROP_METRICS])


def score_flow(
    flows: Flows,
    pose: Pose,
    truth: GroundTruth,
    frames: Frames,
    person: InitialEstimate,
    *,
    true_flows: Stream[GroundTruthFlow] | None = None,
    is_scored: Bool[np.ndarray, "pairs"] | bool = True,
) -> dict[str, MetricValues]:
    """Compute all optical flow metrics, such as the end-point error, for one method in one video.

    Args:
        flows: The T-1 flows to evaluate, each of shape (H, W, 2), in pixels of the frames.
        pose: The pose that the same method estimated. Some metrics compare the motion of its joints
            with the flow.
        truth: The ground-truth joints in the T frames. Any or all of them may be missing.
        frames: The T RGB frames, for the photometric error.
        person: The person's unrefined pose and keypoints, and how the frames were cropped. If
            `true_flows` has no masks of the person, the masks are drawn around these keypoints.
        true_flows: The T-1 dense ground-truth flows. Without them, the dense metrics are NaN.
        is_scored: The pairs of frames that count in the dense metrics, shape (T-1,).

    Returns:
        The values of each metric, by its name. Distances are in pixels of the original video.

    Raises:
        InputError: The flows, the pose and the ground truth cover different numbers of frames.
    """
    pose_joints = mask_points(pose.joints_2d, pose.estimated[:, None]).astype(float)
    n_frames = len(truth.joints_2d)
    expected = f"but the ground truth has {format_count(n_frames, 'frame')}"
    for name, stream in (("flow", flows), ("true flow", true_flows)):
        if stream is not None:
            n_flows = format_count(len(stream), "flow field")
            remedy = "give one flow for each pair of consecutive frames"
            check(len(stream) == n_frames - 1, name, f"{n_flows}, {expected}", remedy)
    problem = f"{format_count(len(pose_joints), 'frame')}, {expected}"
    check(len(pose_joints) == n_frames, "pose", problem, "both must cover the same frames")
    crop = person.header.crop
    persons = draw_person_masks(person.pose, person.keypoints, crop.size[::-1])
    if true_flows and true_flows[0].person is not None:
        persons = LazyStream(lambda t: np.asarray(true_flows[t].person), range(len(true_flows)))
    case = FlowCase(
        flows, truth.joints_2d, pose_joints, frames, persons, crop, true_flows, is_scored
    )
    values = {metric.name: MetricValues(metric.compute(case)) for metric in FLOW_METRICS}
    whole = 0, 0, *person.header.video.size
    is_whole = all(tuple(crop.at(t).box) == whole for t in range(n_frames))
    blank = CROP_METRICS.values() if is_whole else CROP_METRICS
    return values | {name: MetricValues(np.full(1, np.nan)) for name in blank}


def end_point_errors(flows: Flows, joints: Points2D, scale: Scale = (1, 1)) -> MetricValues:
    """Compute the end-point error (EPE) of optical flow at joints whose positions are known.

    The error is the distance between the flow, sampled bilinearly at a joint, and the joint's
    displacement to the next frame.

    Args:
        flows: The T-1 flows in pixels, each of shape (H, W, 2).
        joints: The joint positions in the same pixels, shape (T, J, 2); NaN where missing.
        scale: The x and y factors by which the frames were scaled from the original video, either
            one pair or one pair per frame. The errors are divided by them.

    Returns:
        The errors in pixels of the original video, shape (T-1, J); NaN for joints that are missing
        or outside the image.
    """
    residuals = sample_flow_at_joints(joints, flows) - np.diff(joints, axis=0)
    # A residual joins two points of the next frame, so that frame's scale applies.
    return MetricValues(norm(residuals / np.broadcast_to(scale, (len(joints), 2))[1:, None]))


def paper_end_point_errors(flows: Flows, joints: Points2D, scale: Scale = (1, 1)) -> MetricValues:
    """Compute the flow's end-point error at the joints as the code of Arko et al. (BMVC 2022) does.

    The authors' code differs from the standard definition in these ways (section 9 of
    docs/reference/authors-code.md):

    * The flow is read at the nearest pixel, without interpolation.
    * If several joints fall on one pixel, only the last one counts.
    * The sum of the errors in a frame is divided by 32, regardless of the number of joints.
    * Negative coordinates wrap around to the opposite border of the image.

    Joints that are still outside the image are ignored here. The original code would fail on them.

    Args:
        flows: The T-1 flows in pixels, each of shape (H, W, 2).
        joints: The true joint positions in the same pixels, shape (T, J, 2); NaN where missing.
        scale: The x and y factors by which the frames were scaled from the original video, either
            one pair or one pair per frame. The errors are divided by them.

    Returns:
        One error per frame pair in pixels of the original video, shape (T-1,); NaN for pairs
        without joints.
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


def _compare_colours(image: Frame, next_image: Frame, flow: Flow, person: Mask) -> float:
    """Compute the mean photometric error on the person in grey levels, or NaN without a person."""
    x, y, width, height = cv2.boundingRect(person.astype(np.uint8))
    box = np.s_[y : y + height, x : x + width]
    # When the ground-truth flow itself is scored, it may be NaN in places.
    person = person[box] & is_finite(flow[box])
    if not person.any():
        return np.nan
    errors = photometric_error(image[box], next_image, np.nan_to_num(flow[box]), origin=(x, y))
    return float(errors[person].mean())


def summarise_pixel_errors(pairs: Iterable[tuple[Flow, GroundTruthFlow]]) -> dict[str, np.ndarray]:
    """Compute the dense flow metrics of MPI-Sintel and KITTI over all pixels of a sequence.

    Pixels whose ground truth is NaN are ignored.

    Args:
        pairs: For each pair of frames, the estimated flow and the ground-truth flow with its masks.
            Both flows are in pixels, with the shape (H, W, 2).

    Returns:
        Means of shape (1,), by name. "everywhere", "person", "background", "border", "matched" and
        "unmatched" are the end-point errors in these regions. "below_1", "below_3", "below_5" and
        "outliers" are percentages of the pixels. A mean is NaN if there are no pairs, or if the
        mask of its region is missing or empty.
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
    """Return the masks of the image regions over which the dense flow error is averaged, by name.

    A region is left out if the ground truth lacks the person or occlusion mask that defines it.
    """
    masks = {"everywhere": np.ones(true.flow.shape[:2], bool)}
    if (person := true.person) is not None:
        border = _border_mask(person) if person.any() else np.zeros_like(person)
        masks |= {"person": person, "background": ~person, "border": border}
    if true.occluded is not None:
        masks |= {"matched": ~true.occluded, "unmatched": true.occluded}
    return masks


def _border_mask(person: Mask) -> Mask:
    """Return the mask of a band along the person's outline, which extends to both sides of it."""
    height_px = max(int(np.ptp(pixels)) + 1 for pixels in np.nonzero(person))
    max_distance_px = max(1.0, _BORDER_FRACTION * height_px)
    border = np.zeros_like(person)
    for side in (person, ~person):
        # The distance of each pixel of a side from the nearest pixel of the other side, at least 1.
        distance = cv2.distanceTransform(side.astype(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_PRECISE)
        border |= side & (distance <= max_distance_px)
    return border
