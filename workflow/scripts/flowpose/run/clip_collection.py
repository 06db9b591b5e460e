"""The clips of a data set. Snakemake plans with this, so it needs no NumPy."""

import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from flowpose._utils.messages import name_some
from flowpose.errors import FlowposeError, check
from flowpose.io.datasets.class_labels import ClassLabels, infer_class_labels, read_class_labels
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
    """Videos by their names, whose results go into the subfolders of `out` with these names.

    Attributes:
        tasks: Each clip's own settings, by its name.
        labels: They are None without the export mmaction.
        flow_lists: The names of the clips in each list of flows, by its file's name. There are no
            such lists if a clip has a space in its name.

    Raises:
        InputError: The labels are not valid, or the folders do not show them clearly. Or `fps` is
            set for a mixture of video files and folders of images.
    """

    def __init__(self, videos: Mapping[str, str], out: Path, keys: ExtractionSettings) -> None:
        check(videos, "videos", "no video was given")
        self.out, self.keys, own = out, keys, keys.for_clips()
        self.tasks = {
            name: Task(name, Path(file), out / name, own) for name, file in videos.items()
        }
        if keys.fps:
            _check_one_kind([task.video for task in self.tasks.values()])

        self.labels: ClassLabels | None = None
        self.flow_lists: dict[str, list[str]] = {}
        if "mmaction" in keys.exports:
            names = list(videos)
            self.labels = (
                read_class_labels(keys.labels, names) if keys.labels else infer_class_labels(names)
            )
            if "denseflow" in keys.exports and not any(map(_has_space, names)):
                self.flow_lists = {"flows.txt": names}
                self.flow_lists |= {f"flows_{n}.txt": own for n, own in self.labels.splits.items()}

    @classmethod
    def from_section(cls, keys: ShardSettings) -> "ClipCollection":
        """Find the clips of the config's section `extract`."""
        check(Path(keys.videos).exists(), f"extract.videos: {keys.videos}", "no such folder")
        return cls(list_videos(keys.videos, fps=keys.fps), Path(keys.out), keys)

    def select_shard(self, shard: int, n_shards: int) -> list[str]:
        """Name every n-th clip, so that the shards, which count from 0, take about equally long."""
        return list(self.tasks)[shard::n_shards]

    def read_finished(self, names: Iterable[str], *, may_hash: bool = False) -> dict[str, ClipRow]:
        """Read the rows of videos.csv for those of some clips that are finished.

        Args:
            names: The names of the clips.
            may_hash: Whether to read a video whose dates or permissions have changed, to see if
                its content is still the same. Otherwise, its clip counts as unfinished.

        Returns:
            The row of each finished clip, by its name. A clip may be of another version.
        """
        rows, read_once = {}, cache(read_user_state)
        for task in map(self.tasks.__getitem__, names):
            if not (summary := read_summary(task.folder)):
                continue
            # A worker will report a damaged folder.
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
        """Raise an InputError now if the lists could not be written at the end."""
        names = ["classes.txt", "skeletons.pkl", *self.flow_lists] if self.labels else []
        with exclusive(self.out / HIDDEN / "lock", quiet=True) as is_locked:
            if not is_locked:
                warn_of_missing_locks(self.out)
            lists = ResultFolder(self.out)
            for name in "videos.csv", *names:
                lists.check_free(name)
            lists.check_closed(lists.entries)

    def warn_of_spaces(self) -> None:
        """Log a warning if the lists of flows are left out because of spaces in clips' names."""
        if self.labels and "denseflow" in self.keys.exports and not self.flow_lists:
            message = (
                "%s is not written, because MMAction2 cannot read a name with a space from that "
                "list: %s. All other files are written (to get the list, replace the spaces with _ "
                "in the names of these videos and of their result folders, and repeat the run)"
            )
            names = list(filter(_has_space, self.tasks))
            _log.warning(message, self.out / "flows.txt", name_some(names))


def _has_space(name: str) -> bool:
    return any(map(str.isspace, name))


def _check_one_kind(videos: list[Path]) -> None:
    """Refuse a mixture of video files and folders of images, which would share the key `fps`."""
    examples = {video.is_dir(): video for video in videos}
    if len(examples) > 1:
        images, file = examples[True], examples[False]
        problem = f"the images in {images} need this key, but it would change the timing of {file}"
        check(False, "fps", problem, "process the images and the video files in separate runs")


def warn_of_missing_locks(folder: Path) -> None:
    """Say what a run cannot prevent on such a file system."""
    _log.warning("%s: this disk has no file locks, so start only one run at a time", folder)
