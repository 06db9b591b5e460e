"""Rule table: mean scores of a data set, by sequence and cycle, and for Human3.6M by action."""

from pathlib import Path

from jobs import job
from flowpose.datasets.h36m_names import ACTIVITIES, get_activity
from flowpose.metrics.sequence import group_metric_files
from flowpose.metrics.sequence_table import collect, write
from flowpose.metrics.summary_tables import collect_by_action, write_by_action

with job(snakemake):
    params, output = snakemake.params, snakemake.output
    scores = group_metric_files(params.sequences, snakemake.input.poses, snakemake.input.flows)
    table = collect(params.dataset, scores, left_out=params.left_out, recordings=params.recordings)
    write(table, output.csv, output.md)
    # An earlier run that failed may have left partial tables.
    for partial in Path(output.csv).parent.glob("partial_table.*"):
        partial.unlink()
    if output.by_action:
        activities = {name: get_activity(action) for name, (_, action) in params.recordings.items()}
        by_action = collect_by_action(scores, activities, ACTIVITIES)
        write_by_action(by_action, params.dataset, output.by_action)
