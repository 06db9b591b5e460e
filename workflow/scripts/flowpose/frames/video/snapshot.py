"""Detect that a video file was edited or replaced after flowpose first opened it.

flowpose decodes a video more than once: first to estimate the poses, and later to compute the
optical flow. If the file changed in between, the poses and the flow would not match.
"""

import hashlib
import json
from collections.abc import Iterable
from functools import cached_property
from pathlib import Path

import numpy as np

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.file_names import hash_video, list_frames
from flowpose.frames.video.image_array import ImageArray, VideoInput
from flowpose.frames.video.image_folder import ImageFolder
from flowpose.frames.video.rotation import rotate_video
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.hashes import hash_file, read_state


class Snapshot:
    """A reference to a video with hashes of its current content, to detect a later change.

    The video is not copied. Call `check_unchanged` before reading it again.

    Args:
        source: A video file, a folder of images, or images in memory.
        fps: The true frame rate in Hz, which overrides the video's own. None keeps the video's.
        rotate: The clockwise rotation in degrees to apply when the video is decoded. Images in
            memory must already be rotated.

    Attributes:
        source: The video in the form that `open_video` takes, with the rotation attached. A path is
            made absolute, because the working directory may change.
        fps: The frame rate that was given.
        rotate: The rotation that was given.
    """

    def __init__(self, source: File | ImageArray, fps: float | None, rotate: int = 0) -> None:
        self._given = given = source if isinstance(source, ImageArray) else Path(source).absolute()
        self.source: VideoInput = rotate_video(given, rotate) if isinstance(given, Path) else given
        self._state = read_state(given) if isinstance(given, Path) else ()
        self.fps, self.rotate, self._hashes = fps, rotate, self._hash_files()

    @property
    def name(self) -> str:
        """The name of the file without its suffix, or of the folder. Images in memory have none."""
        if isinstance(self._given, ImageArray):
            return ""
        return self._given.name if self._given.is_dir() else self._given.stem

    @cached_property
    def listed(self) -> VideoInput:
        """The video as an argument for `open_video`, in a form that is fast to open repeatedly.

        For a folder of images, the result holds the list of the image files, so that the folder is
        scanned only once. For any other video, the result is simply the attribute `source`.
        """
        if isinstance(self._given, Path) and self._given.is_dir() and self.fps:
            return ImageFolder(self._given, self.fps, self.rotate)
        return self.source

    @cached_property
    def header(self) -> FramesHeader:
        """The numbers and timestamps of all the video's frames, with its size and frame rate."""
        return probe_video(self.source, fps=self.fps, check_end=True)

    @cached_property
    def digest(self) -> str:
        """A SHA-256 hash of the video's whole content, which identifies it in cached results.

        Raises:
            InputError: The video has changed since this object was created.
        """
        self.check_unchanged()
        if isinstance(self._given, ImageArray):
            images = self._given.read_images(range(self._given.info.n_frames))
            parts = [hashlib.sha256(image.data).hexdigest() for _, image in images]
            return hashlib.sha256("".join(parts).encode()).hexdigest()
        return hash_video(self._given)

    def identify(self, header: FramesHeader) -> str:
        """Hash which video, which of its frames and which crop some processed frames show."""
        content = header.video.fingerprint
        if isinstance(self._given, ImageArray):
            # All images would take seconds, and two of them already tell clips apart.
            first, last = header.index[[0, -1]].tolist()
            images = self._given.read_images(range(first, last + 1, last - first))
            content = "".join(hashlib.sha256(image.data).hexdigest() for _, image in images)
        boxes = [header.crop.at(t).box for t in range(len(header.index))]
        parts = (
            content,
            self.rotate,
            header.index.tolist(),
            np.array(boxes).tolist(),
            header.crop.size,
        )
        return hashlib.sha256(json.dumps(parts).encode()).hexdigest()

    def check_unchanged(self, frames: Iterable[int] | None = None) -> None:
        """Check that the video still has the content that it had when this object was created.

        Changes of permissions or timestamps do not count. Images in memory are not checked.

        Args:
            frames: For a folder of images, the numbers of the frames to check, which saves time.
                None checks all of them. A video file is always checked completely.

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
        """Check that writing a result to `path` would not overwrite the input video.

        Raises:
            InputError: The path refers to the video itself.
        """
        is_video = isinstance(self._given, Path) and path.resolve() == self._given.resolve()
        check(not is_video, path, "this would overwrite the video itself", "use another path")

    def _hash_files(self) -> list[tuple[Path, str]]:
        """List the video's file, or all images of its folder, each with its SHA-256 hash.

        For images in memory, the list is empty.
        """
        files = [] if isinstance(self._given, ImageArray) else list_frames(self._given)
        # A folder without images is no video. It may be huge, and is refused when it is opened.
        return [(file, hash_file(file)) for file in files if not file.is_dir()]
