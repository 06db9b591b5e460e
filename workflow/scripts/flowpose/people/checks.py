"""Checking that estimates cover the frames, and lie inside them."""

import logging

import numpy as np

from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite, measure_person_size
from flowpose.types.estimates import (
    Detections,
    Estimates,
)
from flowpose.types.pose import Pose

# Estimates that cover a smaller fraction of the frames are probably of another sequence.
_MIN_COVERED_FRACTION = 0.5
# If the person is smaller, the keypoints have another unit, or optical flow is useless.
_MIN_PERSON_SIZE_PX = 16
# If a smaller fraction of the joints lies inside the frames, the crop probably misses the person.
_MIN_INSIDE_FRACTION = 0.5

_log = logging.getLogger(__name__)


def check_coverage(estimates: Estimates, n_covered: int, n_used: int) -> None:
    """Raise an InputError, or warn, if there are estimates in too few frames."""
    # Somebody whom flowpose has tracked may be away for most of the time.
    if n_covered >= (_MIN_COVERED_FRACTION * n_used if estimates.is_external else 1):
        return
    problem = f"estimates in {n_covered} of the {n_used} frames that are used, fewer than half"
    remedy = (
        "are they from another sequence? If not, select their range with frames.start and "
        "frames.end"
    )
    # Keypoints with the video's own frame numbers cannot be of the wrong frames.
    is_certain = isinstance(estimates, Detections) and estimates.numbering == "video"
    check(is_certain and n_covered, estimates.source, problem, remedy)
    _log.warning("%s: %s (%s)", estimates.source, problem, remedy)


def check_in_frames(pose: Pose, header: FramesHeader, where: str) -> None:
    """Raise an InputError if the pose is only a few px large, or mostly outside the frames."""
    joints_2d = pose.joints_2d
    size = np.array(header.crop.size)
    frames = f"frames of {size[0]} x {size[1]} px"
    person_px = float(np.median(measure_person_size(joints_2d)))
    check(
        person_px >= _MIN_PERSON_SIZE_PX,
        where,
        f"the person is {person_px:.1f} px in size in {frames}, less than {_MIN_PERSON_SIZE_PX} px",
        "are joints in the image given in px of the video, and not as fractions of it?",
    )
    # The video may show only the upper body, so up to half of the joints may be outside it.
    in_video = header.crop.to_video(joints_2d)
    n_in_video = ((in_video >= 0) & (in_video < header.video.size)).all(-1).sum()
    n_expected = max(n_in_video, is_finite(joints_2d).sum() / 2)
    inside = float(((joints_2d >= 0) & (joints_2d <= size - 1)).all(-1).sum() / n_expected)
    check(
        inside >= _MIN_INSIDE_FRACTION,
        where,
        f"{inside:.0%} of the joints lie in the {frames}, less than {_MIN_INSIDE_FRACTION:.0%}",
        "does the sequence's crop miss the person? Set it to null for the whole image",
    )
