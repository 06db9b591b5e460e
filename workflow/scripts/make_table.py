"""Rule table: mean metrics of a data set, by sequence and cycle, and for Human3.6M by action."""

from pathlib import Path

from jobs import job
from flowpose.datasets.h36m_names import ACTIVITIES, get_activity
from flowpose.metrics.sequence import group_metric_files
from flowpose.metrics.sequence_table import build_table, write_table
from flowpose.metrics.summary_tables import build_action_table, write_action_table

with job(snakemake):
    params, output = snakemake.params, snakemake.output
    metric_files = group_metric_files(
        params.sequences, snakemake.input.poses, snakemake.input.flows
    )
    table = build_table(
        params.dataset, metric_files, left_out=params.left_out, recordings=params.recordings
    )
    write_table(table, output.csv, output.md)
    # An earlier run that failed may have left partial tables.
    for partial in Path(output.csv).parent.glob("partial_table.*"):
        partial.unlink()
    if output.by_action:
        activities = {name: get_activity(action) for name, (_, action) in params.recordings.items()}
        by_action = build_action_table(metric_files, activities, ACTIVITIES)
        write_action_table(by_action, params.dataset, output.by_action)
