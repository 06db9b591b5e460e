"""Checking that estimates cover the frames, and lie inside them."""

import logging

import numpy as np

from flowpose.arrays import FrameMask
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite, measure_person_size
from flowpose.types.people import People
from flowpose.types.pose import Pose

# Estimates that cover a smaller fraction of the frames are probably of another sequence.
_MIN_COVERED_FRACTION = 0.5
# If the person is smaller, the keypoints have another unit, or optical flow is useless.
_MIN_PERSON_SIZE_PX = 16
# If a smaller fraction of the joints lies inside the frames, the crop probably misses the person.
_MIN_INSIDE_FRACTION = 0.5
_REMEDY = (
    "are they from another sequence? If not, select their frames with frames.start and frames.end, "
    "or with frames.first and frames.step"
)

_log = logging.getLogger(__name__)


def check_any_frame(people: People, header: FramesHeader) -> None:
    """Raise an InputError if none of these rows is in a frame that is used."""
    problem = f"estimates in 0 of the {len(header.index)} frames that are used"
    check(np.isin(people.frames, header.index).any(), people.source, problem, _REMEDY)


def check_coverage(is_covered: FrameMask, where: str, *, is_pose: bool) -> None:
    """Raise an InputError if a pose lacks most frames. Keypoints only get a warning."""
    problem = (
        f"estimates in {is_covered.sum()} of the {len(is_covered)} frames that are used, fewer "
        "than half"
    )
    if is_covered.mean() < _MIN_COVERED_FRACTION:
        check(not is_pose, where, problem, _REMEDY)
        _log.warning("%s: %s (%s)", where, problem, _REMEDY)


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
