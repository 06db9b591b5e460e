"""Map the frame numbers in another tool's file to the frames of the video.

Each format defines how it counts frames, and the user can state an offset and a step with the
file's config key `frames`. If the mapping is ambiguous, the file is refused: nothing is guessed.
"""

import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose._utils.messages import name_some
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
    """The mapping from the frame numbers in a file of keypoints or poses to the frames of a video.

    Every reader of such a file gets a `Timeline`. The reader uses it to convert frame numbers, and
    to check that the file belongs to the video.

    Attributes:
        header: The video's properties, and the numbers of the frames that are processed.
        frames: An offset `first` and a `step` from the config: frame n of the file is frame `first
            + n * step` of the video. None means that frame n of the file is frame n of the video.
    """

    header: FramesHeader
    frames: Mapping[str, int] | None = None

    def check_fingerprint(self, source: File, fingerprint: str) -> None:
        """Check that a file which flowpose has written earlier was made from the current video.

        The check compares the video's hash with the hash stored in the file. Comparing the image
        size and the frame count would not be enough, because they are equal for synchronised
        cameras.

        Args:
            source: The name of the file, for messages.
            fingerprint: The hash stored in the file (`VideoInfo.fingerprint`), or "" if it has
                none. If one of the two hashes is missing, a warning is logged instead of an error.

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
                "file is of an older version or the frames were given as arrays. The file is used "
                "anyway, so make sure that it belongs to this video"
            )
            _log.warning(message, source)

    def locate(
        self, source: File, numbers: Indices, length: int | None = None, *, is_array: bool = False
    ) -> Indices:
        """Convert the frame numbers in a file of pose estimates to frame numbers of the video.

        The function also checks that the file and the video have the same number of frames. A
        difference of up to two frames is ignored. Beyond that, a longer file is always an error. A
        shorter file is handled by the first rule that applies:

        1. If `is_array` is true, it is an error.
        2. If the user has given a frame offset or step (config key `frames`), it is accepted.
        3. If `length` is None and the file covers more than half of the video, it gets a warning.
        4. Otherwise, it is an error.

        Args:
            source: The name of the file, for messages.
            numbers: The file's frame number of each detection, counted from 0, shape (n,).
            length: How many frames the tool has processed, if the file says so.
            is_array: Whether the file is an array with one entry for each frame. Such a file must
                always reach the end of the video.

        Returns:
            The frame number in the video of each detection, shape (n,).

        Raises:
            InputError: The file has no detections, or has too many or too few frames for the video.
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
        """Convert the per-frame file names of a pose estimation tool to frame numbers of the video.

        Normally, the frame number is read from the end of each name, as in `walk_000012`. If the
        video is a folder of images with the same names, each name is looked up among these images
        instead. That lookup is skipped if the user has given a frame offset or step (config key
        `frames`).

        Args:
            source: The name of the file or the folder, for messages.
            names: One name for each frame, without a suffix, such as `walk_000012`.
            first: The number that the tool gives to the first frame of a video, 0 or 1. None if the
                tool reuses the names of its input images, whose numbering may start anywhere.
            has_all: Whether `names` also includes the frames without people. The highest number
                then shows how many frames the tool has processed.

        Returns:
            The frame number of each name, or -1 for an image that is no longer in the video's
            folder.

        Raises:
            InputError: The names do not show which frames they are, or do not fit the video.
        """
        video = self.header.video
        if not self.frames and set(video.stems) & set(names):
            return _match_images(names, video.stems, source)
        is_shifted_twice = first == 1 and self.frames and self.frames["first"] < 0
        problem = "frames.first is negative, but flowpose already corrects for counting from 1"
        check(not is_shifted_twice, source, problem, "remove frames.first")
        numbers = _parse_numbers(names, source) - (first or 0)
        low, high = numbers.min(), numbers.max()
        # If the highest number equals the number of frames, the names may count from 1.
        is_clear = low == 0 or first == 1 or (first == 0 and high != video.n_frames)
        problem = f"the frame numbers begin at {low}, so it is unclear whether they count from 0"
        remedy = "set the file's key frames to {first: 0} if so, or to {first: -1} if from 1"
        check(is_clear or self.frames, source, problem, remedy)
        return self.locate(source, numbers, int(high) + 1 if has_all else None)


def _match_images(names: Sequence[str], images: Sequence[str], source: File) -> Indices:
    """Look up the position of each name in the list of a video's image names, or -1 if absent.

    Raises:
        InputError: Each list has names that the other lacks, which suggests another numbering. The
            message names `source`.
    """
    # Either may be a subset of the other. If neither is, they may be numbered differently.
    extra, missing = sorted(set(names) - set(images)), sorted(set(images) - set(names))
    problem = f"the file for {extra[:1]} has no image, and the image {missing[:1]} has no file"
    check(not (extra and missing), source, problem, "run the tool on these images")
    frame_by_name = {name: frame for frame, name in enumerate(images)}
    return np.array([frame_by_name.get(name, -1) for name in names])


def _parse_numbers(names: Sequence[str], source: File) -> Indices:
    """Extract the frame number at the end of each file name, such as 12 from `walk_0012`.

    Raises:
        InputError: A name does not end in a number, or two names have the same number. The message
            names `source`.
    """
    matches = [re.search(r"\d+$", name) for name in names]
    numbers = np.array([int(match[0]) for match in matches if match], int)
    unnumbered = [name for name, match in zip(names, matches, strict=True) if not match]
    problem = f"file names must end in a frame number, found {name_some(unnumbered)}"
    remedy = "if the video is a folder of images, the names may instead be those of the images"
    check(not unnumbered, source, problem, remedy)
    are_unique = len(set(numbers)) == len(names)
    problem = "several file names end in the same frame number"
    check(are_unique, source, problem, "are videos mixed up?")
    return numbers
