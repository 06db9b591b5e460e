"""The clips of a data set: their output folders, and which are finished.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from flowpose.errors import FlowposeError, check
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder
from flowpose.io.video.file_names import hash_video
from flowpose.io.video.search import list_videos
from flowpose.run.clip_folder import (
    ClipFolder,
    ClipRow,
    read_summary,
    read_user_state,
    read_video_state,
)
from flowpose.run.inputs import Task
from flowpose.settings import ExtractionSettings
from flowpose.settings.extraction import ShardSettings

_log = logging.getLogger(__name__)


class ClipCollection:
    """The videos (clips) of a data set to process, each with its output folder and settings.

    Args:
        videos: The path of each video, by the name of its clip, such as "golf/a".
        out: The output folder. Each clip's results go into the subfolder with the clip's name.
        keys: The settings of the whole run.

    Attributes:
        out: The output folder of the data set.
        keys: The settings of the whole run.
        tasks: The video, the output folder and the settings of each clip, by the clip's name.

    Raises:
        InputError: There is no video, or `fps` is set for a mixture of video files and folders of
            images.
    """

    def __init__(self, videos: Mapping[str, str], out: Path, keys: ExtractionSettings) -> None:
        check(videos, "videos", "no video was given", "pass at least one")
        self.out, self.keys, own = out, keys, keys.for_clips()
        self.tasks = {
            name: Task(name, Path(file), out / name, own) for name, file in videos.items()
        }
        if keys.fps:
            _check_one_kind([task.video for task in self.tasks.values()])

    @classmethod
    def from_section(cls, keys: ShardSettings) -> "ClipCollection":
        """List the videos to process, from the section `extract` of the Snakemake config.

        Args:
            keys: The validated settings in that section, including the input and output folders.

        Returns:
            The collection of all videos in the input folder and its subfolders.

        Raises:
            InputError: The input folder is missing or has no videos.
        """
        check(Path(keys.videos).exists(), f"extract.videos: {keys.videos}", "no such folder")
        return cls(list_videos(keys.videos, fps=keys.fps), Path(keys.out), keys)

    def select_shard(self, shard: int, n_shards: int) -> list[str]:
        """List the clips of one shard, the share of the data set for one cluster job.

        A shard takes every n-th clip instead of a consecutive block, so that all shards take about
        equally long.

        Args:
            shard: The number of the shard, counted from 0.
            n_shards: The number of shards into which the data set is divided.

        Returns:
            The names of the shard's clips.
        """
        return list(self.tasks)[shard::n_shards]

    def read_finished(self, names: Iterable[str], *, may_hash: bool = False) -> dict[str, ClipRow]:
        """Find the videos of a data set that are already processed, and read their summaries.

        A video counts as finished if all requested results exist and are up to date. They are out
        of date if the video, its settings or an input file of the user has changed. Updating
        flowpose does not make them out of date. No video is decoded.

        Args:
            names: The names of the videos to check.
            may_hash: Whether to hash a video whose dates or permissions have changed, to see if its
                content is still the same. Without this, such a video counts as unfinished.

        Returns:
            For each finished video, by name, its row for the summary table videos.csv.
        """
        rows, read_once = {}, cache(read_user_state)
        for task in map(self.tasks.__getitem__, names):
            if not (summary := read_summary(task.folder)):
                continue
            # A damaged folder counts as unfinished here. Its worker will report the error.
            with suppress(OSError, FlowposeError):
                is_same = summary.video == read_video_state(task.video) or (
                    may_hash and summary.digests["video"] == hash_video(task.video)
                )
                if is_same and all(read_once(file) == old for file, old in summary.states.items()):
                    results = ClipFolder(task, summary.digests)
                    if results.is_finished():
                        rows[task.name] = summary.row | results.describe_results()
        return rows

    def check_folder(self) -> None:
        """Check before the first clip that videos.csv can be written at the end of the run.

        Raises:
            InputError: The file is the user's, or is open in another program.
        """
        with exclusive(self.out / HIDDEN / "lock", quiet=True) as is_locked:
            if not is_locked:
                warn_of_missing_locks(self.out)
            lists = ResultFolder(self.out)
            lists.check_free("videos.csv")
            lists.check_closed(lists.entries)


def _check_one_kind(videos: list[Path]) -> None:
    """Raise an InputError if a data set mixes video files with folders of images.

    This check applies when the user has set the frame rate `fps`. Folders of images need that
    setting, but it would also override the frame rate of every video file.
    """
    examples = {video.is_dir(): video for video in videos}
    if len(examples) > 1:
        images, file = examples[True], examples[False]
        problem = f"the images in {images} need a frame rate, but it would also retime {file}"
        check(False, "fps", problem, "process the images and the video files in separate runs")


def warn_of_missing_locks(folder: Path) -> None:
    """Warn that a folder's file system has no locks, so that two runs at once would be unsafe."""
    _log.warning("%s: this disk has no file locks, so start only one run at a time", folder)
