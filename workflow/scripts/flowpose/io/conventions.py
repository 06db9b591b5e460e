"""What holds for the joints of any tool or data set: their rows, their gaps and their scores."""

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Pixels
from flowpose.errors import check, format_count
from flowpose.geometry.vectors import is_finite

# Decoders disagree about the number of frames at the end of a video by up to this many.
FRAME_COUNT_TOLERANCE = 2
# The scores that a format may have. All are clipped to confidences from 0 to 1.
PROBABILITIES = 0.0, 1.0
# A heatmap's peak may be outside that range, as MMPose's are. COCO's flag for a visible joint is 2.
PEAKS_OR_FLAGS = -0.1, 2.0


def check_row_count(
    source: str, n_rows: int, n_frames: int, *, may_end_early: bool = False
) -> None:
    """Check that there is one row for every frame of a video, or fewer with `may_end_early`.

    Raises:
        InputError: The numbers differ by more than FRAME_COUNT_TOLERANCE.
    """
    min_rows = 0 if may_end_early else n_frames - FRAME_COUNT_TOLERANCE
    problem = f"{format_count(n_rows, 'row')}, but the video has {n_frames} frames"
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
