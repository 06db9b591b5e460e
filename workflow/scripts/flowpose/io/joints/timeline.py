"""Map the frame numbers in an external pose estimator's output to the frames of the video.

File formats differ in how they count frames, for example from 0 or from 1. A file may also cover
only some of the frames. The user then gives an offset and a step in the config key `frames`. If the
mapping remains ambiguous, an error is raised.
"""

import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePath

import numpy as np

from flowpose._utils.messages import name_some
from flowpose.arrays import File, Indices
from flowpose.doubts import report_doubt
from flowpose.errors import check, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_names import squash
from flowpose.io.joints.conventions import FRAME_COUNT_TOLERANCE, check_first_image

_REMEDY = (
    "is the file of another video or frame rate? If not, state which frames it covers: for "
    "example, frames: {first: 1, step: 5} beside its format means the frames 1, 6, 11 and so on"
)

# Roboflow exports the image `walk_12.png` as `walk_12_png.rf.<hash>.jpg`.
_ROBOFLOW_SUFFIX = re.compile(r"(_[A-Za-z]{3,4})?\.rf\.\w+$")
# Roboflow names the frames of `walk.mp4` as `walk_mp4-0000`, `walk_mp4-0001` and so on.
_ROBOFLOW_FRAME = re.compile(r"_(mp4|mov|avi|mkv|webm)-\d+$", re.IGNORECASE)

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
        video_path: The video's path, if known. Its name selects among several videos' results.
    """

    header: FramesHeader
    frames: Mapping[str, int] | None = None
    video_path: str = ""

    @property
    def video_frames(self) -> range:
        """The frames of the video for which a complete file has an entry."""
        first, step = (self.frames["first"], self.frames["step"]) if self.frames else (0, 1)
        return range(first, self.header.video.n_frames, step)

    def check_fingerprint(self, source: File, fingerprint: str) -> None:
        """Check that a result file from an earlier flowpose run belongs to the current video.

        The check compares the video's hash with the hash stored in the file. Comparing the image
        size and the frame count would not be enough, because they are equal for synchronised
        cameras.

        Args:
            source: The name of the file, for messages.
            fingerprint: The hash stored in the file (`VideoInfo.fingerprint`), or "" if it has
                none. If only the file or only the video has a hash, they cannot be compared, and a
                warning is logged.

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
                "frames of one of them were given as arrays. The file is used anyway, so make sure "
                "that it belongs to this video"
            )
            report_doubt("estimate", message, source)

    def locate(
        self, source: File, numbers: Indices, length: int | None = None, *, is_array: bool = False
    ) -> Indices:
        """Convert the frame numbers in a file of pose estimates to frame numbers of the video.

        The function also checks that the file has as many frames as the video, give or take two. A
        longer file raises an error. A shorter file raises an error, too, with two exceptions:

        * It is accepted if the user has stated which frames it covers (config key `frames`).
        * It is accepted with a doubt if it does not state its `length`, and its detections reach
          into the second half of the video. The people may simply have left the scene.

        Args:
            source: The name of the file, for messages.
            numbers: The file's frame number of each detection, counted from 0, shape (n,).
            length: The number of frames that the pose estimator has processed, or None if the file
                does not state it.
            is_array: Whether the file is an array with one entry for each frame. If so, the two
                exceptions do not apply.

        Returns:
            The frame number in the video of each detection, shape (n,).

        Raises:
            InputError: The file has no detections, or has too many or too few frames for the video.
        """
        check(len(numbers), source, "the file contains no people", "check the tool's output")
        n_frames = self.header.video.n_frames
        expected, found = len(self.video_frames), length or int(numbers.max()) + 1
        problem = f"the file has {format_count(found, 'frame')}, but the video has {n_frames}"
        if self.frames:
            problem += f", of which the file's setting frames selects {expected}"
        elif found <= expected + FRAME_COUNT_TOLERANCE:
            check_first_image(source, found, self.header.video.filenames)
        check(found <= expected + FRAME_COUNT_TOLERANCE, source, problem, _REMEDY)
        if found < expected - FRAME_COUNT_TOLERANCE:
            check(not is_array, source, problem, f"{_REMEDY}. Give NaN for frames without a pose")
            if not self.frames:
                # If the file does not state its length, it may end early because the last person
                # has left. But if it has at most half of the frames, a step is more likely.
                remedy = f"{_REMEDY}. If the file only ends early, set frames: {{step: 1}}"
                check(length is None and found > expected / 2 + 1, source, problem, remedy)
                report_doubt("estimate", "%s: %s (%s)", source, problem, remedy)
        return self.video_frames.start + self.video_frames.step * numbers

    def select_names(self, source: File, names: Sequence[str], video: str | None) -> list[bool]:
        """Tell which per-frame names are this video's, if a tool has mixed those of several videos.

        For example, `walk_1` and `walk_2` belong to `walk.mp4`, and `run_1` does not.

        Args:
            source: The name of the file or the folder, for messages.
            names: One name for each frame, without a suffix.
            video: The video's name in `names`, from the config key `video`. None means the name of
                the video's file. If no name has that one, all names are selected.

        Raises:
            InputError: No name belongs to `video`.
        """
        if video is None and set(self.header.video.stems) & set(names):
            return [True] * len(names)
        videos = list(map(_parse_video, names))
        wanted = {video or "", PurePath(video or self.video_path).stem} - {""}
        # Roboflow replaces the dots and the spaces in a name.
        is_own = [squash(name) in map(squash, wanted) for name in videos]
        remedy = f"set the key `video` to one of {name_some(sorted(set(videos)))}"
        check(any(is_own) or video is None, source, f"there is no video {video}", remedy)
        return is_own if any(is_own) else [True] * len(names)

    def locate_names(
        self, source: File, names: Sequence[str], first: int | None, *, has_all: bool = False
    ) -> Indices:
        """Convert the per-frame file names of a pose estimation tool to frame numbers of the video.

        Normally, the frame number is read from the end of each name, as in `walk_000012`. But the
        video may be a folder of images whose names the tool has reused. Each name then gets the
        frame number of the matching image, unless the user has given a frame offset or step (config
        key `frames`).

        Args:
            source: The name of the file or the folder, for messages.
            names: One name for each frame, without a suffix, such as `walk_000012`.
            first: The number that the tool gives to the first frame of a video, 0 or 1. None if the
                tool reuses the names of its input images, whose numbering may start anywhere.
            has_all: Whether the tool writes a file for every frame, even for frames without people.
                If so, the highest number is checked against the length of the video.

        Returns:
            The frame number of each name, or -1 for an image that is no longer in the video's
            folder.

        Raises:
            InputError: The names do not show which frames they are, or do not fit the video.
        """
        video = self.header.video
        originals = [_ROBOFLOW_SUFFIX.sub("", name) for name in names]
        for candidates in names, originals:
            if not self.frames and set(video.stems) & set(candidates):
                return _match_images(candidates, video.stems, source)
        is_shifted_twice = first == 1 and self.frames and self.frames["first"] < 0
        problem = "frames.first is negative, but flowpose already corrects for counting from 1"
        check(not is_shifted_twice, source, problem, "remove frames.first")
        numbers = _parse_numbers(originals, source) - (first or 0)
        low, high = numbers.min(), numbers.max()
        # If the highest number equals the number of frames, the names may count from 1.
        is_clear = low == 0 or first == 1 or (first == 0 and high != video.n_frames)
        is_clear = is_clear or all(map(_ROBOFLOW_FRAME.search, originals))
        problem = f"the frame numbers begin at {low}, so it is unclear whether they count from 0"
        remedy = "set the file's key frames to {first: 0} if so, or to {first: -1} if from 1"
        check(is_clear or self.frames, source, problem, remedy)
        return self.locate(source, numbers, int(high) + 1 if has_all else None)


def _match_images(names: Sequence[str], images: Sequence[str], source: File) -> Indices:
    """Find the frame number of each per-frame result file, by matching its name to an image.

    `names` are the names of a pose estimator's result files, and `images` are the names of the
    video's images in frame order. A name without a matching image gets -1.

    Raises:
        InputError: Some results have no image, and some images have no result, so the two are
            probably numbered differently. The message begins with `source`, the path of the
            results.
    """
    # Either may be a subset of the other. If neither is, they may be numbered differently.
    extra, missing = sorted(set(names) - set(images)), sorted(set(images) - set(names))
    problem = f"the file for {extra[:1]} has no image, and the image {missing[:1]} has no file"
    check(not (extra and missing), source, problem, "run the tool on these images")
    frame_by_name = {name: frame for frame, name in enumerate(images)}
    return np.array([frame_by_name.get(name, -1) for name in names])


def _parse_video(name: str) -> str:
    """Extract the video's name from the name of a frame, such as `walk` from `walk_0012`."""
    original = _ROBOFLOW_SUFFIX.sub("", name)
    return re.sub(rf"{_ROBOFLOW_FRAME.pattern}|[\W_]?\d+$", "", original, flags=re.IGNORECASE)


def _parse_numbers(names: Sequence[str], source: File) -> Indices:
    """Extract the frame number at the end of each file name, such as 12 from `walk_0012`.

    Raises:
        InputError: A name does not end in a number, or two names have the same number. The message
            begins with `source`, the file or folder that the names came from.
    """
    matches = [re.search(r"\d+$", name) for name in names]
    numbers = np.array([int(match[0]) for match in matches if match], int)
    unnumbered = [name for name, match in zip(names, matches, strict=True) if not match]
    problem = f"file names must end in a frame number, found {name_some(unnumbered)}"
    remedy = "if the video is a folder of images, the names may instead be those of the images"
    check(not unnumbered, source, problem, remedy)
    are_unique = len(set(numbers)) == len(names)
    problem = "several file names end in the same frame number"
    remedy = "keep one for each frame, without augmented copies"
    if len(videos := sorted(set(map(_parse_video, names)))) > 1:
        remedy = f"they are of {name_some(videos)}. Keep one video, or name it with the key `video`"
    check(are_unique, source, problem, remedy)
    return numbers
