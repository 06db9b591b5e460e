"""All that flowpose needs of Snakemake beyond its public interface.

`make test-slow` runs this with the oldest version that the Snakefile allows.
"""

import threading
from typing import Any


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


def cancel_timers() -> None:
    """Cancel the timer of Snakemake's scheduler. Python would wait for it, for up to a second."""
    for thread in threading.enumerate():
        if isinstance(thread, threading.Timer) and not thread.daemon:
            thread.cancel()
