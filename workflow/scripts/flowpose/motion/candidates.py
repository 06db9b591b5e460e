"""Signs of a jump that has no whole arc: in a gap, at the end of a track, or down from a box."""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from flowpose.arrays import FrameMask, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import norm
from flowpose.motion.arcs import WRISTS
from flowpose.pose.ground import HORIZONTAL, compute_centre_of_mass

# A gap may hide a flight if the body rises or sinks this fast, within this time of the gap.
_CROUCH_SPEED_M_S, _CROUCH_S = 0.35, 0.5
# In a walk or a run, and at the ends of a track, only the speed of a take-off shows a jump.
_TAKE_OFF_SPEED_M_S = 0.9
# A flight that the video cuts off has its top speed within this time of the cut.
_EDGE_S = 0.35
# A shorter gap hides only a part of a flight.
_MIN_FLIGHT_S = 0.15
# Next to such a gap or a cut, the lower ankle then rises or sinks by this much.
_MIN_LIFT_M = 0.05
# The ground may seem to have this slope. Then a sprinter rises as fast as a jumper.
_MAX_SLOPE = 0.1
# In the air, both ankles follow the body with at least this fraction of its speed,
_FOLLOWING_FRACTION = 0.4
# and over this distance. In a heel raise, they do not get as far.
_MIN_FLIGHT_M = 0.14

CUT = "a jump is cut off"


class Candidate(NamedTuple):
    """A stretch that may have a jump which is not counted. Times are in s."""

    start: float
    end: float
    reason: str


def find_unseen_flights(
    joints: Points3D, time: Times, estimated: FrameMask, unexplained: FrameMask, walking: FrameMask
) -> list[Candidate]:
    """Find the places at which the body moves as in a part of a jump.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,), with T > 1.
        estimated: The frames whose pose is not interpolated, shape (T,).
        unexplained: Those of them that are not near a known jump, shape (T,).
        walking: The frames of walks and runs, shape (T,).
    """
    centre, ankle = compute_centre_of_mass(joints), joints[:, ANKLES, 1].min(1)
    velocity = np.gradient(centre, time, axis=0)
    speed = np.abs(velocity[:, 1]) - _MAX_SLOPE * norm(velocity * HORIZONTAL)
    speed = np.where(unexplained, np.nan_to_num(speed), 0)
    is_fast = speed > np.where(walking, _TAKE_OFF_SPEED_M_S, _CROUCH_SPEED_M_S)

    candidates = []
    for gap in find_runs(~estimated):
        start, end = time[gap][[0, -1]].tolist()
        near = slice(*np.searchsorted(time, [start - _CROUCH_S, end + _CROUCH_S]))
        is_long = time[min(gap.stop, len(time) - 1)] - start >= _MIN_FLIGHT_S
        if is_fast[near].any() and (is_long or np.ptp(ankle[near]) > _MIN_LIFT_M):
            candidates.append(Candidate(start, end, "the person is not seen, and may be jumping"))
    for edge in time[[0, -1]].tolist():
        is_near = np.abs(time - edge) < _EDGE_S
        if speed[is_near].max() > _TAKE_OFF_SPEED_M_S and np.ptp(ankle[is_near]) > _MIN_LIFT_M:
            candidates.append(Candidate(edge, edge, CUT))
    # Those tests fail in slow motion, and for a drop in the middle of a track.
    return candidates or list(_find_floating(joints, centre[:, 1], time, unexplained))


def _find_floating(
    joints: Points3D, height: Values, time: Times, unexplained: FrameMask
) -> Iterator[Candidate]:
    """Yield the stretches in which the whole body rises or sinks without a support."""
    rise, rise_of_ankles = np.gradient(height), np.gradient(joints[:, ANKLES, 1], axis=0)
    for sign in (1, -1):
        follows = sign * rise_of_ankles > _FOLLOWING_FRACTION * np.abs(rise)[:, None]
        for run in find_runs(unexplained & (sign * rise > 0) & follows.all(1)):
            distance = np.ptp(height[run])
            # Arms that swing may move against the body for a moment, but hands on a bar stay.
            around = slice(max(2 * run.start - run.stop, 0), 2 * run.stop - run.start)
            hangs = np.ptp(joints[around, WRISTS, 1].mean(1)) < _FOLLOWING_FRACTION * distance
            if distance > _MIN_FLIGHT_M and not hangs:
                start, end = time[run][[0, -1]].tolist()
                yield Candidate(start, end, "both feet seem to leave the ground")
