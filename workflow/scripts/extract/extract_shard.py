"""Extract every n-th video of a data set, and write their table."""

import os
from pathlib import Path

from flowpose.errors import FlowposeError
from flowpose.io.storage.summary_file import select_shard
from flowpose.io.video.file_names import list_videos
from flowpose.run.videos import extract_shard, tabulate_rows, write_table
from flowpose.settings.extraction import ShardSettings
from jobs import logged

# The workers import this script, too.
if __name__ == "__main__":
    with logged(snakemake):
        os.environ["FLOWPOSE_COMMAND"] = "extract"
        # A node may show GPUs that are reserved for other jobs.
        device = {} if snakemake.resources.gpu else {"device": "cpu"}
        keys = ShardSettings.parse(snakemake.config["extract"] | device)
        videos = select_shard(list_videos(keys.videos), int(snakemake.wildcards.shard), keys.shards)
        rows = extract_shard(videos, Path(keys.out), keys, snakemake.threads)
        # If a second attempt on a cluster does not help, the table gets the error.
        deaths = [row["error"] for row in rows.values() if "has_died" in row]
        if deaths and snakemake.resources.can_get_more_memory:
            raise FlowposeError(deaths[0])
        write_table(snakemake.output[0], tabulate_rows(videos, rows))
