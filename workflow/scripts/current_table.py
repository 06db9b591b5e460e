"""Copy the table of this config to a path that is the same for all configs."""

from jobs import job
from flowpose.metrics.dataset_tables import copy_tables

with job(snakemake):
    copy_tables(snakemake.input, snakemake.output)
