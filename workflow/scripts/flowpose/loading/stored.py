"""Stand-ins for the video and for the large arrays of saved results, which stay on disk."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any

from flowpose._utils.streams import LazyStream, Stream
from flowpose.errors import check
from flowpose.frames.video.file_names import hash_video
from flowpose.frames.video.snapshot import Snapshot
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.hashes import hash_file
from flowpose.types.flow import FlowResult


class StoredVideo(Snapshot):
    """The video of saved results. It is opened only by a step that reads it, and may be missing.

    Args:
        path: Where the video was at the time of the run.
        digest: The hash of its content at that time.
        fps: The frame rate that was given, or None.
        rotate: The rotation that was given.
    """

    def __init__(self, path: Path, digest: str, fps: float | None, rotate: int) -> None:
        super().__init__(path, fps, rotate)
        self._path, self.digest = path, digest

    def _hash_files(self) -> list[tuple[Path, str]]:
        """Hash nothing, because the results have the hash."""
        return []

    def check_unchanged(self, frames: object = None) -> None:
        """Check that the video is still there, with the content from which the results were made.

        Raises:
            InputError: The video has been edited, moved or deleted.
        """
        # Of a folder of images, a study also hashes the files that are no images.
        is_same = self._path.exists() and any(
            digest(self._path) == self.digest for digest in (hash_video, hash_file)
        )
        problem = "this step needs the original video, which is missing or has changed"
        check(is_same, self._path, problem, "put the video back there")


def stream_file(
    path: Path, open_items: Callable[[Path], AbstractContextManager[Any]]
) -> LazyStream[Any]:
    """Return the items of a file, such as its flows, as a sequence that reads each on access.

    The file is open only while an item is read, so that a run can replace the file on any system.

    Args:
        path: The file.
        open_items: A function that opens the file as a sequence, such as `open_frames`.

    Returns:
        The sequence. Once the file has been replaced, reading an item raises an InputError.
    """

    def describe() -> tuple[int, int] | None:
        return (path.stat().st_size, path.stat().st_mtime_ns) if path.exists() else None

    def read(t: int) -> Any:
        problem = "the file has changed or moved since it was loaded"
        check(describe() == state, path, problem, "load the results again")
        with open_items(path) as items:
            return items[t]

    state = describe()
    with open_items(path) as items:
        return LazyStream(read, range(len(items)))


@contextmanager
def open_flow_results(path: Path) -> Iterator[Stream[FlowResult]]:
    """Open a flow file for `stream_file`, as its flows with their forward-backward errors."""
    with open_flows(path) as flows:
        yield flows.results
