"""Read the tables that a run has written, if they still describe the study."""

from collections.abc import Iterator
from pathlib import Path

import pandas as pd

from flowpose.doubts import name_kinds
from flowpose.errors import check
from flowpose.evaluation.tables.study import StudyDescription
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.provenance import SETTINGS
from flowpose.io.storage.stamps import TABLE, Stamps
from flowpose.io.storage.tables import read_csv
from flowpose.io.storage.versions import upgrade_description
from flowpose.loading.lineage import RUN_AGAIN, check_current, doubt_older_scores, read_values

_TEXTS = "method", "sequence", "dataset", "changes", "partial", "missing", "doubts", "compared_with"


def read_main_table(study: Path) -> pd.DataFrame:
    """Read a study's table.csv, with the methods' names as its index.

    Raises:
        InputError: There is no table, or it is outdated.
    """
    description = read_description(study)
    table = read_table(study / "table.csv").set_index("method")
    # A table with a stamp has all doubts already.
    for method, path in [] if Stamps(study).read_stored(TABLE) else list_scores(study, description):
        if doubts := path.exists() and doubt_older_scores(path):
            earlier = table.get("doubts", pd.Series()).fillna("").get(method, "")
            table.loc[method, "doubts"] = " ".join(sorted({*earlier.split(), name_kinds(doubts)}))
    return table


def read_description(study: Path) -> StudyDescription:
    """Read which rows and sequences a study's tables have.

    Raises:
        InputError: There is no table, or it is outdated.
    """
    stamps = Stamps(study)
    remedy = "a run writes it last. Each Result has its scores"
    check((study / "table.csv").is_file(), study, "the study has no table yet", remedy)
    with wrap_read_errors(study / TABLE):
        contents = upgrade_description(study, read_values(study, "tables"))
    description = StudyDescription.from_dict(contents)
    if stamps.read_stored(TABLE):
        check_current(stamps, TABLE)
        return description
    # Without a stamp, the table is as current as its scores, which have none either.
    for path in (path for _, path in list_scores(study, description) if path.exists()):
        check_current(stamps, name := path.relative_to(study).as_posix())
        problem = f"outdated, because {path} has changed"
        check(not stamps.read_stored(name), study / "table.csv", problem, RUN_AGAIN)
    return description


def list_scores(study: Path, description: StudyDescription) -> Iterator[tuple[str, Path]]:
    """Yield the name of each row with each of its files of scores, which need not exist."""
    for sequence in description.sequences:
        for row in description.methods.values():
            yield from ((row.name, study / sequence / f"scores/{key}.h5") for key in row.ids)


def list_tabulated(study: Path) -> list[str] | None:
    """List the sequences of the tables, or return None if a run has yet to write new tables."""
    stamps, plan = Stamps(study), f"{SETTINGS}/tables.json"
    planned = stamps.identify(plan)
    if not ((study / "sequences.csv").exists() and planned):
        return None
    is_finished = stamps.read(TABLE).sources.get(plan, planned) == planned
    return read_table(study / "sequences.csv")["sequence"].tolist() if is_finished else None


def read_table(path: Path) -> pd.DataFrame:
    """Read one of a study's tables, with its names as the config has them."""
    with wrap_read_errors(path):
        texts = pd.read_csv(path, nrows=0).columns.intersection(_TEXTS)
    table = read_csv(path, texts)
    # The file has an apostrophe before a text that a spreadsheet would take for a formula.
    table[texts] = table[texts].replace(r"^'(?=\s*[-=+@])", "", regex=True)
    return table
