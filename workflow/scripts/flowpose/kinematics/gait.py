"""Steps and their parameters, from the contacts of the feet. docs/motion.md defines them.

A walk is a series of swings of alternating feet that carry a person over the ground. Nothing is
assumed about the joint angles, the direction of travel, or the symmetry of the steps.
"""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np
import scipy  # Its submodules load lazily.
from jaxtyping import Bool, Float

from flowpose.arrays import Angle, FrameMask, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS
from flowpose.geometry.vectors import norm, normalize
from flowpose.kinematics.contacts import (
    HORIZONTAL,
    MIN_MOTION_M,
    Contact,
    estimate_contact,
    get_both_sides,
    time_run,
)

SIDES = ("right", "left")
# The points of a gait cycle, in % of the time from a foot strike to the next one of the same foot.
CYCLE_PERCENT = np.arange(0, 101, 2)

# Two feet on the ground for longer than this are standing. People with a walking frame pause for
# almost as long.
_MAX_PAUSE_S = 2.0
# A foot that is in the air for longer is held there, as in balancing on one leg.
_MAX_SWING_S = 2.5
# If the hips sink further between two swings, the person lunges or sits down.
_MAX_HIP_DROP_M = 0.2
# Somebody who lies, kneels or crawls has the hips lower above the foot than this, in leg lengths.
_MIN_HIP_HEIGHT_FRACTION = 0.65
# A contact cannot carry the body if it is shorter than this fraction of the swings before and after
# it together. A sprinter's has about 0.17.
_MIN_CONTACT_FRACTION = 0.09
# Fewer swings are only a change of stance: one foot moves, and the other one follows.
_MIN_SWINGS = 3
# With shorter strides, a person steps on the spot.
_MIN_STRIDE_M = 0.12
# In running, the trailing thigh points forward by less than this. On a bicycle, it never does.
_MAX_TRAILING_THIGH_DEG = 12
# The foot is flat on the ground after this fraction of the contact time.
_FOOT_FLAT_FRACTION = 0.42
# This near to the first and the last frame, the velocity of a foot is too uncertain for events.
_EDGE_MARGIN_S = 0.06
# The ground moves if the stance feet are faster than this fraction of the person's speed.
_MIN_GROUND_SPEED_FRACTION_WALKING = 0.15
# A runner's stance is too brief to measure this as precisely.
_MIN_GROUND_SPEED_FRACTION_RUNNING = 0.3
# A slower ground cannot be told from the errors of the path.
_MIN_GROUND_SPEED_M_S = 0.1
# The ground's speed is smoothed over the steps, so that its errors do not look like a limp.
_GROUND_SIGMA_STEPS = 1.5
# The weight of a contact that is cut off, in which the foot may not be flat on the ground.
_UNRELIABLE_WEIGHT = 0.01

_StepVectors = Float[np.ndarray, "n 3"]  # a horizontal vector for each step


@dataclass(frozen=True)
class Step:
    """One contact of a foot with the ground. Values that the video does not show are NaN.

    Attributes:
        side: "right" or "left".
        time: The time of the foot strike in s.
        contact: The contact time in s, from the foot strike to the toe-off.
        duration: The step time in s, since the strike of the other foot.
        length: The step length in m, from the heel of the other foot at its strike, in the
            direction of travel. It is 0 or negative if the foot does not pass the other one.
    """

    side: str
    time: float
    contact: float
    duration: float
    length: float


@dataclass(frozen=True)
class Walk:
    """A bout of walking or running: steps without a pause.

    Attributes:
        steps: The steps, in order.
        frames: The frames of the bout.
        cadence: Steps per minute.
        speed: The speed of the hips over the ground in m/s.
        running: Whether the person runs: both feet are in the air between the steps.
        ground_moves: Whether the ground moves in the image, on a treadmill or with a moving camera.
    """

    steps: list[Step]
    frames: slice
    cadence: float
    speed: float
    running: bool
    ground_moves: bool


def find_walks(joints: Points3D, time: Times, visible: FrameMask) -> list[Walk]:
    """Find the bouts of walking or running.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3). Without feet, the ankles
            replace the heels and toes.
        time: The time of each frame in s, shape (T,).
        visible: The frames in which the legs are visible. The others are ignored.

    Returns:
        The bouts with at least two steps, in order.
    """
    walks = []
    for seen in find_runs(visible):
        if seen.stop - seen.start <= _MIN_SWINGS:
            continue
        legs = _Legs(joints[seen], time[seen], first_frame=seen.start)
        contact = estimate_contact(joints[seen], time[seen])
        for bout in legs.split_into_bouts(legs.find_swings(contact)):
            if len(bout) >= _MIN_SWINGS and (walk := legs.measure_walk(bout)):
                walks.append(walk)
    return walks


def compute_symmetry_index(right: float, left: float) -> float:
    """Compute the symmetry index of Robinson et al. (J. Manipulative Physiol. Ther. 1987).

    Args:
        right: A parameter of the right side, such as the step time.
        left: The same parameter of the left side.

    Returns:
        The difference in % of the mean. It is positive if the right side has the larger value, and
        NaN if the mean is not positive.

    Example:
        >>> compute_symmetry_index(0.75, 0.5)
        40.0
    """
    return 200 * (right - left) / (right + left) if right + left > 0 else float("nan")


def resample_gait_cycles(
    angle: Angle, time: Times, walks: list[Walk], side: str
) -> Float[np.ndarray, "cycles percent"]:
    """Cut an angle into the gait cycles of one leg, and normalise their durations.

    Args:
        angle: The angle in degrees, shape (T,); NaN where it was not seen.
        time: The time of each frame in s, shape (T,).
        walks: The bouts in these frames.
        side: "right" or "left". A cycle lasts from a strike of this foot to its next one.

    Returns:
        The angle in each cycle at `CYCLE_PERCENT`, in degrees; NaN where it was not seen.
    """
    strikes = ([step.time for step in walk.steps if step.side == side] for walk in walks)
    starts, ends = np.reshape([pair for times in strikes for pair in pairwise(times)], (-1, 2)).T
    return np.interp(starts[:, None] + np.outer(ends - starts, CYCLE_PERCENT / 100), time, angle)


@dataclass(frozen=True)
class _Swing:
    """The time in which one foot is in the air."""

    side: int  # index into SIDES
    frames: slice
    toe_off: float  # s; NaN if it is not seen
    strike: float  # s; NaN if it is not seen

    @property
    def middle(self) -> int:
        """The frame in the middle, in which the other foot supports the body."""
        return (self.frames.start + self.frames.stop - 1) // 2


class _Legs:
    """The motion of both legs in frames that show them. Arrays have the right leg first."""

    def __init__(self, joints: Points3D, time: Times, first_frame: int) -> None:
        self.time = time
        self.first_frame = first_frame
        self.hips = joints[:, HIPS].mean(1)
        self.knees, self.ankles, self.heels, self.toes = (
            get_both_sides(joints, name) for name in ("knee", "ankle", "heel", "toe")
        )
        thighs, shanks = get_both_sides(joints, "hip") - self.knees, self.knees - self.ankles
        self.leg_length = np.median(norm(thighs) + norm(shanks))

    def find_swings(self, contact: Contact) -> list[_Swing]:
        """Return the swings that move one foot relative to the other, in order."""
        first, last = self.time[0] + _EDGE_MARGIN_S, self.time[-1] - _EDGE_MARGIN_S
        separation = self.ankles[:, 0] - self.ankles[:, 1]
        swings = []
        for side, in_air in enumerate(0.5 - contact.T):
            for frames in _join_interrupted(find_runs(in_air > 0)):
                # If both feet move together, the person jumps, or the path is wrong.
                if norm(np.ptp(separation[frames], axis=0)) < MIN_MOTION_M:
                    continue
                events = time_run(in_air, self.time, frames)
                toe_off, strike = (t if first < t < last else np.nan for t in events)
                swings.append(_Swing(side, frames, toe_off, strike))
        return sorted(swings, key=lambda swing: swing.frames.start + swing.frames.stop)

    def split_into_bouts(self, swings: list[_Swing]) -> list[list[_Swing]]:
        """Return the swings in groups, in which each one follows the one before it."""
        bouts = [swings[:1]]
        for previous, swing in pairwise(swings):
            if not self.follows(previous, swing):
                bouts.append([])
            bouts[-1].append(swing)
        return bouts

    def follows(self, first: _Swing, second: _Swing) -> bool:
        """Return whether two swings are consecutive steps, with the body upright on its legs."""
        pause = self.time[second.frames.start] - self.time[first.frames.stop - 1]
        # In running, the swings overlap, but each begins and ends before the next.
        in_turn = (
            first.frames.start < second.frames.start and first.frames.stop < second.frames.stop
        )
        if first.side == second.side or not in_turn or pause > _MAX_PAUSE_S:
            return False
        if max(np.ptp(self.time[swing.frames]) for swing in (first, second)) > _MAX_SWING_S:
            return False
        height = self.hips[first.middle : second.middle + 1, 1]
        # The first foot lands between the two swings, and then the hips pass over it.
        between = slice(first.frames.stop, second.frames.stop)
        above_foot = self.hips[between, 1] - self.ankles[between, first.side, 1]
        is_upright = above_foot.max() > _MIN_HIP_HEIGHT_FRACTION * self.leg_length
        return bool(is_upright and min(height[0], height[-1]) - height.min() < _MAX_HIP_DROP_M)

    def measure_walk(self, swings: list[_Swing]) -> Walk | None:
        """Return the walk that alternating swings make, or None if they lead nowhere."""
        sides = np.array([swing.side for swing in swings])
        toe_offs, strikes = np.array([(swing.toe_off, swing.strike) for swing in swings]).T
        step_times = np.diff(strikes)
        if np.isnan(step_times).all():
            return None
        # A foot stays on the ground until its next swing.
        contact_times = np.append(toe_offs[2:], [np.nan] * 2) - strikes
        double_support = toe_offs[1:] - strikes[:-1]
        running = bool((double_support < 0).sum() > (double_support >= 0).sum())

        # From here on, row n is for the step that swing n + 1 makes, while the other foot stands.
        foot_flat = (strikes + _FOOT_FLAT_FRACTION * contact_times)[:-1]
        ground = self.measure_ground_velocity(swings[1:], foot_flat, np.nanmedian(step_times))
        strides = self.measure_strides(swings[1:], ground)
        forward = np.nan_to_num(normalize(strides))
        is_cycling = running and self.is_seated(swings[1:], forward)
        if is_cycling or np.median(norm(strides)) < _MIN_STRIDE_M:
            return None
        sliding = (ground * forward).sum(-1)
        ground_speed = _smooth_over_steps(sliding, np.isfinite(foot_flat))

        duration = _average_sides(step_times)
        hips = _interpolate(self.hips, self.time, strikes)
        hip_advance = (np.diff(hips, axis=0) * forward).sum(-1)
        speed = _average_sides(hip_advance - ground_speed * step_times) / duration
        ground_moves = _is_ground_moving(abs(np.median(sliding)), speed, running)
        # A walker is always measured against the stance foot, because a wrong focal length makes
        # that foot slide. A runner is only if the ground moves.
        if running and not ground_moves:
            ground_speed[:] = 0
            speed = _average_sides(hip_advance) / duration

        heels = _interpolate(self.heels, self.time, strikes)[np.arange(len(swings)), sides]
        lengths = (np.diff(heels, axis=0) * forward).sum(-1) - ground_speed * step_times
        # The first step has no predecessor, and so neither a step time nor a length.
        rows = np.column_stack([strikes, contact_times, [np.nan, *step_times], [np.nan, *lengths]])
        steps = [Step(SIDES[side], *row) for side, row in zip(sides, rows.tolist(), strict=True)]
        steps = [step for step in steps if np.isfinite(step.time)]
        start, stop = swings[0].frames.start, swings[-1].frames.stop
        frames = slice(self.first_frame + start, self.first_frame + stop)
        return Walk(steps, frames, 60 / duration, abs(speed), running, ground_moves)

    def measure_ground_velocity(
        self, swings: list[_Swing], foot_flat: Values, step_time: float
    ) -> _StepVectors:
        """Return the velocity of the other foot in m/s, over a third of a step while it is flat."""
        middles = self.time[[swing.middle for swing in swings]]
        times = np.where(np.isnan(foot_flat), middles, foot_flat)
        windows = np.clip(times + [[-step_time / 6], [step_time / 6]], *self.time[[0, -1]])
        toes = _interpolate(self.toes, self.time, windows)
        before, after = toes[:, np.arange(len(swings)), [1 - swing.side for swing in swings]]
        return (after - before) * HORIZONTAL / np.diff(windows, axis=0).T

    def measure_strides(self, swings: list[_Swing], ground_velocity: _StepVectors) -> _StepVectors:
        """Return by how much each swing moves its foot over the ground, in m."""
        ends = np.transpose([(swing.frames.start - 1, swing.frames.stop) for swing in swings])
        ends = ends.clip(0, len(self.time) - 1)
        before, after = self.ankles[ends, [swing.side for swing in swings]]
        return (after - before) * HORIZONTAL - ground_velocity * np.diff(self.time[ends], axis=0).T

    def is_seated(self, swings: list[_Swing], forward: _StepVectors) -> bool:
        """Return whether the thighs keep pointing forward in at least three of four steps."""
        min_angles = []
        for swing, direction in zip(swings, forward, strict=True):
            thigh = self.knees[swing.frames, swing.side] - self.hips[swing.frames]
            min_angles.append(np.degrees(np.arctan2(thigh @ direction, -thigh[:, 1])).min())
        return bool(np.quantile(min_angles, 0.25) > _MAX_TRAILING_THIGH_DEG)


def _is_ground_moving(ground_speed: float, speed: float, running: bool) -> bool:
    """Return whether the stance feet are too fast for errors of a person's path; in m/s."""
    fraction = _MIN_GROUND_SPEED_FRACTION_RUNNING if running else _MIN_GROUND_SPEED_FRACTION_WALKING
    return bool(ground_speed > max(fraction * speed, _MIN_GROUND_SPEED_M_S))


def _smooth_over_steps(values: Values, is_reliable: Bool[np.ndarray, "n"]) -> Values:
    """Return local means. Unreliable values count only if there are no others."""
    weights = np.where(is_reliable, 1, _UNRELIABLE_WEIGHT)
    sums = scipy.ndimage.gaussian_filter1d([weights * values, weights], _GROUND_SIGMA_STEPS)
    return sums[0] / sums[1]


def _average_sides(values: Values) -> float:
    """Return the mean of alternating steps, with equal weights for both sides. NaN is ignored."""
    sides = (values[first::2] for first in (0, 1))
    return float(np.mean([np.nanmean(side) for side in sides if np.isfinite(side).any()]))


def _interpolate(points: np.ndarray, time: Times, query_times: np.ndarray) -> np.ndarray:
    """Interpolate the points of each frame linearly, at times of any shape. NaN gives NaN."""
    # Unlike `resample_linear`, this reads only the frames that it needs: an hour has many bouts.
    after = np.searchsorted(time, query_times).clip(1, len(time) - 1)
    weight = (query_times - time[after - 1]) / (time[after] - time[after - 1])
    weight = weight.reshape(*weight.shape, *[1] * (points.ndim - 1))
    return (1 - weight) * points[after - 1] + weight * points[after]


def _join_interrupted(swings: list[slice]) -> list[slice]:
    """Join the swings of one foot that only a scuff or an error of the pose separates."""
    joined = swings[:1]
    for swing in swings[1:]:
        n_contact = swing.start - joined[-1].stop
        n_swing = swing.stop - joined[-1].start - n_contact
        if n_contact < _MIN_CONTACT_FRACTION * n_swing:
            joined[-1] = slice(joined[-1].start, swing.stop)
        else:
            joined.append(swing)
    return joined
