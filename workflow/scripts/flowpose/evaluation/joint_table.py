"""The table of metrics by joint, as means over sequences, before and after the method."""

from collections import defaultdict
from collections.abc import Mapping

import numpy as np
import pandas as pd

from flowpose.evaluation.mean_tables import interval
from flowpose.evaluation.metric import FlowMetric, Metric, masked_mean, read_scores
from flowpose.evaluation.sequence_scores import PICTURED, ScoreFiles
from flowpose.storage import stage_files

TIMES = ("before", "after")
_ENDS = ("", "_low", "_high")


def collect_joints(scores: Mapping[str, ScoreFiles]) -> pd.DataFrame:
    """Compute the mean over sequences for each joint, with its 95 % interval.

    Args:
        scores: the files of each sequence.

    Returns:
        A row for each metric and joint, which the columns `metric` and `joint` name. `before` is
        the mean in cycle 0, `after` the mean in the last cycle. The suffixes `_low` and `_high` are
        for the bounds of their intervals. For each item of PICTURED, there is only the first metric
        that has values.
    """
    files = list(scores.values())
    rows = []
    for metrics in PICTURED:
        for metric in metrics:
            if found := _of_metric(files, metric):
                rows += found
                break
    columns = ["metric", "joint", *(f"{when}{end}" for when in TIMES for end in _ENDS)]
    return pd.DataFrame(rows, columns=columns)


def _of_metric(files: list[ScoreFiles], metric: Metric) -> list[dict[str, object]]:
    """The rows of a metric. Joints that have no value before or after the method are left out."""
    means: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for of in files:
        for when in TIMES:
            for joint, mean in _joint_means(of, metric, when).items():
                means[joint][when].append(mean)
    rows = []
    for joint, times in means.items():
        if not all(np.isfinite(times[when]).any() for when in TIMES):
            continue
        row: dict[str, object] = {"metric": metric.name, "joint": joint}
        for when in TIMES:
            bounds = interval(np.array(times[when]))
            numbers = (bounds.mean, bounds.low, bounds.high)
            row |= {f"{when}{end}": n for end, n in zip(_ENDS, numbers, strict=True)}
        rows.append(row)
    return rows


def _joint_means(files: ScoreFiles, metric: Metric, when: str) -> dict[str, float]:
    """The mean of a metric for each joint in the first or last cycle; NaN if it has no values."""
    of_flow, k = isinstance(metric, FlowMetric), 0 if when == "before" else -1
    with stage_files.opened(files.flows[k] if of_flow else files.poses) as h5:
        last = sum(name.startswith("pose_") for name in h5) - 1
        group = h5 if of_flow else h5[f"pose_{last if k else 0}"]
        scores = read_scores(group, [metric])[metric.name]
        names = stage_files.joint_names(group, metric.name)
    means = map(masked_mean, scores.values.T, scores.valid.T)
    return dict(zip(names, means, strict=True))
