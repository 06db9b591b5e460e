"""Copy the table of this config to the top of the results, so that no reader sees half of it."""

from pathlib import Path

from flowpose.io.storage.atomic import write_text
from jobs import job

with job(snakemake):
    for source, copy in zip(snakemake.input.tables, snakemake.output, strict=True):
        write_text(copy, Path(source).read_text(encoding="utf-8"))
