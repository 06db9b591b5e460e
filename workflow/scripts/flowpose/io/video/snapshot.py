"""A video that is read long after the call that has named it."""

import hashlib
from collections.abc import Iterable
from functools import cached_property
from pathlib import Path

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import hash_named_files, read_state, sha256
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.file_names import list_frames
from flowpose.io.video.image_array import ImageArray, VideoInput
from flowpose.io.video.image_folder import ImageFolder


class Snapshot:
    """Remembers the state of a video's files, to notice a later change.

    Attributes:
        source: The video. A path is absolute, as the working directory may change.
        fps: A frame rate, Hz, that replaces that of the video.
    """

    def __init__(self, source: File | ImageArray, fps: float | None) -> None:
        self.source = source if isinstance(source, ImageArray) else Path(source).absolute()
        self._state = read_state(self.source) if isinstance(self.source, Path) else ()
        self.fps, self._files = fps, self._list_files()
        self._states = list(map(read_state, self._files))

    @cached_property
    def listed(self) -> VideoInput:
        """The source, for many short reads. A folder is then listed only once."""
        if isinstance(self.source, Path) and self.source.is_dir() and self.fps:
            return ImageFolder(self.source, self.fps)
        return self.source

    @cached_property
    def header(self) -> FramesHeader:
        """The result of `probe_video`."""
        return probe_video(self.source, fps=self.fps, check_end=True)

    @cached_property
    def digest(self) -> str:
        """The SHA-256 of a video file, or a hash of all images."""
        self.check_unchanged()
        if isinstance(self.source, ImageArray):
            images = self.source.read_images(range(self.source.info.n_frames))
            parts = [hashlib.sha256(image.data).hexdigest() for _, image in images]
            return hashlib.sha256("".join(parts).encode()).hexdigest()
        return hash_named_files(self._files) if self.source.is_dir() else sha256(self.source)

    def check_unchanged(self, frames: Iterable[int] | None = None) -> None:
        """Raise an InputError if the video has changed. A folder can check only some frames."""
        if isinstance(self.source, ImageArray):
            return
        # A folder's own state changes if a file is added or removed.
        state = read_state(self.source)
        if frames is None or state != self._state or not self.source.is_dir():
            is_same = list(map(read_state, self._list_files())) == self._states
        else:
            is_same = all(read_state(self._files[n]) == self._states[n] for n in frames)
        check(is_same, self.source, "it has changed or moved since it was opened", "start again")
        self._state = state

    def check_output(self, path: Path) -> None:
        """Raise an InputError if a result at this path would replace the video."""
        is_video = isinstance(self.source, Path) and path.resolve() == self.source.resolve()
        check(not is_video, path, "this is the video itself", "put the results elsewhere")

    def _list_files(self) -> list[Path]:
        return [] if isinstance(self.source, ImageArray) else list_frames(self.source)
