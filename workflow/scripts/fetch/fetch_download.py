"""Fetch one download of the config, such as weights or estimates, and write its manifest."""

from pathlib import Path

from flowpose.io.storage.download import fetch_download
from jobs import job

with job(snakemake):
    fetch_download(Path(snakemake.output[0]), snakemake.params.source)
