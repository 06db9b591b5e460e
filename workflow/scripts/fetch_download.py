"""Rule fetch_download: download the files of a package."""

import shutil
from pathlib import Path

from jobs import job, warn
from flowpose.io.atomic import sha256
from flowpose.io.download import fetch
from flowpose.io.manifest import write_manifest
from flowpose.io.provenance import read_records

with job(snakemake):
    manifest, download = Path(snakemake.output[0]), dict(snakemake.params.download)
    earlier = [of for of in read_records(manifest.parents[2]) if str(manifest) in of.outputs]
    before = earlier[0].parameters["download"] if earlier else download
    record = Path(snakemake.log[0]).with_suffix(".json")
    for file in manifest.parent.iterdir() if before != download else ():
        # Files that were put here later are of the new address, if that cannot be downloaded.
        if file.stat().st_ctime < record.stat().st_mtime:
            shutil.rmtree(file) if file.is_dir() else file.unlink()
    write_manifest(manifest, fetch(manifest.parent, **download))
    if earlier and before == download and earlier[0].outputs[str(manifest)] != sha256(manifest):
        warn(snakemake, "its files are not those of the first download: they have changed since")
