"""The rises and falls of the body's centre of mass, and how much they look like a flight.

In the air, the centre of mass follows a parabola, whatever the limbs do. It is fastest at about the
take-off and the landing. The feet do not show these times: estimated feet hardly point, so they
rise while the real toes still push.
"""

from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from scipy.constants import g
from scipy.interpolate import CubicSpline

from flowpose.arrays import FrameMask, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, METRO_14, NECK
from flowpose.geometry.vectors import norm
from flowpose.motion.turning_points import find_turns
from flowpose.pose.ground import compute_centre_of_mass

WRISTS = METRO_14.sides("wrist")
# The centre of mass rises and sinks by at least this much.
_MIN_STROKE_M = 0.04
# The joints are interpolated at so many times in each half of an arc.
_N_SAMPLES = 200
# The floor is known if the video goes on for this fraction of the fall after the fastest moment.
_MIN_CONTACT_FRACTION = 0.25
# A joint may carry the body if it moves by less than this fraction of its fall.
_SUPPORT_FRACTION = 0.3
# Gaps in up to this fraction of an arc do not change its acceleration.
_MAX_GAP_FRACTION = 0.2


class Half(NamedTuple):
    """The half of an arc before or after its apex. Lengths are in m.

    Attributes:
        valley: The time in s at which the centre of mass is lowest.
        duration: The time in s between the fastest moment and the apex.
        speed: The vertical speed at the fastest moment, m/s.
        fall: How far below the apex the centre of mass is then.
        is_cut: Whether the video or the track ends before the person is clearly on the ground.
        ankle_clearance: How much higher the lower ankle is at the apex than on the ground.
        sole_clearance: The same for the lowest heel or toe. NaN if the pose has no feet.
        push: How much higher the hips are above the lower ankle when fastest than in the valley.
        is_supported: Whether a leg, the trunk or the hands rest, and so may carry the body.
        left_above_right: The difference between the heights of the ankles in the valley.
    """

    valley: float
    duration: float
    speed: float
    fall: float
    is_cut: bool
    ankle_clearance: float
    sole_clearance: float
    push: float
    is_supported: bool
    left_above_right: float


@dataclass(frozen=True)
class Arc:
    """The path of the centre of mass from a valley over an apex to the next valley.

    Attributes:
        apex: The time of the apex in s.
        gravity_fraction: The acceleration of a parabola between the fastest moments, divided by
            gravity. It is 1 in a flight, and 1 / n² if that is slowed n times.
        residual_fraction: The RMS distance of the path from the parabola, divided by its height.
        hip_height: The height of the hips in m as a function of the time in s.
        is_seen: False if the pose is interpolated in much of it.
    """

    apex: float
    up: Half
    down: Half
    gravity_fraction: float
    residual_fraction: float
    hip_height: CubicSpline
    is_seen: bool = True

    @property
    def whole_halves(self) -> list[Half]:
        """The halves that reach the ground. The floor is measured in each, as its depth errs."""
        return [half for half in (self.up, self.down) if not half.is_cut]


def find_arcs(joints: Points3D, time: Times, estimated: FrameMask) -> list[Arc]:
    """Find the arcs of a motion, in order.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        estimated: The frames whose pose is not interpolated, shape (T,).
    """
    height = compute_centre_of_mass(joints)[:, 1]
    arcs = []
    for run in find_runs(np.isfinite(joints[:, [*HIPS, *ANKLES]]).all((1, 2))):
        turns = [run.start + turn for turn in find_turns(height[run], _MIN_STROKE_M)]
        for first, peak, last in zip(turns, turns[1:], turns[2:], strict=False):
            if height[peak] > height[first]:
                frames = slice(first, last + 1)
                cuts = first == run.start, last == run.stop - 1
                arc = _measure_arc(joints[frames], height[frames], time[frames], cuts)
                arcs.append(replace(arc, is_seen=_is_seen(arc, time[frames], estimated[frames])))
    return arcs


def _is_seen(arc: Arc, time: Values, estimated: FrameMask) -> bool:
    """Return whether few frames between the fastest moments of an arc are interpolated."""
    is_inside = (time >= arc.apex - arc.up.duration) & (time <= arc.apex + arc.down.duration)
    return bool((is_inside & ~estimated).sum() <= _MAX_GAP_FRACTION * is_inside.sum())


def _measure_arc(joints: Points3D, height: Values, time: Values, cuts: tuple[bool, bool]) -> Arc:
    """Measure the frames from one valley to the next. `cuts` says if these end the track."""
    # A joint that is missing in one frame is unknown in the whole arc.
    known = np.where(np.isfinite(joints).all(0), 1, np.nan)
    path, centre = CubicSpline(time, np.nan_to_num(joints)), CubicSpline(time, height)
    dense = np.linspace(time[0], time[-1], 2 * _N_SAMPLES)
    apex = float(dense[1:-1][centre(dense[1:-1]).argmax()])
    halves = []
    for valley, is_end in zip(time[[0, -1]], cuts, strict=True):
        times = np.linspace(apex, valley, _N_SAMPLES)
        halves.append(_measure_half(known * path(times), centre(times), times, is_end))
    up, down = halves

    times = np.linspace(apex - up.duration, apex + down.duration, _N_SAMPLES)
    parabola = np.polynomial.Polynomial.fit(times, centre(times), 2)
    return Arc(
        apex,
        up,
        down,
        gravity_fraction=float(-parabola.deriv(2)(apex) / g),
        residual_fraction=float(np.std(centre(times) - parabola(times)) / np.ptp(centre(times))),
        hip_height=CubicSpline(time, joints[:, HIPS, 1].mean(1)),
    )


def _measure_half(joints: Points3D, height: Values, time: Values, ends_track: bool) -> Half:
    """Measure samples that lead from an apex to a valley, forward or backward in time."""
    speed = -np.diff(height) / np.abs(np.diff(time))
    fastest = int(speed.argmax()) + 1
    fall = float(height[0] - height[fastest])

    def measure_clearance(feet: Points3D) -> float:
        lowest = np.fmin.reduce(feet[..., 1], axis=1, initial=np.nan)
        return float(lowest[0] - np.median(lowest[fastest : 3 * fastest]))

    leg = joints[:, HIPS, 1].mean(1) - joints[:, ANKLES, 1].min(1)
    rests = norm(np.ptp(joints[: fastest + 1], axis=0)) < _SUPPORT_FRACTION * fall
    # Hands on a bar stray in depth, so only their height counts.
    hangs = np.ptp(joints[:, WRISTS, 1].mean(1)) < _SUPPORT_FRACTION * np.ptp(height)
    return Half(
        valley=float(time[-1]),
        duration=float(abs(time[fastest] - time[0])),
        speed=float(speed.max()),
        fall=fall,
        is_cut=ends_track and len(time) - fastest < _MIN_CONTACT_FRACTION * fastest,
        ankle_clearance=measure_clearance(joints[:, ANKLES]),
        sole_clearance=measure_clearance(joints[:, len(METRO_14) :]),
        push=float(leg[fastest] - leg[-1]),
        is_supported=bool(rests[[*ANKLES, *KNEES, *HIPS, NECK]].any() or hangs),
        left_above_right=float(np.diff(joints[-1, ANKLES, 1])[0]),
    )
