"""Test whether points on a person move with the image, by comparing them with the optical flow.

The points are another tool's keypoints, or ground-truth labels. The test reveals points of another
video, person, resolution or frame rate. All lengths are fractions of the person's size.
"""

import logging
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.geometry.vectors import is_finite, norm

# The flow is trusted if its forward-backward error is below this length.
MAX_FB_ERROR = 0.01
# A motion is not tested if one of its steps is more than this many times as long as the mean step.
_MAX_STEP_RATIO = 3
# The flow under correct points explains 0.7 to 1 of their motion. Less than this is suspicious.
_MIN_FOLLOWED_FRACTION = 0.35
# The flow contradicts a motion if it goes the opposite way by the first fraction of that motion, or
# if its whole path is shorter than the second fraction.
_OPPOSITE_FRACTION, _STILL_FRACTION = -0.25, 0.03

_Steps = Float[np.ndarray, "intervals points steps 2"]

_log = logging.getLogger(__name__)


class Limits(NamedTuple):
    """The limits of the test that depend on how exact the points are.

    Attributes:
        interval_s: The time in seconds over which a motion is measured.
        min_motion: A shorter motion may be noise, and is not tested.
        min_count: With fewer tested motions, nothing is concluded.
        min_explained: The flow must explain at least this much of the motions on average.
        max_still: At most this fraction of the motions may be over a still image.
        max_contradicted: The flow itself may fail. So a suspicious half of the clip counts only if
            the flow also contradicts this fraction of its motions.
    """

    interval_s: float
    min_motion: float
    min_count: int
    min_explained: float
    max_still: float
    max_contradicted: float


# A detector may put a confident keypoint on the background, so only contradictions count.
KEYPOINTS = Limits(0.3, 0.08, min_count=60, min_explained=0, max_still=1, max_contradicted=0.12)
# The flow explains at least 0.3 even of coarse labels in a video with repeated frames. Such labels
# are still in up to 0.22 of their motions, and contradicted in up to 0.47.
LABELS = Limits(0.1, 0.045, min_count=30, min_explained=0.2, max_still=0.3, max_contradicted=0.6)


class Following(NamedTuple):
    """How well the optical flow follows each tested motion of a point, in the order of time.

    Attributes:
        fractions: The fraction of each motion that the flow explains. It is 1 for full agreement,
            and negative if the flow goes the opposite way.
        is_still: True where the image under the point hardly moves at all.
    """

    fractions: Values
    is_still: Bool[np.ndarray, "n"]


def measure_following(
    steps: _Steps,
    flow: _Steps,
    fb_error: Float[np.ndarray, "intervals points steps"],
    limits: Limits,
) -> Following:
    """Compare the motions of points with the optical flow under these points.

    A motion is tested only if it covers a clear distance, without sudden jumps.

    Args:
        steps: The motion of each point in each interval of time, as one or more steps from frame to
            frame, shape (intervals, points, steps, 2); NaN where unknown.
        flow: The optical flow at the start of each step, in the same shape; NaN where unknown.
        fb_error: The forward-backward error of that flow, shape (intervals, points, steps).
        limits: The limits for this kind of points.
    """
    is_still = norm(flow).sum(2) < _STILL_FRACTION * norm(steps).sum(2)
    is_reliable = is_finite(steps + flow) & (fb_error < MAX_FB_ERROR)
    steps, flow = np.where(is_reliable[..., None], [steps, flow], 0)
    distances = norm(steps.sum(2))
    # A failing detector jumps from one place to another, whereas real motion takes several frames.
    is_steady = norm(steps).max(2) < distances * _MAX_STEP_RATIO / steps.shape[2]
    is_tested = is_steady & (distances > limits.min_motion)
    steps, flow = steps[is_tested], flow[is_tested]
    fractions = np.vecdot(flow.sum(1), steps.sum(1)) / distances[is_tested] ** 2
    return Following(fractions, is_still[is_tested])


def measure_explained(following: Following, limits: Limits) -> float:
    """Compute the mean fraction of the points' motions that the optical flow explains, from 0 to 1.

    A few motions may fit by chance. So if there are too few, the missing ones count as unexplained.
    """
    fractions = following.fractions
    return float(fractions.clip(0, 1).sum() / max(len(fractions), limits.min_count))


def is_mismatch(following: Following, limits: Limits) -> bool:
    """Tell whether points move, but the pixels under them do not follow.

    A mismatch deserves only a warning, because the flow may fail on a person without texture.

    Args:
        following: The result of `measure_following`.
        limits: The limits for this kind of points.
    """
    fractions, is_still = following
    if len(fractions) < limits.min_count:
        return False
    is_contradicted = is_still | (fractions < _OPPOSITE_FRACTION)
    # Points of another frame rate are right at the start, so each half is judged separately.
    for half in np.array_split(np.arange(len(fractions)), 2):
        usual, contradicted = np.median(fractions[half]), is_contradicted[half].mean()
        _log.info("the optical flow explains %.2f of the joints' motion", usual)
        if usual <= _MIN_FOLLOWED_FRACTION and contradicted >= limits.max_contradicted:
            return True
    is_unexplained = measure_explained(following, limits) < limits.min_explained
    return bool(is_unexplained or is_still.mean() > limits.max_still)
