"""All metrics of a sequence: their descriptions, which ones to show, and reading them."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice

import numpy as np

from flowpose.arrays import File, FrameMask
from flowpose.metrics.flow import FLOW_METRICS, OF_TRUE_FLOW
from flowpose.metrics.metric import Metric, MetricValues, read_metrics
from flowpose.metrics.pose import POSE_METRICS, REPAIR_FLAGS, SMOOTHED
from flowpose.storage import hdf5

# In the order of the table's columns.
METRICS = (*POSE_METRICS, *FLOW_METRICS)
METRICS_BY_NAME = {metric.name: metric for metric in METRICS}
# Tables show each of these metrics only if some sequence lacks the one that it substitutes for.
SUBSTITUTE_FOR = {
    "error_2d_px": "mpjpe_mm",
    "pck_2d_percent": "pck_150_percent",
    "bone_sd_mm": "accel_mm",
    "pose_accel_m_s2": "accel_mm",
    "pose_jerk_m_s3": "accel_mm",
    "pose_flow_height_percent": "epe_height_percent",
}
# The rows of a table that are no methods: the smoothed first estimate, and the ground truth.
FILTER = "Gaussian filter"
TRUE_FLOW = "true flow"
# The candidates for each panel of the figure. A panel shows the first one that has values.
PANEL_METRICS = (
    (METRICS_BY_NAME["epe_px"], METRICS_BY_NAME["pose_flow_px"]),
    (
        METRICS_BY_NAME["mpjpe_mm"],
        METRICS_BY_NAME["error_2d_px"],
        METRICS_BY_NAME["pose_detections_px"],
    ),
    (METRICS_BY_NAME["accel_mm"], METRICS_BY_NAME["pose_accel_m_s2"]),
)


def select_table_metrics(available: Mapping[str, Iterable[object]]) -> list[Metric]:
    """Select the metrics that have any value, without the substitutes that are not needed.

    `available` says for each metric whether it has a value in each sequence and cycle.
    """
    redundant = {name for name, original in SUBSTITUTE_FOR.items() if all(available[original])}
    return [
        metric for metric in METRICS if any(available[metric.name]) and metric.name not in redundant
    ]


@dataclass(frozen=True)
class MetricFiles:
    """The files with the metrics of a sequence.

    Attributes:
        poses: pose_scores.h5.
        flows: flow_scores_k.h5 for each cycle k. A control without flow has none.
        baseline: FILTER or TRUE_FLOW selects these scores in place of the method's. The former has
            no `flows`, and the latter only that of cycle 0.
    """

    poses: File
    flows: Sequence[File]
    baseline: str = ""


def group_metric_files(
    methods: Mapping[str, int], names: Sequence[str], poses: Sequence[File], flows: Sequence[File]
) -> dict[str, dict[str, MetricFiles]]:
    """Group the flat lists of a rule's input files by method and sequence.

    Args:
        methods: The number of cycles of each method, by its name.
        names: The names of the sequences.
        poses: The pose_scores.h5 of each sequence of the first method, then those of the second.
        flows: The flow_scores_k.h5 in the same order, with all cycles of a sequence in a row.

    Returns:
        The files by the name of their method, and then by that of their sequence.
    """
    pose_files, flow_files = iter(poses), iter(flows)
    return {
        method: {
            name: MetricFiles(next(pose_files), list(islice(flow_files, cycles + 1)))
            for name in names
        }
        for method, cycles in methods.items()
    }


@dataclass(frozen=True)
class SequenceMetrics:
    """The metrics of all cycles of a sequence.

    Attributes:
        scored: The frames that have both a 3D estimate and a 3D ground truth.
        poses: POSE_METRICS by name, for the first estimate and after each refinement.
        repair_flags: For each of these poses, the frames that have each of REPAIR_FLAGS.
        flows: FLOW_METRICS by name, for each cycle.
        width_px: The width of the flows. It is NaN for a control without flow.
        rate_hz: The rate of the frames that are used.
    """

    scored: FrameMask
    poses: Sequence[Mapping[str, MetricValues]]
    repair_flags: Sequence[Mapping[str, FrameMask]]
    flows: Sequence[Mapping[str, MetricValues]]
    has_person: bool = True
    width_px: float = np.nan
    rate_hz: float = np.nan

    def by_cycle(self) -> list[dict[str, MetricValues]]:
        """List the metrics of both pose and flow for each cycle, by name."""
        return [{**self.poses[self.pose_index(k)], **flow} for k, flow in enumerate(self.flows)]

    def pose_index(self, cycle: int) -> int:
        """Find a cycle's index in `poses`. The last cycle may keep the pose of the one before."""
        return min(cycle, len(self.poses) - 1)

    def history(self, metric: Metric) -> list[MetricValues]:
        """List the values of a metric for each pose, or for each flow."""
        stages = (*self.poses, *self.flows)
        return [stage[metric.name] for stage in stages if metric.name in stage]

    def has_values(self, metric: Metric) -> bool:
        """Test whether a metric has a valid value in any cycle."""
        return any(values.valid.any() for values in self.history(metric))


def read_sequence_metrics(files: MetricFiles) -> SequenceMetrics:
    """Read the metrics of all poses, and of the flows that `files` lists.

    Raises:
        InputError: A file is missing or damaged.
    """
    is_filter, is_true_flow = files.baseline == FILTER, files.baseline == TRUE_FLOW
    with hdf5.open_file(files.poses) as h5:
        scored = hdf5.read(h5, "scored")
        has_person = bool(h5.attrs.get("has_person", True))
        rate_hz = float(h5.attrs["rate_hz"])
        names = [f"pose_{k}" for k in range(sum(name.startswith("pose_") for name in h5))]
        groups = [h5[name] for name in (["pose_0", SMOOTHED] if is_filter else names)]
        poses = [read_metrics(group, POSE_METRICS) for group in groups]
        repair_flags = [{flag: hdf5.read(group, flag) for flag in REPAIR_FLAGS} for group in groups]
    flows, width_px = [], np.nan
    for path in files.flows:
        with hdf5.open_file(path) as h5:
            flows.append(read_metrics(h5[OF_TRUE_FLOW] if is_true_flow else h5, FLOW_METRICS))
            width_px = float(h5.attrs.get("width_px", np.nan))
    if is_true_flow:
        poses = [_make_unknown(POSE_METRICS)]
    flows = flows or [_make_unknown(FLOW_METRICS)] * len(poses)
    return SequenceMetrics(scored, poses, repair_flags, flows, has_person, width_px, rate_hz)


def _make_unknown(metrics: Iterable[Metric]) -> dict[str, MetricValues]:
    return {metric.name: MetricValues(np.full(1, np.nan)) for metric in metrics}
