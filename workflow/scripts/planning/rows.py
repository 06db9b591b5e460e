"""The choice of the rows that are scored, drawn and exported, and of a run's default targets."""

import re
from itertools import groupby
from typing import Any

from flowpose.errors import check
from planning.baselines import find_closest
from planning.comparison import Comparison
from planning.configuration import TRUTH_KEYS
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.methods import INITIAL, Method
from planning.sequence import VideoSequence


def list_targets(dataset: Dataset) -> list[str]:
    """List the files that a study makes if no target is named, from the config's `exports`."""
    config, exports = dataset.config, dataset.list_exports()
    if "table.csv" not in config.exports:
        return exports
    return [f"{config.results}/table.csv", *exports, *list_figures(dataset)]


def list_figures(dataset: Dataset) -> list[str]:
    """List the figures that can be drawn for a study's methods."""
    comparison, figures = dataset.comparison, []
    if any(method.has("flow") for method in comparison.list_main() + comparison.list_own()):
        figures.append(f"{dataset.folder}/figure.png")
    if has_sweep(comparison):
        figures.append(f"{dataset.folder}/sweep.png")
    if list_finetuned(comparison):
        folders = [dataset.folder, *(item.folder for item in dataset.sequences.values())]
        figures += [f"{folder}/cycles.png" for folder in folders]
    return figures


def has_sweep(comparison: Comparison) -> bool:
    """Tell whether a list in a preset gives any method several rows, which sweep.png can plot."""
    return len({method.series for method in comparison.methods}) < len(comparison.methods)


def list_scored(dataset: Dataset, sequence: str) -> list[str]:
    """List the IDs of all runs, and "truth" if the sequence has a ground-truth flow."""
    ids = list(dict.fromkeys(method.id for method in dataset.comparison.runs))
    return [*ids, "truth"] if dataset[sequence].true_flow else ids


@exit_on_input_error()
def require_sequences(dataset: Dataset) -> dict[str, VideoSequence]:
    """Return a study's sequences, or exit with what is missing."""
    dataset.check_human36m()
    check(dataset.sequences, dataset.config.dataset, "no sequences", "are all excluded or missing?")
    return dataset.sequences


def choose_sequence(dataset: Dataset) -> str:
    """Choose the sequence that the study's figures show: the first with labels, or the first."""
    sequences = require_sequences(dataset)
    labelled = (name for name, item in sequences.items() if any(map(item.has_labels, TRUTH_KEYS)))
    return next(labelled, next(iter(sequences)))


@exit_on_input_error()
def choose_examples(comparison: Comparison) -> list[Method]:
    """Choose the rows for figure.png: an initial estimate, and up to three methods with a flow."""
    # Each algorithm is represented by its last main method. The user's own variants follow.
    # Controls are pictured only in a study that has nothing else.
    main = [method for method in comparison.list_main() if method.has("flow")]
    own = [method for method in comparison.list_own() if method.has("flow")]
    check(main + own, "figure.png", "no method has a flow", "table.md shows their errors")
    tested = [row for row in main if row.algorithm != INITIAL and not comparison.is_control(row)]
    main = tested if tested or own else main
    last = {method.algorithm: method for method in main if method.algorithm != INITIAL}
    return [comparison.get_initial_estimate((own + main)[-1]), *[*last.values(), *own][-3:]]


def choose_trained(comparison: Comparison) -> Method | None:
    """Choose the row whose losses figure.png shows: the first of its examples that trains."""
    rows = (row for row in choose_examples(comparison) if comparison.locate(row, "losses", ""))
    return next(
        (row for row in rows if not row.has("finetuning") or _trains(comparison, row)), None
    )


@exit_on_input_error()
def choose_finetuned(comparison: Comparison) -> list[Method]:
    """Choose the rows for cycles.png: an initial estimate, and the last method that finetunes."""
    rows = list_finetuned(comparison)
    check(rows, "cycles.png", "no method has a finetuning", "add one with algorithm: paper")
    return [comparison.get_initial_estimate(rows[-1]), rows[-1]]


def describe_cycles(comparison: Comparison) -> dict[str, Any]:
    """Collect what cycles.png shows: the method of its pictures, and the curves.

    Rows that differ only in their number of cycles share a curve. Of a sweep, only the row with the
    values of the pictured method gets one.
    """
    _, shown = choose_finetuned(comparison)
    rows = [row for row in comparison.methods if row.algorithm == "paper" and row.has("finetuning")]
    sweeps = (list(group) for _, group in groupby(rows, lambda row: row.series))
    rows = [find_closest(shown, sweep, comparison.presets) for sweep in sweeps]
    # Within a curve, the row with the most cycles comes last, and replaces the others.
    rows.sort(key=lambda row: row.parts["cycles"])
    longest = {str([{**row.parts, "cycles": 0}, row.seeds]): row for row in rows}
    curves = [
        {
            "label": re.sub(r", \d+ cycles?$", "", row.series) + row.name.removeprefix(row.series),
            "ids": [step.id for step in comparison.list_cycles(row)],
            "is_control": not _trains(comparison, row),
            "repeats": [[step.id for step in comparison.list_cycles(run)] for run in row.runs[1:]],
        }
        for row in longest.values()
    ]
    return {"name": shown.name, "id": shown.id, "curves": curves}


def list_linked(dataset: Dataset) -> list[str]:
    """List the exports that the page of a sequence links, relative to that page."""
    return sorted(set(dataset.config.exports) - {"table.csv", "page.html"})


@exit_on_input_error()
def find_exported(comparison: Comparison, folder: str, *, needs_flow: bool = False) -> Method:
    """Look up the method whose page and exports are in a folder, such as `methods/guided/`.

    The empty folder stands for the method that the config key `show` selects.
    """
    folders = " ".join(filter(None, comparison.by_folder))
    check(folder in comparison.by_folder, folder, "no such method", f"the folders are {folders}")
    method, problem = comparison.by_folder[folder], "this method has no flow to export"
    check(method.has("flow") or not needs_flow, method.name, problem, "set show to another row")
    return method


def list_finetuned(comparison: Comparison) -> list[Method]:
    """List the rows of the paper's method that finetune a network, with the one to picture last.

    That row trains if any does, and is the row of the config key `show` if possible.
    """
    rows = comparison.list_own() + comparison.list_main()
    rows = [row for row in rows if row.algorithm == "paper" and row.has("finetuning")]
    return sorted(rows, key=lambda row: (_trains(comparison, row), row == comparison.shown))


def _trains(comparison: Comparison, row: Method) -> bool:
    return bool(comparison.presets.list_settings(row)["finetuning"]["max_steps"] != 0)
