"""A study: the methods and sequences that a table compares, and the statistics of their scores."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import stdtrit

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import MetricValues, Scores
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, read_scores
from flowpose.io.storage import hdf5
from flowpose.settings.parts import NONE

# The algorithms of the rows that are added to every study.
INITIAL, TRUTH = "initial", "truth"
# With two sequences, the interval would be 13 times as wide as the difference between them.
MIN_SEQUENCES = 3
_CONFIDENCE_LEVEL = 0.95
# Two values of a setting are rather a method and its control than a curve.
_MIN_SWEEP_VALUES = 3


@dataclass(frozen=True)
class MethodRow:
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
    def final_flow_part(self) -> str:
        """The part with the last network that works on its flow: "crop_flow" or "flow"."""
        has_crop_flow = self.parts.get("crop_flow", NONE) != NONE
        is_network = self.settings.get("crop_flow.model") != "dis"
        return "crop_flow" if has_crop_flow and is_network else "flow"

    @property
    def choices(self) -> dict[str, Any]:
        """Its parts and their settings, without a flow of the crops that only repeats the flow."""
        choices = {**self.parts, **self.settings}
        if self.parts.get("crop_flow") != self.parts.get("flow"):
            return choices
        return {key: value for key, value in choices.items() if not key.startswith("crop_flow")}


@dataclass(frozen=True)
class StudyDescription:
    """What the tables of a dataset show, apart from the scores.

    Attributes:
        methods: The rows by their names, in the order of the table.
        sequences: The names of the sequences that have scores.
        missing: Why each sequence that should have scores has none.
        left_out: Why other sequences do not belong to the experiment.
        recordings: The subject and the action of the sequences that have them.
        note: What a reader has to know about the errors.
        misfits: The warnings about inputs that do not fit their video.
        metrics: The main metrics. None chooses them.
    """

    dataset: str
    methods: Mapping[str, MethodRow]
    sequences: Sequence[str]
    missing: Mapping[str, str] = field(default_factory=dict)
    left_out: Mapping[str, str] = field(default_factory=dict)
    recordings: Mapping[str, Sequence[str]] = field(default_factory=dict)
    note: str = ""
    misfits: Sequence[str] = ()
    metrics: Sequence[str] | None = None

    @classmethod
    def from_dict(cls, contents: Mapping[str, Any]) -> "StudyDescription":
        """Convert plain values, in which `methods` is a list with the fields of each row."""
        methods = {row["name"]: MethodRow(**row) for row in contents["methods"]}
        return cls(**{**contents, "methods": methods})

    @property
    def compared(self) -> list[MethodRow]:
        """The rows that are compared with another one."""
        return [row for row in self.methods.values() if row.compared_with]

    def name_baseline(self, row: MethodRow) -> str:
        """Say what a row is compared with.

        Its own initial estimate needs no parts in its name. Another estimator is always named.
        """
        other = self.methods[str(row.compared_with)]
        estimator = other.parts.get("estimator")
        if estimator not in (row.parts.get("estimator"), None, *other.name.split(", ")):
            return f"{other.name}, {estimator}"
        is_own = all(row.parts.get(key, name) == name for key, name in other.parts.items())
        return "its initial estimate" if other.algorithm == INITIAL and is_own else other.name

    def find_varied_settings(self) -> list[str]:
        """Find the settings that differ between the methods of one algorithm."""
        by_algorithm = defaultdict(list)
        for row in self.compared:
            by_algorithm[row.algorithm].append(row.settings)
        return [*dict.fromkeys(key for rows in by_algorithm.values() for key in find_varied(rows))]

    def find_sweeps(self) -> list[str]:
        """Find the numbers that a grid varies."""
        varied = find_varied(row.choices for row in self.compared)
        return [key for key in varied if self._is_swept(key)]

    def _is_swept(self, key: str) -> bool:
        """Test whether enough rows are alike, apart from one number and the name of its part."""
        ignored, groups = (key, key.partition(".")[0]), defaultdict(set)
        for row in self.compared:
            if type(row.choices.get(key)) in (int, float):
                others = sorted(item for item in row.choices.items() if item[0] not in ignored)
                groups[row.algorithm, self.name_baseline(row), repr(others)].add(row.choices[key])
        return any(len(values) >= _MIN_SWEEP_VALUES for values in groups.values())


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
        Each metric that has any value has the columns `<name>` and `<name>_count`, and
        `<name>_partial` for a row that lacks frames or joints of another row. `<name>_difference`
        is the difference from the baseline over the values that both have, and
        `<name>_difference_partial` says that one of the two has more. The other columns count and
        describe the frames.

    Raises:
        InputError: There are no sequences or no values, a file is missing or damaged, or the
            scores of a sequence are of different frames.
    """
    check(study.sequences, study.dataset, "no sequences", "are the videos where the config says?")
    # The scores of all sequences might not fit into the memory.
    by_sequence = defaultdict(list)
    for file in dict.fromkeys(files):
        with hdf5.open_file(file) as h5:
            by_sequence[hdf5.read_text_attribute(h5, "sequence")].append(file)
    rows = defaultdict(list)
    for sequence in study.sequences:
        scores = _match_rows(study, sequence, map(read_scores, by_sequence[sequence]))
        for name, means in _compare_rows(study, scores).items():
            rows[name].append({"method": name, "sequence": sequence, **means})
    table = pd.DataFrame(row for name in study.methods for row in rows[name])
    remedy = "add 2D keypoints or ground truth for the frames that are used"
    check(table.filter(like="_count").size, study.dataset, "no metric has a value", remedy)
    # The copy joins the columns in memory. Without it, pandas warns of a fragmented table.
    return table.set_index(["method", "sequence"]).copy()


def _match_rows(
    study: StudyDescription, sequence: str, scores: Iterable[Scores]
) -> dict[str, Scores]:
    """Find the scores of each row in a sequence, by its name. Only the true flow may lack them."""
    by_id, remedy = {item.method: item for item in scores}, "run again with --forcerun score"
    for row in study.methods.values():
        problem = f"no file has the scores of {row.id}"
        check(row.id in by_id or row.algorithm == TRUTH, sequence, problem, remedy)
    found = {name: by_id[row.id] for name, row in study.methods.items() if row.id in by_id}
    lengths = {len(item.flags["scored"]) for item in found.values()}
    problem = "its rows have the scores of different numbers of frames"
    check(len(lengths) == 1, sequence, problem, "delete the folder of its results, and run again")
    return found


def _compare_rows(
    study: StudyDescription, scores: Mapping[str, Scores]
) -> dict[str, dict[str, Any]]:
    """Compute the columns of `read_means` for each row in one sequence."""
    means = {name: average_scores(item) for name, item in scores.items()}
    for metric in METRICS_BY_NAME:
        values = {n: item.metrics[metric] for n, item in scores.items() if item.has_values(metric)}
        in_any = np.any([item.valid for item in values.values()], axis=0)
        for name, own in values.items():
            means[name][f"{metric}_partial"] = (own.valid != in_any).any()
            if baseline := values.get(study.methods[name].compared_with or ""):
                difference = MetricValues(own.values - baseline.values)
                means[name][f"{metric}_difference"] = difference.mean()
                means[name][f"{metric}_difference_partial"] = (own.valid != baseline.valid).any()
    return means


def average_scores(scores: Scores) -> dict[str, Any]:
    """Reduce the scores of a sequence to single numbers."""
    facts = "rate_hz", "has_person", "width_px", "precision"
    row = {name: getattr(scores, name) for name in facts}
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


def average_sequences(means: pd.DataFrame, column: str) -> pd.DataFrame:
    """Average a metric, or its `_difference`, over the sequences in which a row has it.

    Args:
        means: The result of `read_means`, or some of its rows.

    Returns:
        A row for each method, with the columns `mean`, the bounds `low` and `high` of its 95 %
        interval, `n_sequences` and `partial`. A mean is partial if it lacks sequences, frames or
        joints of another row. A difference is partial if its two rows have other frames or joints.
    """
    methods = means.index.unique("method")
    table = means.reindex(columns=[column, f"{column}_partial"])
    values = table[column].unstack("sequence").loc[methods]
    rows = [mean_with_interval(samples) for _, samples in values.iterrows()]
    result = pd.DataFrame(rows, methods, ["mean", "low", "high"])
    result["n_sequences"] = values.count(axis=1)
    is_partial = table[f"{column}_partial"].eq(True).groupby("method").any().loc[methods]
    if column in METRICS_BY_NAME:
        is_partial |= result["n_sequences"] < values.notna().any().sum()
    result["partial"] = is_partial & (result["n_sequences"] > 0)
    return result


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
