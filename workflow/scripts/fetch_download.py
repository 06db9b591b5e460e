"""Download the files of a package."""

from pathlib import Path

from jobs import job
from flowpose.storage.download import fetch_download

with job(snakemake):
    record = Path(snakemake.log[0]).with_suffix(".json")
    fetch_download(Path(snakemake.output[0]), snakemake.params.download, record)
