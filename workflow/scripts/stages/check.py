"""Snakemake script: print any problems with a study's inputs, and what the study will cost.

An earlier job has checked the input files of each video. This script prints that job's report, and
fails if the report lists missing or invalid files.
"""

from pathlib import Path

from running.job import job

from flowpose.evaluation.tables.check_table import show_check
from planning.budget import describe_budget

with job(snakemake):
    for table in map(Path, snakemake.input.tables):
        show_check(table, table.with_suffix(".md"))
    budget = describe_budget(snakemake.params.plan, snakemake.params.cores, opens_all=True)
    print(f"\nThe whole study, including any jobs that are done:\n\n{budget}\n", flush=True)
