"""Snakemake script: write videos.csv after all shards of a data set have been processed.

If any video has failed, the table is still written, and the job then fails.
"""

import json
import logging
import os
from pathlib import Path

from running.job import logged

from flowpose.command.clip_collection import ClipCollection
from flowpose.command.table import gather
from flowpose.errors import check, format_count
from flowpose.io.storage.result_folder import status
from flowpose.settings.extraction import ShardSettings

with logged(snakemake):
    os.environ["FLOWPOSE_COMMAND"] = "extract"
    status.addHandler(logging.StreamHandler())
    keys, errors = ShardSettings.parse(snakemake.config["extract"]), {}
    for file in snakemake.input:
        errors |= json.loads(Path(file).read_bytes())
    table = gather(ClipCollection.from_section(keys), errors)
    if failed := list(filter(None, table["error"])):
        total = format_count(len(table), "video")
        problem = f"{len(failed)} of {total} failed; the first error is: {failed[0]}"
        check(False, Path(keys.out, "videos.csv"), problem, "this table lists all errors")
