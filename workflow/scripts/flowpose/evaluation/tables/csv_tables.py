"""table.csv, with the means of each method, and sequences.csv, with all their details."""

import pandas as pd

from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.evaluation.tables.study import StudyDescription, average_sequences, pool

# The columns that count frames, and what they count.
COUNTS = {
    "n_frames": "Frames that are used.",
    **{f"n_{flag}": description for flag, description in FRAME_FLAGS.items()},
}
# Every table has a column for these parts. An algorithm may add others.
PARTS = ("estimator", "flow", "crop_flow", "finetuning", "refinement", "cycles")
# The columns of sequences.csv that differ between the sequences.
_RESULTS = ("sequence", "subject", "action", "precision", *COUNTS, *METRICS_BY_NAME, "partial")
_NOBODY = "nobody was found, so the initial flow is kept"


def build_sequences(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Tabulate the result of `read_means`. A sequence without scores has rows with the reason."""
    scored = means.reset_index()
    scored["missing"] = scored["has_person"].map({True: "", False: _NOBODY})
    is_partial = scored.filter([f"{name}_partial" for name in METRICS_BY_NAME]).eq(True)
    names = is_partial.columns.str.removesuffix("_partial")
    scored["partial"] = [" ".join(names[row]) for row in is_partial.to_numpy()]
    absent = pd.DataFrame(
        {"method": method, "sequence": sequence, "missing": reason}
        for method in means.index.unique("method")
        for sequence, reason in {**study.left_out, **study.missing}.items()
    )
    table = pd.concat([scored, absent], ignore_index=True).astype(dict.fromkeys(COUNTS, "Int64"))
    if study.recordings:
        recordings = [study.recordings.get(name, ("", "")) for name in table["sequence"]]
        table[["subject", "action"]] = recordings
    results = table.filter(["method", *_RESULTS, "missing"])
    return _describe_methods(study).merge(results, on="method")


def build_summary(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Tabulate the statistics of each method over the sequences of `read_means`.

    Returns:
        A row for each method. Each metric has the columns of `summarise` for `<name>` and for
        `<name>_difference`. `<name>_pooled` is the mean over all frames of the same sequences as
        `<name>`, in which a longer sequence counts more.
    """
    by_method = means["precision"].groupby("method", sort=False)
    precisions = by_method.agg(lambda names: " and ".join(sorted(set(names) - {""})))
    baselines = {name: study.methods[name].compared_with for name in precisions.index}
    columns = [precisions, pd.Series(baselines, name="compared_with")]
    for name in means.filter(METRICS_BY_NAME):
        pooled = {method: pool(rows, name) for method, rows in means.groupby("method")}
        columns += [summarise(means, name), summarise(means, f"{name}_difference")]
        columns.append(pd.Series(pooled, name=f"{name}_pooled"))
    statistics = pd.concat(columns, axis=1)
    return _describe_methods(study).join(statistics, on="method", how="inner")


def build_table(study: StudyDescription, summary: pd.DataFrame) -> pd.DataFrame:
    """Select the columns of table.csv from the result of `build_summary`."""
    errors = [metric.name for metric in select_main_metrics(list(summary), study.metrics)]
    differences = [f"{name}_difference" for name in errors]
    intervals = [name + end for name in differences for end in ("", "_low", "_high")]
    pooled = [f"{name}_pooled" for name in errors] if "epe_reference" in errors else []
    names = pd.Index(errors + differences)
    is_partial = summary[names + "_partial"].to_numpy(bool)
    counts = summary[[f"{name}_n_sequences" for name in errors]]
    # The copy joins the columns in memory. Without it, pandas warns of a fragmented table.
    table = summary.copy().assign(
        n_sequences=counts[counts > 0].min(axis=1),
        partial=[" ".join(names[row]) for row in is_partial],
        missing=", ".join(study.missing),
    )
    parts = dict.fromkeys(["cycles", "estimator", "flow", *study.find_sweeps()])
    about = ["dataset", "n_sequences", "partial", "missing", "compared_with"]
    return table.filter(["method", *errors, *pooled, *parts, *about, *intervals])


def summarise(means: pd.DataFrame, column: str) -> pd.DataFrame:
    """Name the result of `average_sequences`: the mean is `<column>`, then `<column>_low`, etc."""
    statistics = average_sequences(means, column).add_prefix(f"{column}_")
    return statistics.rename(columns={f"{column}_mean": column})


def _describe_methods(study: StudyDescription) -> pd.DataFrame:
    """Tabulate the parts of each method, and the settings that the study varies."""
    varied = study.find_varied_settings()
    rows = [
        {"dataset": study.dataset, "method": row.name, "algorithm": row.algorithm}
        | {part: row.parts.get(part) for part in (*PARTS, *row.parts)}
        | {key: row.settings.get(key) for key in varied}
        for row in study.methods.values()
    ]
    # As objects, whole numbers stay whole beside empty cells.
    return pd.DataFrame(rows, dtype=object)
