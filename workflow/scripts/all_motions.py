"""Join the motion of the config's sequences in a table, and that of all runs in another one."""

from pathlib import Path

from jobs import job
from flowpose.motion.report import write_motion_overview
from flowpose.storage.tables import mark_incomplete

with job(snakemake):
    params, output = snakemake.params, snakemake.output
    for tables, paths in (
        (output.own, [*snakemake.input]),
        (output.with_earlier, [*snakemake.input, *params.earlier]),
    ):
        files = {Path(path).parent.name: path for path in sorted(paths)}
        write_motion_overview(*tables, files, params.dataset)
        mark_incomplete(tables, params.missing)
