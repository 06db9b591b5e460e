"""Snakemake script: fail if a new export of a folder would delete a file of the user's."""

from pathlib import Path

from running.job import logged

from running.export_folders import check_replaceable, locate_list

with logged(snakemake):
    check_replaceable(folder := Path(snakemake.params.folder))
    # If the export is killed before it writes its own list, its files would seem edited.
    locate_list(folder).unlink(missing_ok=True)
