"""All tables of a data set: by sequence, by cycle, and for Human3.6M by action."""

from collections.abc import Mapping, Sequence

from flowpose.arrays import File
from flowpose.datasets.h36m_names import ACTIVITIES, get_activity
from flowpose.metrics.sequence import MetricFiles
from flowpose.metrics.sequence_table import build_table, write_table
from flowpose.metrics.summary_tables import (
    build_ablation_table,
    build_action_table,
    list_cycles,
    write_ablation_table,
    write_action_table,
)


def make_tables(
    dataset: str,
    files: Mapping[str, MetricFiles],
    *,
    table: Sequence[File],
    summary: Sequence[File],
    by_action: Sequence[File],
    left_out: Mapping[str, str],
    recordings: Mapping[str, tuple[str, str]],
) -> None:
    """Write the tables of a data set.

    Args:
        dataset: Its name.
        files: The scores of each sequence, by its name.
        table: The CSV and the Markdown file for the means of each sequence and cycle.
        summary: The CSV, Markdown and LaTeX file for the means of each cycle, with intervals.
        by_action: The same for the means of each action of Human3.6M; or no files.
        left_out: For each sequence without scores, the reason.
        recordings: The subject and the action of the sequences that have them.

    Raises:
        InputError: There are no sequences, or a file is missing or damaged.
    """
    write_table(build_table(dataset, files, left_out=left_out, recordings=recordings), *table)
    write_ablation_table(build_ablation_table(list_cycles(files)), dataset, summary, "Summary")
    if by_action:
        activities = {name: get_activity(action) for name, (_, action) in recordings.items()}
        write_action_table(build_action_table(files, activities, ACTIVITIES), dataset, by_action)
