"""Write the files that describe all videos of a data set."""

import logging
from pathlib import Path

from flowpose.errors import check
from flowpose.io.storage.result_folder import status
from flowpose.io.video.file_names import list_videos
from flowpose.run.videos import gather, read_rows
from flowpose.settings.extraction import ShardSettings
from jobs import logged

with logged(snakemake):
    status.addHandler(logging.StreamHandler())
    keys = ShardSettings.parse(snakemake.config["extract"])
    videos, out = list_videos(keys.videos), Path(keys.out)
    errors = gather(videos, out, keys, read_rows(videos, out, keys, snakemake.input))["error"]
    check(not all(errors), out / "videos.csv", "all videos have failed", errors[0])
