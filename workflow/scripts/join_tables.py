"""Rules current_table and all_runs: the tables of one or more data sets in one."""

from jobs import job
from flowpose.metrics.sequence_table import join, write

with job(snakemake):
    write(join(snakemake.input), snakemake.output.csv, snakemake.output.md)
