"""Join the tables of all data sets in the results."""

from jobs import job
from flowpose.metrics.dataset_tables import join_runs

with job(snakemake):
    join_runs(snakemake.input, snakemake.output)
