"""The class `Study`, which finds a study's results by the names of its sequences and rows."""

from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

import pandas as pd

from flowpose.errors import InputError, check, format_count
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.tables import read_csv
from flowpose.io.storage.versions import upgrade_rows
from flowpose.loading.lineage import SETTINGS, read_values
from flowpose.loading.result import Result

_TEXTS = "method", "sequence", "dataset", "changes", "partial", "missing", "doubts", "compared_with"
# The scores of the true flow belong to no method.
_TRUE_FLOW = "truth"


class UnknownNameError(KeyError, InputError):
    """A study has no sequence or row of some name. The message lists the right names."""

    # KeyError would show its message as a literal, with escaped quotes.
    __str__ = InputError.__str__


def is_sequence(folder: Path) -> bool:
    """Tell whether a folder has a study's results for one sequence."""
    return (folder / "frames.h5").is_file() or any(folder.glob("scores/*.h5"))


def is_study(folder: Path) -> bool:
    """Tell whether a folder has the results of a study, or whether a run has begun to make them."""
    return (folder / SETTINGS).is_dir() or any(map(is_sequence, folder.glob("*/")))


def open_sequence(folder: Path) -> "SequenceResults":
    """Open the results of one sequence, under the names that the study around it has for them."""
    seeds = read_values(folder.parent, "tables").get("seeds", {})
    return SequenceResults(folder, _list_rows(folder.parent), seeds)


class Study(Mapping[str, "SequenceResults"]):
    """The results of a study, as a dictionary from each sequence to its `Result`s by method.

    `load` returns this class. `study["walk"]["the guided method"]` is a `Result`, `list(study)` has
    the sequences, and `list(study["walk"])` has the rows of the table. While the study is running,
    a sequence lists only the rows that have been scored. A wrong name raises a KeyError that lists
    the right ones.

    Attributes:
        folder: The absolute path of the study's folder.

    Examples:
        >>> flowpose.load("results/study").table["epe_px"]  # doctest: +SKIP
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    @property
    def table(self) -> pd.DataFrame:
        """The table.csv of the last run that has made one, with the methods' names as its index.

        Raises:
            InputError: No run has written the table yet.
        """
        path, remedy = self.folder / "table.csv", "a run writes it last. Each Result has its scores"
        check(path.is_file(), self.folder, "the study has no table yet", remedy)
        return _read_table(path).set_index("method")

    def __iter__(self) -> Iterator[str]:
        excluded = read_values(self.folder, "tables").get("exclude", [])
        names = {path.name for path in self.folder.glob("*/") if is_sequence(path)}
        names |= {path.name for path in (self.folder / SETTINGS).glob("sequences/*/")}
        table, plan = self.folder / "sequences.csv", self.folder / SETTINGS / "tables.json"
        # The folder of a video stays when the video leaves the study. A finished table lacks it.
        if table.exists() and plan.exists() and table.stat().st_mtime >= plan.stat().st_mtime:
            names.intersection_update(_read_table(table)["sequence"])
        return iter(sorted(names.difference(excluded)))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, name: str) -> "SequenceResults":
        # Listing a thousand sequences for each of them would take long.
        is_plain = isinstance(name, str) and name == Path(name).name and not name.startswith(".")
        if not (is_plain and is_sequence(self.folder / name)) and name not in list(self):
            problem = f"there is no sequence {name!r}"
            raise UnknownNameError(f"{self.folder}: {problem} ({_offer('sequences', self)})")
        return open_sequence(self.folder / name)

    def __repr__(self) -> str:
        lines = [f"Study of {format_count(len(self), 'sequence')} in {self.folder}"]
        lines += [f"  {_offer('sequences', self)}", f"  {_offer('rows', _list_rows(self.folder))}"]
        return "\n".join(lines)


class SequenceResults(Mapping[str, Result]):
    """The results of all methods in one sequence, by the names of their rows.

    Args:
        folder: The folder of the sequence.
        rows: The ID of each row, by its name. If there are none, the IDs serve as names.
        seeds: For each row with a list of seeds, the ID of each seed's run.
    """

    def __init__(
        self, folder: Path, rows: Mapping[str, str], seeds: Mapping[str, Mapping[str, str]]
    ) -> None:
        stored = sorted(path.stem for path in folder.glob("scores/[!.]*.h5"))
        ids = rows or dict(zip(stored, stored, strict=True))
        self._folder, self._seeds = folder, seeds
        self._files = {
            name: folder / f"scores/{key}.h5" for name, key in ids.items() if key != _TRUE_FLOW
        }

    def __iter__(self) -> Iterator[str]:
        return (name for name, path in self._files.items() if path.exists())

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __contains__(self, name: object) -> bool:
        return name in list(self)

    def __getitem__(self, name: str) -> Result:
        if name not in self:
            problem = f"there is no row {name!r}"
            if name in list(self._files):
                problem = f"the row {name!r} is not finished yet"
            raise UnknownNameError(f"{self._folder}: {problem} ({_offer('finished rows', self)})")
        path, ids = self._files[name], self._seeds.get(name, {})
        return Result(name, path, {int(seed): path.with_stem(key) for seed, key in ids.items()})

    def __repr__(self) -> str:
        return f"Results in {self._folder}\n  {_offer('finished rows', self)}"


def _list_rows(study: Path) -> dict[str, str]:
    """List the ID of each row of a study's table, by the row's name."""
    values = read_values(study, "tables")
    rows = upgrade_rows(values, study / "sequences.csv")
    ids = {name: ".".join(map(str, parts.values())) for name, parts in rows.items()}
    # A row with a list of seeds has the ID of its first seed.
    return ids | {name: next(iter(own.values())) for name, own in values.get("seeds", {}).items()}


def _read_table(path: Path) -> pd.DataFrame:
    """Read one of a study's tables, with its names as the config has them."""
    with wrap_read_errors(path):
        texts = pd.read_csv(path, nrows=0).columns.intersection(_TEXTS)
    table = read_csv(path, texts)
    # The file has an apostrophe before a text that a spreadsheet would take for a formula.
    table[texts] = table[texts].replace(r"^'(?=\s*[-=+@])", "", regex=True)
    return table


def _offer(kind: str, names: Iterable[str]) -> str:
    """List the right names for a message, as in 'the sequences are "a", "b"'."""
    listed = ", ".join(f'"{name}"' for name in names)
    return f"the {kind} are {listed}" if listed else f"there are no {kind} yet"
