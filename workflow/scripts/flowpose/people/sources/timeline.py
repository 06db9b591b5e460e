"""Which frames of the video a file has. Its format says how it counts; nothing is guessed."""

import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import File, Indices
from flowpose.errors import check, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.io.conventions import FRAME_COUNT_TOLERANCE

_REMEDY = (
    "is the file of another video or frame rate? If not, state which frames it covers: for "
    "example, frames: {first: 1, step: 5} beside its format means the frames 1, 6, 11 and so on"
)

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Timeline:
    """The video to which a file belongs.

    Attributes:
        header: The frames that are used. People are numbered within each of its shots.
        frames: The file's key `frames`: its number n is the frame `first + n * step`. Without that
            key, the file has every frame.
    """

    header: FramesHeader
    frames: Mapping[str, int] | None = None

    def check_fingerprint(self, source: File, fingerprint: str) -> None:
        """Check that a file which flowpose has written was made from this video.

        Size and length do not show that, because those of synchronised cameras are equal.

        Args:
            source: The file, for messages.
            fingerprint: The `VideoInfo.fingerprint` that the file has stored. If the file or the
                video has none, a warning says that the two cannot be compared.

        Raises:
            InputError: The file was made from another video.
        """
        own = self.header.video.fingerprint
        if fingerprint and own:
            problem = f"this file is of another video: its fingerprint is {fingerprint}, not {own}"
            remedy = "use the results of this video. A re-encoded or rotated copy counts as another"
            check(fingerprint == own, source, problem, remedy)
        elif fingerprint or own:
            message = (
                "%s: flowpose cannot verify that this file was made from this video, because the "
                "file is of an older version or the frames were given as arrays"
            )
            _log.warning(message, source)

    def locate(
        self, source: File, numbers: Indices, length: int | None = None, *, is_array: bool = False
    ) -> Indices:
        """Convert the frame numbers of a file to those of the video.

        Args:
            source: The file, for messages.
            numbers: That of each row, counted from 0.
            length: How many frames the tool has processed, if the file says so.
            is_array: Whether the file has no numbers, but a row for each frame. It must then reach
                the end of the video.

        Raises:
            InputError: The file has nobody, or too many frames for the video, or too few.
        """
        check(len(numbers), source, "the file contains no people")
        first, step = (self.frames["first"], self.frames["step"]) if self.frames else (0, 1)
        n_frames = self.header.video.n_frames
        expected, found = len(range(first, n_frames, step)), length or int(numbers.max()) + 1
        problem = f"the file has {format_count(found, 'frame')}, but the video has {n_frames}"
        if self.frames:
            problem += f", of which the file's setting frames selects {expected}"
        check(found <= expected + FRAME_COUNT_TOLERANCE, source, problem, _REMEDY)
        if found < expected - FRAME_COUNT_TOLERANCE:
            check(not is_array, source, problem, f"{_REMEDY}. Give NaN for frames without a pose")
            if not self.frames:
                # If the file does not state its length, it may end early because the last person
                # has left. But if it has at most half of the frames, a step is more likely.
                remedy = f"{_REMEDY}. If the file only ends early, set frames: {{step: 1}}"
                check(length is None and found > expected / 2 + 1, source, problem, remedy)
                _log.warning("%s: %s (%s)", source, problem, remedy)
        return first + step * numbers

    def locate_names(
        self, source: File, names: Sequence[str], first: int | None, *, has_all: bool = False
    ) -> Indices:
        """Find the frames that a tool has named: by the video's images, or else by their numbers.

        Args:
            source: The file or the folder, for messages.
            names: One for each frame, without a suffix.
            first: The number that the tool gives to the first frame of a video. None if the names
                are those of images, which may count from anywhere.
            has_all: Whether the tool also names the frames without people.

        Returns:
            The frame of each name; -1 for an image that was taken out of the video's folder.

        Raises:
            InputError: The names do not say which frames they are, or do not fit the video.
        """
        video = self.header.video
        if not self.frames and set(video.stems) & set(names):
            return _match_images(names, video.stems, source)
        is_shifted_twice = first == 1 and self.frames and self.frames["first"] < 0
        check(
            not is_shifted_twice, source, "flowpose already counts it from 1", "omit frames.first"
        )
        numbers = _parse_numbers(names, source) - (first or 0)
        low, high = numbers.min(), numbers.max()
        # If the highest number equals the number of frames, the names may count from 1.
        is_clear = low == 0 or first == 1 or (first == 0 and high != video.n_frames)
        problem = f"the frame numbers begin at {low}, so it is unclear whether they count from 0"
        remedy = (
            "set the file's key frames to {first: 0} if so, or {first: -1} if they count from 1"
        )
        check(is_clear or self.frames, source, problem, remedy)
        return self.locate(source, numbers, int(high) + 1 if has_all else None)


def _match_images(names: Sequence[str], images: Sequence[str], source: File) -> Indices:
    # Either may be a subset of the other. If neither is, they may be numbered differently.
    extra, missing = sorted(set(names) - set(images)), sorted(set(images) - set(names))
    problem = f"the file for {extra[:1]} has no image, and the image {missing[:1]} has no file"
    check(not (extra and missing), source, problem, "run the tool on these images")
    frame_by_name = {name: frame for frame, name in enumerate(images)}
    return np.array([frame_by_name.get(name, -1) for name in names])


def _parse_numbers(names: Sequence[str], source: File) -> Indices:
    matches = [re.search(r"\d+$", name) for name in names]
    numbers = np.array([int(match[0]) for match in matches if match], int)
    problem = f"file names must end in a frame number, found {names[0]}"
    remedy = "if the video is a folder of images, the names may instead be those of the images"
    check(len(numbers) == len(names), source, problem, remedy)
    are_unique = len(set(numbers)) == len(names)
    check(are_unique, source, "several files have one frame number", "are videos mixed up?")
    return numbers
