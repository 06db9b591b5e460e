"""The clips of a data set: their output folders, and which are finished.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from flowpose.command.clip_folder import TABLE, ClipFolder, ClipRow, read_summary, read_video_path
from flowpose.command.stamps import Task
from flowpose.errors import FlowposeError, check
from flowpose.frames.video.search import list_videos
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder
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

    def read_finished(self, names: Iterable[str]) -> dict[str, ClipRow]:
        """Find the clips that need no more work. An update of flowpose alone causes no work.

        A clip whose video has been moved counts as unfinished here, because the video must be
        hashed again. The workers do that in parallel.

        Args:
            names: The names of the clips to check.

        Returns:
            The row of each finished clip for videos.csv, by the clip's name. "kept" lists the
            results that only an earlier run has asked for, and "old flows" the exported flows of
            another version of flowpose than the clip's "version".
        """
        rows = {}
        for task in map(self.tasks.__getitem__, names):
            summary = read_summary(task.folder)
            if not summary or read_video_path(task.folder) != task.video.resolve():
                continue
            # A damaged folder counts as unfinished here. Its worker will report the error.
            with suppress(OSError, FlowposeError):
                results = ClipFolder(task, summary.files, summary.version)
                if results.is_finished():
                    rows[task.name] = summary.row | {
                        "disk_mb": results.measure_mb(),
                        "version": summary.version,
                        "kept": " ".join(results.list_retained()),
                        "old flows": " ".join(results.list_old_flows()),
                    }
        return rows

    def check_folder(self) -> None:
        """Check before the first clip that videos.csv can be written at the end of the run.

        Raises:
            InputError: The file is the user's, or is open in another program.
        """
        with exclusive(self.out / HIDDEN / "lock", quiet=True) as is_locked:
            if not is_locked:
                warn_of_missing_locks(self.out)
            results = ResultFolder(self.out)
            results.check_free(TABLE)
            results.check_closed(results.entries.keys() & {TABLE})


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
