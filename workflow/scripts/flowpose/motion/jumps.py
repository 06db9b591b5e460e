"""Jumps, with their flight times and heights. docs/motion.md has the definitions.

The times of a flight come from the arc of the centre of mass alone. Two things check them that do
not depend on these times: the arc must have the acceleration of gravity, and the feet must rise.
"""

from dataclasses import dataclass, replace

import numpy as np
from scipy.constants import g

from flowpose.arrays import FrameMask, Points3D, Times, Values
from flowpose.motion.arcs import Arc, Half
from flowpose.motion.candidates import CUT, Candidate, find_unseen_flights
from flowpose.motion.gait import Walk
from flowpose.motion.repetitions import Exercise
from flowpose.motion.slow_motion import is_slowed_jump
from flowpose.motion.turning_points import find_turns
from flowpose.pose.ground import compute_centre_of_mass

# These two are fitted to motion capture. At its fastest moments, the body is this far below the
# height at which the toes leave the ground. Smoothing moves those moments this far toward the apex.
_CONTACT_M, _SMOOTHING_S = 0.06, 0.025
# A fastest moment gives its time from the apex twice: by when it is, and by its speed. The speed
# depends more on the flow and the smoothing, so it has only this weight.
_SPEED_WEIGHT = 0.25
# A shorter flight cannot be told from a bounce on the toes. Its height is below 3 cm.
_MIN_FLIGHT_S = 0.15
# But from this time on, it raises a doubt if the feet rise.
_MIN_BOUNCE_S = 0.1
# Without a flight, nobody falls freely for so long.
_CLEAR_FLIGHT_S = 0.2
# The body is in free fall if it has at least this fraction of the acceleration of gravity.
_MIN_GRAVITY_FRACTION = 0.6
# With the right scale and frame rate, the acceleration differs from gravity by less than this.
_GRAVITY_TOLERANCE = 0.3
# The feet leave the ground if the soles rise this far, or without soles the ankles.
_SOLE_LIFT_M, _ANKLE_LIFT_M = 0.03, 0.06
# With straight legs, the ankles rise further than the hips do in the air. This much less is wrong.
_MAX_ANKLE_DEFICIT_M = 0.1
# The flight of a runner is lower than this.
_MAX_STEP_HEIGHT_M = 0.15
# The person lands on the other foot if the ankles exchange their heights by this much.
_MIN_EXCHANGE_M = 0.12
# A landing that is so much higher or lower is on another level, like a stair.
_OTHER_LEVEL_M = 0.15
# At most this long before and after a flight, the feet's motion belongs to the jump.
_MARGIN_S = 1.2
# The frames this long before and after a flight decide its times.
_CONTACT_MARGIN_S = 0.15
# A crouch reaches this far into the standing before and after it, for the swing of the arms.
_CROUCH_S = 0.5
# An exercise is made of pairs of jumps if at least this fraction of its repetitions has two.
_MIN_PAIRS_FRACTION = 0.25
# In a burpee, the neck gets lower than this fraction of its upright height. A squat stays higher.
_BURPEE_NECK_FRACTION = 0.45
# A crouch is at least this deep. The person stands again after this fraction of the way out of it.
_MIN_CROUCH_M, _STANDING_FRACTION = 0.04, 0.8
# A crouch is searched in so many frames, so that the cost of a jump does not grow with the video.
_MAX_CROUCH_FRAMES = 500

WRONG_GRAVITY = "the body does not fall with the acceleration of gravity"


@dataclass(frozen=True)
class Jump:
    """One flight.

    Attributes:
        take_off: The time in s at which the last foot leaves the ground.
        landing: The time in s at which the first foot touches it.
        height: The rise of the hips from the take-off to the apex in m.
        acceleration: That of the centre of mass in the air in m/s². It should be 9.8.
        start: The time in s at which the body begins to sink into the crouch before the flight.
        end: The time in s at which it has risen from the crouch after it.
        doubt: Why the jump's numbers are uncertain, or "".
    """

    take_off: float
    landing: float
    height: float
    acceleration: float
    start: float
    end: float
    doubt: str = ""

    @property
    def flight_time(self) -> float:
        """The time in the air in s."""
        return self.landing - self.take_off


def find_jumps(
    arcs: list[Arc],
    joints: Points3D,
    time: Times,
    feet_seen: FrameMask,
    estimated: FrameMask,
    walks: list[Walk],
) -> tuple[list[Jump], list[Candidate]]:
    """Find the jumps, and whatever else looks like one.

    Args:
        arcs: The result of `find_arcs` for these joints.
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        feet_seen: The frames that show a foot, shape (T,).
        estimated: The frames whose pose is not interpolated, shape (T,).
        walks: The walks and runs. A low flight in one of them is a step.

    Returns:
        The jumps whose take-off and landing are both in the video, and the other candidates.
    """
    centre = compute_centre_of_mass(joints)
    walking = np.zeros(len(time), bool)
    for walk in walks:
        walking[walk.frames] = True
    jumps, candidates = [], []
    for arc in arcs:
        if arc.gravity_fraction < _MIN_GRAVITY_FRACTION and not is_slowed_jump(arc):
            continue
        jump = _measure_flight(arc)
        is_low = jump.height < _MAX_STEP_HEIGHT_M
        if jump.flight_time < _MIN_BOUNCE_S or (is_low and _changes_feet(arc)):
            continue
        valleys = np.searchsorted(time, [arc.up.valley, arc.down.valley]).tolist()
        is_step = is_low and walking[np.searchsorted(time, arc.apex)]
        flies = _lifts_feet(arc) and not is_step
        if len(arc.whole_halves) < 2:
            reason, flies = CUT, False
        elif not feet_seen[valleys].any():
            reason, flies = "the body seems to fly, but the feet are not seen", False
        elif not flies or jump.flight_time < _MIN_FLIGHT_S:
            reason = "a bounce may be a low jump"
        else:
            start, end = _find_crouches(centre[:, 1], time, *valleys)
            doubt = _check_visibility(jump, time, feet_seen, estimated) or jump.doubt
            jumps.append(replace(jump, start=start, end=end, doubt=doubt))
            continue
        if flies or jump.flight_time >= _CLEAR_FLIGHT_S:
            candidates.append(Candidate(jump.take_off, jump.landing, reason))
    if len(time) > 1:
        unexplained = estimated & ~is_near(jumps, time, _CONTACT_MARGIN_S)
        for start, end, _ in candidates:
            unexplained &= (time < start - _CONTACT_MARGIN_S) | (time > end + _CONTACT_MARGIN_S)
        candidates += find_unseen_flights(joints, time, estimated, unexplained, walking)
    return jumps, candidates


def is_near(jumps: list[Jump], time: Times, margin_s: float = _MARGIN_S) -> FrameMask:
    """Tell which times in s, shape (n,), are in a flight, or within a margin of one."""
    started = np.searchsorted([jump.take_off - margin_s for jump in jumps], time)
    return started > np.searchsorted([jump.landing + margin_s for jump in jumps], time)


def is_jumping(jumps: list[Jump], time: Times) -> FrameMask:
    """Tell which times in s, shape (n,), are in a flight, or in the crouch before or after it."""
    started = np.searchsorted([jump.start for jump in jumps], time, "right")
    return started > np.searchsorted([jump.end for jump in jumps], time)


def includes_jumps(exercise: Exercise, jumps: list[Jump], neck: Values, time: Times) -> bool:
    """Tell whether jumps are part of an exercise: one in each burpee, or two in a jumping jack.

    Args:
        neck: The height of the neck above the ground in m, shape (T,).
        time: The time of each frame in s, shape (T,).
    """
    between = _count_jumps_between(exercise, jumps, time)
    has_one_each = len(jumps) == len(exercise.repetitions) and (between == 1).all()
    return bool((has_one_each and _gets_down(neck)) or (between == 2).mean() >= _MIN_PAIRS_FRACTION)


def accompanies_jumps(exercise: Exercise, jumps: list[Jump], neck: Values, time: Times) -> bool:
    """Tell whether an exercise is only what the arms or the trunk do around each jump.

    The arguments are those of `includes_jumps`.
    """
    takes_turns = (_count_jumps_between(exercise, jumps, time) > 0).mean() > 0.5
    return bool(takes_turns and exercise.part != "leg" and not _gets_down(neck))


def _gets_down(neck: Values) -> bool:
    """Return whether the person gets down to the floor, from the heights of the neck."""
    return bool(np.nanmin(neck) < _BURPEE_NECK_FRACTION * np.nanquantile(neck, 0.9))


def _count_jumps_between(exercise: Exercise, jumps: list[Jump], time: Times) -> np.ndarray:
    """Return the number of jumps from the peak of each repetition to that of the next one."""
    peaks = time[[repetition.peak_frame for repetition in exercise.repetitions]]
    return np.diff(np.searchsorted([jump.take_off for jump in jumps], peaks))


def _measure_flight(arc: Arc) -> Jump:
    """Measure an arc as a flight, and check it against gravity and the feet."""
    has_gravity = abs(arc.gravity_fraction - 1) < _GRAVITY_TOLERANCE
    acceleration = g if has_gravity else g * arc.gravity_fraction
    rise, fall = (_time_half(half, acceleration) for half in (arc.up, arc.down))
    take_off, landing = max(arc.apex - rise, arc.up.valley), min(arc.apex + fall, arc.down.valley)
    hips = arc.hip_height(np.linspace(take_off, landing))
    height = hips.max() - hips[0]
    if abs(arc.up.ankle_clearance - arc.down.ankle_clearance) < _OTHER_LEVEL_M:
        # The formula of Bosco et al. (Eur. J. Appl. Physiol. 1983) has other errors than the hips.
        height = (height + acceleration * (landing - take_off) ** 2 / 8) / 2

    doubt = ""
    if not has_gravity:
        doubt = WRONG_GRAVITY
    elif arc.up.ankle_clearance < height - _MAX_ANKLE_DEFICIT_M:
        doubt = "the feet rise much less than the hips"
    return Jump(
        take_off, landing, float(height), g * arc.gravity_fraction, take_off, landing, doubt
    )


def _time_half(half: Half, acceleration: float) -> float:
    """Return the time in s between the apex and the ground, for an acceleration in m/s²."""
    duration = (1 - _SPEED_WEIGHT) * half.duration + _SPEED_WEIGHT * half.speed / acceleration
    # In slow motion, all times are longer by this factor.
    smoothing = _SMOOTHING_S * np.sqrt(g / acceleration)
    return float(max(duration + smoothing - _CONTACT_M / (acceleration * duration), 0))


def _changes_feet(arc: Arc) -> bool:
    """Return whether an arc leads from one foot to the other."""
    before, after = arc.up.left_above_right, arc.down.left_above_right
    return before * after < 0 and abs(after - before) > _MIN_EXCHANGE_M


def _lifts_feet(arc: Arc) -> bool:
    """Return whether both feet are off the ground at the apex."""
    if np.isnan(soles := (arc.up.sole_clearance + arc.down.sole_clearance) / 2):
        return (arc.up.ankle_clearance + arc.down.ankle_clearance) / 2 > _ANKLE_LIFT_M
    return soles > _SOLE_LIFT_M


def _find_crouches(height: Values, time: Times, first: int, last: int) -> tuple[float, float]:
    """Return when the body starts to sink toward one valley, and when it has risen from another."""
    ends = []
    for frames in (slice(first, None, -1), slice(last, None)):
        rise = height[frames][:_MAX_CROUCH_FRAMES] - height[frames][0]
        # The crouch ends at the first peak. Beyond it, there may be a squat.
        turns = find_turns(np.nan_to_num(rise), _MIN_CROUCH_M)
        peak = turns[1] if turns else 0
        standing = int(np.argmax(rise >= _STANDING_FRACTION * rise[peak]))
        elapsed = np.abs(time[frames][:peak] - time[frames][standing])
        ends.append(standing + int((elapsed[standing:] < _CROUCH_S).sum()))
    return float(time[first - ends[0]]), float(time[last + ends[1]])


def _check_visibility(jump: Jump, time: Times, feet_seen: FrameMask, estimated: FrameMask) -> str:
    """Say what is not seen of a jump, or return ""."""
    if not estimated[is_near([jump], time, _CONTACT_MARGIN_S)].all():
        return "the person is not visible during part of the flight"
    return "" if feet_seen[is_near([jump], time)].all() else "the feet are not always visible"
