"""Download the files of a package."""

from pathlib import Path

from jobs import job
from flowpose.storage.download import fetch_download

with job(snakemake):
    fetch_download(Path(snakemake.output[0]), snakemake.params.source)
