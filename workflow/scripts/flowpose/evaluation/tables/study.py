"""The description of an experiment (a *study*), and the statistics that compare its methods.

A study runs several methods on the video sequences of one dataset. `read_means` reduces the scores
of each method in each sequence to means, and to paired differences from the method's baseline.
`average_sequences` then averages these over the sequences, with confidence intervals.
"""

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

# The pseudo-algorithms of two rows that flowpose adds itself: the unrefined initial estimate, and
# the ground-truth flow, which is scored like an estimate.
INITIAL, TRUTH = "initial", "truth"
# The fewest sequences for a confidence interval.
# With two, the interval would be 13 times as wide as the difference between them.
MIN_SEQUENCES = 3
_CONFIDENCE_LEVEL = 0.95
# A setting with only two values is usually a method and its control, and not a sweep.
_MIN_SWEEP_VALUES = 3


@dataclass(frozen=True)
class MethodRow:
    """One method of an experiment, described as a row of the result tables.

    Attributes:
        id: The method's identifier in the files of scores. Two rows have the same id if they denote
            the same computation.
        name: The unique name of the row, such as "guided, mine, close".
        label: The short name, such as "guided", for tables that show the presets in columns of
            their own.
        algorithm: The algorithm that the method runs, such as "paper", "guided" or "initial".
        parts: The named preset that the method uses for each component, and its number of cycles,
            such as {"flow": "dis", "cycles": 2}.
        compared_with: The name of the baseline row, whose errors are subtracted from this row's.
            None for a row without a baseline, such as an initial estimate.
        settings: The values inside those presets, by keys such as "refinement.sigma_flow_m".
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
        """The component whose flow network runs last in this method: "crop_flow" or "flow".

        It is "crop_flow" if the method runs a network on crops around the person. Otherwise it is
        "flow", the initial flow of the whole frames. The tables report this network's precision.
        """
        has_crop_flow = self.parts.get("crop_flow", NONE) != NONE
        is_network = self.settings.get("crop_flow.model") != "dis"
        return "crop_flow" if has_crop_flow and is_network else "flow"

    @property
    def choices(self) -> dict[str, Any]:
        """The method's presets and their settings, merged into one dictionary.

        The entries of "crop_flow" are left out if it uses the same preset as "flow". So two methods
        that differ only in their flow network differ in one choice, and not in two.
        """
        choices = {**self.parts, **self.settings}
        if self.parts.get("crop_flow") != self.parts.get("flow"):
            return choices
        return {key: value for key, value in choices.items() if not key.startswith("crop_flow")}


@dataclass(frozen=True)
class StudyDescription:
    """The methods and sequences of an experiment: all that its tables need apart from the scores.

    Attributes:
        dataset: The name of the dataset, for titles and captions.
        methods: The rows of the tables by their names, in the order in which they are shown.
        sequences: The names of the video sequences that have scores.
        missing: The sequences that should have scores but have none, each with the reason. The
            tables are then marked as incomplete.
        left_out: The sequences that are deliberately not part of the experiment, each with the
            reason.
        recordings: The subject and the action of each sequence that has them, as in Human3.6M.
        note: A text to add to the captions, such as a remark on the evaluation protocol.
        misfits: Warnings from earlier jobs about input files that do not match their video.
        metrics: The names of the metrics to show as the main columns. None selects the defaults.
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
        """Create the description from the plain values that Snakemake passes to a script.

        Args:
            contents: A value for each attribute. `methods` is a list of dictionaries, each with the
                fields of a `MethodRow`.
        """
        methods = {row["name"]: MethodRow(**row) for row in contents["methods"]}
        return cls(**{**contents, "methods": methods})

    @property
    def compared(self) -> list[MethodRow]:
        """The methods that have a baseline, and therefore appear in the table of differences."""
        return [row for row in self.methods.values() if row.compared_with]

    def name_baseline(self, row: MethodRow) -> str:
        """Name the baseline of a method, for the column "compared with" of the differences table.

        Args:
            row: A method that has a baseline.

        Returns:
            "its initial estimate" if the baseline is the method's own starting point, and otherwise
            the baseline's name. If the baseline uses another pose estimator that its name does not
            mention, the estimator is appended.
        """
        other = self.methods[str(row.compared_with)]
        estimator = other.parts.get("estimator")
        if estimator not in (row.parts.get("estimator"), None, *other.name.split(", ")):
            return f"{other.name}, {estimator}"
        is_own = all(row.parts.get(key, name) == name for key, name in other.parts.items())
        return "its initial estimate" if other.algorithm == INITIAL and is_own else other.name

    def find_varied_settings(self) -> list[str]:
        """Return the keys of the settings that differ between methods with the same algorithm."""
        by_algorithm = defaultdict(list)
        for row in self.compared:
            by_algorithm[row.algorithm].append(row.settings)
        return [*dict.fromkeys(key for rows in by_algorithm.values() for key in find_varied(rows))]

    def find_sweeps(self) -> list[str]:
        """Return the keys of the numeric settings that the experiment sweeps over.

        A setting is swept if it takes at least three values among methods that are otherwise
        identical. The tables give each such setting a column.
        """
        varied = find_varied(row.choices for row in self.compared)
        return [key for key in varied if self._is_swept(key)]

    def _is_swept(self, key: str) -> bool:
        """Return whether a numeric setting has three or more values in otherwise equal methods.

        The name of the preset that contains the setting may differ, too, since each value needs a
        preset of its own.
        """
        ignored, groups = (key, key.partition(".")[0]), defaultdict(set)
        for row in self.compared:
            if type(row.choices.get(key)) in (int, float):
                others = sorted(item for item in row.choices.items() if item[0] not in ignored)
                groups[row.algorithm, self.name_baseline(row), repr(others)].add(row.choices[key])
        return any(len(values) >= _MIN_SWEEP_VALUES for values in groups.values())


def find_varied(mappings: Iterable[Mapping[str, Any]]) -> list[str]:
    """Find the keys whose values differ between several dictionaries.

    Args:
        mappings: The dictionaries to compare. One that lacks a key is ignored for that key.

    Returns:
        The keys with more than one value, in the order of their first appearance.
    """
    values = defaultdict(list)
    for mapping in mappings:
        for key, value in mapping.items():
            values[key].append(value)
    return [key for key, items in values.items() if any(item != items[0] for item in items)]


def read_means(study: StudyDescription, files: Sequence[File]) -> pd.DataFrame:
    """Read the scores of all methods and sequences, and average each metric within each sequence.

    Args:
        study: The methods and sequences of the experiment.
        files: The HDF5 files of scores, one for each method and sequence, in any order.

    Returns:
        A table indexed by `method` and `sequence`, in the study's order. For each metric that has
        values, `<name>` is the mean, `<name>_count` is the number of values in it, and
        `<name>_partial` is true if the method lacks frames or joints that another method has.
        `<name>_difference` is the mean difference from the method's baseline over the values that
        both have, and `<name>_difference_partial` is true if one of the two has further values. The
        remaining columns describe the frames, such as `n_frames` and `rate_hz`.

    Raises:
        InputError: There are no sequences, no metric has a value, a file is missing or damaged, or
            the files of one sequence cover different numbers of frames.
    """
    check(study.sequences, study.dataset, "no sequences", "are the videos where the config says?")
    # Group the files by sequence first, because all scores at once might not fit in memory.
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
    remedy = "add 2D keypoints or ground truth for the selected frames"
    check(table.filter(like="_count").size, study.dataset, "no metric has a value", remedy)
    # The copy consolidates the columns in memory. Without it, pandas warns of a fragmented table.
    return table.set_index(["method", "sequence"]).copy()


def _match_rows(
    study: StudyDescription, sequence: str, scores: Iterable[Scores]
) -> dict[str, Scores]:
    """Assign the scores of one sequence to the study's methods, and return them by method name.

    Raises:
        InputError: A method has no scores, or the scores differ in their number of frames. Only the
            row of the ground-truth flow may lack scores, since not every sequence has one.
    """
    by_id, remedy = {item.method: item for item in scores}, "run again with --forcerun score"
    for row in study.methods.values():
        problem = f"the scores of the method {row.id} are missing"
        check(row.id in by_id or row.algorithm == TRUTH, sequence, problem, remedy)
    found = {name: by_id[row.id] for name, row in study.methods.items() if row.id in by_id}
    lengths = {len(item.flags["scored"]) for item in found.values()}
    problem = "the scores of the methods cover different numbers of frames"
    check(len(lengths) == 1, sequence, problem, "delete this sequence's results, and run again")
    return found


def _compare_rows(
    study: StudyDescription, scores: Mapping[str, Scores]
) -> dict[str, dict[str, Any]]:
    """Compute each method's mean errors in one sequence, and their differences from its baseline.

    Returns:
        For each method's name, the values of its row in the table that `read_means` returns.
    """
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
    """Reduce one method's per-frame scores in one sequence to a flat dictionary of numbers.

    Args:
        scores: The values of the metrics for each frame and joint.

    Returns:
        The mean `<name>` and the number of values `<name>_count` of each metric that has values;
        the frame counts, such as `n_frames` and `n_scored`; the number of scored 3D joints,
        `n_joints`; and `rate_hz`, `has_person`, `width_px` and `precision`.
    """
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
    """Average a metric over all frames of several sequences, so that longer ones count more.

    Args:
        means: Rows of the table of `read_means`, usually the sequences of one method.
        metric: The name of the metric, such as "mpjpe_mm".

    Returns:
        The mean of the rows' means, weighted by their numbers of values; NaN if there are none.
    """
    counts = means[f"{metric}_count"]
    return float((means[metric] * counts).sum() / counts.sum()) if counts.any() else np.nan


def average_sequences(means: pd.DataFrame, column: str) -> pd.DataFrame:
    """Average a metric over the sequences for each method, with a 95 % confidence interval.

    Each sequence has the same weight. Sequences in which a method has no value are skipped.

    Args:
        means: The per-sequence means from `read_means`, or some of its rows.
        column: The column to average: a metric such as "mpjpe_mm", or its paired difference, such
            as "mpjpe_mm_difference".

    Returns:
        One row per method, with the columns `mean`, `low` and `high` (the interval), `n_sequences`
        and `partial`. For a metric, `partial` is true if the method lacks sequences, frames or
        joints that another method has. For a difference, it is true if the method and its baseline
        cover different frames or joints.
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
    """Compute the mean of independent samples, and its 95 % confidence interval by Student's t.

    Args:
        samples: One value per sequence or per action; NaN is ignored. Do not pass the frames of one
            sequence, because they are not independent.

    Returns:
        The mean, and the lower and upper bound of the interval. The bounds are NaN if there are
        fewer than three samples.
    """
    mean, n = float(samples.mean()), samples.count()
    if n < MIN_SEQUENCES:
        return mean, np.nan, np.nan
    half_width = float(stdtrit(n - 1, (1 + _CONFIDENCE_LEVEL) / 2) * samples.sem())
    return mean, mean - half_width, mean + half_width
