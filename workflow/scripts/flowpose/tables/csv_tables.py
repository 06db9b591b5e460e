"""table.csv and summary.csv, which have all metrics. docs/results.md describes their columns."""

from typing import Any

import pandas as pd

from flowpose.metrics.pose import FRAME_FLAGS
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.tables.study import Row, StudyDescription, mean_with_interval, pool, subtract_baseline

# The columns that count frames, and what they count.
COUNTS = {
    "n_frames": "Frames that are used.",
    **{f"n_{flag}": description for flag, description in FRAME_FLAGS.items()},
}
# Every table has a column for these parts. An algorithm may add others.
PARTS = ("estimator", "flow", "crop_flow", "finetuning", "refinement", "cycles")
_NOBODY = "nobody was found, so the first flow is kept"


def build_table(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Tabulate the result of `read_means`. A sequence without scores has rows with the reason."""
    scored = means.reset_index()
    scored["missing"] = scored["has_person"].map({True: "", False: _NOBODY})
    absent = pd.DataFrame(
        {"method": method, "sequence": sequence, "missing": reason}
        for method in means.index.unique("method")
        for sequence, reason in {**study.left_out, **study.missing}.items()
    )
    table = pd.concat([scored, absent], ignore_index=True).astype(dict.fromkeys(COUNTS, "Int64"))
    if study.recordings:
        recordings = [study.recordings.get(name, ("", "")) for name in table["sequence"]]
        table[["subject", "action"]] = recordings
    columns = ["method", "sequence", "subject", "action", *COUNTS, *METRICS_BY_NAME, "missing"]
    return _describe_methods(study).merge(table.filter(columns), on="method")


def build_summary(study: StudyDescription, means: pd.DataFrame) -> pd.DataFrame:
    """Tabulate the statistics of each method over the sequences of `read_means`.

    Returns:
        A row for each method. Each metric has the columns `<name>` and `<name>_difference`, and
        for both the bounds of the 95 % interval: `_low` and `_high`. `<name>_pooled` is the mean
        over all frames, in which a longer sequence counts more.
    """
    rows = [_summarise(study.methods[name], means) for name in means.index.unique("method")]
    return _describe_methods(study).merge(pd.DataFrame(rows), on="method")


def _summarise(row: Row, means: pd.DataFrame) -> dict[str, Any]:
    own = means.loc[row.name]
    cells = {
        "method": row.name,
        "compared_with": row.compared_with,
        "n_sequences": len(own),
        "n_frames": own["n_frames"].sum(),
    }
    for name in own.filter(METRICS_BY_NAME):
        differences = pd.Series(dtype=float)
        if row.compared_with:
            differences = subtract_baseline(means, row, name)
        for column, samples in ((name, own[name]), (f"{name}_difference", differences)):
            mean, low, high = mean_with_interval(samples)
            cells |= {column: mean, f"{column}_low": low, f"{column}_high": high}
        cells[f"{name}_pooled"] = pool(own, name)
    return cells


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
