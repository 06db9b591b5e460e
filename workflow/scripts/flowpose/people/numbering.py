"""Matching the frame numbers of a file of estimates to the frames that are used."""

import logging
from dataclasses import replace
from typing import TypeVar

import numpy as np
from jaxtyping import Float

from flowpose.arrays import (
    Indices,
    Joints2D,
)
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import norm
from flowpose.types.estimates import (
    FRAME_COUNT_TOLERANCE,
    Detections,
    Estimates,
    align_to_video,
    count_usable_frames,
    detect_numbering,
)

_EstimatesT = TypeVar("_EstimatesT", bound=Estimates)

_log = logging.getLogger(__name__)


def convert_detections_to_video(detections: Detections, header: FramesHeader) -> Detections:
    """Convert detections with any numbering to the px and the frame numbers of the video.

    Raises:
        InputError: The detections are of another video.
    """
    detections = detect_numbering(detections, header.frame_range, header.video)
    detections = align_to_video(detections, header.video)
    if detections.numbering == "video":
        return detections
    detections = detections.select_rows(detections.frames < len(header.index))
    return replace(detections, frames=header.index[detections.frames], numbering="video")


def number_like_video(estimates: _EstimatesT, header: FramesHeader) -> _EstimatesT:
    """Give estimates the frame numbers of the video, so that they serve any part of these frames.

    Raises:
        InputError: They are of another video, or have another frame step.
    """
    used, video = header.frame_range, header.video
    estimates = align_to_video(detect_numbering(estimates, used, video), video)
    check_length(estimates, header)
    frames = estimates.frames
    if isinstance(estimates, Detections):
        frames = count_frames_from_zero(estimates, header, estimates.points, None)
    if estimates.numbering == "used":
        frames = used.start + used.step * frames
    return replace(estimates, frames=frames, numbering="video", n_frames=video.n_frames)


def index_in_used_frames(frames: Indices, estimates: Estimates, header: FramesHeader) -> Indices:
    """Find the index of each frame among the used frames; -1 if it is not used."""
    used = header.index if estimates.numbering == "video" else np.arange(len(header.index))
    return np.where(np.isin(frames, used), np.searchsorted(used, frames), -1)


def count_frames_from_zero(
    detections: Detections,
    header: FramesHeader,
    points: Float[np.ndarray, "n K 2"],
    pose_2d: Joints2D | None,
) -> Indices:
    """Shift the frame numbers of a detector that counts from 1. In doubt, the pose decides."""
    frames, n_used = detections.frames, len(header.index)
    if detections.numbering == "video" or not len(frames) or frames.min() < 1:
        return frames
    if pose_2d is None:
        n_usable = count_usable_frames(header.frame_range, header.video)
        return frames - 1 if frames.max() in (n_used, n_usable) else frames

    def median_distance(frames: Indices) -> float:
        in_range = frames < n_used
        distances = norm(points[in_range] - pose_2d[frames[in_range]])
        return float(np.nanmedian(distances)) if np.isfinite(distances).any() else np.inf

    from_zero, from_one = median_distance(frames), median_distance(frames - 1)
    message = "%s: median distance from the pose %.1f px if frames count from 0, %.1f px if from 1"
    _log.info(message, detections.source, from_zero, from_one)
    return frames - 1 if from_one < from_zero else frames


def check_length(estimates: Estimates, header: FramesHeader) -> None:
    """Raise an InputError if the estimates have another frame step. Warn if they end early."""
    n_frames = estimates.length
    # Files with only the frames in which somebody was found may end early.
    may_end_early = estimates.n_frames is None
    if estimates.numbering == "used":
        # A file may go on after the last frame that is used, to the end of the video.
        n_used, n_usable = len(header.index), count_usable_frames(header.frame_range, header.video)
        check(
            any(abs(n_frames - n) <= FRAME_COUNT_TOLERANCE for n in (n_used, n_usable))
            or (may_end_early and (n_frames < n_used or n_usable / 2 <= n_frames < n_usable)),
            estimates.source,
            f"estimates of {n_frames} frames, but {n_used} are used"
            + (f" of {n_usable} with this step" if n_usable > n_used else ""),
            "are they from another video, or do frames.first and frames.step differ from theirs?"
            + (" If they have every frame, set numbering: video" if may_end_early else ""),
        )
    elif not may_end_early and n_frames + FRAME_COUNT_TOLERANCE <= header.index[-1]:
        # Only a folder with a file for each frame gets here. Its tool may have been stopped.
        _log.warning(
            "%s: the files end at frame %d, but the video has %d frames. They are assumed to be "
            "its first frames. If they are from a later part, number them like the frames of the "
            "video",
            estimates.source,
            n_frames - 1,
            header.video.n_frames,
        )


def warn_of_unclear_numbering(detections: Detections, header: FramesHeader) -> None:
    """Warn if a file that is read as the used frames could also have all frames, and end early."""
    used, n_frames = header.frame_range, detections.length
    if detections.numbering == "video" or (used.start, used.step) == (0, 1):
        return
    ends = len(used), count_usable_frames(used, header.video)
    is_complete = any(abs(n_frames - end) <= FRAME_COUNT_TOLERANCE for end in ends)
    if not is_complete or n_frames >= header.video.n_frames - FRAME_COUNT_TOLERANCE:
        _log.warning(
            "%s: its %d frames are assumed to be the selected frames, not all frames of the "
            "video. Set the key numbering of this file to used, or else to video",
            detections.source,
            n_frames,
        )
