"""The class `Study`, which finds a study's results by the names of its sequences and rows."""

import tempfile
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import pandas as pd
from numpy.typing import ArrayLike

from flowpose.api.array_checks import SkeletonLike, parse_skeleton
from flowpose.arrays import Folder
from flowpose.errors import InputError, check, format_count
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.evaluation.tables.csv_tables import build_summary, build_table
from flowpose.evaluation.tables.study import (
    ARRAYS,
    INITIAL,
    TRUTH,
    MethodRow,
    StudyDescription,
    read_means,
)
from flowpose.formats import PoseAxes
from flowpose.io.storage.hashes import hash_file
from flowpose.io.storage.provenance import SETTINGS
from flowpose.io.storage.tables import write_csv
from flowpose.io.storage.versions import upgrade_rows
from flowpose.loading.lineage import SequenceFiles, read_stored_scores, read_values
from flowpose.loading.own_row import OwnRow, score_arrays
from flowpose.loading.result import Result
from flowpose.loading.stored_table import (
    list_scores,
    list_tabulated,
    read_description,
    read_main_table,
    read_table,
)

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


def open_sequence(folder: Path, trust_code: bool) -> "SequenceResults":
    """Open the results of one sequence, under the names that the study around it has for them."""
    seeds = read_values(folder.parent, "tables").get("seeds", {})
    return SequenceResults(folder, _list_rows(folder.parent), seeds, trust_code)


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

    def __init__(
        self, folder: Path, trust_code: bool = False, own: Mapping[str, OwnRow] | None = None
    ) -> None:
        self.folder, self._trust_code, self._own = folder, trust_code, dict(own or {})

    @property
    def table(self) -> pd.DataFrame:
        """The study's table.csv, with the methods' names as its index.

        The rows of `with_method` follow the study's own.

        Raises:
            InputError: No run has written the table yet, or a later run has changed its rows, its
                settings or its inputs, and has not written the table again.
        """
        if not self._own:
            return read_main_table(self.folder)
        study, means = self._means
        # The statistics of all other metrics would take most of the time.
        shown = {metric.name for metric in select_main_metrics(list(means), study.metrics)}
        means = means.drop(columns=list(METRICS_BY_NAME.keys() - shown), errors="ignore")
        # Through a file, so that the types and the digits are those of a stored table.
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "table.csv")
            write_csv(build_table(study, build_summary(study, means)), path)
            return read_table(path).set_index("method")

    def with_method(
        self,
        name: str,
        *,
        joints: Mapping[str, ArrayLike] | None = None,
        joints_2d: Mapping[str, ArrayLike] | None = None,
        flows: Mapping[str, ArrayLike] | None = None,
        skeleton: SkeletonLike = "metro14",
        axes: PoseAxes | None = None,
        compared_with: str | None = None,
        trust_inputs: bool = False,
    ) -> "Study":
        """Score your own results as a further row, with its paired differences.

        `joints`, `joints_2d` and `flows` map the names of sequences to arrays or tensors, which are
        scored as by `evaluate`. The row has only the metrics of what you give. If the row lacks a
        sequence, its means are marked as partial. The study's folder does not change.

        Args:
            name: The name of the new row.
            joints: The 3D joints in m, shape (T, J, 3) for the frames `clip.header.index`, or (F,
                J, 3) for all frames of the video.
            joints_2d: The 2D joints in pixels of the video, shape (T, J, 2) or (F, J, 2).
            flows: The flows between the T frames, shape (T-1, H, W, 2), in pixels of the video.
                They are scored at the size of the study's frames, like a folder of flows.
            skeleton: The J joints, such as "h36m17", or a list of their names.
            axes: The axes of `joints`: "camera", "crop" or "world".
            compared_with: The name of the baseline's row. The default is the initial estimate.
            trust_inputs: Whether to score arrays that a heuristic refuses.

        Returns:
            A new `Study`, whose `table` and `save` have the row.

        Raises:
            InputError: The study has no current table, or a name or an array is wrong.
        """
        study, names = self._description, parse_skeleton(skeleton, "skeleton")
        is_free = isinstance(name, str) and name.strip() and name not in study.methods
        check(
            is_free, "name", f"expected a new name, found {name!r}", _offer("rows", study.methods)
        )
        baseline = _choose_baseline(study, compared_with)
        reference = self._own[baseline].reference if baseline in self._own else baseline
        row = MethodRow(f"{ARRAYS}.{name}", name, name, ARRAYS, compared_with=baseline)
        scores, table = [], hash_file(self.folder / "table.csv")
        given = {"joints": joints, "joints_2d": joints_2d, "flows": flows}
        for sequence, arrays in _group_by_sequence(study, given).items():
            try:
                item = score_arrays(self[sequence][reference], arrays, names, axes, trust_inputs)
            except InputError as error:
                raise InputError(f"{sequence}: {error}") from error
            scores.append(replace(item, method=row.id, sequence=sequence))
        own = self._own | {name: OwnRow(row, scores, reference, table)}
        return Study(self.folder, self._trust_code, own)

    def save(self, folder: Folder) -> None:
        """Write the tables as CSV, Markdown and LaTeX, and their bars as bars.png and bars.pdf.

        Args:
            folder: A folder outside the study. Files of the same names are replaced.

        Raises:
            InputError: The folder belongs to a study, or the study has no current table.
        """
        # Matplotlib is slow to import.
        from flowpose.evaluation.tables.files import write_tables
        from flowpose.viz.methods_figure import draw_bars

        path = Path(folder).expanduser().resolve()
        is_ours = path.is_relative_to(self.folder) or path == self.folder.parent or is_study(path)
        problem = "the workflow writes its own tables there"
        check(not is_ours, folder, problem, "choose another folder, such as for_paper")
        check(path.is_dir() or not path.exists(), folder, "expected a folder, found a file")
        study, means = self._means
        write_tables(study, means, path, by_action=(self.folder / "by_action.csv").exists())
        draw_bars(study, means, path / "bars.png", path / "bars.pdf")

    @cached_property
    def _description(self) -> StudyDescription:
        """The rows and the sequences of the stored tables, with the user's own rows."""
        study, own = read_description(self.folder), {k: x.row for k, x in self._own.items()}
        return replace(study, methods={**study.methods, **own})

    @cached_property
    def _means(self) -> tuple[StudyDescription, pd.DataFrame]:
        """The description with the doubts of all scores, and each row's means in each sequence."""
        study, stored = self._description, read_description(self.folder)
        # A sequence need not have a true flow.
        files = [
            path
            for name, path in list_scores(self.folder, stored)
            if stored.methods[name].algorithm != TRUTH or path.exists()
        ]
        own = [scores for item in self._own.values() for scores in item.scores]
        means = read_means(study, files, own, read_stored_scores)
        tables = {hash_file(self.folder / "table.csv"), *(x.table for x in self._own.values())}
        problem = "the study has run again since a row was added"
        check(len(tables) == 1, self.folder, problem, "load it again, and add the row again")
        return study.with_doubts(means), means

    def __iter__(self) -> Iterator[str]:
        excluded = read_values(self.folder, "tables").get("exclude", [])
        names = {path.name for path in self.folder.glob("*/") if is_sequence(path)}
        names |= {path.name for path in (self.folder / SETTINGS).glob("sequences/*/")}
        # The folder of a video stays when the video leaves the study. A finished table lacks it.
        if (tabulated := list_tabulated(self.folder)) is not None:
            names.intersection_update(tabulated)
        return iter(sorted(names.difference(excluded)))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, name: str) -> "SequenceResults":
        # Listing a thousand sequences for each of them would take long.
        is_plain = isinstance(name, str) and name == Path(name).name and not name.startswith(".")
        if not (is_plain and is_sequence(self.folder / name)) and name not in list(self):
            problem = f"there is no sequence {name!r}"
            raise UnknownNameError(f"{self.folder}: {problem} ({_offer('sequences', self)})")
        return open_sequence(self.folder / name, self._trust_code)

    def __repr__(self) -> str:
        rows = [*_list_rows(self.folder), *self._own]
        lines = [f"Study of {format_count(len(self), 'sequence')} in {self.folder}"]
        lines += [f"  {_offer('sequences', self)}", f"  {_offer('rows', rows)}"]
        return "\n".join(lines)


class SequenceResults(Mapping[str, Result]):
    """The results of all methods in one sequence, by the names of their rows.

    Args:
        folder: The folder of the sequence.
        rows: The ID of each row, by its name. If there are none, the IDs serve as names.
        seeds: For each row with a list of seeds, the ID of each seed's run.
        trust_code: Whether a result may run the study's Python files.
    """

    def __init__(
        self,
        folder: Path,
        rows: Mapping[str, str],
        seeds: Mapping[str, Mapping[str, str]],
        trust_code: bool,
    ) -> None:
        stored = sorted(path.stem for path in folder.glob("scores/[!.]*.h5"))
        ids = rows or dict(zip(stored, stored, strict=True))
        self._folder, self._seeds, self._trust_code = folder, seeds, trust_code
        self._files = {
            name: folder / f"scores/{key}.h5" for name, key in ids.items() if key != _TRUE_FLOW
        }

    def __iter__(self) -> Iterator[str]:
        return (name for name, path in self._files.items() if path.exists())

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __contains__(self, name: object) -> bool:
        return name in list(self._files) and self._files[str(name)].exists()

    def __getitem__(self, name: str) -> Result:
        if name not in self:
            problem = f"there is no row {name!r}"
            if name in list(self._files):
                problem = f"the row {name!r} is not finished yet"
            raise UnknownNameError(f"{self._folder}: {problem} ({_offer('finished rows', self)})")
        seeds = {int(seed): f"scores/{key}.h5" for seed, key in self._seeds.get(name, {}).items()}
        scores = f"scores/{self._files[name].name}"
        return Result(name, SequenceFiles(self._folder), scores, seeds, self._trust_code)

    def __repr__(self) -> str:
        return f"Results in {self._folder}\n  {_offer('finished rows', self)}"


def _choose_baseline(study: StudyDescription, name: str | None) -> str:
    """Check the name of an own row's baseline. Without one, find the only initial estimate."""
    rows = [row.name for row in study.methods.values() if row.algorithm != TRUTH]
    initial = [row for row in rows if study.methods[row].algorithm == INITIAL]
    if name is None:
        problem = "the study has several initial estimates, so name a row"
        check(len(initial) == 1, "compared_with", problem, _offer("rows", rows))
        return initial[0]
    if name not in rows:
        raise UnknownNameError(f"compared_with: there is no row {name!r} ({_offer('rows', rows)})")
    return name


def _group_by_sequence(
    study: StudyDescription, given: Mapping[str, Mapping[str, ArrayLike] | None]
) -> dict[str, dict[str, ArrayLike]]:
    """Turn the arguments of `with_method` into the arrays of each sequence that has any."""
    known = {*study.sequences, *study.missing, *study.left_out}
    grouped: dict[str, dict[str, ArrayLike]] = {name: {} for name in study.sequences}
    for kind, arrays in given.items():
        problem = f"expected a dictionary from sequences to arrays, found {type(arrays).__name__}"
        check(arrays is None or isinstance(arrays, Mapping), kind, problem)
        for name, array in (arrays or {}).items():
            if name not in known:
                offer = _offer("sequences", study.sequences)
                raise UnknownNameError(f"{kind}: there is no sequence {name!r} ({offer})")
            if name in grouped and array is not None:
                grouped[name][kind] = array
    problem, remedy = "there is nothing to score", "pass joints, joints_2d or flows of a sequence"
    check(any(grouped.values()), "with_method", problem, remedy)
    return {name: arrays for name, arrays in grouped.items() if arrays}


def _list_rows(study: Path) -> dict[str, str]:
    """List the ID of each row of a study's table, by the row's name."""
    values = read_values(study, "tables")
    rows = upgrade_rows(values, study / "sequences.csv")
    ids = {name: ".".join(map(str, parts.values())) for name, parts in rows.items()}
    # A row with a list of seeds has the ID of its first seed.
    return ids | {name: next(iter(own.values())) for name, own in values.get("seeds", {}).items()}


def _offer(kind: str, names: Iterable[str]) -> str:
    """List the right names for a message, as in 'the sequences are "a", "b"'."""
    listed = ", ".join(f'"{name}"' for name in names)
    return f"the {kind} are {listed}" if listed else f"there are no {kind} yet"
