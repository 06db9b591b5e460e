"""The choice of the rows that are scored, drawn and exported, and of a run's default targets."""

import re
from itertools import groupby
from typing import Any

from flowpose.errors import check
from planning.configuration import TRUTH_KEYS
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.methods import INITIAL, Method, Study


def list_targets(dataset: Dataset) -> list[str]:
    """List the files that a study makes if no target is named, from the config's `exports`."""
    config, exports = dataset.config, dataset.list_exports()
    if "table.csv" not in config.exports:
        return exports
    return [f"{config.results}/table.csv", *exports, *list_figures(dataset)]


def list_figures(dataset: Dataset) -> list[str]:
    """List the figures that can be drawn for a study's methods."""
    study, figures = dataset.study, []
    if any(method.has("flow") for method in study.list_main() + study.list_own()):
        figures.append(f"{dataset.folder}/figure.png")
    if has_sweep(study):
        figures.append(f"{dataset.folder}/sweep.png")
    if list_finetuned(study):
        folders = [dataset.folder, *(item.folder for item in dataset.sequences.values())]
        figures += [f"{folder}/cycles.png" for folder in folders]
    return figures


def has_sweep(study: Study) -> bool:
    """Tell whether a list in a preset gives any method several rows, which sweep.png can plot."""
    return len({method.stem for method in study.methods}) < len(study.methods)


def list_scored(dataset: Dataset, sequence: str) -> list[str]:
    """List the IDs of all runs, and "truth" if the sequence has a ground-truth flow."""
    ids = list(dict.fromkeys(method.id for method in dataset.study.runs))
    return [*ids, "truth"] if dataset[sequence].true_flow else ids


def choose_sequence(dataset: Dataset) -> str:
    """Choose the sequence that the study's figures show: the first with labels, or the first."""
    sequences = dataset.sequences
    labelled = (name for name, item in sequences.items() if any(map(item.has_labels, TRUTH_KEYS)))
    return next(labelled, next(iter(sequences), ""))


@exit_on_input_error()
def choose_examples(study: Study) -> list[Method]:
    """Choose the rows for figure.png: an initial estimate, and up to three methods with a flow."""
    # Each algorithm is represented by its last main method. The user's own variants follow.
    # Controls are pictured only in a study that has nothing else.
    main = [method for method in study.list_main() if method.has("flow")]
    own = [method for method in study.list_own() if method.has("flow")]
    check(main + own, "figure.png", "no method has a flow", "table.md shows their errors")
    tested = [row for row in main if row.algorithm != INITIAL and not study.is_control(row)]
    main = tested if tested or own else main
    last = {method.algorithm: method for method in main if method.algorithm != INITIAL}
    return [study.get_initial_estimate((own + main)[-1]), *[*last.values(), *own][-3:]]


def choose_trained(study: Study) -> Method | None:
    """Choose the row whose losses figure.png shows: the first of its examples that trains."""
    rows = (row for row in choose_examples(study) if study.locate(row, "losses", ""))
    return next((row for row in rows if not row.has("finetuning") or _trains(study, row)), None)


@exit_on_input_error()
def choose_finetuned(study: Study) -> list[Method]:
    """Choose the rows for cycles.png: an initial estimate, and the last method that finetunes."""
    rows = list_finetuned(study)
    check(rows, "cycles.png", "no method has a finetuning", "add one with algorithm: paper")
    return [study.get_initial_estimate(rows[-1]), rows[-1]]


def describe_cycles(study: Study) -> dict[str, Any]:
    """Collect what cycles.png shows: the method of its pictures, and the curves.

    Rows that differ only in their number of cycles share a curve. Of a sweep, only the row with the
    values of the pictured method gets one.
    """
    _, shown = choose_finetuned(study)
    rows = [row for row in study.methods if row.algorithm == "paper" and row.has("finetuning")]
    sweeps = (list(group) for _, group in groupby(rows, lambda row: row.stem))
    rows = [study.find_closest(shown, sweep) for sweep in sweeps]
    # Within a curve, the row with the most cycles comes last, and replaces the others.
    rows.sort(key=lambda row: row.parts["cycles"])
    longest = {str([{**row.parts, "cycles": 0}, row.seeds]): row for row in rows}
    curves = [
        {
            "label": re.sub(r", \d+ cycles?$", "", row.stem) + row.name.removeprefix(row.stem),
            "ids": [step.id for step in study.list_cycles(row)],
            "is_control": not _trains(study, row),
            "repeats": [[step.id for step in study.list_cycles(run)] for run in row.runs[1:]],
        }
        for row in longest.values()
    ]
    return {"name": shown.name, "id": shown.id, "curves": curves}


def list_linked(dataset: Dataset) -> list[str]:
    """List the exports that the page of a sequence links, relative to that page."""
    return sorted(set(dataset.config.exports) - {"table.csv", "page.html"})


@exit_on_input_error()
def find_exported(study: Study, folder: str, *, needs_flow: bool = False) -> Method:
    """Look up the method whose page and exports are in a folder, such as `methods/guided/`.

    The empty folder stands for the method that the config key `show` selects.
    """
    folders = " ".join(filter(None, study.by_folder))
    check(folder in study.by_folder, folder, "no such method", f"the folders are {folders}")
    method, problem = study.by_folder[folder], "this method has no flow to export"
    check(method.has("flow") or not needs_flow, method.name, problem, "set show to another row")
    return method


def list_finetuned(study: Study) -> list[Method]:
    """List the rows of the paper's method that finetune a network, with the one to picture last.

    That row trains if any does, and is the row of the config key `show` if possible.
    """
    rows = study.list_own() + study.list_main()
    rows = [row for row in rows if row.algorithm == "paper" and row.has("finetuning")]
    return sorted(rows, key=lambda row: (_trains(study, row), row == study.shown))


def _trains(study: Study, row: Method) -> bool:
    return bool(study.list_settings(row)["finetuning"]["max_steps"] != 0)
