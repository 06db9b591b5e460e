"""Rule unpack_download: unpack a file or folder of a download."""

from pathlib import Path

from jobs import job
from flowpose.io.manifest import FOLDER_MANIFEST, extract_member, write_manifest

with job(snakemake):
    output, member = Path(snakemake.output[0]), Path(snakemake.wildcards.member)
    target = output.parents[len(member.parts) - 1]
    is_folder = member.name == FOLDER_MANIFEST
    files = extract_member(
        Path(snakemake.input[0]), str(member.parent if is_folder else member), target
    )
    if is_folder:
        # Files of an earlier archive, which this one lacks.
        fetched, new = Path(snakemake.input[0]), set(files)
        for old in output.parent.rglob("*"):
            is_outdated = old.is_file() and old.stat().st_mtime < fetched.stat().st_mtime
            if is_outdated and old not in new and not old.is_relative_to(fetched.parent):
                old.unlink()
        write_manifest(output, files)
