"""Snakemake script that downloads one resource named in the config, such as network weights.

It also writes a checksum file that lists the downloaded files.
"""

from pathlib import Path

from running.job import job

from flowpose.io.storage.download import fetch_download

with job(snakemake):
    fetch_download(Path(snakemake.output[0]), snakemake.params.source)
