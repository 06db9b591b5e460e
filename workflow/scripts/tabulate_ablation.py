"""Rule ablation_table: the metrics of all variants of an ablation, and their differences."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles
from flowpose.metrics.summary_tables import Variant, build_ablation_table, write_ablation_table

with job(snakemake):
    params, inputs, output = snakemake.params, snakemake.input, snakemake.output
    # All sequences of a row, then those of the next one. The first two rows have the same poses.
    poses = [*inputs.poses[: len(params.sequences)], *inputs.poses]
    files = iter(
        [MetricFiles(pose, (flow,)) for pose, flow in zip(poses, inputs.flows, strict=True)]
    )
    variants = [
        Variant(**row, files={sequence: next(files) for sequence in params.sequences})
        for row in params.rows
    ]
    table = build_ablation_table(variants)
    write_ablation_table(table, params.dataset, (output.csv, output.md, output.tex))
