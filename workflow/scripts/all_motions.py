"""Join the motion of the config's sequences in a table, and that of all runs in another one."""

from pathlib import Path

from jobs import job
from flowpose.motion.report import write_motion_overview
from flowpose.storage.tables import mark_incomplete

with job(snakemake):
    tables, options, output = snakemake.input.tables, snakemake.params.options, snakemake.output
    for files, paths in (
        (output.own, tables),
        (output.with_earlier, [*tables, *options["earlier"]]),
    ):
        by_name = {Path(path).parent.name: path for path in sorted(paths)}
        write_motion_overview(*files, by_name, options["dataset"])
        mark_incomplete(files, options["missing"])
