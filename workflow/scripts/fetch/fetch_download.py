"""Download the files of a package."""

from pathlib import Path

from flowpose.io.storage.download import fetch_download
from jobs import job

with job(snakemake):
    fetch_download(Path(snakemake.output[0]), snakemake.params.source)
