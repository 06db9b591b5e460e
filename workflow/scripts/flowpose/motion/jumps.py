"""Jumps, with their flight times and heights. docs/motion.md has the definitions.

A jump is a peak of the hips at which both feet are off the ground. The feet give the flight time,
and the hips give a parabola. Gravity links the two, so they check each other. The floor is measured
anew at each take-off and landing, because errors in depth shift it by several cm.
"""

from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from jaxtyping import Float
from scipy.constants import g
from scipy.interpolate import CubicSpline

from flowpose.arrays import FrameMask, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14
from flowpose.motion.gait import Walk
from flowpose.motion.repetitions import Exercise
from flowpose.motion.turning_points import find_turns

# The hips rise and sink by at least this much.
_MIN_STROKE_M = 0.04
# The heights are interpolated at this interval, to find times between the frames.
_SAMPLE_S = 0.001
# The video shows at least this much before the take-off and after the landing.
_MIN_CONTACT_S = 0.06
# A foot leaves the ground when its sole has risen this far. Smoothing lifts it a little early.
_SOLE_LIFT_M = 0.02
# By then, the ankle has risen this far, because the heel leaves first.
_ANKLE_LIFT_M = 0.06
# A shorter flight cannot be told from a bounce on the toes. Its height is below 3 cm.
_MIN_FLIGHT_S = 0.15
# The hips are in free fall if they have at least this fraction of the acceleration of gravity.
_MIN_GRAVITY_FRACTION = 0.6
# In slow motion they are not. Then the legs must push, and the feet must rise, by this much.
_CLEAR_MOTION_M = 0.1
# And the hips follow their parabola to within this fraction of its height.
_MAX_RESIDUAL_FRACTION = 0.05
# The flight of a runner is lower than this.
_MAX_STEP_HEIGHT_M = 0.15
# The person lands on the other foot if the ankles exchange their heights by this much.
_MIN_EXCHANGE_M = 0.12
# The two heights of a jump agree if they differ by less than this distance plus this fraction.
_TOLERANCE_M, _TOLERANCE_FRACTION = 0.04, 0.15
# A landing that is so much higher or lower is on another level, like a stair.
_OTHER_LEVEL_M = 0.15
# At most this long before and after a flight, a motion belongs to the jump.
_MARGIN_S = 1.2
# The frames this long before and after a flight decide its times.
_CONTACT_MARGIN_S = 0.15
# It takes so many frames in the air to tell a free fall.
_MIN_FALL_FRAMES = 4
# An exercise is made of pairs of jumps if at least this fraction of its repetitions has two.
_MIN_PAIRS_FRACTION = 0.25


@dataclass(frozen=True)
class Jump:
    """One flight. Its height is the rise of the hips from the take-off to the apex.

    Attributes:
        take_off: The time in s at which the last foot leaves the ground.
        landing: The time in s at which the first foot touches it.
        height_from_hips: The height of the hips' parabola in m.
        start: The time in s at which the hips begin to sink into the crouch before the flight.
        end: The time in s at which they have risen from the crouch after it.
        doubt: Why the jump's numbers are uncertain, or "".
    """

    take_off: float
    landing: float
    height_from_hips: float
    start: float
    end: float
    doubt: str = ""

    @property
    def flight_time(self) -> float:
        """The time in the air in s."""
        return self.landing - self.take_off

    @property
    def height_from_time(self) -> float:
        """The height in m for this flight time (Bosco et al., Eur. J. Appl. Physiol. 1983)."""
        return g * self.flight_time**2 / 8

    @property
    def heights_agree(self) -> bool:
        """Whether the two heights differ by no more than their usual errors."""
        tolerance = _TOLERANCE_M + _TOLERANCE_FRACTION * self.height_from_hips
        return abs(self.height_from_time - self.height_from_hips) <= tolerance

    @property
    def height(self) -> float:
        """The mean of both heights in m. If they disagree, that of the hips, which assumes less."""
        mean = (self.height_from_time + self.height_from_hips) / 2
        return mean if self.heights_agree else self.height_from_hips


class _Heights(NamedTuple):
    """Heights in m at n times. The ankle and the sole are the lower ones."""

    time: Values
    hips: Values
    ankle: Values
    sole: Values  # the ankle, if the pose has no feet
    left_above_right: Values  # of the ankles

    def select(self, rows: slice) -> "_Heights":
        """Select some of the times."""
        return _Heights(*(values[rows] for values in self))


class _Contact(NamedTuple):
    """A take-off or a landing. Lengths are in m."""

    time: float
    floor: float  # the height of the sole on the ground
    clearance: float  # how far the sole is above that at the apex
    push: float  # how much longer the leg is than in the crouch


def find_jumps(
    joints: Points3D, time: Times, feet_seen: FrameMask, estimated: FrameMask, walks: list[Walk]
) -> list[Jump]:
    """Find the jumps whose take-off and landing are both in the video, in order.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        feet_seen: The frames that show a foot, shape (T,).
        estimated: The frames whose pose is not interpolated, shape (T,).
        walks: The walks and runs. A low flight in one of them is a step.
    """
    has_feet = joints.shape[1] > len(METRO_14)
    ankles = joints[:, ANKLES, 1]
    soles = joints[:, len(METRO_14) :, 1] if has_feet else ankles
    hips = joints[:, HIPS, 1].mean(1)
    table = np.column_stack([hips, ankles.min(1), np.fmin.reduce(soles, 1), np.diff(ankles)])
    jumps = []
    for run in find_runs(np.isfinite(table).all(1)):
        turns = [run.start + turn for turn in find_turns(hips[run], _MIN_STROKE_M)]
        turn_times = [-np.inf, *time[turns].tolist(), np.inf]
        for n, (first, peak, last) in enumerate(zip(turns, turns[1:], turns[2:], strict=False)):
            if hips[peak] < hips[first] or not feet_seen[[first, last]].any():
                continue
            heights = _interpolate(table[first : last + 1], time[first : last + 1])
            jump = _measure_flight(heights, has_feet)
            if jump is None or _is_step(jump, heights, peak, walks):
                continue
            if min(jump.take_off - time[run][0], time[run][-1] - jump.landing) < _MIN_CONTACT_S:
                continue
            if not feet_seen[is_near([jump], time)].all():
                jump = replace(jump, doubt="the feet are not always visible")
            if not estimated[is_near([jump], time, _CONTACT_MARGIN_S)].all():
                jump = replace(jump, doubt="the person is not visible during part of the flight")
            # Beyond the hips' neighbouring peaks, there may be a squat.
            start, end = max(jump.start, turn_times[n]), min(jump.end, turn_times[n + 4])
            jumps.append(replace(jump, start=start, end=end))
    return jumps


def find_cut_flights(
    joints: Points3D, time: Times, feet_seen: FrameMask, jumps: list[Jump]
) -> list[float]:
    """Return the times in s of the first and the last frame, if they cut off a clear flight.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        feet_seen: The frames that show a foot, shape (T,).
        jumps: The jumps that were found. They are whole.
    """
    hips, ankle = joints[:, HIPS, 1].mean(1), joints[:, ANKLES, 1].min(1)
    known = np.flatnonzero(np.isfinite(hips + ankle))
    usable = feet_seen & ~is_near(jumps, time, 0)
    edges = []
    for rows in (known, known[::-1]):
        turns = rows[find_turns(hips[rows], _MIN_STROKE_M)]
        # The first turn may be the edge itself. In the next valley, the feet are on the floor.
        valleys = [turn for peak, turn in pairwise(turns) if hips[turn] < hips[peak]]
        if not valleys:
            continue
        outer = rows[: np.argmax(rows == valleys[0])]
        air = outer[usable[outer] & (ankle[outer] > ankle[valleys[0]] + _ANKLE_LIFT_M)]
        if len(air) < _MIN_FALL_FRAMES or abs(time[air[0]] - time[rows[0]]) > _CONTACT_MARGIN_S:
            continue
        acceleration = 2 * np.polyfit(time[air] - time[air[0]], hips[air], 2)[0]
        # A runner's hips rise less than this in the air.
        if np.ptp(hips[air]) > _CLEAR_MOTION_M and -acceleration >= _MIN_GRAVITY_FRACTION * g:
            edges.append(float(time[rows[0]]))
    return edges


def is_near(jumps: list[Jump], time: Times, margin_s: float = _MARGIN_S) -> FrameMask:
    """Tell which times in s, shape (n,), are in a flight, or within a margin of one."""
    started = np.searchsorted([jump.take_off - margin_s for jump in jumps], time)
    return started > np.searchsorted([jump.landing + margin_s for jump in jumps], time)


def is_jumping(jumps: list[Jump], time: Times) -> FrameMask:
    """Tell which times in s, shape (n,), are in a flight, or in the crouch before or after it."""
    started = np.searchsorted([jump.start for jump in jumps], time, "right")
    return started > np.searchsorted([jump.end for jump in jumps], time)


def includes_jumps(exercise: Exercise, jumps: list[Jump], time: Times) -> bool:
    """Tell whether jumps are part of an exercise: one in each burpee, or two in a jumping jack."""
    peaks = time[[repetition.peak_frame for repetition in exercise.repetitions]]
    between = np.diff(np.searchsorted([jump.take_off for jump in jumps], peaks))
    has_one_each = len(jumps) == len(peaks) and (between == 1).all()
    return bool(has_one_each or (between == 2).mean() >= _MIN_PAIRS_FRACTION)


def _interpolate(table: Float[np.ndarray, "n 4"], time: Values) -> _Heights:
    """Return the heights between the frames. The columns are the fields after `time`."""
    dense = np.arange(time[0], time[-1], _SAMPLE_S)
    return _Heights(dense, *CubicSpline(time, table)(dense).T)


def _measure_flight(heights: _Heights, has_feet: bool) -> Jump | None:
    """Return the flight between two valleys of the hips, if there is one."""
    apex = int(heights.hips.argmax())
    up, down = (_find_contact(heights.select(slice(apex, None, n)), has_feet) for n in (-1, 1))
    if up is None or down is None or down.time - up.time < _MIN_FLIGHT_S:
        return None
    flight = heights.select(slice(*np.searchsorted(heights.time, [up.time, down.time])))
    parabola = np.polynomial.Polynomial.fit(flight.time, flight.hips, 2)
    fitted = parabola(flight.time)
    gravity_fraction = float(-parabola.deriv(2)(up.time) / g)
    if gravity_fraction >= _MIN_GRAVITY_FRACTION:
        min_clearance = 1.5 * _SOLE_LIFT_M if has_feet else _ANKLE_LIFT_M
        flies = (up.clearance + down.clearance) / 2 > min_clearance
    else:
        is_clear = min(up.push, down.push, up.clearance, down.clearance) > _CLEAR_MOTION_M
        flies = is_clear and np.std(flight.hips - fitted) < _MAX_RESIDUAL_FRACTION * np.ptp(fitted)
    height = float(fitted.max() - fitted[0])
    jump = Jump(up.time, down.time, height, up.time - _MARGIN_S, down.time + _MARGIN_S)
    if not jump.heights_agree:
        jump = replace(jump, doubt=_explain(gravity_fraction, down.floor - up.floor))
    return jump if flies else None


def _find_contact(heights: _Heights, has_feet: bool) -> _Contact | None:
    """Follow the heights from the apex to a valley, and find where the feet meet the floor."""
    if len(heights.time) < 2:
        return None
    # The hips are fastest at about the end of the free fall.
    fastest = int(np.diff(heights.hips).argmin()) + 1
    on_ground = heights.select(slice(fastest, 3 * fastest))
    floor = float(np.median(on_ground.sole))
    ankle, sole = heights.ankle - np.median(on_ground.ankle), heights.sole - floor
    # A flat foot has left the ground before its ankle is high. But then the hips are in free fall.
    row = max(int(np.argmax(ankle <= _ANKLE_LIFT_M)), fastest)
    # The toes are the better sign, but are estimated less well. So both count alike.
    if has_feet and sole[0] > 2 * _SOLE_LIFT_M:
        row = (row + int(np.argmax(sole <= _SOLE_LIFT_M))) // 2
    leg = heights.hips - heights.ankle
    return _Contact(float(heights.time[row]), floor, float(sole[0]), float(leg[row] - leg[-1]))


def _explain(gravity_fraction: float, step_m: float) -> str:
    """Say why the two heights of a jump may disagree."""
    if gravity_fraction < _MIN_GRAVITY_FRACTION:
        return "the hips fall too slowly; if this is slow motion, set fps to the recording's rate"
    if abs(step_m) > _OTHER_LEVEL_M:
        return "the feet take off and land at different heights"
    return "the feet and the hips disagree, perhaps because of bent legs or a wrong body height"


def _is_step(jump: Jump, heights: _Heights, peak_frame: int, walks: list[Walk]) -> bool:
    """Return whether a flight is a runner's: low, and in a run or from one foot to the other."""
    before, after = heights.left_above_right[[0, -1]]
    changes_feet = before * after < 0 and abs(after - before) > _MIN_EXCHANGE_M
    is_in_walk = any(walk.frames.start <= peak_frame < walk.frames.stop for walk in walks)
    return bool(jump.height < _MAX_STEP_HEIGHT_M and (changes_feet or is_in_walk))
