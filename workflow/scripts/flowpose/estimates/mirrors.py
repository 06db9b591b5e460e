"""Detect that a tracked person is the reflection of another person in a mirror.

In a mirror image, left and right are swapped. The line from each joint to its reflection is
perpendicular to the mirror, so in the image all these lines meet in one vanishing point, whatever
the person does (Fang et al., CVPR 2021). The same holds for two people who move exactly alike side
by side, but there the lines join left joints to left joints. This tells a mirror from a group
exercise.
"""

import numpy as np

from flowpose.arrays import Joints2D
from flowpose.doubts import report_doubt
from flowpose.errors import advise_key
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, norm, person_height
from flowpose.types.people import People

# Fewer pairs of joints, as in about five frames, may fit a mirror by chance.
_MIN_PAIRS = 70
# In a reflection, the joints lie this near to the lines through the vanishing point, as a fraction
# of the person's height.
_MAX_MISFIT = 0.03
# The error must also be below this fraction of the error of two controls: joining left joints to
# left joints, and joining the joints of different frames.
_MAX_MISFIT_RATIO = 0.8
# A reflection is farther away than the person, so it looks smaller. This factor allows for noise.
_MAX_SIZE_RATIO = 1.05


def warn_of_mirror_image(everybody: People, number: int) -> None:
    """Warn if a person seems to be the reflection of another person in a mirror.

    The person is compared with everybody who is visible at the same time. The warning says how to
    select the real person instead.

    Args:
        everybody: The 2D keypoints of all people in the video.
        number: The number of the person to test, from 1.
    """
    frames, numbers = everybody.frames, everybody.numbers
    own = np.flatnonzero(numbers == number)
    for other in np.setdiff1d(numbers[np.isin(frames, frames[own])], number).tolist():
        theirs = np.flatnonzero((numbers == other) & np.isin(frames, frames[own]))
        rows = np.stack([own[np.isin(frames[own], frames[theirs])], theirs])
        points = mask_points(everybody.joints_2d[rows], everybody.confidence[rows] > 0)
        if is_reflection(*convert_joints(points, everybody.skeleton, METRO_14)):
            message = (
                "person %d: this may be the mirror image of person %d. If there is a mirror, left "
                "and right are swapped in this pose (to take only the real person, %s)"
            )
            report_doubt("reflection", message, number, other, advise_key("person", other))
            return


def is_reflection(joints: Joints2D, original: Joints2D) -> bool:
    """Tell from 2D keypoints whether one person is the mirror image of another.

    Each joint of one person is connected to its mirrored counterpart in the other, such as the left
    wrist to the right wrist. If there is a mirror, all these lines meet in one vanishing point. The
    reflection must also not be noticeably larger than the original. The camera is assumed to be
    still.

    Args:
        joints: The METRO_14 joints of the possible reflection in px, shape (T, 14, 2); NaN where a
            joint is missing.
        original: The joints of the other person in the same frames, with the same shape.

    Returns:
        True if the lines fit a vanishing point well. The fit must also be clearly better than for
        two wrong pairings: left joints with left joints, and joints from different frames.
    """
    height = person_height(original)
    if not person_height(joints) < _MAX_SIZE_RATIO * height:
        return False
    exchanged = joints[:, METRO_14.mirror_permutation()]
    later = np.roll(exchanged, len(joints) // 3, axis=0)
    candidates = exchanged, joints, later
    misfit, *others = (_measure_misfit(item / height, original / height) for item in candidates)
    return bool(misfit < _MAX_MISFIT and misfit < _MAX_MISFIT_RATIO * np.min(others))


def _measure_misfit(first: Joints2D, second: Joints2D) -> float:
    """Measure how well the lines through corresponding points meet in one vanishing point.

    Returns:
        The mean distance of each point in `first` from the line between its partner in `second` and
        the fitted vanishing point, in the unit of the points. NaN if there are too few pairs.
    """
    pairs = np.stack([first, second], -2)[is_finite(first + second)]
    if len(pairs) < _MIN_PAIRS:
        return np.nan
    # In homogeneous coordinates, the vanishing point may also lie at infinity.
    a, b = np.insert(pairs - pairs.mean((0, 1)), 2, 1, axis=-1).swapaxes(0, 1)
    vanishing_point = np.linalg.svd(np.cross(a, b), full_matrices=False).Vh[-1]
    lines = np.cross(b, vanishing_point)
    return float(np.mean(np.abs(np.vecdot(a, lines)) / norm(lines[:, :2])))
