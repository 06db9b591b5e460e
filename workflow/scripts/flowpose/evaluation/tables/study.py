"""Describe an experiment (a *study*), and compute the statistics that compare its methods.

A study runs several methods on the videos of one dataset. `read_means` averages each method's
errors within each video. It also computes paired differences from a baseline method.
`average_sequences` then averages these values over the videos, with confidence intervals.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import stdtrit

from flowpose.arrays import File
from flowpose.doubts import Doubt
from flowpose.errors import Message, check
from flowpose.evaluation.metrics.metric import MetricValues, Scores
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, read_scores
from flowpose.evaluation.tables.controls import is_control, list_idle_without_steps
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.tables import name_missing
from flowpose.settings.parts import NONE

# The pseudo-algorithms of two rows that flowpose adds itself: the unrefined initial estimate, and
# the ground-truth flow, which is scored like an estimate.
INITIAL, TRUTH = "initial", "truth"
# The pseudo-algorithm of a row that a user has added as arrays. It may lack sequences.
ARRAYS = "arrays"
# The fewest sequences for a confidence interval.
# With two, the interval would be 13 times as wide as the difference between them.
MIN_SEQUENCES = 3
_CONFIDENCE_LEVEL = 0.95
# A setting with only two values is usually a method and its control, and not a sweep.
_MIN_SWEEP_VALUES = 3
# A smaller difference of such a row comes from converting its arrays, and would print as 0.
_ROUNDING = 5e-4


@dataclass(frozen=True)
class MethodRow:
    """One of the methods that an experiment compares, which is one row of its result tables.

    A method is an algorithm with a choice of presets. A preset is a named group of settings for one
    component, such as the preset "dis" for the component "flow".

    Attributes:
        id: The identifier under which the method's results are saved. Methods that compute exactly
            the same thing share it.
        name: The unique display name. It is `entry`, followed by preset names if they are needed.
        entry: The name of the method's entry in the config. It is used in tables that have separate
            columns for the presets.
        algorithm: The name of the algorithm, such as "guided" for flowpose's own refinement, or
            "initial" for the unrefined estimate.
        parts: The preset chosen for each component, and the number of refinement rounds, such as
            {"flow": "dis", "cycles": 2}.
        compared_with: The name of the method that serves as this one's baseline, or None. The
            tables show the difference between their errors.
        settings: The values in effect in those presets, by keys such as "refinement.sigma_flow_m".
        changes: For each preset that differs from the built-in one of its name, or else from the
            defaults, a text such as "refinement paper (weights.flow: 0.1)".
        series: If a preset has lists, the name without the swept values, which a sweep shares.
        swept: The keys of `settings` whose values come from lists, apart from the seed.
        seeds: If the seed is a list, each seed with the identifier of its results. The first one is
            `id`.
    """

    id: str
    name: str
    entry: str
    algorithm: str
    parts: Mapping[str, str | int] = field(default_factory=dict)
    compared_with: str | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    changes: Sequence[str] = ()
    series: str = ""
    swept: Sequence[str] = ()
    seeds: Sequence[tuple[int, str]] = ()

    @property
    def ids(self) -> list[str]:
        """The identifiers of the method's results, one for each seed."""
        return [id for _, id in self.seeds] or [self.id]

    @property
    def is_control(self) -> bool:
        """Whether the method's name, its algorithm or its lack of steps makes it a control."""
        return is_control(self.name, self.algorithm, self.settings.get("finetuning.max_steps"))

    @property
    def cells(self) -> dict[str, Any]:
        """The settings for the tables' columns, without those of a training that takes no step."""
        idle = set()
        if self.settings.get("finetuning.max_steps") == 0:
            network = self.settings.get("flow.model", ""), self.settings.get("flow.weights")
            idle = list_idle_without_steps(*network)
        values = {key: value for key, value in self.settings.items() if key not in idle}
        return values | {key: "null" for key in self.swept if values[key] is None}

    @property
    def final_flow_part(self) -> str:
        """The name of this method's last step that estimates optical flow: "flow" or "crop_flow".

        "flow" is the first estimate, on whole frames. "crop_flow" is a second estimate on crops
        around the person, and counts only if it uses a neural network. The result tables report the
        numeric precision of the returned step, such as float32 or int8.
        """
        has_crop_flow = self.parts.get("crop_flow", NONE) != NONE
        is_network = self.settings.get("crop_flow.model") != "dis"
        return "crop_flow" if has_crop_flow and is_network else "flow"

    @property
    def choices(self) -> dict[str, Any]:
        """All settings of this method in one flat dictionary, used to find how two methods differ.

        It has the names of the selected groups of settings, as in {"flow": "raft"}, and the
        individual values in these groups. The settings of the flow estimator for crops around the
        person ("crop_flow") are omitted if they just repeat those for whole frames ("flow").
        """
        choices = {**self.parts, **self.settings}
        if self.parts.get("crop_flow") != self.parts.get("flow"):
            return choices
        return {key: value for key, value in choices.items() if not key.startswith("crop_flow")}


@dataclass(frozen=True)
class StudyDescription:
    """The description of an experiment that compares several methods on the videos of a dataset.

    The result tables are built from this description and from the methods' scores (error metrics).

    Attributes:
        dataset: The name of the dataset, for titles and captions.
        methods: The compared methods by name, in the order in which they are shown.
        sequences: The names of the videos that were evaluated.
        missing: The videos that should have been evaluated but were not, each with the reason.
            Unless they are all in `excluded`, the tables are marked as incomplete.
        excluded: The names in `missing` that the config excludes on purpose.
        left_out: The videos that a data set's protocol leaves out, each with the reason.
        recordings: The subject and the action shown in each video, if known, as in Human3.6M.
        note: A text to add to the captions, such as a remark on the evaluation protocol.
        warnings: The messages of the doubts about the results, each with its sequence.
        metrics: The names of the metrics to show as the main columns. None selects the defaults.
    """

    dataset: str
    methods: Mapping[str, MethodRow]
    sequences: Sequence[str]
    missing: Mapping[str, str] = field(default_factory=dict)
    excluded: Sequence[str] = ()
    left_out: Mapping[str, str] = field(default_factory=dict)
    recordings: Mapping[str, Sequence[str]] = field(default_factory=dict)
    note: str = ""
    warnings: Sequence[str] = ()
    metrics: Sequence[str] | None = None

    @classmethod
    def from_dict(cls, contents: Mapping[str, Any]) -> "StudyDescription":
        """Create the description of an experiment from a dictionary that Snakemake has passed on.

        Args:
            contents: A value for each attribute. `methods` is a list of dictionaries, each with the
                fields of a `MethodRow`.
        """
        methods = {row["name"]: MethodRow(**row) for row in contents["methods"]}
        return cls(**{**contents, "methods": methods})

    def with_doubts(self, means: pd.DataFrame) -> "StudyDescription":
        """Add the doubts of the scores to `warnings`, and unscored labels to `missing`.

        Args:
            means: The table from `read_means`.
        """
        rows = zip(means.index.get_level_values("sequence"), means["doubts"], strict=True)
        found = sorted({(sequence, doubt) for sequence, doubts in rows for doubt in doubts})
        unscored = {name: doubt.message for name, doubt in found if doubt.kind == "unscored"}
        warnings = [f"Warning for {name}: {doubt.message}" for name, doubt in found]
        return replace(self, missing={**self.missing, **unscored}, warnings=warnings)

    def describe_missing(self) -> list[str]:
        """Name the sequences that the tables lack: first by accident, and then on purpose."""
        lacking = [name for name in self.missing if name not in self.excluded]
        notices = [name_missing(lacking)] if lacking else []
        if self.excluded:
            notices.append(f"The config excludes {', '.join(self.excluded)}")
        return notices

    @property
    def has_repeats(self) -> bool:
        """Whether any method has several seeds."""
        return any(row.seeds[1:] for row in self.methods.values())

    @property
    def compared(self) -> list[MethodRow]:
        """The methods whose errors are compared with those of another method, their baseline."""
        return [row for row in self.methods.values() if row.compared_with]

    @property
    def variants(self) -> list[MethodRow]:
        """The methods that are compared with another method, and likewise initial estimates."""
        return [
            row
            for row in self.compared
            if row.algorithm == INITIAL or self.methods[str(row.compared_with)].algorithm != INITIAL
        ]

    @property
    def controls(self) -> list[MethodRow]:
        """The `variants` that are controls or ablations, and not a researcher's own methods."""
        return [row for row in self.variants if row.is_control]

    def name_baseline(self, row: MethodRow) -> str:
        """Return the text for a method's entry in the table column "compared with".

        The text identifies the method's baseline: the other method whose errors are subtracted from
        its own.

        Args:
            row: A method that has a baseline.

        Returns:
            Usually the baseline's name. The text is "its initial estimate" if the baseline is the
            pose that the method starts from. If the baseline uses another pose estimator than the
            method, that estimator's name is appended.
        """
        other = self.methods[str(row.compared_with)]
        if row.algorithm == ARRAYS:
            return other.name
        estimator = other.parts.get("estimator")
        if estimator not in (row.parts.get("estimator"), None, *other.name.split(", ")):
            return f"{other.name}, {estimator}"
        is_own = all(row.parts.get(key, name) == name for key, name in other.parts.items())
        is_own &= all(row.settings.get(key) == other.settings[key] for key in other.swept)
        return "its initial estimate" if other.algorithm == INITIAL and is_own else other.name

    def find_varied_settings(self) -> list[str]:
        """List the names of the settings that an experiment varies within an algorithm.

        For example, if two of the compared methods run the same algorithm with different values of
        "refinement.sigma_flow_m", that name is listed. So is each setting with a list.
        """
        by_algorithm = defaultdict(list)
        for row in self.compared:
            by_algorithm[row.algorithm].append(row.settings)
        varied = (key for rows in by_algorithm.values() for key in find_varied(rows))
        return [*dict.fromkeys([*self.listed_settings, *varied])]

    @property
    def listed_settings(self) -> list[str]:
        """The names of the settings for which the config has a list, apart from the seed."""
        return [*dict.fromkeys(key for row in self.methods.values() for key in row.swept)]

    def find_sweeps(self) -> list[str]:
        """List the names of the numeric settings for which the experiment has a parameter sweep.

        A sweep is a list of values, or three or more methods that differ only in the value of one
        setting. The result tables give each such setting a column.
        """
        varied = find_varied(row.choices for row in self.compared)
        return [*dict.fromkeys([*self.listed_settings, *filter(self._is_swept, varied)])]

    def _is_swept(self, key: str) -> bool:
        """Check whether the experiment contains a parameter sweep of the numeric setting `key`.

        A sweep is three or more methods that differ only in the value of this setting, such as a
        smoothing strength of 1, 2 and 4.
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


def read_means(
    study: StudyDescription,
    files: Sequence[File],
    own: Sequence[Scores] = (),
    read: Callable[[File], Scores] | None = None,
) -> pd.DataFrame:
    """Read the per-frame errors of an experiment, and average them for each method and video.

    Args:
        study: The experiment's methods and videos (called sequences). A method may have a baseline:
            another method with which it is compared.
        files: The HDF5 files of per-frame errors, one for each method and video, in any order.
        own: The errors of the rows that have no files.
        read: A function that reads one of the files, in place of `read_scores`.

    Returns:
        A table indexed by `method` and `sequence`, in the order of `study`. Some columns describe
        the frames, such as `n_frames` and `rate_hz`, and `doubts` has the doubts about the scores.
        The errors of a method with several seeds are their mean, and `by_seed` has the result of
        `average_scores` for each of its seeds. Each metric that has values gets these columns:

        * `<name>`: the mean.
        * `<name>_count`: the number of values in the mean.
        * `<name>_joints`: the names of the joints that have values.
        * `<name>_partial`: whether the method lacks frames or joints that another method has.
        * `<name>_difference`: the mean paired difference, method minus baseline.
        * `<name>_difference_partial`: whether these two cover different frames or joints.

    Raises:
        InputError: There are no videos, no metric has a value, a file is missing or damaged, or the
            files of one video cover different numbers of frames.
    """
    check(study.sequences, study.dataset, "no sequences", "are the videos where the config says?")
    # Group the files by sequence first, because all scores at once might not fit in memory.
    by_sequence = defaultdict(list)
    for file in dict.fromkeys(files):
        check(Path(file).is_file(), file, "no such file", "run the workflow to make it")
        with wrap_read_errors(file), hdf5.open_unlocked(file) as h5:
            by_sequence[hdf5.read_text_attribute(h5, "sequence")].append(file)
    rows = defaultdict(list)
    for sequence in study.sequences:
        added = (item for item in own if item.sequence == sequence)
        scores = _match_rows(
            study, sequence, [*map(read or read_scores, by_sequence[sequence]), *added]
        )
        averaged = {name: _average_seeds(runs) for name, runs in scores.items()}
        for name, means in _compare_rows(study, averaged).items():
            runs = zip(study.methods[name].seeds, scores[name], strict=False)
            means["by_seed"] = {seed: average_scores(run) for (seed, _), run in runs}
            means["software"] = [run.software for run in scores[name]]
            rows[name].append({"method": name, "sequence": sequence, **means})
    table = pd.DataFrame(row for name in study.methods for row in rows[name])
    remedy = "add 2D keypoints or ground truth for the selected frames"
    check(table.filter(like="_count").size, study.dataset, "no metric has a value", remedy)
    table["doubts"] += _doubt_versions(table.pop("software"))
    # The copy consolidates the columns in memory. Without it, pandas warns of a fragmented table.
    return table.set_index(["method", "sequence"]).copy()


def _doubt_versions(software: pd.Series) -> pd.Series:
    """Find the scores that other versions of the packages have computed than most scores.

    Args:
        software: For each row and each of its seeds, the versions by the packages' names.

    Returns:
        For each row, a tuple with one doubt or none.
    """
    counts = Counter(item for runs in software for versions in runs for item in versions.items())
    usual = dict(item for item, _ in reversed(counts.most_common()))

    def compare(runs: Sequence[Mapping[str, str]]) -> tuple[Doubt, ...]:
        found = dict.fromkeys(item for versions in runs for item in versions.items())
        others = [f"{name} {own}" for name, own in found if own != usual[name]]
        message: Message = (
            f"some scores are of {', '.join(others)}, and others of another version (to compute "
            "all with the same packages, run again with --forceall)"
        )
        return (Doubt("versions", message),) if others else ()

    return software.map(compare)


def _match_rows(
    study: StudyDescription, sequence: str, scores: Iterable[Scores]
) -> dict[str, list[Scores]]:
    """Look up each method's per-frame errors (scores) on one video, with an item for each seed.

    `study` lists the methods, and `sequence` is the video's name. A method that takes the
    ground-truth flow as its input is skipped if it has no scores, because some videos lack that
    flow. So is a row of a user's arrays.

    Raises:
        InputError: Any other method has no scores, or the scores cover different numbers of frames.
    """
    by_id, remedy = {item.method: item for item in scores}, "run again with --forcerun score"
    may_lack = TRUTH, ARRAYS
    rows = [
        row for row in study.methods.values() if row.id in by_id or row.algorithm not in may_lack
    ]
    for id in (id for row in rows for id in row.ids):
        check(id in by_id, sequence, f"the scores of the method {id} are missing", remedy)
    found = {row.name: [by_id[id] for id in row.ids] for row in rows}
    lengths = {len(item.flags["scored"]) for runs in found.values() for item in runs}
    problem = "the scores of the methods cover different numbers of frames"
    check(len(lengths) == 1, sequence, problem, remedy)
    return found


def _average_seeds(runs: Sequence[Scores]) -> Scores:
    """Average the errors of a method's seeds in each frame and joint that all seeds have."""
    first, *others = runs
    if not others:
        return first
    metrics = {}
    for name, own in first.metrics.items():
        # The mean of the deviations is exactly 0 where the seeds agree, as in a shared pose.
        deviations = [run.metrics[name].values - own.values for run in runs]
        metrics[name] = MetricValues(own.values + np.mean(deviations, axis=0))
    doubts = tuple(dict.fromkeys(doubt for run in runs for doubt in run.doubts))
    return replace(first, metrics=metrics, doubts=doubts)


def _compare_rows(
    study: StudyDescription, scores: Mapping[str, Scores]
) -> dict[str, dict[str, Any]]:
    """Compute each method's mean errors on one video, and their differences from a baseline.

    `study` lists the methods of an experiment. For each method, it may name another one as the
    baseline to compare it with. `scores` has the per-frame errors, by method name.

    Returns:
        A dictionary for each method name, with entries such as "mpjpe_mm" and
        "mpjpe_mm_difference". `read_means` describes all entries.
    """
    means = {name: average_scores(item) for name, item in scores.items()}
    for metric in METRICS_BY_NAME:
        values = {n: item.metrics[metric] for n, item in scores.items() if item.has_values(metric)}
        in_any = np.any([item.valid for item in values.values()], axis=0)
        for name, own in values.items():
            means[name][f"{metric}_joints"] = scores[name].name_joints(METRICS_BY_NAME[metric])
            means[name][f"{metric}_partial"] = (own.valid != in_any).any()
            if baseline := values.get(study.methods[name].compared_with or ""):
                difference = MetricValues(own.values - baseline.values).mean()
                is_copy = study.methods[name].algorithm == ARRAYS and abs(difference) < _ROUNDING
                means[name][f"{metric}_difference"] = 0.0 if is_copy else difference
                means[name][f"{metric}_difference_partial"] = (own.valid != baseline.valid).any()
    return means


def average_scores(scores: Scores) -> dict[str, Any]:
    """Average the error metrics of one method on one video, for a row of a results table.

    Args:
        scores: The values of the metrics for each frame and joint.

    Returns:
        A dictionary of table columns. Each metric gives two, such as `mpjpe_mm` (the mean) and
        `mpjpe_mm_count` (the number of values averaged). Metrics without any value are omitted.
        Other entries describe the data, such as the frame rate `rate_hz`, the number of frames
        `n_frames`, and the number of evaluated joints `n_joints`.
    """
    facts = "rate_hz", "has_person", "width_px", "precision", "doubts", "software"
    row = {name: getattr(scores, name) for name in facts}
    row["n_frames"] = len(scores.flags["scored"])
    row |= {f"n_{flag}": frames.sum() for flag, frames in scores.flags.items()}
    for name, values in scores.metrics.items():
        if count := values.valid.sum():
            row |= {name: values.mean(), f"{name}_count": count}
    row["n_joints"] = scores.metrics["mpjpe_mm"].valid.any(0).sum() if "mpjpe_mm" in row else np.nan
    return row


def split_seeds(means: pd.DataFrame) -> pd.DataFrame:
    """Give each seed of a method its own row in the table from `read_means`.

    Returns:
        The table with a further column `seed`, which is empty for a method without a list of seeds.
        The differences remain those of all seeds together.
    """
    rows = []
    for row in means.reset_index().to_dict("records"):
        # No single file of scores has this doubt.
        versions = tuple(doubt for doubt in row["doubts"] if doubt.kind == "versions")
        rows += [
            row | own | {"seed": seed, "doubts": own["doubts"] + versions}
            for seed, own in row["by_seed"].items()
        ] or [row | {"seed": None}]
    return pd.DataFrame(rows).astype({"seed": "Int64"}).set_index(["method", "sequence"]).copy()


def pool(means: pd.DataFrame, metric: str) -> float:
    """Average a metric over all frames of several videos, so that longer videos count more.

    Args:
        means: A table with one row per video, as from `read_means`. It needs the columns `<metric>`
            (the video's mean) and `<metric>_count` (the number of values in that mean).
        metric: The name of the metric, such as "mpjpe_mm".

    Returns:
        The mean of the videos' means, weighted by the counts. NaN if all counts are 0.
    """
    counts = means[f"{metric}_count"]
    return float((means[metric] * counts).sum() / counts.sum()) if counts.any() else np.nan


def average_sequences(means: pd.DataFrame, column: str) -> pd.DataFrame:
    """Average a metric over the videos for each compared method, with a 95 % confidence interval.

    Each video has the same weight. Videos in which a method has no value are skipped.

    Args:
        means: A table from `read_means`, with the mean errors of each method on each video.
        column: The column to average. It is a metric such as "mpjpe_mm", or the difference between
            a method and its baseline method, such as "mpjpe_mm_difference".

    Returns:
        One row per method, with the columns `mean`, `low` and `high` (the bounds of the interval),
        `n_sequences` (the number of videos) and `partial`. `partial` warns of an unequal
        comparison, in which the methods were not all evaluated on the same videos, frames and
        joints.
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
