"""A video that is read long after the call that has named it."""

import hashlib
from collections.abc import Iterable
from functools import cached_property
from pathlib import Path

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import hash_file, read_state
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.file_names import hash_video, list_frames
from flowpose.io.video.image_array import ImageArray, VideoInput
from flowpose.io.video.image_folder import ImageFolder
from flowpose.io.video.rotation import rotate_video


class Snapshot:
    """Remembers the content of a video by its hash, to notice a later change.

    Attributes:
        source: The video for `open_video`. A path is absolute, as the working directory may change.
        fps: A frame rate, Hz, that replaces that of the video.
        rotate: The clockwise rotation of `source`, degrees. Images in memory must already have it.
    """

    def __init__(self, source: File | ImageArray, fps: float | None, rotate: int = 0) -> None:
        self._given = given = source if isinstance(source, ImageArray) else Path(source).absolute()
        self.source: VideoInput = rotate_video(given, rotate) if isinstance(given, Path) else given
        self._state = read_state(given) if isinstance(given, Path) else ()
        self.fps, self.rotate, self._hashes = fps, rotate, self._hash_files()

    @cached_property
    def listed(self) -> VideoInput:
        """The source, for many short reads. A folder is then listed only once."""
        if isinstance(self._given, Path) and self._given.is_dir() and self.fps:
            return ImageFolder(self._given, self.fps, self.rotate)
        return self.source

    @cached_property
    def header(self) -> FramesHeader:
        """The result of `probe_video`."""
        return probe_video(self.source, fps=self.fps, check_end=True)

    @cached_property
    def digest(self) -> str:
        """The SHA-256 of a video file, or a hash of all images."""
        self.check_unchanged()
        if isinstance(self._given, ImageArray):
            images = self._given.read_images(range(self._given.info.n_frames))
            parts = [hashlib.sha256(image.data).hexdigest() for _, image in images]
            return hashlib.sha256("".join(parts).encode()).hexdigest()
        return hash_video(self._given)

    def check_unchanged(self, frames: Iterable[int] | None = None) -> None:
        """Check that the video has the same content as before. Its permissions or tags may change.

        Args:
            frames: For a folder of images, it is enough to check the frames with these numbers.

        Raises:
            InputError: The video has been edited, moved or deleted.
        """
        if isinstance(self._given, ImageArray):
            return
        # A folder's own state changes if a file is added or removed.
        state = read_state(self._given)
        if frames is None or state != self._state or not self._given.is_dir():
            is_same = self._hash_files() == self._hashes
        else:
            chosen = (self._hashes[n] for n in frames)
            is_same = all(hash_file(file) == earlier for file, earlier in chosen)
        problem = "the video has changed or moved since it was opened"
        check(is_same, self._given, problem, "start again with the video as it is now")
        self._state = state

    def check_output(self, path: Path) -> None:
        """Raise an InputError if a result at this path would replace the video."""
        is_video = isinstance(self._given, Path) and path.resolve() == self._given.resolve()
        check(not is_video, path, "this is the video itself", "give the result another path")

    def _hash_files(self) -> list[tuple[Path, str]]:
        """List the video's file, or all its images, each with its SHA-256."""
        files = [] if isinstance(self._given, ImageArray) else list_frames(self._given)
        # A folder without images is no video. It may be huge, and is refused when it is opened.
        return [(file, hash_file(file)) for file in files if not file.is_dir()]
