"""Snakemake script: copy the result tables of the configured data set to the top results folder.

Each copy is written atomically, so that another program never reads a half-written table.
"""

from pathlib import Path

from running.job import job

from flowpose.io.storage.atomic import write_text

with job(snakemake):
    for source, copy in zip(snakemake.input.tables, snakemake.output, strict=True):
        write_text(copy, Path(source).read_text(encoding="utf-8"))
