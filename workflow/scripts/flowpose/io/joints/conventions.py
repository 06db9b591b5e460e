"""Shared helpers for reading keypoints and ground truth from external tools and data sets.

The functions check that a file has as many frames as the video, recognise the placeholders for
undetected keypoints, and convert a detector's scores to confidences from 0 to 1.
"""

from collections.abc import Sequence
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Pixels
from flowpose.errors import check, format_count
from flowpose.geometry.vectors import is_finite
from flowpose.io.frame_order import read_counter

# Decoders disagree about the number of frames at the end of a video by up to this many.
FRAME_COUNT_TOLERANCE = 2
# The ranges of scores that a file format may contain. All are clipped to confidences from 0 to 1.
PROBABILITIES = 0.0, 1.0
# Heatmap peaks, such as MMPose's, may lie outside [0, 1], and COCO marks a visible joint with 2.
PEAKS_OR_FLAGS = -0.1, 2.0


def check_row_count(
    source: str, n_rows: int, n_frames: int, *, may_end_early: bool = False
) -> None:
    """Check that a file of keypoints, poses or labels has one row for every frame of the video.

    A difference of up to two frames is accepted, because video decoders disagree about the last
    frames.

    Args:
        source: The name of the file, for the error message.
        n_rows: The number of frames for which the file has data.
        n_frames: The number of frames in the video.
        may_end_early: Whether the file may have any smaller number of rows, as with labels that
            stop before the end of the video.

    Raises:
        InputError: The file has too many or too few rows.
    """
    min_rows = 0 if may_end_early else n_frames - FRAME_COUNT_TOLERANCE
    problem = f"{format_count(n_rows, 'row')}, but the video has {n_frames} frames"
    remedy = "is it from another video or frame rate? Give a row for every frame, NaN if unknown"
    check(min_rows <= n_rows <= n_frames + FRAME_COUNT_TOLERANCE, source, problem, remedy)


def check_first_image(source: object, n_rows: int, filenames: Sequence[str]) -> None:
    """Refuse a file with surplus rows, if they may belong to missing first images of a folder.

    Otherwise, surplus rows are taken for the end of the video, and all rows would be shifted.

    Args:
        source: The name of the file, for the error message.
        n_rows: The number of frames for which the file has data.
        filenames: The names of the video's images in frame order; none for a video file.

    Raises:
        InputError: The file is longer than the folder, whose counter begins a little above 0.
    """
    if 0 < len(filenames) < n_rows and (counter := read_counter(list(map(Path, filenames)))):
        n_before = counter[0] // (counter[1] - counter[0])
        problem = (
            f"{format_count(n_rows, 'row')}, but the video has {len(filenames)} images, and those "
            f"before {filenames[0]} may be missing"
        )
        remedy = "add the missing images, or give one row for each image"
        # The counter may begin at 0 or at 1.
        check(not 0 < n_before <= FRAME_COUNT_TOLERANCE + 1, source, problem, remedy)


def is_detected(points: Pixels) -> Bool[np.ndarray, "*n"]:
    """Find the 2D keypoints that were really detected, as opposed to placeholders.

    Pose estimators write NaN, (0, 0) or (-1, -1) for a keypoint that they have not detected.

    Args:
        points: Keypoint positions in pixels, shape (..., 2).

    Returns:
        A mask of shape (...) that is True where the position is finite and is not a placeholder.
    """
    is_placeholder = (points == 0).all(-1) | (points == -1).all(-1)
    return np.asarray(is_finite(points) & ~is_placeholder)


def clip_confidence(
    scores: Float[np.ndarray, "*n"],
    points: Float[np.ndarray, "*n d"],
    limits: tuple[float, float],
    where: str,
) -> Float[np.ndarray, "*n"]:
    """Validate the keypoint scores of an external tool, and clip them to confidences from 0 to 1.

    Args:
        scores: The score of each joint, shape (...).
        points: The positions of the same joints, shape (..., 2) or (..., 3). They show which joints
            are undetected. The scores of those joints are not validated, because tools give them
            arbitrary values such as -1.
        limits: The lowest and the highest score that the file format allows.
        where: The file and the field in it, for the error message.

    Returns:
        The scores clipped to the range from 0 to 1, shape (...). NaN stays NaN.

    Raises:
        InputError: A detected joint has a score outside the limits, such as a percentage or a
            logit.
    """
    is_outside = is_detected(points[..., :2]) & ((scores < limits[0]) | (scores > limits[1]))
    worst = max(scores[is_outside], key=abs, default=0)
    problem = f"expected confidences from 0 to 1, found {worst:g}"
    check(not is_outside.any(), where, problem, "convert percentages or logits to that range")
    return scores.clip(0, 1)
