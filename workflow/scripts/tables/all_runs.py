"""Join the table of this config with those of the other datasets in the results."""

from flowpose.evaluation.tables.all_runs import join_runs
from jobs import job

with job(snakemake):
    join_runs(snakemake.input.table, snakemake.params.others, *snakemake.output)
