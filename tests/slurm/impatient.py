"""Runs Snakemake so that it asks SLURM for the status of jobs twice a second.

By default, the executor plugin waits 10 s longer after each check in which no job has ended. It
also uses `sacct`, which does not work here, if SLURM does not report MinJobAge within 10 s.
"""

import asyncio
import sys

import snakemake_executor_plugin_slurm
from snakemake.cli import main
from snakemake_interface_executor_plugins.executors.remote import RemoteExecutor


async def _sleep(_: RemoteExecutor) -> None:
    await asyncio.sleep(0.5)


RemoteExecutor.sleep = _sleep
# As in up.sh, s.
snakemake_executor_plugin_slurm.get_min_job_age = lambda: 86400
main(sys.argv[1:])
