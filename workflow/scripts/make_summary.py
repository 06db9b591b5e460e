"""Rule summary: mean metrics of a data set in every cycle, with intervals, for papers."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles, group_metric_files
from flowpose.metrics.summary_tables import Variant, build_ablation_table, write_ablation_table

with job(snakemake):
    params, inputs, output = snakemake.params, snakemake.input, snakemake.output
    metric_files = group_metric_files(params.sequences, inputs.poses, inputs.flows)
    n_cycles = len(next(iter(metric_files.values())).flows)
    cycles = [
        Variant(
            name=f"cycle {k}",
            compared_with="cycle 0" if k else None,
            cycle=k,
            files={
                name: MetricFiles(files.poses, [files.flows[k]])
                for name, files in metric_files.items()
            },
        )
        for k in range(n_cycles)
    ]
    table = build_ablation_table(cycles)
    write_ablation_table(
        table, params.dataset, (output.csv, output.md, output.tex), title="Summary"
    )
