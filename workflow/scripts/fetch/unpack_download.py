"""Unpack a single file or folder from a download that has already been fetched."""

from pathlib import Path

from flowpose.io.storage.manifest import unpack_download
from jobs import job

with job(snakemake):
    unpack_download(Path(snakemake.input[0]), snakemake.wildcards.member, Path(snakemake.output[0]))
