"""Rule fetch_download: download the files of a package."""

import logging
import shutil
from pathlib import Path

from jobs import job
from flowpose.io.atomic import sha256
from flowpose.io.download import fetch
from flowpose.io.manifest import write_manifest
from flowpose.io.provenance import read_records

with job(snakemake):
    manifest, download = Path(snakemake.output[0]), dict(snakemake.params.download)
    earlier = [
        record for record in read_records(manifest.parents[2]) if str(manifest) in record.outputs
    ]
    previous_download = earlier[0].parameters["download"] if earlier else download
    record_file = Path(snakemake.log[0]).with_suffix(".json")
    if previous_download != download:
        # Delete the files of the old address. Newer files stay: the user may have put them here,
        # because the new address cannot be reached.
        for file in manifest.parent.iterdir():
            if file.stat().st_ctime < record_file.stat().st_mtime:
                if file.is_dir():
                    shutil.rmtree(file)
                else:
                    file.unlink()
    write_manifest(manifest, fetch(manifest.parent, **download))
    if (
        earlier
        and previous_download == download
        and earlier[0].outputs[str(manifest)] != sha256(manifest)
    ):
        logging.warning("its files are not those of the first download: they have changed since")
