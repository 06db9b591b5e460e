"""The types that readers of estimates return. Readers only parse; `assembly` does the rest."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal, TypeVar

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.errors import check
from flowpose.pose.skeletons import Skeleton
from flowpose.pose.weak_perspective import WeakCamera


@dataclass(frozen=True, kw_only=True)
class Estimates:
    """Common attributes of all estimates. Each row has one person in one frame.

    Attributes:
        source: the file, and the field in it, for messages.
        frames: frame number of each row.
        skeleton: the joints of each row.
        numbering: whether `frames` count the frames of the video, or only those that are used.
        files: file names without suffix, if they say which frames the estimates are of. `frames`
            are then positions in this list (`in_video`).
        first_file: the number in the name of the first frame's file, from tools that write no file
            for frames without people; None: there is a file for every frame.
        n_frames: number of frames that the estimator processed; None: not known.
        image_size: width and height of its video, px; None: not known.
    """

    source: str
    frames: Int[np.ndarray, "n"]
    skeleton: Skeleton
    numbering: Literal["video", "used"] = "video"
    files: tuple[str, ...] = ()
    first_file: int | None = None
    n_frames: int | None = None
    image_size: tuple[int, int] | None = None


@dataclass(frozen=True, kw_only=True)
class Detections(Estimates):
    """2D joints: one row for each person in each frame, in any order.

    Attributes:
        points: (n, K, 2) video px.
        confidence: (n, K) 0 to 1; ignored for joints that were not `found`.
        fractions: whether `points` are fractions of the image's width and height instead
            (`in_pixels`).
        part: the part of the video in which the person is there, if it is known.
    """

    points: Float[np.ndarray, "n K 2"]
    confidence: Float[np.ndarray, "n K"]
    fractions: bool = False
    part: range | None = None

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
    """3D joints of one person: one row for each frame, in order. Frames may be missing.

    Attributes:
        points: (n, J, 3) m, x right, y down, z forward.
        camera: projects them into the image; None: the estimator has no camera.
        picture: (n, J, 2) the same joints in the image, video px, if the estimator has these but
            no camera; NaN where unknown.
        of_crop: whether the estimator has seen only a crop around the person, see
            `placing.turned_toward`.
        rough_depth: whether they are MediaPipe's, whose depth a network corrects.
    """

    points: Float[np.ndarray, "n J 3"]
    camera: WeakCamera | None = None
    picture: Float[np.ndarray, "n J 2"] | None = None
    of_crop: bool = False
    rough_depth: bool = False


_Found = TypeVar("_Found", bound=Estimates)


def in_video(estimates: _Found, n_frames: int, pictures: tuple[str, ...] = ()) -> _Found:
    """Number the frames of estimates as in the video, from 0.

    Args:
        n_frames: number of frames of the video.
        pictures: file names without suffix, if the video is a folder of images.

    Raises:
        InputError: the numbers of rows and frames differ, or file names do not tell the frame.
    """
    if estimates.files:
        files, first = estimates.files, estimates.first_file
        frames = frames_of(files, n_frames, pictures, estimates.source, first)
        # If files have the names of images, some images may have none.
        complete = first is not None or set(pictures) & set(files)
        seen = n_frames if complete else int(frames.max()) + 1
        return replace(estimates, frames=frames[estimates.frames], files=(), n_frames=seen)
    if estimates.numbering == "video":
        if estimates.n_frames is not None:
            check_rows(estimates.source, estimates.n_frames, n_frames)
        else:
            last = int(estimates.frames.max(initial=0))
            check_rows(estimates.source, last + 1, n_frames, may_end_early=True)
    return estimates


def in_pixels(detections: Detections, video_size: tuple[int, int]) -> Detections:
    """Detections in px of the video, whose width and height are given."""
    if not detections.fractions:
        return detections
    return replace(detections, points=detections.points * np.array(video_size), fractions=False)


# Decoders differ in the number of frames at the end of a video, by up to this.
FRAMES_OFF = 2
# OpenPose's file names for frames of a video, which it counts from 0.
_OPENPOSE_VIDEO = re.compile(r".*_\d{12}")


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


def is_found(points: Float[np.ndarray, "*n 2"]) -> Bool[np.ndarray, "*n"]:
    """Which joints were found. Tools write others as NaN, (0, 0) or (-1, -1)."""
    nowhere = (points == 0).all(-1) | (points == -1).all(-1)
    return np.asarray(np.isfinite(points).all(-1) & ~nowhere)


def frames_of(
    files: Sequence[str],
    n_frames: int,
    pictures: Sequence[str],
    source: str,
    first_file: int | None = None,
) -> Int[np.ndarray, "n"]:
    """The frame of each file by its name, from 0; -1: the video has no such image.

    Args:
        files: file names without suffix.
        n_frames: number of frames of the video.
        pictures: file names without suffix, if the video is a folder of images.
        source: the folder of the files, for messages.
        first_file: number in the name of the first frame's file, if frames without people have no
            file; None: every frame has one.

    Raises:
        InputError: the names do not tell the frame, or the video has no such frame.
    """
    index = {name: frame for frame, name in enumerate(pictures)}
    if not index.keys().isdisjoint(files):
        # Either may be a subset of the other. If neither is, the numbering may differ.
        extra, lacking = sorted(set(files) - index.keys()), sorted(index.keys() - set(files))
        check(
            not (extra and lacking),
            source,
            f"there is a file for {extra[:1]}, but the folder of images has no such image; and "
            f"there is none for its image {lacking[:1]}",
            "give the files that were made from these images",
        )
        return np.array([index.get(name, -1) for name in files])
    return _numbered(files, n_frames, source, first_file)


def _numbered(
    files: Sequence[str], n_frames: int, source: str, first_file: int | None
) -> Int[np.ndarray, "n"]:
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
    check(
        len(set(numbers.tolist())) == len(files),
        source,
        "several files for one frame",
        "of several videos?",
    )
    first, last = int(numbers.min()), int(numbers.max())
    if first_file is not None:
        numbers, last = numbers - first_file, last - first_file
    elif last - first + 1 >= n_frames:
        numbers, last = numbers - first, last - first
    else:
        check(
            first == 0 or all(map(_OPENPOSE_VIDEO.fullmatch, files)),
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
