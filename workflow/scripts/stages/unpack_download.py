"""Snakemake script: unpack one file or folder from downloaded data, such as a zip archive."""

from pathlib import Path

from running.job import job

from flowpose.io.storage.manifest import unpack_download

with job(snakemake):
    unpack_download(Path(snakemake.input[0]), snakemake.wildcards.member, Path(snakemake.output[0]))
