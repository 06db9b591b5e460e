"""Snakemake job that estimates the poses and the optical flow for one shard of a data set.

The videos are divided into n subsets (shards), so that n jobs can process them in parallel. The
results go into the folder that the config sets in `extract.out`. The only output that Snakemake
tracks is a JSON file with the error message of each video that failed.
"""

import json
import os

from running.job import get_device, logged

from flowpose.command.clip_collection import ClipCollection
from flowpose.command.videos import extract_clips
from flowpose.errors import FlowposeError
from flowpose.io.storage.atomic import write_text
from flowpose.settings.extraction import ShardSettings

# The worker processes import this script, too, and must not run it again.
if __name__ == "__main__":
    with logged(snakemake):
        os.environ["FLOWPOSE_COMMAND"] = "extract"
        section = snakemake.config["extract"]
        can_use_gpu = ShardSettings.parse(section).has_other_network
        device = get_device(snakemake, section.get("device")) if can_use_gpu else "cpu"
        keys = ShardSettings.parse(section | {"device": device})
        data = ClipCollection.from_section(keys)
        data.check_folder()
        names = data.select_shard(int(snakemake.wildcards.shard), keys.shards)
        outcomes = extract_clips(data, names, snakemake.threads)
        # A worker that died probably ran out of memory. On a cluster, fail once, so that the job is
        # retried with more memory. After that, the error goes into videos.csv like any other.
        deaths = [outcome.error for outcome in outcomes.values() if outcome.has_died]
        if deaths and snakemake.resources.can_get_more_memory:
            raise FlowposeError(deaths[0])
        errors = {name: outcome.error for name, outcome in outcomes.items() if outcome.error}
        write_text(snakemake.output[0], json.dumps(errors))
