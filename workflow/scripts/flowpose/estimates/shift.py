"""Find 2D keypoints that are shifted in time, as those of a wrongly paired file are."""

import numpy as np

from flowpose.arrays import Joints2D
from flowpose.doubts import report_doubt
from flowpose.errors import Message, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite, norm

# A shift counts as better if it lowers the error to this fraction. In 25 excerpts of a recording of
# Human3.6M, the right timing had at most 0.88 of the error of a shift by one frame at 10 Hz.
_BETTER_FRACTION = 0.9
# In fewer frames, noise alone may favour a shift.
_MIN_FRAMES = 8


def warn_of_shift(
    keypoints: Joints2D, reference: Joints2D, header: FramesHeader, name: str
) -> None:
    """Report a doubt if `describe_shift` finds a shift. These joints are in px of the frames."""
    to_video = header.crop.to_video
    if text := describe_shift(to_video(keypoints), to_video(reference), header, name):
        message = "%s (if a file is shifted, set `frames` beside its format, such as {first: 1})"
        report_doubt("estimate", message, text)


def describe_shift(
    keypoints: Joints2D, reference: Joints2D, header: FramesHeader, name: str
) -> Message:
    """Test whether 2D keypoints fit other joints better one processed frame earlier or later.

    Each joint's median offset from the reference is removed first, because a detector may define a
    joint differently than the reference does.

    Args:
        keypoints: The detected joints in pixels of the video, with NaN where undetected.
        reference: The true joints, or those of a pose, in the same frames and pixels, with NaN
            where missing.
        header: The numbers of these frames in the video.
        name: What the text calls the reference.

    Returns:
        A text that names the better shift, or "" if there is none.
    """
    inner = keypoints[1:-1]
    residuals = np.stack([inner - reference[:-2], inner - reference[1:-1], inner - reference[2:]])
    is_compared = np.all(is_finite(residuals), axis=0)
    if is_compared.any(1).sum() < _MIN_FRAMES:
        return ""
    residuals[:, ~is_compared] = np.nan
    residuals = residuals[:, :, is_compared.any(0)]
    distances = norm(residuals - np.nanmedian(residuals, axis=1, keepdims=True))
    earlier_px, own_px, later_px = np.nanmean(distances, axis=(1, 2))
    best_px, direction = min((earlier_px, "earlier"), (later_px, "later"))
    if best_px >= _BETTER_FRACTION * own_px:
        return ""
    frames = format_count(header.frame_range.step, "frame")
    errors: Message = f"{best_px:.1f} px instead of {own_px:.1f} px"
    return f"the keypoints fit {name} better {frames} {direction} in the video: {errors}"
