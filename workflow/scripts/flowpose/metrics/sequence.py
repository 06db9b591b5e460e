"""What tables and pictures say about the metrics, and reading the scores of a sequence."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import File, FrameMask
from flowpose.io import hdf5
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import Metric, MetricValues, read_metrics
from flowpose.metrics.pose import POSE_METRICS, REPAIR_FLAGS

# In the order of the table's columns.
METRICS = (*POSE_METRICS, *FLOW_METRICS)
METRICS_BY_NAME = {metric.name: metric for metric in METRICS}
# These texts are not part of the metrics, so that no scores are computed again if they change.
DESCRIPTIONS = {
    "mpjpe_mm": "mean distance of the joints from the ground truth, relative to the hips",
    "pa_mpjpe_mm": "MPJPE after the best rotation, translation and scale of each frame",
    "n_mpjpe_mm": "MPJPE after the best scale of each frame",
    "accel_mm": "mean error of the joints' acceleration",
    "accel_m_s2": "the same in m/s², to compare videos with different frame rates",
    "path_mm": "mean distance of the hips from their true path, if both paths have the same mean",
    "pck_150_percent": "percentage of joints within 150 mm of the truth, relative to the hips",
    "auc_150_percent": "mean of PCK at 0, 5, ..., 150 mm",
    "flexion_deg": "mean error of the flexion of hips, knees and elbows",
    "motion_px": "mean error of the joints' motion in the image, from frame to frame",
    "error_2d_px": "mean distance of the joints from the ground truth in the image",
    "pck_2d_percent": "percentage of the joints with a 2D error up to 10 % of the person's height",
    "pose_detections_px": "mean distance of the joints from the 2D keypoints in the image",
    "bone_sd_mm": "how much the lengths of bones vary over time: mean standard deviation",
    "pose_accel_m_s2": "mean acceleration of the joints, relative to the hips",
    "pose_jerk_m_s3": "mean jerk of the joints: how much the pose trembles",
    "epe_px": "mean end-point error of the flow at the joints of the ground truth",
    "epe_height_percent": "the same in percent of the person's height",
    "epe_person_px": "mean end-point error on the person, where the true flow is known",
    "epe_border_px": "the same near the outline of the person, on both sides",
    "epe_background_px": "the same outside the person",
    "epe_everywhere_px": "the same for all pixels",
    "epe_matched_px": "the same for the pixels that the next frame shows, too",
    "epe_unmatched_px": "the same for the pixels that are hidden in the next frame, or outside it",
    "epe_below_1_percent": "percentage of all pixels with an end-point error below 1 px",
    "epe_below_3_percent": "percentage of all pixels with an end-point error below 3 px",
    "epe_below_5_percent": "percentage of all pixels with an end-point error below 5 px",
    "fl_percent": "percentage of all pixels with an error above 3 px and 5 % of their motion",
    "photometric_error": "mean difference on the person between a frame and the next one, warped "
    "back by the flow. The adaptation itself looks at this error, so a lower one is no proof",
    "network_epe_px": "EPE at the joints of the finetuned network's own flow, before it is fused",
    "network_epe_person_px": "the same on the person",
    "network_photometric_error": "the photometric error of that flow",
    "epe_reference": "the end-point error as in the authors' code: the flow is read at the nearest "
    "pixel, joints on the same pixel count once, and the sum is divided by 32 joints",
    "pose_flow_px": "mean distance between the joints' motion in the image and the flow there",
    "pose_flow_height_percent": "the same in percent of the person's height",
}
# Tables show these metrics only if the one that they replace is missing for some sequence.
SUBSTITUTE_FOR = {
    "error_2d_px": "mpjpe_mm",
    "pck_2d_percent": "pck_150_percent",
    "bone_sd_mm": "accel_mm",
    "pose_accel_m_s2": "accel_mm",
    "pose_jerk_m_s3": "accel_mm",
    "pose_flow_height_percent": "epe_height_percent",
}
# For each panel of a picture, the metrics that it can show. It shows the first that has values.
PANEL_METRICS = (
    (METRICS_BY_NAME["epe_px"], METRICS_BY_NAME["pose_flow_px"]),
    (METRICS_BY_NAME["mpjpe_mm"], METRICS_BY_NAME["error_2d_px"], METRICS_BY_NAME["pose_detections_px"]),
    (METRICS_BY_NAME["accel_mm"], METRICS_BY_NAME["pose_accel_m_s2"]),
)


def select_table_metrics(known: Mapping[str, Iterable[object]]) -> list[Metric]:
    """The metrics that a table shows, given whether each is known in every sequence and cycle."""
    needless = {name for name, replaced in SUBSTITUTE_FOR.items() if all(known[replaced])}
    return [metric for metric in METRICS if any(known[metric.name]) and metric.name not in needless]


@dataclass(frozen=True)
class MetricFiles:
    """The pose_scores.h5 of a sequence, and its flow_scores_k.h5 for each cycle k."""

    poses: File
    flows: Sequence[File]


def group_metric_files(
    names: Sequence[str], poses: Sequence[str], flows: Sequence[str]
) -> dict[str, MetricFiles]:
    """Divide the files of several sequences. `flows` has all cycles of one after the other."""
    rows = np.column_stack([poses, np.reshape(flows, (len(poses), -1))]).tolist() if poses else []
    files = dict(zip(names, rows, strict=True))
    return {name: MetricFiles(of_poses, of_flows) for name, (of_poses, *of_flows) in files.items()}


@dataclass(frozen=True)
class SequenceMetrics:
    """The metrics of a sequence, by their names."""

    scored: FrameMask  # frames that have an error of the 3D pose
    # Metrics of the first pose estimate, and of the pose after each refinement.
    poses: Sequence[Mapping[str, MetricValues]]
    # For each of these poses, the frames that have each of `REPAIR_FLAGS`.
    marks: Sequence[Mapping[str, FrameMask]]
    flows: Sequence[Mapping[str, MetricValues]]  # metrics of the flow of each cycle
    has_person: bool = True  # false if nobody was found

    def cycles(self) -> list[dict[str, MetricValues]]:
        """The metrics of pose and flow of each cycle."""
        return [{**self.poses[self.pose_of(k)], **flow} for k, flow in enumerate(self.flows)]

    def pose_of(self, cycle: int) -> int:
        """Index of the pose of a cycle in `poses`. The last cycle may not have refined the pose."""
        return min(cycle, len(self.poses) - 1)

    def history(self, metric: Metric) -> list[MetricValues]:
        """The values of a metric for each pose, or for each flow."""
        return [of[metric.name] for of in (*self.poses, *self.flows) if metric.name in of]

    def knows(self, metric: Metric) -> bool:
        """Whether the metric has a valid value in any cycle."""
        return any(scores.valid.any() for scores in self.history(metric))


def read_sequence_metrics(files: MetricFiles) -> SequenceMetrics:
    """Read the metrics of a sequence."""
    with hdf5.open_file(files.poses) as h5:
        scored, has_person = hdf5.read(h5, "scored"), bool(h5.attrs.get("has_person", True))
        groups = [h5[f"pose_{k}"] for k in range(sum(name.startswith("pose_") for name in h5))]
        poses = [read_metrics(group, POSE_METRICS) for group in groups]
        marks = [{mark: hdf5.read(group, mark) for mark in REPAIR_FLAGS} for group in groups]
    flows = []
    for path in files.flows:
        with hdf5.open_file(path) as h5:
            flows.append(read_metrics(h5, FLOW_METRICS))
    return SequenceMetrics(scored, poses, marks, flows, has_person)
