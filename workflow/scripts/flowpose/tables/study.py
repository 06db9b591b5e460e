"""A study: the methods and sequences that a table compares, and the statistics of their scores."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import stdtrit

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.metrics.metric import Scores
from flowpose.metrics.sequence import read_scores
from flowpose.settings.parts import NONE

# The algorithms of the rows that are added to every study.
FIRST, TRUTH = "first", "truth"
# With two sequences, the interval would be 13 times as wide as the difference between them.
MIN_SEQUENCES = 3
_CONFIDENCE_LEVEL = 0.95
# Two values of a setting are rather a method and its control than a curve.
_MIN_SWEEP_VALUES = 3


@dataclass(frozen=True)
class Row:
    """A method, as tables and figures know it.

    Attributes:
        id: What its files of scores call it. Two rows may have the same id.
        name: Its unique name, such as "guided, mine, close".
        label: What it is called beside the columns of its parts, such as "guided".
        parts: The name of each of its parts, and its number of cycles.
        compared_with: The name of the row that is subtracted from it.
        settings: The settings of its parts, by keys such as "refinement.sigma_flow_m".
    """

    id: str
    name: str
    label: str
    algorithm: str
    parts: Mapping[str, str | int] = field(default_factory=dict)
    compared_with: str | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)

    @property
    def has_flow(self) -> bool:
        """Whether it has picked a flow."""
        return self.parts.get("flow", NONE) != NONE

    @property
    def choices(self) -> dict[str, Any]:
        """Its parts and their settings, without a flow of the crops that only repeats the flow."""
        choices = {**self.parts, **self.settings}
        if self.parts.get("crop_flow") != self.parts.get("flow"):
            return choices
        return {key: value for key, value in choices.items() if not key.startswith("crop_flow")}


@dataclass(frozen=True)
class StudyDescription:
    """What the tables of a data set show, apart from the scores.

    Attributes:
        methods: The rows by their names, in the order of the table.
        sequences: The names of the sequences that have scores.
        missing: Why each sequence that should have scores has none.
        left_out: Why other sequences do not belong to the experiment.
        recordings: The subject and the action of the sequences that have them.
        note: What a reader has to know about the errors.
        metrics: The main metrics. None chooses them.
    """

    dataset: str
    methods: Mapping[str, Row]
    sequences: Sequence[str]
    missing: Mapping[str, str] = field(default_factory=dict)
    left_out: Mapping[str, str] = field(default_factory=dict)
    recordings: Mapping[str, Sequence[str]] = field(default_factory=dict)
    note: str = ""
    metrics: Sequence[str] | None = None

    @classmethod
    def from_dict(cls, contents: Mapping[str, Any]) -> "StudyDescription":
        """Convert plain values, in which `methods` is a list with the fields of each `Row`."""
        fields = dict(contents)
        fields["methods"] = {row["name"]: Row(**row) for row in contents["methods"]}
        return cls(**fields)

    @property
    def compared(self) -> list[Row]:
        """The rows that are compared with another one."""
        return [row for row in self.methods.values() if row.compared_with]

    def name_baseline(self, row: Row) -> str:
        """Say what a row is compared with. Its own first estimate needs no parts in its name."""
        other = self.methods[str(row.compared_with)]
        is_own = all(row.parts.get(key, name) == name for key, name in other.parts.items())
        return "its first estimate" if other.algorithm == FIRST and is_own else other.name

    def find_varied_settings(self) -> list[str]:
        """Find the settings that differ between the methods of one algorithm."""
        by_algorithm = defaultdict(list)
        for row in self.compared:
            by_algorithm[row.algorithm].append(row.settings)
        return [*dict.fromkeys(key for rows in by_algorithm.values() for key in find_varied(rows))]

    def find_sweeps(self) -> dict[str, list[list[Row]]]:
        """Find the numbers that a grid varies, and for each the groups that differ only in it."""
        sweeps = defaultdict(list)
        for key in find_varied(row.choices for row in self.compared):
            for rows in self._group_apart_from(key):
                if len({row.choices[key] for row in rows}) >= _MIN_SWEEP_VALUES:
                    sweeps[key].append(sorted(rows, key=lambda row: row.choices[key]))
        return dict(sweeps)

    def _group_apart_from(self, key: str) -> list[list[Row]]:
        """Group the rows that are alike, apart from one number and the name of its part."""
        ignored, groups = (key, key.partition(".")[0]), defaultdict(list)
        for row in self.compared:
            if type(row.choices.get(key)) in (int, float):
                others = sorted(item for item in row.choices.items() if item[0] not in ignored)
                groups[row.algorithm, self.name_baseline(row), repr(others)].append(row)
        return list(groups.values())


def find_varied(mappings: Iterable[Mapping[str, Any]]) -> list[str]:
    """Find the keys that have several values. A mapping that lacks a key does not count."""
    values = defaultdict(list)
    for mapping in mappings:
        for key, value in mapping.items():
            values[key].append(value)
    return [key for key, items in values.items() if any(item != items[0] for item in items)]


def read_means(study: StudyDescription, files: Sequence[File]) -> pd.DataFrame:
    """Read files of scores, in any order, and average the values in each.

    Returns:
        A table whose index is the name of the `method` and the `sequence`, in the study's order.
        Each metric that has any value has the columns `<name>` and `<name>_count`. The other
        columns count and describe the frames.

    Raises:
        InputError: There are no sequences or no values, or a file is missing or damaged.
    """
    check(study.sequences, study.dataset, "no sequences", "are the videos where the config says?")
    scores = map(read_scores, dict.fromkeys(files))
    found = {(item.method, item.sequence): average_scores(item) for item in scores}
    rows = []
    for row, sequence in product(study.methods.values(), study.sequences):
        if means := found.get((row.id, sequence)):
            rows.append({"method": row.name, "sequence": sequence, **means})
        else:
            problem = f"no file has the scores of {row.id}"
            check(row.algorithm == TRUTH, sequence, problem, "run again with --forcerun score")
    table = pd.DataFrame(rows).set_index(["method", "sequence"])
    remedy = "add 2D keypoints or ground truth for the frames that are used"
    check(table.filter(like="_count").size, study.dataset, "no metric has a value", remedy)
    return table


def average_scores(scores: Scores) -> dict[str, Any]:
    """Reduce the scores of a sequence to single numbers."""
    row = {name: getattr(scores, name) for name in ("rate_hz", "has_person", "width_px")}
    row["n_frames"] = len(scores.flags["scored"])
    row |= {f"n_{flag}": frames.sum() for flag, frames in scores.flags.items()}
    for name, values in scores.metrics.items():
        if count := values.valid.sum():
            row |= {name: values.mean(), f"{name}_count": count}
    row["n_joints"] = scores.metrics["mpjpe_mm"].valid.any(0).sum() if "mpjpe_mm" in row else np.nan
    return row


def pool(means: pd.DataFrame, metric: str) -> float:
    """Average a metric over all frames of some rows of `read_means`; NaN if it has no value."""
    counts = means[f"{metric}_count"]
    return float((means[metric] * counts).sum() / counts.sum()) if counts.any() else np.nan


def subtract_baseline(means: pd.DataFrame, row: Row, metric: str) -> pd.Series:
    """Compute a row's paired difference in each sequence, from the result of `read_means`."""
    return means[metric].loc[row.name] - means[metric].loc[row.compared_with]


def mean_with_interval(samples: pd.Series) -> tuple[float, float, float]:
    """Compute the mean and the bounds of its 95 % interval (Student's t), without any NaN.

    The samples must be sequences or actions, because the frames of a sequence are not independent.
    The bounds are NaN for too few samples.
    """
    mean, n = float(samples.mean()), samples.count()
    if n < MIN_SEQUENCES:
        return mean, np.nan, np.nan
    half_width = float(stdtrit(n - 1, (1 + _CONFIDENCE_LEVEL) / 2) * samples.sem())
    return mean, mean - half_width, mean + half_width
