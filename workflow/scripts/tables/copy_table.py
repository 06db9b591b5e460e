"""Copy the current dataset's tables to the top of the results folder.

Each copy is written atomically, so that another program never reads a half-written table.
"""

from pathlib import Path

from flowpose.io.storage.atomic import write_text
from jobs import job

with job(snakemake):
    for source, copy in zip(snakemake.input.tables, snakemake.output, strict=True):
        write_text(copy, Path(source).read_text(encoding="utf-8"))
