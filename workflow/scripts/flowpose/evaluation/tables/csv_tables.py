"""The machine-readable result tables of an experiment.

table.csv has one row per method, with the main metrics averaged over the sequences. sequences.csv
has one row per method, sequence and seed, with all metrics. docs/reference/results.md explains the
columns.
"""

from itertools import chain

import pandas as pd

from flowpose.doubts import name_kinds
from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.metrics.sequence import (
    METRICS_BY_NAME,
    REFERENCE_METRICS,
    select_main_metrics,
)
from flowpose.evaluation.tables.study import (
    ARRAYS,
    StudyDescription,
    average_sequences,
    pool,
    split_seeds,
)

# The columns of sequences.csv that count frames, with their definitions for the docs.
COUNTS = {
    "n_frames": "The number of frames selected for processing.",
    **{f"n_{flag}": description for flag, description in FRAME_FLAGS.items()},
}
# The components of a method that always have a column. A user's algorithm may add others.
PARTS = ("estimator", "flow", "crop_flow", "finetuning", "refinement", "cycles")
# The columns of sequences.csv that differ between the sequences.
_RESULTS = ("sequence", "subject", "action", "precision", *COUNTS, *METRICS_BY_NAME, "partial")
_NOBODY = "no person was found, so the result is the unchanged initial flow"


def build_sequences(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Build the table of sequences.csv, with one row for each method, video sequence and seed.

    Args:
        study: The description of the experiment: the compared methods and the video sequences.
        means: The mean of each metric for each method and sequence, from `read_means`.

    Returns:
        A table with the method's configuration, the frame counts and the mean of every metric. If a
        sequence could not be scored, its metrics are empty, and the column `missing` gives the
        reason.
    """
    scored = split_seeds(means).reset_index()
    scored["missing"] = [
        study.missing.get(sequence, "" if has_person else _NOBODY)
        for sequence, has_person in zip(scored["sequence"], scored["has_person"], strict=True)
    ]
    scored["doubts"] = scored["doubts"].map(name_kinds)
    is_partial = scored.filter([f"{name}_partial" for name in METRICS_BY_NAME]).eq(True)
    names = is_partial.columns.str.removesuffix("_partial")
    scored["partial"] = [" ".join(names[row]) for row in is_partial.to_numpy()]
    reasons = {**study.left_out, **study.missing}
    reasons = {name: reason for name, reason in reasons.items() if name not in study.sequences}
    # A row of a user's arrays may also lack a sequence that the other rows have.
    own = {ARRAYS: dict.fromkeys(study.sequences, "no arrays were given") | reasons}
    absent = pd.DataFrame(
        {"method": method, "sequence": sequence, "missing": reason}
        for method in means.index.unique("method")
        for sequence, reason in own.get(study.methods[method].algorithm, reasons).items()
        if (method, sequence) not in means.index
    )
    table = pd.concat([scored, absent], ignore_index=True).astype(dict.fromkeys(COUNTS, "Int64"))
    if study.recordings:
        recordings = [study.recordings.get(name, ("", "")) for name in table["sequence"]]
        table[["subject", "action"]] = recordings
    seed = ["seed"] if any(row.seeds for row in study.methods.values()) else []
    results = table.filter(["method", *seed, *_RESULTS, "missing", "doubts"])
    return _describe_methods(study).merge(results, on="method")


def build_summary(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Average every metric over the video sequences, with one row for each method of an experiment.

    Args:
        study: The description of the experiment: the compared methods and the video sequences.
        means: The mean of each metric for each method and sequence, from `read_means`.

    Returns:
        A table with each method's configuration, and these columns for each metric `<name>`:
        `<name>` is the mean with equal weight for each sequence. `<name>_pooled` is the mean with
        equal weight for each frame. `<name>_difference` is the mean difference from a reference
        method, whose name is in the column `compared_with`. Further columns hold confidence
        intervals and counts (see `summarise`). If a method has several seeds, `<name>_sd` and
        `<name>_pooled_sd` are the standard deviations between the seeds' own means.
    """
    runs = split_seeds(means)
    by_method = runs["precision"].groupby("method", sort=False)
    precisions = by_method.agg(lambda names: " and ".join(sorted(set(names) - {""})))
    baselines = {name: study.methods[name].compared_with for name in precisions.index}
    columns = [precisions, pd.Series(baselines, name="compared_with")]
    columns.append(means["doubts"].groupby("method").agg(lambda rows: name_kinds(chain(*rows))))
    for name in means.filter(METRICS_BY_NAME):
        pooled = {method: pool(rows, name) for method, rows in means.groupby("method")}
        columns += [summarise(means, name), summarise(means, f"{name}_difference")]
        columns.append(pd.Series(pooled, name=f"{name}_pooled"))
        if study.has_repeats:
            columns.append(_measure_spread(runs, name))
    statistics = pd.concat(columns, axis=1)
    return _describe_methods(study).join(statistics, on="method", how="inner")


def _measure_spread(runs: pd.DataFrame, metric: str) -> pd.DataFrame:
    """Compute each method's standard deviations between its seeds, from `split_seeds`."""
    by_seed = runs.groupby(["method", "seed"])
    means = {
        f"{metric}_sd": by_seed[metric].mean(),
        f"{metric}_pooled_sd": by_seed.apply(lambda rows: pool(rows, metric)),
    }
    return pd.DataFrame(means).groupby("method").std()


def build_table(study: StudyDescription, summary: pd.DataFrame) -> pd.DataFrame:
    """Build the content of table.csv, which compares the methods of an experiment by their errors.

    Args:
        study: The description of the experiment, which selects the metrics to show.
        summary: Each method's statistics over the videos, from `build_summary`.

    Returns:
        One row per method, with its name, its mean errors and its main settings. The column
        `compared_with` names a reference method. Further columns give the differences from that
        method's errors, with 95 % confidence intervals. If a method has several seeds, each error
        is followed by its standard deviation between the seeds.
    """
    errors = [metric.name for metric in select_main_metrics(list(summary), study.metrics)]
    differences = [f"{name}_difference" for name in errors]
    intervals = [name + end for name in differences for end in ("", "_low", "_high")]
    pooled = [f"{name}_pooled" for name in errors] if REFERENCE_METRICS & {*errors} else []
    names = pd.Index(errors + differences)
    is_partial = summary[names + "_partial"].to_numpy(bool)
    counts = summary[[f"{name}_n_sequences" for name in errors]]
    # The copy consolidates the columns in memory. Without it, pandas warns of a fragmented table.
    table = summary.copy().assign(
        n_sequences=counts[counts > 0].min(axis=1),
        partial=[" ".join(names[row]) for row in is_partial],
        n_seeds=[len(study.methods[name].ids) for name in summary["method"]],
        missing=", ".join(study.missing),
        changes=["; ".join(study.methods[name].changes) for name in summary["method"]],
    )
    parts = dict.fromkeys(["cycles", "estimator", "flow", *study.find_sweeps()])
    about = ["changes", "dataset", "n_sequences", "partial", "missing", "doubts", "compared_with"]
    values = [name + end for name in errors + pooled for end in ("", "_sd")]
    n_seeds = ["n_seeds"] if study.has_repeats else []
    return table.filter(["method", *values, *parts, *n_seeds, *about, *intervals])


def summarise(means: pd.DataFrame, column: str) -> pd.DataFrame:
    """Average one metric over the video sequences, for each method of an experiment.

    Args:
        means: The mean of each metric for each method and sequence, from `read_means`.
        column: The column to average, such as "mpjpe_mm" or "mpjpe_mm_difference".

    Returns:
        One row per method, with five columns. `<column>` is the mean, and `<column>_low` and
        `<column>_high` are its 95 % confidence interval. `<column>_n_sequences` counts the
        sequences. `<column>_partial` is true if the mean is incomplete, because it lacks frames,
        joints or sequences that were scored for another method.
    """
    statistics = average_sequences(means, column).add_prefix(f"{column}_")
    return statistics.rename(columns={f"{column}_mean": column})


def _describe_methods(study: StudyDescription) -> pd.DataFrame:
    """Build a table with the configuration of each method in an experiment, one row per method.

    The columns give the method's name, its algorithm, and its components, such as the pose
    estimator and the flow network. Each parameter that varies between methods with the same
    algorithm also gets a column.
    """
    varied = study.find_varied_settings()
    rows = [
        {"dataset": study.dataset, "method": row.name, "algorithm": row.algorithm}
        | {part: row.parts.get(part) for part in (*PARTS, *row.parts)}
        | {key: row.cells.get(key) for key in varied}
        for row in study.methods.values()
    ]
    # The dtype object keeps pandas from turning integers into floats in columns with empty cells.
    return pd.DataFrame(rows, dtype=object)
