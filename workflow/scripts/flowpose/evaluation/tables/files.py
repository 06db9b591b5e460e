"""Write all tables of a study into a folder, for the workflow and for `Study.save`."""

from pathlib import Path

import pandas as pd

from flowpose.evaluation.tables.action_table import write_action_table
from flowpose.evaluation.tables.csv_tables import build_sequences, build_summary, build_table
from flowpose.evaluation.tables.latex import format_main_latex
from flowpose.evaluation.tables.study import StudyDescription
from flowpose.evaluation.tables.text_tables import format_all_tables, format_main_table
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import write_csv


def write_tables(
    study: StudyDescription, means: pd.DataFrame, folder: Path, *, by_action: bool
) -> None:
    """Write the tables of an experiment as CSV, Markdown and LaTeX.

    Args:
        study: The description of the experiment, after `with_doubts`.
        means: The mean of each metric for each method and sequence, from `read_means`.
        folder: The folder for the files.
        by_action: Whether to add the tables by Human3.6M's actions.
    """
    summary = build_summary(study, means)
    write_csv(build_table(study, summary), folder / "table.csv")
    write_csv(build_sequences(study, means), folder / "sequences.csv")
    write_text(folder / "table.md", format_all_tables(study, means, summary))
    write_text(folder / "main_table.md", format_main_table(study, means, summary))
    write_text(folder / "table.tex", format_main_latex(study, means, summary))
    if by_action:
        write_action_table(study, means, folder / "by_action.csv", folder / "by_action.md")
