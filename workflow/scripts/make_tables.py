"""Write the tables of a data set."""

from jobs import job
from flowpose.metrics.dataset_tables import make_tables
from flowpose.metrics.sequence import group_metric_files

with job(snakemake):
    inputs, params, output = snakemake.input, snakemake.params, snakemake.output
    make_tables(
        params.dataset,
        group_metric_files(params.sequences, inputs.poses, inputs.flows),
        table=(output.csv, output.md),
        summary=(output.summary_csv, output.summary_md, output.summary_tex),
        by_action=output.by_action,
        left_out=params.left_out,
        recordings=params.recordings,
    )
