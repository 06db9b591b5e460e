"""Copy the table of this config, and join it with those of the other data sets in the results."""

from jobs import job
from flowpose.metrics.dataset_tables import copy_tables, join_runs

with job(snakemake):
    copy_tables(snakemake.input, snakemake.output.copies)
    join_runs(snakemake.input[0], snakemake.params.others, snakemake.output.joined)
