"""All that flowpose needs of Snakemake beyond its public interface.

`make test-slow` runs this with the oldest version that the Snakefile allows.
"""

import logging
import sys
import threading
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from typing import Any

from snakemake.logging import logger
from snakemake_interface_logger_plugins.common import LogEvent


@dataclass(frozen=True)
class Capacity:
    """How much a run may compute at the same time.

    Attributes:
        cores: The cores of this machine, or of one job on a cluster.
        gpus: The GPUs of this machine.
        cluster_jobs: The jobs on a cluster. None if all jobs run on this machine.
    """

    cores: int
    gpus: int = 1
    cluster_jobs: int | None = None


def get_capacity(workflow: Any) -> Capacity:
    """Read the limits of the command line and the profile.

    Args:
        workflow: The object of this name in a Snakefile.
    """
    settings = workflow.resource_settings
    gpus = settings.resources.get("gpu")
    cores, jobs = settings.cores or 1, None if settings.nodes == sys.maxsize else settings.nodes
    # A dry run has an executor of its own. There, only a cluster's profile sets both limits.
    if not workflow.local_exec or (workflow.dryrun and jobs and cores > 1):
        return Capacity(cores, cluster_jobs=jobs)
    return Capacity(cores if cores > 1 else jobs or 1, getattr(gpus, "value", gpus) or 1)


def deploys_software(workflow: Any) -> bool:
    """Tell whether jobs run in conda environments, so that Snakemake's own may lack packages.

    Args:
        workflow: The object of this name in a Snakefile.
    """
    return bool(workflow.deployment_settings.deployment_method)


def has_default_storage(workflow: Any) -> bool:
    """Tell whether a storage provider has the files, so that they need not be in this folder.

    Args:
        workflow: The object of this name in a Snakefile.
    """
    return workflow.storage_settings.default_storage_provider is not None


def list_jobs(workflow: Any, *, only_unfinished: bool = False) -> list[Any]:
    """List the jobs of the run. Only they tell which files are current: others may be outdated.

    Args:
        workflow: The object of this name in a Snakefile.
        only_unfinished: Whether to list only those that have failed, or have not begun.
    """
    return list(workflow.dag.needrun_jobs() if only_unfinished else workflow.dag.jobs)


def list_planned_jobs(workflow: Any) -> list[Any]:
    """List the jobs that have to run, whether they have finished by now or not.

    Args:
        workflow: The object of this name in a Snakefile.
    """
    return [] if workflow.touch else list(workflow.dag.needrun_jobs(exclude_finished=False))


def on_dry_run(workflow: Any, handle: Callable[[], None]) -> None:
    """Call a function whenever a dry run shows its number of jobs: before their list, and after.

    A dry run does not call `onstart`.

    Args:
        workflow: The object of this name in a Snakefile.
        handle: The function.
    """
    _listen(LogEvent.RUN_INFO, lambda _: handle() if workflow.dryrun else None)


def on_finished_job(handle: Callable[[int], None]) -> None:
    """Call a function after each job.

    Args:
        handle: Takes the `jobid` of the job.
    """
    _listen(LogEvent.JOB_FINISHED, lambda record: handle(vars(record)["job_id"]))


def stop_if_failing(workflow: Any, rules: Collection[str]) -> None:
    """Start no further job, in spite of `--keep-going`, once a job of some rules has failed.

    Args:
        workflow: The object of this name in a Snakefile.
        rules: Their names.
    """

    def stop(record: logging.LogRecord) -> None:
        for job in workflow.dag.needrun_jobs():
            has_failed = job.rule.name in rules and job.jobid == vars(record).get("jobid")
            # A cluster's profile tries a job again, with more memory.
            if has_failed and job.attempt > job.restart_times:
                workflow.scheduler.keepgoing = False

    _listen(LogEvent.JOB_ERROR, stop)


def _listen(event: LogEvent, handle: Callable[[logging.LogRecord], None]) -> None:
    """Call a function on the messages of an event. As a filter, it also works with `--quiet`."""

    def pass_on(record: logging.LogRecord) -> bool:
        if getattr(record, "event", None) == event:
            handle(record)
        return True

    logger.addFilter(pass_on)


def limit_resource(workflow: Any, name: str, total: int) -> None:
    """Set the total of a resource for all jobs together, as `--resources` does.

    Args:
        workflow: The object of this name in a Snakefile.
        name: The name of the resource.
        total: The amount that the running jobs share.
    """
    workflow.register_resource(name, total)


def mark_unfinished(workflow: Any, jobs: Iterable[Any]) -> None:
    """Mark the outputs of jobs as incomplete, so that the next run makes them again.

    Args:
        workflow: The object of this name in a Snakefile.
        jobs: Some of its jobs.
    """
    for job in jobs:
        workflow.persistence.started(job)


def cancel_timers() -> None:
    """Cancel the timer of Snakemake's scheduler. Python would wait for it, for up to a second."""
    for thread in threading.enumerate():
        if isinstance(thread, threading.Timer) and not thread.daemon:
            thread.cancel()
