"""Join the tables of all data sets in the results."""

from jobs import job
from flowpose.metrics.sequence_table import join_tables, write_table

with job(snakemake):
    write_table(join_tables(snakemake.input), snakemake.output.csv, snakemake.output.md)
