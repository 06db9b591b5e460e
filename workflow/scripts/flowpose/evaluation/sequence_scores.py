"""Reading the metrics of a sequence from its files, for tables and pictures."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Bool

from flowpose.evaluation.flow_metrics import FLOW_METRICS
from flowpose.evaluation.metric import Metric, Scores, read_scores
from flowpose.evaluation.pose_metrics import MARKS, POSE_METRICS
from flowpose.storage import stage_files

# In the order of the table's columns.
METRICS: tuple[Metric, ...] = (*POSE_METRICS, *FLOW_METRICS)


def table_metrics(known: Mapping[str, Iterable[object]]) -> list[Metric]:
    """The metrics that a table shows.

    A metric needs a value for some sequence. Metrics with `spare` are shown only if the metric that
    they replace is missing for some sequence.

    Args:
        known: for each metric, whether it has a value, for every sequence and cycle.
    """
    return [
        metric
        for metric in METRICS
        if any(known[metric.name]) and not (metric.spare and all(known[metric.instead_of]))
    ]


@dataclass(frozen=True)
class ScoreFiles:
    """The files with the metrics of a sequence.

    Attributes:
        poses: path of pose_scores.h5.
        flows: path of flow_scores_k.h5 for each cycle k.
    """

    poses: Path | str
    flows: Sequence[Path | str]

    @classmethod
    def of_sequences(
        cls,
        names: Sequence[str],
        poses: Sequence[str],
        flows: Sequence[str],
        earlier: Mapping[str, Sequence[str]] | None = None,
    ) -> dict[str, "ScoreFiles"]:
        """Assign the files of several sequences to their names.

        Args:
            names: names of the sequences.
            poses: pose_scores.h5 of each sequence.
            flows: flow_scores_k.h5 of all cycles of the first sequence, then of the second one,
                and so on. All sequences have the same number of cycles.
            earlier: further sequences, each with its pose_scores.h5 and then its flow_scores_k.h5.
        """
        n = len(flows) // len(poses) if poses else 0
        return {name: cls(of[0], of[1:]) for name, of in (earlier or {}).items()} | {
            name: cls(of, list(flows)[k * n : (k + 1) * n])
            for k, (name, of) in enumerate(zip(names, poses, strict=True))
        }


@dataclass(frozen=True)
class SequenceScores:
    """The metrics of a sequence, by their names.

    Attributes:
        scored: frames that have an error of the 3D pose.
        poses: metrics of the first pose estimate, and of the pose after each refinement.
        marks: for each of these poses, the frames that have each of `MARKS`.
        flows: metrics of the flow of each cycle.
    """

    scored: Bool[np.ndarray, "T"]
    poses: Sequence[Mapping[str, Scores]]
    marks: Sequence[Mapping[str, Bool[np.ndarray, "T"]]]
    flows: Sequence[Mapping[str, Scores]]

    def cycles(self) -> list[dict[str, Scores]]:
        """The metrics of pose and flow of each cycle."""
        return [{**self.poses[self.pose_of(k)], **flow} for k, flow in enumerate(self.flows)]

    def pose_of(self, cycle: int) -> int:
        """Index of the pose of a cycle in `poses`. The last cycle may not have refined the pose."""
        return min(cycle, len(self.poses) - 1)

    def history(self, metric: Metric) -> list[Scores]:
        """The values of a metric for each pose, or for each flow."""
        return [
            scores[metric.name] for scores in (*self.poses, *self.flows) if metric.name in scores
        ]

    def knows(self, metric: Metric) -> bool:
        """Whether the metric has a valid value in any cycle."""
        return any(scores.valid.any() for scores in self.history(metric))


def read_sequence_scores(files: ScoreFiles) -> SequenceScores:
    """Read the metrics of a sequence."""
    with stage_files.opened(files.poses) as h5:
        scored = stage_files.read(h5, "scored", (None,))
        groups = [h5[f"pose_{k}"] for k in range(sum(name.startswith("pose_") for name in h5))]
        poses = [read_scores(group, POSE_METRICS) for group in groups]
        marks = [{mark: stage_files.read(group, mark) for mark in MARKS} for group in groups]
    flows = []
    for path in files.flows:
        with stage_files.opened(path) as h5:
            flows.append(read_scores(h5, FLOW_METRICS))
    return SequenceScores(scored, poses, marks, flows)


_SHOWN: tuple[Metric, ...] = tuple(
    metric for metric in (*FLOW_METRICS, *POSE_METRICS) if metric.pictured
)
# A tuple for each panel: a metric, then the metrics that replace it. Pictures show the first one
# that has values.
PICTURED = tuple(
    (metric, *(other for other in _SHOWN if other.instead_of == metric.name))
    for metric in _SHOWN
    if not metric.instead_of
)
