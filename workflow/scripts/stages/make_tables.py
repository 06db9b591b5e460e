"""Average the scores of all methods and sequences, and write the dataset's result tables."""

from running.job import job

from flowpose.evaluation.tables.action_table import write_action_table
from flowpose.evaluation.tables.csv_tables import build_sequences, build_summary, build_table
from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.evaluation.tables.text_tables import (
    format_all_tables,
    format_main_latex,
    format_main_table,
)
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import write_csv

with job(snakemake):
    inputs, params, output = snakemake.input, snakemake.params, snakemake.output
    study = StudyDescription.from_dict(params.contents)
    means = read_means(study, list(inputs.scores))
    study = study.with_doubts(means)
    summary = build_summary(study, means)
    write_csv(build_table(study, summary), output.csv)
    write_csv(build_sequences(study, means), output.sequences)
    write_text(output.md, format_all_tables(study, means, summary))
    write_text(output.main, format_main_table(study, means, summary))
    write_text(output.tex, format_main_latex(study, means, summary))
    if output.get("by_action"):
        write_action_table(study, means, *output.by_action)
