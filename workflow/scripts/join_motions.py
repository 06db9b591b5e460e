"""Rule motions: the motion of all sequences of a data set in one table."""

from pathlib import Path

from jobs import job
from flowpose.motion.measures import write_motions

with job(snakemake):
    params, output = snakemake.params, snakemake.output
    paths = [*(files[0] for files in params.earlier.values()), *snakemake.input]
    files = {Path(path).parent.name: path for path in sorted(paths)}
    write_motions(output.csv, output.md, files, params.dataset)
