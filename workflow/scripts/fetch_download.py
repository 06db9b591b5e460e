"""Download the files of a package."""

from pathlib import Path

from jobs import job
from flowpose.storage.download import fetch_download
from flowpose.storage.provenance import read_last_record

with job(snakemake):
    manifest = Path(snakemake.output[0])
    fetch_download(manifest, snakemake.params.source, read_last_record(manifest))
