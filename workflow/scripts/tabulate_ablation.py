"""Rule ablation_table: the scores of all variants of an ablation, and their differences."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles
from flowpose.metrics.summary_tables import Variant, collect_ablation, write_ablation

with job(snakemake):
    params, inputs, output = snakemake.params, snakemake.input, snakemake.output
    # All sequences of a row, then those of the next one. The first two rows have the same poses.
    poses = [*inputs.poses[: len(params.sequences)], *inputs.poses]
    files = iter([MetricFiles(*pair) for pair in zip(poses, zip(inputs.flows), strict=True)])
    variants = [
        Variant(**row, files={sequence: next(files) for sequence in params.sequences})
        for row in params.rows
    ]
    table = collect_ablation(variants)
    write_ablation(table, params.dataset, (output.csv, output.md, output.tex))
