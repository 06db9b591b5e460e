"""Tabulate the metrics of all variants of an ablation, and their differences."""

from jobs import job
from flowpose.metrics.dataset_tables import TableContents, make_ablation_tables

with job(snakemake):
    inputs, params = snakemake.input, snakemake.params
    contents, rows = TableContents(**params.contents), params.rows
    make_ablation_tables(contents, rows, inputs.poses, inputs.flows, list(snakemake.output))
