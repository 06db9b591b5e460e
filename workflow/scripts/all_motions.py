"""Join the motion of all videos that have been run in one table."""

from pathlib import Path

from jobs import job
from flowpose.motion.report import write_motion_overview
from flowpose.storage.tables import mark_incomplete

with job(snakemake):
    params, output = snakemake.params, snakemake.output
    files = {Path(path).parent.name: path for path in sorted(snakemake.input)}
    write_motion_overview(output.csv, output.md, files, params.dataset)
    mark_incomplete(output, params.missing)
