"""The tables of a run that has failed, from the sequences that have finished.

Snakemake runs no job whose inputs are missing. So its own process writes these tables. The
Snakefile then marks them as incomplete, or the next run would take them for finished.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError
from planning.dataset import Dataset

# The rules whose tables have all sequences, and then those that read the first one's table.
_OF_SEQUENCES = ("make_tables", "ablation", "join_motions", "all_motions")
_OF_TABLE = ("current_table", "all_runs")


def write_partial_tables(
    dataset: Dataset, jobs: Collection[Any], errors: Mapping[Any, str]
) -> list[Any]:
    """Write the tables that the run was asked for, if any sequence has finished.

    Args:
        dataset: The data set of the run.
        jobs: Snakemake's jobs that are not finished; some may not have begun.
        errors: The error of each job that has failed.

    Returns:
        The jobs whose outputs were written.
    """
    # If these files exist, they are of earlier settings.
    outdated = {str(path) for job in jobs for path in job.output}
    reasons = {
        job.wildcards.get("sequence", "").rpartition("/")[2]: error for job, error in errors.items()
    }
    reasons = dataset.pass_on_failures(reasons)
    waiting = {job.rule.name: job for job in jobs if job not in errors}
    written = {}
    # With --sdm conda, Snakemake's own environment may lack the packages that write a table. And
    # an error here, such as a full disk, must not hide those of the jobs.
    with suppress(ModuleNotFoundError, FlowposeError):
        for rule in _OF_SEQUENCES:
            if rule in waiting and _write_from_sequences(dataset, waiting[rule], outdated, reasons):
                written[rule] = waiting[rule]
        for rule in _OF_TABLE:
            if rule in waiting and "make_tables" in written:
                _write_from_table(waiting[rule])
                written[rule] = waiting[rule]
    return list(written.values())


def list_old_tables(jobs: Collection[Any], written: Collection[Any]) -> list[str]:
    """List the tables that the run was asked for, and that are still those of an earlier run.

    Args:
        jobs: Snakemake's jobs that are not finished.
        written: The result of `write_partial_tables`.

    Returns:
        Their Markdown files.
    """
    rules = (*_OF_SEQUENCES, *_OF_TABLE)
    old = (job for job in jobs if job.rule.name in rules and job not in written)
    paths = (str(path) for job in old for path in job.output)
    return sorted(path for path in paths if path.endswith(".md") and Path(path).exists())


def _write_from_sequences(
    dataset: Dataset, job: Any, outdated: set[str], reasons: Mapping[str, str]
) -> bool:
    """Write the tables of a job without its unfinished sequences. Return whether there are any."""
    # These take half a second to load, and every job reads the Snakefile.
    from flowpose.metrics.dataset_tables import TableContents, make_ablation_tables, make_tables
    from flowpose.motion.report import write_motion_overview
    from flowpose.storage.tables import mark_incomplete

    def get_name(path: str) -> str:
        folder = Path(path).parent
        return (folder.parent if dataset.cache and path.endswith(".h5") else folder).name

    unfinished = {get_name(path) for path in job.input if path in outdated}
    names = [name for name in dataset.reported if name not in unfinished]
    # A file in a remote storage is not here.
    if not names or any(path.is_storage for path in job.output):
        return False

    def select(paths: Iterable[str]) -> list[str]:
        return [str(path) for path in paths if get_name(path) not in unfinished]

    missing = dataset.missing | {
        name: reasons.get(name, "not finished") for name in dataset.reported if name in unfinished
    }
    contents = TableContents(**dataset.describe_tables() | {"sequences": names, "missing": missing})
    inputs, paths = job.input, list(map(str, job.output))
    if job.rule.name == "make_tables":
        make_tables(contents, select(inputs.poses), select(inputs.flows), paths)
    elif job.rule.name == "ablation":
        poses, flows = select(inputs.poses), select(inputs.flows)
        make_ablation_tables(contents, job.params.rows, poses, flows, paths)
    else:
        files = {Path(path).parent.name: path for path in sorted(select(inputs))}
        write_motion_overview(paths[0], paths[1], files, contents.dataset)
        mark_incomplete(paths, missing)
    return True


def _write_from_table(job: Any) -> None:
    """Write the tables of a job that reads the table of the data set."""
    from flowpose.metrics.dataset_tables import copy_tables, join_runs

    write = copy_tables if job.rule.name == "current_table" else join_runs
    write(list(map(str, job.input)), list(map(str, job.output)))
