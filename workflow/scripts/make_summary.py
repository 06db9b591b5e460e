"""Rule summary: mean scores of a data set in every cycle, with intervals, for papers."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles, group_metric_files
from flowpose.metrics.summary_tables import Variant, collect_ablation, write_ablation

with job(snakemake):
    params, inputs, output = snakemake.params, snakemake.input, snakemake.output
    scores = group_metric_files(params.sequences, inputs.poses, inputs.flows)
    cycles = [
        Variant(
            name=f"cycle {k}",
            compared_with="cycle 0" if k else None,
            cycle=k,
            files={name: MetricFiles(of.poses, [of.flows[k]]) for name, of in scores.items()},
        )
        for k in range(len(next(iter(scores.values())).flows))
    ]
    table = collect_ablation(cycles)
    write_ablation(table, params.dataset, (output.csv, output.md, output.tex), title="Summary")
