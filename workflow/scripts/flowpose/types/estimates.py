"""The estimates that readers return, and which frames of the video their rows are of."""

import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import Literal, TypeVar, cast

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Indices, Pixels, Size
from flowpose.errors import check
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import HIPS, METRO_14, Skeleton, convert_joints, find_sources
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.geometry.weak_perspective import WeakCamera

# Decoders differ in the number of frames at the end of a video, by up to this.
FRAME_COUNT_TOLERANCE = 2
# If the middle of the hips is within this distance of the origin, m, it counts as the origin. This
# is half the width of a child's hips.
_HIPS_OFF_M = 0.03


@dataclass(frozen=True)
class Estimates:
    """Common attributes of all estimates. Each row has one person in one frame."""

    source: str  # the file, and the field in it, for messages
    frames: Indices  # frame number of each row
    skeleton: Skeleton
    _: KW_ONLY
    # Whether `frames` count the frames of the video, or only those that are used.
    numbering: Literal["video", "used"] = "video"
    # File names without suffix, if they say which frames the estimates are of. `frames` are then
    # positions in this list (`align_to_video`).
    files: tuple[str, ...] = ()
    # The number in the name of the first frame's file, from tools that write no file for frames
    # without people; None: there is a file for every frame.
    first_file: int | None = None
    n_frames: int | None = None  # number of frames that the estimator processed; None: not known
    image_size: Size | None = None  # width and height of its video, px; None: not known

    @property
    def length(self) -> int:
        """`n_frames`, or else the number of frames up to the last row."""
        return int(self.frames.max(initial=-1)) + 1 if self.n_frames is None else self.n_frames


@dataclass(frozen=True)
class Detections(Estimates):
    """2D joints: one row for each person in each frame, in any order."""

    points: Float[np.ndarray, "n K 2"]  # video px
    confidence: Float[np.ndarray, "n K"]  # 0 to 1; ignored for joints that were not `found`
    # Whether `points` are fractions of the image's size instead (`align_to_video`).
    normalized: bool = False
    frame_range: range | None = None  # the part of the video in which the person is there, if it is known

    @property
    def detected(self) -> Bool[np.ndarray, "n K"]:
        """Which joints were found."""
        return is_detected(self.points) & (self.confidence > 0)

    @property
    def crowded_frames(self) -> Int[np.ndarray, "m"]:
        """The frames in which several people were found."""
        frames, people = np.unique(self.frames[self.detected.any(1)], return_counts=True)
        return frames[people > 1]

    def select_rows(self, rows: np.ndarray) -> "Detections":
        """Some of the rows."""
        names = "frames", "points", "confidence"
        return replace(self, **{name: getattr(self, name)[rows] for name in names})


@dataclass(frozen=True)
class Joints(Estimates):
    """3D joints of one person: one row for each frame, in order. Frames may be missing."""

    points: Float[np.ndarray, "n J 3"]
    joints_2d: Float[np.ndarray, "n J 2"] | None = None  # the same in video px, if there is no camera
    camera: WeakCamera | None = None
    in_crop_camera: bool = False  # whether the estimator has seen only a crop (`turned_toward`)
    needs_lifting: bool = False  # whether they are MediaPipe's, whose depth a network corrects
    is_external: bool = True  # false if flowpose made them, so that units and axes are known


_Found = TypeVar("_Found", bound=Estimates)


def align_to_video(estimates: _Found, video: VideoInfo) -> _Found:
    """Estimates in px of a video, and with the numbers of its frames instead of `files`.

    Estimates with the `numbering` "used" keep their numbers.
    Raises an InputError if they are of another video, or file names do not tell the frame.
    """
    source, files, size = estimates.source, estimates.files, estimates.image_size or video.size
    problem = "estimates of a video of {} x {} px, but this one has {} x {} px"
    remedy = "are they of another video?"
    check(size == video.size, source, problem.format(*size, *video.size), remedy)
    found, n = estimates, video.n_frames
    if isinstance(estimates, Detections) and estimates.normalized:
        found = cast(_Found, replace(estimates, points=estimates.points * size, normalized=False))
    if set(video.filenames) & set(files):
        frames = _by_name(files, video.filenames, source)
    elif files:
        frames = _by_number(files, n, source, found.first_file)
        # Only tools with a `first_file` leave out frames. For the others, the last file is the end.
        n = int(frames.max()) + 1 if found.first_file is None else n
    elif found.numbering == "video":
        check_row_count(source, found.length, n, may_end_early=found.n_frames is None)
    return replace(found, frames=frames[found.frames], files=(), n_frames=n) if files else found


def joints_from_detections(
    detections: Detections, points: Float[np.ndarray, "n J 3"], source: str, mediapipe: bool = False
) -> Joints:
    """The 3D joints that belong to detections, in frames in which both have a joint of METRO_14."""
    skeleton, seen, zero = detections.skeleton, detections.detected, (points == 0).all(-1)
    # Zeros mean "not estimated", unless a single joint is the origin: it is zero in every frame
    # with a person, while the other joints and the middle of the hips are not.
    person = (is_finite(points) & ~zero).any(1)
    origin, hips = (
        zero[person].all(0),
        convert_joints(points[person], skeleton, METRO_14)[:, HIPS].mean(1),
    )
    if origin.sum() == 1 and np.mean(norm(hips) > _HIPS_OFF_M) > 0.5:
        zero &= ~origin
    points, used = mask_points(points, ~zero), sum(find_sources(skeleton, METRO_14), ())
    known = is_finite(points[:, used]).any(1) & seen[:, used].any(1)
    rows = (
        detections.frames[known],
        skeleton,
        points[known],
        mask_points(detections.points, seen)[known],
    )
    joints = Joints(source, *rows, in_crop_camera=mediapipe, needs_lifting=mediapipe)
    return replace(joints, n_frames=detections.n_frames, image_size=detections.image_size)


def check_row_count(source: str, n_rows: int, n_frames: int, *, may_end_early: bool = False) -> None:
    """Raise an InputError unless a file has one row for every frame of the video."""
    fewest = 0 if may_end_early else n_frames - FRAME_COUNT_TOLERANCE
    problem = f"{n_rows} rows, but the video has {n_frames} frames"
    remedy = "is it of another video or frame rate? Give a row for every frame, NaN if unknown"
    check(fewest <= n_rows <= n_frames + FRAME_COUNT_TOLERANCE, source, problem, remedy)


def is_detected(points: Pixels) -> Bool[np.ndarray, "*n"]:
    """Which joints were found. Tools write others as NaN, (0, 0) or (-1, -1)."""
    nowhere = (points == 0).all(-1) | (points == -1).all(-1)
    return np.asarray(is_finite(points) & ~nowhere)


def _by_name(files: Sequence[str], pictures: Sequence[str], source: str) -> Indices:
    """The frame of each file is the image of the same name; -1: there is none."""
    # Either may be a subset of the other. If neither is, the numbering may differ.
    extra, lacking = sorted(set(files) - set(pictures)), sorted(set(pictures) - set(files))
    problem = f"the file for {extra[:1]} has no image, and the image {lacking[:1]} has no file"
    check(not (extra and lacking), source, problem, "give the files made from these images")
    index = {name: frame for frame, name in enumerate(pictures)}
    return np.array([index.get(name, -1) for name in files])


def _by_number(files: Sequence[str], n_frames: int, source: str, first_file: int | None) -> Indices:
    """The frame of each file by the number at the end of its name.

    Tools that read a video count from 0. Pictures extracted from it often start at 1 or 1001. Files
    numbered from 0 without gaps that end early may be of any part of the video.
    """
    ends = [re.search(r"\d+$", name) for name in files]
    numbers = np.array([int(end[0]) for end in ends if end])
    problem = f"file names must end in the number of a frame, found {files[0]}"
    remedy = "or be those of the images, if the video is a folder of images"
    check(len(numbers) == len(files), source, problem, remedy)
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
    problem = f"files of {last + 1} frames, but the video has {n_frames} frames"
    remedy = "were they made from another video, or at another frame rate?"
    check(last < n_frames + FRAME_COUNT_TOLERANCE, source, problem, remedy)
    check(
        first_file is not None or len(numbers) <= last or last + FRAME_COUNT_TOLERANCE >= n_frames - 1,
        source,
        f"files of frames 0 to {last}, but the video has {n_frames} frames",
        "were they made from a part of the video? Then number them like its frames. If they "
        f"are its first frames, add a file for frame {n_frames - 1} with no people in it",
    )
    return numbers
