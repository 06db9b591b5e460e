"""Download the files of a package."""

from pathlib import Path

from jobs import job
from flowpose.storage.download import fetch_download
from flowpose.storage.provenance import locate_record, read_record

manifest = Path(snakemake.output[0])
earlier = read_record(locate_record(manifest))

with job(snakemake):
    fetch_download(manifest, snakemake.params.source, earlier)
