"""Copy the table of this config to a path that is the same for all configs."""

from jobs import job
from flowpose.metrics.sequence_table import join_tables, write_table

with job(snakemake):
    write_table(join_tables(snakemake.input), snakemake.output.csv, snakemake.output.md)
