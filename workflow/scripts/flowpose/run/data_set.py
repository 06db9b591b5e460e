"""The clips of a data set. Snakemake plans with this, so it needs no NumPy."""

import logging
import shutil
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from flowpose.errors import InputError, check
from flowpose.io.datasets.class_labels import ClassLabels, find_labels, read_labels
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder
from flowpose.io.video.search import list_videos
from flowpose.run.clip_folder import (
    ClipFolder,
    Row,
    read_summary,
    read_user_state,
    read_video_state,
)
from flowpose.run.inputs import Task, digest_value
from flowpose.settings import ExtractionSettings
from flowpose.settings.extraction import ShardSettings

_log = logging.getLogger(__name__)


class DataSet:
    """Videos by their names, whose results go into the subfolders of `out` with these names.

    Attributes:
        tasks: Each clip's own settings, by its name.
        labels: They are None without the export mmaction.
        flow_lists: The names of the clips in each list of flows, by its file's name.

    Raises:
        InputError: The labels are not valid, or the folders do not show them clearly.
    """

    def __init__(self, videos: Mapping[str, str], out: Path, keys: ExtractionSettings) -> None:
        check(videos, "videos", "there are none")
        self.out, self.keys, self.tasks = out, keys, {}
        for_images = for_files = keys.for_clips()
        folders = {video for video in videos.values() if Path(video).is_dir()}
        if folders:
            # Here, the rate is meant for the images. It must not retime the videos beside them.
            for_files = for_images.model_copy(update={"fps": None})
        for name, video in videos.items():
            own = for_images if video in folders else for_files
            self.tasks[name] = Task(name, Path(video), out / name, own)

        self.labels: ClassLabels | None = None
        self.flow_lists: dict[str, list[str]] = {}
        if "mmaction" in keys.exports:
            names = list(videos)
            self.labels = read_labels(keys.labels, names) if keys.labels else find_labels(names)
            if "denseflow" in keys.exports:
                self.flow_lists = {"flows.txt": names}
                self.flow_lists |= {f"flows_{n}.txt": own for n, own in self.labels.splits.items()}

    @classmethod
    def from_section(cls, keys: ShardSettings) -> "DataSet":
        """Find the clips of the config's section `extract`."""
        check(Path(keys.videos).exists(), f"extract.videos: {keys.videos}", "no such folder")
        return cls(list_videos(keys.videos, fps=keys.fps), Path(keys.out), keys)

    def select_shard(self, shard: int, n_shards: int) -> list[str]:
        """Name every n-th clip, so that the shards, which count from 0, take about equally long."""
        return list(self.tasks)[shard::n_shards]

    def read_finished(self, names: Iterable[str]) -> dict[str, Row]:
        """Read the rows of those clips that are finished. They may be of another version."""
        rows, read_once = {}, cache(read_user_state)
        for task in map(self.tasks.__getitem__, names):
            summary = read_summary(task.folder)
            if not summary or summary.video != read_video_state(task.video):
                continue
            # A worker will report a damaged folder.
            with suppress(OSError, InputError):
                if all(read_once(path) == state for path, state in summary.states.items()):
                    results = ClipFolder(task, summary.digests)
                    if results.is_finished():
                        rows[task.name] = summary.row | results.sum_up()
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
            for name in self.flow_lists.get("flows.txt", ()):
                self.link_flows(name)

    def link_flows(self, name: str) -> str:
        """Return a path from `out` to a clip's flows. MMAction2 cannot read one with spaces."""
        if (folder := f"{name}/denseflow").split() == [folder]:
            return folder
        link = self.out / HIDDEN / "links" / digest_value(name)
        try:
            if not link.is_symlink():
                # A copy of the data set may have a folder in the link's place.
                shutil.rmtree(link, ignore_errors=True)
                link.parent.mkdir(exist_ok=True)
                link.symlink_to(f"../../{folder}")
        except FileExistsError:
            # Without locks, another shard may have been faster.
            pass
        except OSError as error:
            problem = f"flows.txt needs a link for {name!r}, as this name has a space"
            remedy = "remove the spaces, or put the results on a disk that has links"
            raise InputError(f"{link}: {error.strerror}: {problem} ({remedy})") from error
        return link.relative_to(self.out).as_posix()


def warn_of_missing_locks(folder: Path) -> None:
    """Say what a run cannot prevent on such a file system."""
    _log.warning("%s: this disk has no file locks, so start only one run at a time", folder)
