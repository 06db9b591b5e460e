"""The summary printed after a Snakemake run: where the results are, or why jobs have failed."""

import os
import shlex
from argparse import ArgumentParser
from collections.abc import Mapping
from pathlib import Path

from flowpose.errors import advise_key
from flowpose.paper.cycles import changes_network
from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset
from planning.rows import choose_sequence, list_figures, list_finetuned, list_targets
from running.records import read_records

_MAX_PATHS = 5


def is_calm() -> bool:
    """Tell whether make or `flowpose study` has started this run, by `launching.calm`."""
    return os.environ.get("FLOWPOSE_COMMAND") in ("make", "study")


def describe_results(dataset: Dataset, since: float, needs_table: bool = False) -> str:
    """Compose the message that is printed after a successful run of the Snakemake workflow.

    The message shows the main table of results, and the paths of the new tables, figures and web
    pages.

    Args:
        dataset: The videos and the compared methods, as the workflow's config defines them.
        since: The time at which the run started, as from `time.time()`. Older files are not
            mentioned.
        needs_table: Whether the run was asked for the table, which is then shown even if it is old.

    Returns:
        The text to print.
    """

    def is_new(path: Path) -> bool:
        return path.exists() and path.stat().st_mtime >= since

    sequence, results = choose_sequence(dataset), Path(dataset.folder)
    folder, lines = results / sequence, [*dataset.describe_labels(), f"Results: {_show(results)}"]
    exports, comparison = list(map(Path, dataset.list_exports())), dataset.comparison
    if len(comparison.list_main() + comparison.list_own()) > 2 and any(map(is_new, exports)):
        advice = advise_key("show", "NAME")
        lines.append(
            f"Pages and exports show the method {comparison.shown.name!r}. For another, {advice}."
        )
    if (table := results / "main_table.md").exists() and (needs_table or is_new(table)):
        path = _show(results / "table.md")
        whole = f"The full table, with all controls and paired differences: {path}"
        lines = [table.read_text("utf-8"), whole, *lines]
    if is_new(actions := results / "by_action.md"):
        lines.append(f"The errors of each action: {_show(actions)}")
    if (cycles := folder / "cycles.png").exists() and (needs_table or is_new(cycles)):
        lines += _name_finetuned(dataset, sequence)
    if is_new(figure := results / "figure.png"):
        lines.append(f"Figure: {_show(figure)}")
    if is_new(sweep := results / "sweep.png"):
        lines.append(f"The errors against the swept values: {_show(sweep)}")
    pages = [folder / "page.html", *(path for path in exports if path.name == "page.html")]
    if page := next(filter(is_new, pages), None):
        lines.append(f"Open in a browser: {page.resolve().as_uri()}")
    if needs_table and not any(map(is_new, [table, cycles, figure, sweep, *exports])):
        lines.append("Nothing to be done: these results were up to date.")
    return "\n".join(lines)


def _name_finetuned(dataset: Dataset, sequence: str) -> list[str]:
    """Name the picture and the results of the paper's method for one sequence, if it has run."""
    if not (rows := list_finetuned(comparison := dataset.comparison)):
        return []
    files = {
        "picture": Path(dataset[sequence].folder, "cycles.png"),
        "finetuned flow": Path(comparison.locate(rows[-1], "flow", sequence)),
        # The weights are beside the file of their training's losses.
        "weights": Path(comparison.locate(rows[-1], "losses", sequence)[-1]).with_suffix(".pt"),
        "refined pose": Path(comparison.locate(rows[-1], "pose", sequence)),
    }
    if not changes_network(dataset.config.finetunings[rows[-1].parts["finetuning"]]):
        del files["weights"]
    heading = f"Each sequence has these results of {rows[-1].name!r}, here {sequence}:"
    lines = [f"  {f'{name}:':<16}{_show(path)}" for name, path in files.items()]
    call = f"flowpose.load({str(_show(Path(dataset.folder)))!r})[{sequence!r}][{rows[-1].name!r}]"
    return [heading, *lines, f"  {'in Python:':<16}{call}"]


def describe_outdated(dataset: Dataset, moved: Mapping[Path, Path], arguments: list[str]) -> str:
    """Say which results have been moved aside, and give the command that makes them again.

    Args:
        dataset: The videos and the compared methods, as the workflow's config defines them.
        moved: The new place of each outdated picture, page or export, by its former path.
        arguments: The command line of this run, whose config the new command must have, too.
    """
    places = [f"  {_show(path)}" for path in moved.values()]
    if len(places) > _MAX_PATHS:
        places[_MAX_PATHS:] = [f"  and {len(places) - _MAX_PATHS} more"]
    lines = ["These files no longer match the study, and have been moved:", *places]
    default = set(list_targets(dataset))
    wanted = [str(path) for path in moved if _can_make(dataset, path)]
    if any(path.name == "table.csv" for path in moved):
        wanted.append(f"{dataset.config.results}/table.csv")
    if targets := sorted({"all" if path in default else path for path in wanted}):
        command = [*targets, "--cores", "all", *_list_config_options(arguments)]
        is_here = "--directory" in command or _show(Path()) == Path()
        where = "" if is_here else f" in {_show(Path())}"
        lines.append(f"To make them again, run{where}: snakemake {shlex.join(command)}")
    return "\n".join(lines)


def _can_make(dataset: Dataset, path: Path) -> bool:
    """Tell whether a result is still a valid target. Tables and PDFs come with other targets."""
    if path.suffix in (".png", ".pdf") or path.name == "page.mp4":
        return str(path) in list_figures(dataset)
    if Path(dataset.folder) not in path.parent.parents:
        return False
    sequence, *rest = path.relative_to(dataset.folder).parts
    method = dataset.comparison.by_folder.get(f"methods/{rest[1]}/" if rest[0] == "methods" else "")
    if not (method and sequence in dataset.sequences):
        return False
    return method.has("flow") or path.name not in ("flo", "kitti")


def _list_config_options(arguments: list[str]) -> list[str]:
    """Pick the options that select the study and its config from Snakemake's command line."""
    parser = ArgumentParser(add_help=False, allow_abbrev=False)
    for names in ("--snakefile", "-s"), ("--directory", "-d"), ("--profile",):
        parser.add_argument(*names, nargs=1)
    for names in ("--sdm",), ("--configfile", "--configfiles"), ("--config", "-C"):
        parser.add_argument(*names, nargs="*")
    given = vars(parser.parse_known_args(arguments)[0])
    return [word for name, values in given.items() if values for word in (f"--{name}", *values)]


def _show(path: Path) -> Path:
    """Make a path of the workflow valid in the folder in which the user has started the run."""
    # Snakemake's option --directory changes the working directory, but not the variable PWD.
    if path.is_absolute() or not is_calm():
        return path
    return Path(os.path.relpath(path, Path(os.environ.get("PWD", ".")).resolve()))


def tidy_openpose_folders(dataset: Dataset) -> None:
    """Delete Snakemake's hidden timestamp file from every exported folder of OpenPose files.

    Such a folder has one JSON file per frame, and libraries that read it, such as `pose-format`,
    would mistake the timestamp file for a frame. Snakemake does not need the file, as it falls back
    on the folder's modification time.
    """
    for stamp in Path(dataset.folder).glob("**/openpose/.snakemake_timestamp"):
        date = stamp.stat().st_mtime_ns
        stamp.unlink()
        # With the date of the deletion, the folder would be newer than the page that links it.
        os.utime(stamp.parent, ns=(date, date))


def list_log_folders(dataset: Dataset) -> list[str]:
    """List the folders in which the jobs of a run leave their logs and records."""
    shared = [f"{dataset.config.results}/logs/{dataset.config.dataset}", f"{DOWNLOADS}/logs"]
    return [*shared, *(f"{item.folder}/logs" for item in dataset.sequences.values())]


def report_failures(dataset: Dataset, since: float) -> str:
    """Collect the error messages of a Snakemake run's failed jobs from their records.

    Snakemake itself only reports that a job has failed, but not why.

    Args:
        dataset: The videos and the compared methods, as the workflow's config defines them.
        since: The time at which the run started, as from `time.time()`. Older jobs are ignored.

    Returns:
        A text with the log's path and the error message for each failed job, or "" if no job has
        failed. If only some of the videos have failed, a last line says how to leave them out of
        the next run.
    """
    jobs = read_records(map(Path, list_log_folders(dataset)))
    jobs = [job for job in jobs if job.last_seen >= since and job.explain_failure()]
    lines = sorted(f"{_show(Path(job.facts['log']))}: {job.explain_failure()}" for job in jobs)
    names = {job.facts["sequence"] for job in jobs}
    failed = [name for name in dataset.sequences if name in names]
    if 0 < len(failed) < len(dataset.sequences):
        option = shlex.quote(f"exclude=[{', '.join([*dataset.config.exclude, *failed])}]")
        lines.append(f"For tables without these sequences, add {option} to --config.")
    return "\n".join(lines)
