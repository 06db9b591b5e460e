"""Recognising slow motion: a jump or a run in which the body falls far too slowly."""

import numpy as np
from scipy.constants import g

from flowpose.arrays import Points3D, Times, Values
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import norm
from flowpose.motion.arcs import Arc
from flowpose.motion.gait import Walk
from flowpose.motion.turning_points import find_turns
from flowpose.pose.ground import HORIZONTAL, compute_centre_of_mass

# A video that is slowed twice shows a quarter of gravity. Real flights show 0.7 of it, or more.
_MAX_GRAVITY_FRACTION = 0.45
# A flight follows its parabola to within this fraction of its height.
_MAX_RESIDUAL_FRACTION = 0.03
# The body falls further than this in it. In a heel raise, it does not.
_MIN_FALL_M = 0.06
# The feet rise by at least this fraction of that. After a squat, the heels alone rise less.
_MIN_CLEARANCE_FRACTION = 0.8
# The legs bend at least this much before or after it. In a pull-up, they need not.
_MIN_PUSH_M = 0.02
# In a step, the distance between the ankles changes by at least this much.
_MIN_STRIDE_M = 0.25
# That distance must turn so often, which is in nearly three steps.
_MIN_TURNS = 6
# A runner is highest where the feet are furthest apart, by this much. A walker is lowest there.
_MIN_BOUNCE_M = 0.025
# In at least this fraction of the steps, a runner is higher there at all.
_MIN_BOUNCING_FRACTION = 0.75
# The step time of most runners is within 15 % of this.
_RUNNING_STEP_S = 0.36
# No runner's step takes longer.
_MAX_RUNNING_STEP_S = 0.55

SLOW_MOTION = "the video seems to be in slow motion"


def is_slowed_jump(arc: Arc) -> bool:
    """Tell whether an arc has the shape of a jump, but far too little acceleration."""
    halves = arc.whole_halves
    if not (arc.is_seen and halves) or any(half.is_supported for half in halves):
        return False
    # A jump onto a box or down from one has only one long half.
    longest = max(halves, key=lambda half: half.fall)
    return bool(
        0 < arc.gravity_fraction < _MAX_GRAVITY_FRACTION
        and arc.residual_fraction < _MAX_RESIDUAL_FRACTION
        and longest.fall > _MIN_FALL_M
        and longest.ankle_clearance > _MIN_CLEARANCE_FRACTION * longest.fall
        and max(half.push for half in halves) > _MIN_PUSH_M
    )


def estimate_slowdown(
    arcs: list[Arc], walks: list[Walk], joints: Points3D, time: Times, n_jumps: int
) -> int:
    """Estimate how many times a video is slowed. The result is 1 if nothing shows slow motion.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        n_jumps: How many jumps were found, slowed or not. Most of them decide, if there are any.
    """
    factors = [arc.gravity_fraction**-0.5 for arc in arcs if is_slowed_jump(arc)]
    if len(factors) < n_jumps / 2:
        return 1
    # A runner's flight is too low for an exact acceleration. So the step time gives the factor.
    if not factors:
        for walk in walks:
            step_times = _time_slowed_steps(joints[walk.frames], time[walk.frames])
            factors += [step_time / _RUNNING_STEP_S for step_time in step_times]
    return max(round(float(np.median(factors))), 2) if factors else 1


def _time_slowed_steps(joints: Points3D, time: Values) -> list[float]:
    """Return the step times in s if a walk bounces like a run but is too slow for one, or else [].

    The steps are found anew, since the model of the feet miscounts them in slow motion.
    """
    height = compute_centre_of_mass(joints)[:, 1]
    width = norm((joints[:, ANKLES[0]] - joints[:, ANKLES[1]]) * HORIZONTAL)
    turns = np.array(find_turns(np.nan_to_num(width), _MIN_STRIDE_M), int)
    if len(turns) < _MIN_TURNS:
        return []
    before, turn, after = turns[:-2], turns[1:-1], turns[2:]
    # Comparing with both neighbours removes a slope of the ground.
    rises = height[turn] - (height[before] + height[after]) / 2
    bounces = rises * np.sign(width[turn] - width[before])
    bounce = np.median(bounces)
    runs = bounce > _MIN_BOUNCE_M and np.mean(bounces > 0) >= _MIN_BOUNCING_FRACTION
    step_times = time[after] - time[before]
    step_time = np.median(step_times)
    # Long leaps are slow, too, but high enough for gravity. This is the acceleration of a sinusoid.
    gravity_fraction = bounce / 2 * (2 * np.pi / step_time) ** 2 / g
    is_slow = step_time > _MAX_RUNNING_STEP_S and gravity_fraction < _MAX_GRAVITY_FRACTION
    return step_times.tolist() if runs and is_slow else []
