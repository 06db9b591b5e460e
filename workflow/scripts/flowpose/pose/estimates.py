"""The estimates that readers return, and which frames of the video their rows are of."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal, TypeVar

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Indices, Pixels, Size
from flowpose.errors import check
from flowpose.pose.skeletons import Skeleton
from flowpose.pose.weak_perspective import WeakCamera

# Decoders differ in the number of frames at the end of a video, by up to this.
FRAMES_OFF = 2


@dataclass(frozen=True, kw_only=True)
class Estimates:
    """Common attributes of all estimates. Each row has one person in one frame."""

    source: str  # the file, and the field in it, for messages
    frames: Indices  # frame number of each row
    skeleton: Skeleton
    # Whether `frames` count the frames of the video, or only those that are used.
    numbering: Literal["video", "used"] = "video"
    # File names without suffix, if they say which frames the estimates are of. `frames` are then
    # positions in this list (`in_video`).
    files: tuple[str, ...] = ()
    # The number in the name of the first frame's file, from tools that write no file for frames
    # without people; None: there is a file for every frame.
    first_file: int | None = None
    n_frames: int | None = None  # number of frames that the estimator processed; None: not known
    image_size: Size | None = None  # width and height of its video, px; None: not known


@dataclass(frozen=True, kw_only=True)
class Detections(Estimates):
    """2D joints: one row for each person in each frame, in any order."""

    points: Float[np.ndarray, "n K 2"]  # video px
    confidence: Float[np.ndarray, "n K"]  # 0 to 1; ignored for joints that were not `found`
    # Whether `points` are fractions of the image's size instead (`in_pixels`).
    fractions: bool = False
    part: range | None = None  # the part of the video in which the person is there, if it is known

    @property
    def found(self) -> Bool[np.ndarray, "n K"]:
        """Which joints were found."""
        return is_found(self.points) & (self.confidence > 0)

    @property
    def crowded(self) -> Int[np.ndarray, "m"]:
        """The frames in which several people were found."""
        frames, people = np.unique(self.frames[self.found.any(1)], return_counts=True)
        return frames[people > 1]


@dataclass(frozen=True, kw_only=True)
class Joints(Estimates):
    """3D joints of one person: one row for each frame, in order. Frames may be missing."""

    points: Float[np.ndarray, "n J 3"]  # m, x right, y down, z forward
    # Projects them into the image; None: the estimator has no camera.
    camera: WeakCamera | None = None
    # The same joints, video px, from estimators without a camera; NaN where unknown.
    picture: Float[np.ndarray, "n J 2"] | None = None
    # Whether the estimator has seen only a crop around the person (`turned_toward`).
    of_crop: bool = False
    rough_depth: bool = False  # whether they are MediaPipe's, whose depth a network corrects


_Found = TypeVar("_Found", bound=Estimates)


def in_video(estimates: _Found, n_frames: int, pictures: tuple[str, ...] = ()) -> _Found:
    """Number the frames from 0, as in a video or in a folder of `pictures` (names without suffix).

    Raises:
        InputError: the numbers of rows and frames differ, or file names do not tell the frame.
    """
    source, files = estimates.source, estimates.files
    if files:
        if set(pictures) & set(files):
            frames = _by_name(files, pictures, source)
        else:
            frames = _by_number(files, n_frames, source, estimates.first_file)
            if estimates.first_file is None:
                n_frames = int(frames.max()) + 1
        return replace(estimates, frames=frames[estimates.frames], files=(), n_frames=n_frames)
    if estimates.numbering == "video":
        if estimates.n_frames is not None:
            check_rows(source, estimates.n_frames, n_frames)
        else:
            last = int(estimates.frames.max(initial=0))
            check_rows(source, last + 1, n_frames, may_end_early=True)
    return estimates


def in_pixels(detections: Detections, video_size: Size) -> Detections:
    """Detections in px of the video, whose width and height are given."""
    if not detections.fractions:
        return detections
    return replace(detections, points=detections.points * np.array(video_size), fractions=False)


def check_rows(source: str, n_rows: int, n_frames: int, *, may_end_early: bool = False) -> None:
    """Raise an InputError unless a file has one row for every frame of the video."""
    fewest = 0 if may_end_early else n_frames - FRAMES_OFF
    check(
        fewest <= n_rows <= n_frames + FRAMES_OFF,
        source,
        f"{n_rows} rows, but the video has {n_frames} frames",
        "give one row for every frame of this video, with NaN where nothing is known; was the file "
        "made from another video, or at another frame rate?",
    )


def is_found(points: Pixels) -> Bool[np.ndarray, "*n"]:
    """Which joints were found. Tools write others as NaN, (0, 0) or (-1, -1)."""
    nowhere = (points == 0).all(-1) | (points == -1).all(-1)
    return np.asarray(np.isfinite(points).all(-1) & ~nowhere)


def _by_name(files: Sequence[str], pictures: Sequence[str], source: str) -> Indices:
    """The frame of each file is the image of the same name; -1: there is none."""
    # Either may be a subset of the other. If neither is, the numbering may differ.
    extra, lacking = sorted(set(files) - set(pictures)), sorted(set(pictures) - set(files))
    check(
        not (extra and lacking),
        source,
        f"there is a file for {extra[:1]}, but the folder of images has no such image; and "
        f"there is none for its image {lacking[:1]}",
        "give the files that were made from these images",
    )
    index = {name: frame for frame, name in enumerate(pictures)}
    return np.array([index.get(name, -1) for name in files])


def _by_number(files: Sequence[str], n_frames: int, source: str, first_file: int | None) -> Indices:
    """The frame of each file by the number at the end of its name.

    Tools that read a video count from 0. Pictures extracted from it often start at 1 or 1001. Files
    numbered from 0 without gaps that end early may be of any part of the video.
    """
    ends = [re.search(r"\d+$", name) for name in files]
    numbers = np.array([int(end[0]) for end in ends if end])
    check(
        len(numbers) == len(files),
        source,
        f"file names must end in the number of a frame, found {files[0]}",
        "or be those of the images, if the video is a folder of images",
    )
    distinct = len(set(numbers)) == len(files)
    check(distinct, source, "several files for one frame", "of several videos?")
    first, last = int(numbers.min()), int(numbers.max())
    if first_file is not None:
        numbers, last = numbers - first_file, last - first_file
    elif last - first + 1 >= n_frames:
        numbers, last = numbers - first, last - first
    else:
        check(
            # OpenPose counts the frames of a video from 0, with 12 digits.
            first == 0 or all(re.fullmatch(r".*_\d{12}", name) for name in files),
            source,
            f"files are numbered from {first} to {last}, the video has {n_frames} frames: is its "
            "first frame number 0 or 1?",
            "number the files from 0, and add one for frame 0, which may have no people in it",
        )
    check(
        last < n_frames + FRAMES_OFF,
        source,
        f"files of {last + 1} frames, but the video has {n_frames} frames",
        "were they made from another video, or at another frame rate?",
    )
    check(
        first_file is not None or len(numbers) <= last or last + FRAMES_OFF >= n_frames - 1,
        source,
        f"files of frames 0 to {last}, but the video has {n_frames} frames",
        "were they made from a part of the video? Then number them like its frames. If they "
        f"are its first frames, add a file for frame {n_frames - 1} with no people in it",
    )
    return numbers
