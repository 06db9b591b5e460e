"""Extract every n-th video of a data set, and write their errors."""

import json
import os

from flowpose.errors import FlowposeError
from flowpose.io.storage.atomic import write_text
from flowpose.run.clip_collection import ClipCollection
from flowpose.run.videos import extract_clips
from flowpose.settings.extraction import ShardSettings
from jobs import logged

# The workers import this script, too.
if __name__ == "__main__":
    with logged(snakemake):
        os.environ["FLOWPOSE_COMMAND"] = "extract"
        # A node may show GPUs that are reserved for other jobs.
        device = {} if snakemake.resources.gpu else {"device": "cpu"}
        keys = ShardSettings.parse(snakemake.config["extract"] | device)
        data = ClipCollection.from_section(keys)
        data.check_folder()
        names = data.select_shard(int(snakemake.wildcards.shard), keys.shards)
        outcomes = extract_clips(data, names, snakemake.threads)
        # If a second attempt on a cluster does not help, videos.csv gets the error.
        deaths = [outcome.error for outcome in outcomes.values() if outcome.has_died]
        if deaths and snakemake.resources.can_get_more_memory:
            raise FlowposeError(deaths[0])
        errors = {name: outcome.error for name, outcome in outcomes.items() if outcome.error}
        write_text(snakemake.output[0], json.dumps(errors))
