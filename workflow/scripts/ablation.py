"""Tabulate the metrics of all variants of an ablation, and their differences."""

from jobs import job
from flowpose.metrics.summary_tables import (
    build_ablation_table,
    list_variants,
    write_ablation_table,
)

with job(snakemake):
    inputs, params, output = snakemake.input, snakemake.params, snakemake.output
    table = build_ablation_table(
        list_variants(params.rows, params.sequences, inputs.poses, inputs.flows)
    )
    write_ablation_table(table, params.dataset, (output.csv, output.md, output.tex))
