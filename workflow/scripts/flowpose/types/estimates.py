"""The raw output of pose estimators, and its alignment with the frames of a video."""

import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import Literal, TypeVar, cast

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Indices, Pixels, Size
from flowpose.errors import check
from flowpose.formats import PoseAxes
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import (
    HIPS,
    METRO_14,
    Skeleton,
    convert_joints,
    find_sources,
    is_mediapipe,
)
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.geometry.weak_perspective import WeakCamera

# Decoders disagree about the number of frames at the end of a video by up to this many.
FRAME_COUNT_TOLERANCE = 2
# What to do with a pose that has no real depth.
FLAT_POSE_REMEDY = (
    "Is it a 2D estimate, such as Sports2D's? Then give it as keypoints, with pose: {format: none}"
)
# A pose is centred on the hips if their middle is this near to the origin. This is half the width
# of a child's hips.
_MAX_HIP_OFFSET_M = 0.03
# The scores that a format may have. All are clipped to confidences from 0 to 1.
PROBABILITIES = 0.0, 1.0
# A heatmap's peak may be outside that range, as MMPose's are. COCO's flag for a visible joint is 2.
PEAKS_OR_FLAGS = -0.1, 2.0


@dataclass(frozen=True)
class Estimates:
    """What 2D and 3D estimates have in common. Each row is one person in one frame.

    Attributes:
        source: The file and the field in it, for messages.
        frames: The frame number of each row, shape (n,).
        numbering: Whether `frames` counts all frames of the "video", or only the "used" ones. If it
            may be "either", `detect_numbering` decides.
        files: File names without suffix, from tools that write one file per frame. `frames` then
            indexes this list, until `align_to_video` resolves it.
        first_file: The number in the file name of the video's first frame, for tools that skip
            frames without people. None if there is a file for every frame.
        n_frames: The number of frames that the estimator has processed, if known.
        image_size: Width and height of the estimator's input in px, if known.
        is_external: False if flowpose made the estimates. Then they are certainly of this video,
            with the right units and axes.
    """

    source: str
    frames: Indices
    skeleton: Skeleton
    _: KW_ONLY
    numbering: Literal["video", "used", "either"] = "video"
    files: tuple[str, ...] = ()
    first_file: int | None = None
    n_frames: int | None = None
    image_size: Size | None = None
    is_external: bool = True

    @property
    def length(self) -> int:
        """`n_frames` if it is known, or else the number of frames up to the last row."""
        return int(self.frames.max(initial=-1)) + 1 if self.n_frames is None else self.n_frames


@dataclass(frozen=True)
class Detections(Estimates):
    """2D keypoints, with one row for each person in each frame, in any order.

    Attributes:
        points: Positions in px of the video, shape (n, K, 2).
        confidence: From 0 to 1, shape (n, K). It is ignored for keypoints that are not `detected`.
        normalized: Whether `points` are fractions of the image size instead of px.
            `align_to_video` converts them.
        frame_range: The frames of the video in which the person is present, if known.
    """

    points: Float[np.ndarray, "n K 2"]
    confidence: Float[np.ndarray, "n K"]
    normalized: bool = False
    frame_range: range | None = None

    @property
    def detected(self) -> Bool[np.ndarray, "n K"]:
        """The mask of the keypoints with a valid position and a positive confidence."""
        return is_detected(self.points) & (self.confidence > 0)

    @property
    def crowded_frames(self) -> Int[np.ndarray, "m"]:
        """The numbers of the frames in which several people were detected."""
        frames, n_people = np.unique(self.frames[self.detected.any(1)], return_counts=True)
        return frames[n_people > 1]

    def select_rows(self, rows: np.ndarray) -> "Detections":
        """Copy some rows, given by their indices or by a boolean mask of shape (n,)."""
        return replace(
            self,
            frames=self.frames[rows],
            points=self.points[rows],
            confidence=self.confidence[rows],
        )


@dataclass(frozen=True)
class Joints(Estimates):
    """The 3D joints of one person, with one row for each frame, in order. Frames may be missing.

    Attributes:
        points: The 3D positions, shape (n, J, 3).
        joints_2d: The joints in px of the video, shape (n, J, 2), if there is no `camera`.
        camera: The estimator's weak-perspective camera, if it has one.
        axes: Those of each frame's "camera"; of a virtual camera that looks at the person, if the
            estimator saw only a "crop"; or any fixed ones of the "world".
        centres: If the rows are of several people, where each is in px of the video, shape (n, 2).
            `select_pose_rows` picks one of them.
    """

    points: Float[np.ndarray, "n J 3"]
    joints_2d: Float[np.ndarray, "n J 2"] | None = None
    camera: WeakCamera | None = None
    axes: PoseAxes = "camera"
    centres: Float[np.ndarray, "n 2"] | None = None

    @property
    def needs_lifting(self) -> bool:
        """Whether the joints are as MediaPipe gives them. They are then lifted anew."""
        return self.axes == "crop" and is_mediapipe(self.skeleton)

    def with_axes(self, axes: PoseAxes | None) -> "Joints":
        """State the axes. None is "crop" for MediaPipe's landmarks, and otherwise "camera"."""
        return replace(self, axes=axes or ("crop" if is_mediapipe(self.skeleton) else "camera"))

    @property
    def is_in_metres(self) -> bool:
        """Whether the joints are in m, and their rows are known frames."""
        return self.numbering != "either"


_EstimatesT = TypeVar("_EstimatesT", bound=Estimates)


def align_to_video(estimates: _EstimatesT, video: VideoInfo) -> _EstimatesT:
    """Convert estimates to the pixel coordinates and frame numbers of a video.

    Returns:
        The estimates in px, with frame numbers instead of `files`. Estimates with the `numbering`
        "used" keep their numbers. Rows whose file has no image get the frame number -1.

    Raises:
        InputError: The estimates are of another video, or their file names do not identify frames.
    """
    source = estimates.source
    size = estimates.image_size or video.size
    problem = "estimates of a video of {} x {} px, but this one has {} x {} px"
    remedy = "are they from another video?"
    check(size == video.size, source, problem.format(*size, *video.size), remedy)

    aligned = estimates
    if isinstance(estimates, Detections) and estimates.normalized:
        in_px = replace(estimates, points=estimates.points * size, normalized=False)
        aligned = cast(_EstimatesT, in_px)

    n_frames = video.n_frames
    if not aligned.files:
        if aligned.numbering == "video":
            may_end_early = aligned.n_frames is None
            check_row_count(source, aligned.length, n_frames, may_end_early=may_end_early)
        return aligned

    if set(video.filenames) & set(aligned.files):
        file_frames = _match_files_by_name(aligned.files, video.filenames, source)
    else:
        file_frames = _match_files_by_number(aligned.files, n_frames, source, aligned.first_file)
        # Only tools with a `first_file` skip frames. For the others, the last file is the end.
        if aligned.first_file is None:
            n_frames = int(file_frames.max()) + 1
    return replace(aligned, frames=file_frames[aligned.frames], files=(), n_frames=n_frames)


def detect_numbering(estimates: _EstimatesT, used: range, video: VideoInfo) -> _EstimatesT:
    """Recognise a file that has every frame of a video, although its format may skip frames.

    The paper's authors ran METRO and DCPose on every fifth frame. DCPose's own demo takes them all.

    Args:
        used: The numbers of the frames that are used.

    Returns:
        The estimates, whose `numbering` is no longer "either". It is "video" if they are too long
        for the other.
    """
    if estimates.numbering != "either":
        return estimates
    # A file with every second frame is half as long. It must not pass for one that ends early.
    longest_with_step = video.n_frames / 2 + FRAME_COUNT_TOLERANCE
    if estimates.length <= max(count_usable_frames(used, video), longest_with_step):
        return replace(estimates, numbering="used")
    counts_from_1 = estimates.frames.min() > 0 and estimates.length == video.n_frames + 1
    return replace(estimates, numbering="video", frames=estimates.frames - int(counts_from_1))


def count_usable_frames(used: range, video: VideoInfo) -> int:
    """Count the frames that would be used without `frames.count` and `frames.end`.

    This is the length of a file whose `numbering` is "used", if it reaches the end of the video.
    """
    return len(range(used.start, video.n_frames, used.step))


def make_detections(
    points: Float[np.ndarray, "F K 2"],
    confidence: Float[np.ndarray, "F K"] | None,
    skeleton: Skeleton,
    source: str,
    confidence_source: str,
) -> Detections:
    """Take the keypoints (px) of one person in every frame of a video.

    Args:
        confidence: From 0 to 1. If None, all detected keypoints have 1.
        confidence_source: Where the confidence is from, for messages.

    Raises:
        InputError: A confidence is NaN, or outside the range of PEAKS_OR_FLAGS.
    """
    detected = is_detected(points)
    scores = np.where(detected, 1.0 if confidence is None else confidence.astype(float), 0)
    check(not np.isnan(scores).any(), confidence_source, "NaN where joints_2d are known", "use 0")
    scores = clip_confidence(scores, points, PEAKS_OR_FLAGS, confidence_source)
    frames = np.arange(len(points))
    return Detections(source, frames, skeleton, points.astype(float), scores, n_frames=len(frames))


def make_joints(points: Float[np.ndarray, "F J 3"], skeleton: Skeleton, source: str) -> Joints:
    """Take the 3D joints of one person in every frame of a video. NaN or (0, 0, 0) is missing."""
    known = _mask_placeholders(points.astype(float), skeleton)
    return Joints(source, np.arange(len(points)), skeleton, known, n_frames=len(points))


def joints_from_detections(
    detections: Detections, points: Float[np.ndarray, "n J 3"], source: str
) -> Joints:
    """Combine the 2D and 3D output of an estimator.

    Args:
        points: The 3D joints of the same rows and skeleton, shape (n, J, 3). Missing joints are
            NaN or (0, 0, 0).

    Returns:
        The rows that have a joint of METRO_14 both in 2D and in 3D. Missing joints are NaN.
    """
    skeleton = detections.skeleton
    detected = detections.detected
    points = _mask_placeholders(points, skeleton)
    metro_joints = [joint for sources in find_sources(skeleton, METRO_14) for joint in sources]
    valid = is_finite(points[:, metro_joints]).any(1) & detected[:, metro_joints].any(1)
    rows = slice(None) if valid.all() else valid  # A slice copies nothing.
    return Joints(
        source,
        detections.frames[rows],
        skeleton,
        points[rows],
        joints_2d=mask_points(detections.points[rows], detected[rows]),
        n_frames=detections.n_frames,
        image_size=detections.image_size,
        is_external=detections.is_external,
    )


def check_row_count(
    source: str, n_rows: int, n_frames: int, *, may_end_early: bool = False
) -> None:
    """Check that there is one row for every frame of a video, or fewer with `may_end_early`.

    Raises:
        InputError: The numbers differ by more than FRAME_COUNT_TOLERANCE.
    """
    min_rows = 0 if may_end_early else n_frames - FRAME_COUNT_TOLERANCE
    problem = f"{n_rows} rows, but the video has {n_frames} frames"
    remedy = "is it from another video or frame rate? Give a row for every frame, NaN if unknown"
    check(min_rows <= n_rows <= n_frames + FRAME_COUNT_TOLERANCE, source, problem, remedy)


def is_detected(points: Pixels) -> Bool[np.ndarray, "*n"]:
    """Tell keypoints (..., 2) from the placeholders that tools write: NaN, (0, 0) or (-1, -1)."""
    is_placeholder = (points == 0).all(-1) | (points == -1).all(-1)
    return np.asarray(is_finite(points) & ~is_placeholder)


def clip_confidence(
    scores: Float[np.ndarray, "*n"],
    points: Float[np.ndarray, "*n d"],
    limits: tuple[float, float],
    where: str,
) -> Float[np.ndarray, "*n"]:
    """Clip a tool's scores to confidences from 0 to 1. NaN stays NaN.

    Args:
        points: The joints. Those that are missing may have any score, such as -1.
        limits: The lowest and the highest score that the format allows, such as PROBABILITIES.
        where: The file and the field in it, for the message.

    Raises:
        InputError: A score is outside the limits, such as a percentage or a logit.
    """
    is_outside = is_detected(points[..., :2]) & ((scores < limits[0]) | (scores > limits[1]))
    worst = max(scores[is_outside], key=abs, default=0)
    problem = f"expected confidences from 0 to 1, found {worst:g}"
    check(not is_outside.any(), where, problem, "convert percentages or logits to that range")
    return scores.clip(0, 1)


def _mask_placeholders(
    points: Float[np.ndarray, "n J 3"], skeleton: Skeleton
) -> Float[np.ndarray, "n J 3"]:
    """Replace by NaN the joints that are (0, 0, 0) because they were not estimated.

    A root joint is (0, 0, 0), too. It is the only joint that is zero in every frame with a person.
    If the pose is centred on the hips, no joint of METRO_14 can be the root.
    """
    is_zero = (points == 0).all(-1)
    has_person = (is_finite(points) & ~is_zero).any(1)
    always_zero = is_zero[has_person].all(0)
    mid_hips = convert_joints(points[has_person], skeleton, METRO_14)[:, HIPS].mean(1)
    is_centred = has_person.any() and np.mean(norm(mid_hips) > _MAX_HIP_OFFSET_M) <= 0.5
    is_main = always_zero[[joint for ends in find_sources(skeleton, METRO_14) for joint in ends]]
    if always_zero.sum() == 1 and not (is_centred and is_main.any()):
        is_zero &= ~always_zero
    return mask_points(points, ~is_zero)


def _match_files_by_name(files: Sequence[str], images: Sequence[str], source: str) -> Indices:
    """Return the frame of each file as the image of the same name, or -1 if there is none."""
    # Either may be a subset of the other. If neither is, they may be numbered differently.
    extra = sorted(set(files) - set(images))
    missing = sorted(set(images) - set(files))
    problem = f"the file for {extra[:1]} has no image, and the image {missing[:1]} has no file"
    check(not (extra and missing), source, problem, "give the files made from these images")
    frame_by_name = {name: frame for frame, name in enumerate(images)}
    return np.array([frame_by_name.get(name, -1) for name in files])


def _match_files_by_number(
    files: Sequence[str], n_frames: int, source: str, first_file: int | None
) -> Indices:
    """Return the frame of each file from the number at the end of its name.

    Tools that read a video count from 0. Images extracted from it often start at 1 or 1001.
    """
    matches = [re.search(r"\d+$", name) for name in files]
    numbers = np.array([int(match[0]) for match in matches if match])
    problem = f"file names must end in a frame number, found {files[0]}"
    remedy = "or match the image names, if the video is a folder of images"
    check(len(numbers) == len(files), source, problem, remedy)
    are_unique = len(set(numbers)) == len(files)
    check(are_unique, source, "several files for one frame", "are they from several videos?")

    first, last = int(numbers.min()), int(numbers.max())
    # Files from 1 to the number of frames count from 1, whichever tool has named them.
    if first_file is not None and (first, last) != (1, n_frames):
        offset = first_file
    elif last - first + 1 >= n_frames:
        offset = first
    else:
        offset = 0
        check(
            # OpenPose counts the frames of a video from 0, with 12 digits.
            first == 0 or all(re.fullmatch(r".*_\d{12}", name) for name in files),
            source,
            f"files are numbered from {first} to {last}, the video has {n_frames} frames: is its "
            "first frame number 0 or 1?",
            "number the files from 0, and add one for frame 0, which may have no people in it",
        )

    last_frame = last - offset
    problem = f"files of {last_frame + 1} frames, but the video has {n_frames} frames"
    remedy = "were they made from another video, or at another frame rate?"
    check(last_frame < n_frames + FRAME_COUNT_TOLERANCE, source, problem, remedy)
    return numbers - offset
