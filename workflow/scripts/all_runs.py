"""Copy the table of this config, and join it with those of the other data sets in the results."""

from jobs import job
from flowpose.metrics.dataset_tables import copy_tables, join_runs

with job(snakemake):
    tables, others = snakemake.input.tables, snakemake.input.others
    copy_tables(tables, snakemake.output.copies)
    join_runs(tables[0], others, snakemake.output.joined)
