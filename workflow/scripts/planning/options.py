"""The options of Snakemake's command line and profile.

`workflow` is the object of that name in a Snakefile.
"""

import sys
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from flowpose.errors import check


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
    """Read `--cores`, `--jobs` and `--resources`."""
    settings = workflow.resource_settings
    gpus = settings.resources.get("gpu")
    cores, jobs = settings.cores or 1, None if settings.nodes == sys.maxsize else settings.nodes
    # A dry run has an executor of its own. There, only a cluster's profile sets both limits.
    if not workflow.local_exec or (workflow.dryrun and jobs and cores > 1):
        return Capacity(cores, cluster_jobs=jobs)
    return Capacity(cores if cores > 1 else jobs or 1, getattr(gpus, "value", gpus) or 1)


def deploys_software(workflow: Any) -> bool:
    """Tell whether jobs run in conda environments, so that Snakemake's own may lack packages."""
    return bool(workflow.deployment_settings.deployment_method)


def ignore_checksums(workflow: Any) -> None:
    """Make Snakemake compare only dates, as --max-checksum-file-size 0 does.

    It would ignore a newer input with the checksum that it remembers. But it also remembers those
    of a job that has failed: see findings/snakemake-failed-job.sh. No profile could say this for a
    module.
    """
    workflow.dag.max_checksum_file_size = 0


def mend_list_changes() -> None:
    """Make `--list-changes params` omit the files whose parameters are the same.

    Snakemake lists them all: see findings/snakemake-list-changes.sh.
    """
    with suppress(ImportError):
        from snakemake.persistence import ParamsChange

        ParamsChange.__iter__ = lambda change: iter(change.files if change else ())


def check_no_storage(workflow: Any) -> None:
    """Raise an InputError if the files are in a remote storage, where flowpose cannot see them."""
    provider = workflow.storage_settings.default_storage_provider
    remedy = "use a file system that all nodes share"
    check(provider is None, "--default-storage-provider", "not supported", remedy)
