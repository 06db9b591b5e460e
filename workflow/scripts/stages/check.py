"""Snakemake script: print the disk space that a run will need, and any problems with its inputs.

An earlier job has checked the input files of each video. This script prints that job's report, and
fails if the report lists missing or invalid files.
"""

from pathlib import Path

from running.job import job

from flowpose.evaluation.tables.check_table import show_check
from planning.checks import describe_disk

with job(snakemake):
    params = snakemake.params
    folder = snakemake.config["folder"]
    disk = describe_disk(params.sequences, folder, has_scratch=params.needs_scratch)
    print(f"\n{disk}\n", flush=True)
    for table in map(Path, snakemake.input.tables):
        show_check(table, table.with_suffix(".md"))
