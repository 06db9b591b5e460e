"""Steps and their parameters, from the gait phases. docs/motion.md defines them.

A walk is a series of swings of alternating feet. Nothing is assumed about the direction of travel,
or about the symmetry of the steps.
"""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import convolve1d, gaussian_filter1d, uniform_filter1d
from scipy.special import stdtrit

from flowpose.arrays import Angle, Indices, Times, Values
from flowpose.geometry.vectors import norm, normalize
from flowpose.motion.phases import Legs, Swing
from flowpose.pose.ground import HORIZONTAL, FootPoints

SIDES = ("right", "left")
# The points of a gait cycle, in % of the time from a foot strike to the next one of the same foot.
CYCLE_PERCENT = np.arange(0, 101, 2)

# Fewer swings are only a change of stance: one foot moves, and the other one follows.
_MIN_SWINGS = 3
# Slower steps on the spot may be an exercise.
_MAX_EXERCISE_CADENCE_PER_MIN = 80
# With fewer of these, a person only shifts their feet.
_MIN_SLOW_STEPS = 6
# The legs take turns if the other one swings next in more than this fraction of the steps.
_MIN_TURN_FRACTION = 0.3
# So many steps vote on their sides. If all did, one missed step would turn half of a walk round.
_VOTING_STEPS = 21
# With shorter steps, in leg lengths, a person stays on the spot.
_MIN_STEP_LENGTH = 0.06
# The place of a foot is measured this fraction of a step after its strike.
_SETTLING_FRACTION = 0.08
# The foot is flat on the ground after this fraction of the contact time.
_FOOT_FLAT_FRACTION = 0.42
# The ground moves if the stance feet are faster than this fraction of the person's speed.
_MIN_GROUND_SPEED_FRACTION_WALKING = 0.15
# A runner's stance is too brief to measure this as precisely.
_MIN_GROUND_SPEED_FRACTION_RUNNING = 0.3
# A slower ground, in leg lengths per step, cannot be told from the errors of the pose.
_MIN_GROUND_SPEED = 0.1
# The ground's speed is smoothed over the steps, so that its errors do not look like a limp.
_GROUND_SIGMA_STEPS = 1.5
# The weight of a contact that is cut off, in which the foot may not be flat on the ground.
_UNRELIABLE_WEIGHT = 0.01
# A difference between the sides must exceed its confidence interval at this level.
_CONFIDENCE_LEVEL = 0.95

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
        is_steady: False for the steps that start and stop a walk, and where the legs of the pose
            have exchanged their names. The sides are compared without these.
        probability: How sure the model of the feet is of this step, from 0 to 1.
    """

    side: str
    time: float
    contact: float
    duration: float
    length: float
    is_steady: bool
    probability: float


@dataclass(frozen=True)
class Walk:
    """A bout of walking or running: steps without a pause.

    Attributes:
        cadence: Steps per minute.
        speed: The speed of the hips over the ground in m/s. NaN on the spot.
        running: Whether the person runs: both feet are in the air between the steps.
        ground_moves: Whether the ground moves in the image, on a treadmill or with a moving camera.
        takes_turns: False if the same leg of the pose makes nearly all steps.
    """

    steps: list[Step]
    frames: slice
    cadence: float
    speed: float
    running: bool
    ground_moves: bool
    takes_turns: bool

    @property
    def may_be_exercise(self) -> bool:
        """Whether these are slow steps on the spot or of one leg, as when a knee is lifted."""
        is_slow = self.cadence < _MAX_EXERCISE_CADENCE_PER_MIN
        return bool(is_slow and (np.isnan(self.speed) or not self.takes_turns))


@dataclass(frozen=True)
class Asymmetry:
    """The difference between the sides in a parameter of the steps.

    Attributes:
        right: The median of the right side.
        left: The median of the left side.
        index: Their symmetry index in %.
        uncertainty: The index is known to within this many %. NaN with too few steps.
    """

    right: float
    left: float
    index: float
    uncertainty: float

    @property
    def is_significant(self) -> bool:
        """Whether the difference exceeds its uncertainty."""
        return abs(self.index) > self.uncertainty


def find_walks(
    bouts: list[list[Swing]], legs: Legs, toes: FootPoints, camera_travels: bool = False
) -> list[Walk]:
    """Measure the steps in bouts of gait.

    Args:
        bouts: The swings of each bout, in order.
        toes: Their toes, or else their ankles, in m, shape (T, 2, 3).
        camera_travels: Whether the background leaves it open that the camera moves along.

    Returns:
        The bouts that are long enough for a walk. Each has at least two steps.
    """
    walks = []
    for bout in bouts:
        # A swing of a few frames may be timed to land with the one before it. They are one step.
        swings = bout[:1] + [b for a, b in pairwise(bout) if not b.strike <= a.strike]
        landings = np.flatnonzero(np.isfinite([swing.strike for swing in swings]))
        if len(swings) >= _MIN_SWINGS and len(landings) > 1:
            frames = _find_frames(swings, legs.time)
            walk = _measure_walk(swings[landings[0] :], frames, legs, toes, camera_travels)
            if not walk.may_be_exercise or len(walk.steps) >= _MIN_SLOW_STEPS:
                walks.append(walk)
    return walks


def _measure_walk(
    swings: list[Swing], frames: slice, legs: Legs, toes: FootPoints, camera_travels: bool
) -> Walk:
    """Return the walk that swings make. Only the last one may lack its strike."""
    toe_offs, strikes = np.array([(swing.toe_off, swing.strike) for swing in swings]).T
    landed = [swing for swing in swings if np.isfinite(swing.strike)]
    # A foot stays on the ground until its next swing.
    contact_times = (np.append(toe_offs[2:], [np.nan] * 2) - strikes)[: len(landed)]
    double_support = toe_offs[1:] - strikes[:-1]
    running = bool((double_support < 0).sum() > (double_support >= 0).sum())
    step_times = np.diff(strikes[: len(landed)])
    duration = _average_sides(step_times)
    leg_length = legs.select_frames(frames).length
    speed, lengths, ground_moves = _measure_travel(
        landed, contact_times, legs, toes, leg_length, running, camera_travels
    )

    sides, is_steady = _assign_sides(landed)
    # A walk starts or stops if the video goes on for a while without a swing.
    is_steady[:2] &= not toe_offs[0] > legs.time[0] + duration / 2
    is_steady[-1] &= not strikes[-1] < legs.time[-1] - duration / 2
    steps = [
        Step(
            side=SIDES[sides[n]],
            time=swing.strike,
            contact=float(contact_times[n]),
            # The first step has no predecessor, and so neither a step time nor a length.
            duration=float(step_times[n - 1]) if n else np.nan,
            length=float(lengths[n - 1]) if n else np.nan,
            is_steady=bool(is_steady[n]),
            probability=swing.probability,
        )
        for n, swing in enumerate(landed)
    ]
    takes_turns = bool(np.mean(np.diff([swing.leg for swing in swings]) != 0) > _MIN_TURN_FRACTION)
    return Walk(steps, frames, 60 / duration, speed, running, ground_moves, takes_turns)


def _assign_sides(swings: list[Swing]) -> tuple[Indices, Bool[np.ndarray, "n"]]:
    """Return the side of each step, and whether the pose names it and the one before it rightly."""
    names = np.array([swing.leg for swing in swings])
    # The feet take turns. Most steps nearby show which of them is the right one.
    turns = np.arange(len(swings)) % 2
    sides = turns ^ (uniform_filter1d(1.0 * (names != turns), _VOTING_STEPS) > 0.5)
    return sides, (names == sides) & np.append(True, (names == sides)[:-1])


def _measure_travel(
    swings: list[Swing],
    contact_times: Values,
    legs: Legs,
    toes: FootPoints,
    leg_length: float,
    running: bool,
    camera_travels: bool,
) -> tuple[float, Float[np.ndarray, "n-1"], bool]:
    """Return the speed in m/s, the step lengths in m, and whether the ground moves.

    Row n of the arrays is for the step to strike n + 1, in which the foot of strike n stands.
    """
    time, rows = legs.time, np.arange(len(swings))
    strikes, names = np.array([s.strike for s in swings]), np.array([s.leg for s in swings])
    step_times = np.diff(strikes)
    duration = _average_sides(step_times)
    advance = np.diff(_interpolate(legs.joints[:, 0], time, strikes).mean(1), axis=0) * HORIZONTAL
    foot_flat = (strikes + _FOOT_FLAT_FRACTION * contact_times)[:-1]
    is_whole = np.isfinite(foot_flat)
    foot_flat = np.where(is_whole, foot_flat, [swing.middle for swing in swings[1:]])
    windows = np.clip(foot_flat + [[-duration / 6], [duration / 6]], *time[[0, -1]])
    before, after = _interpolate(toes, time, windows)[:, rows[:-1], names[:-1]]
    ground = (after - before) * HORIZONTAL / np.diff(windows, axis=0).T

    drift = _smooth_over_steps(ground, is_whole) * step_times[:, None]
    ground_moves = _is_ground_moving(drift, advance, leg_length, running, camera_travels)
    if not ground_moves:
        # The image shows how far a person gets across the view. But a wrong focal length makes the
        # stance foot slide in depth. A runner's stance is too brief to show that.
        hips = _interpolate(legs.joints[:, 0], time, foot_flat).mean(1)
        depth = np.nan_to_num(normalize((hips - legs.camera) * HORIZONTAL))
        ground = np.vecdot(ground, depth)[:, None] * depth * (not running)
    travel = _average_strides(advance - ground * step_times[:, None])
    if np.median(norm(travel)) < _MIN_STEP_LENGTH * leg_length:
        return np.nan, np.nan * step_times, ground_moves

    forward = np.nan_to_num(normalize(travel))
    sliding = _smooth_over_steps(np.vecdot(ground, forward), is_whole) * step_times
    speed = _average_sides(np.vecdot(advance, forward) - sliding) / duration
    # A moment after its strike, a foot is sure to rest. Then a small error of time does no harm.
    delay = min(_SETTLING_FRACTION * duration, time[-1] - strikes[-1])
    ankles = _interpolate(legs.ankles, time, strikes + delay)[rows, names]
    return abs(speed), np.vecdot(np.diff(ankles, axis=0), forward) - sliding, ground_moves


def compare_sides(right: Values, left: Float[np.ndarray, "m"], bias: float) -> Asymmetry:
    """Compare a parameter of the right and the left steps.

    Args:
        right: Its value in each right step; NaN where unknown.
        left: The same for the left steps.
        bias: The difference that errors of the pose can cause in every step alike.

    Returns:
        The asymmetry. Its uncertainty has two parts: this bias, and the confidence interval of
        Student's t test, which follows from how much the clip's own steps scatter.
    """
    sides = [values[np.isfinite(values)] for values in (right, left)]
    medians = [float(np.median(side)) if len(side) else np.nan for side in sides]
    # A foot that does not pass the other one has the largest index.
    medians_from_0 = np.maximum(medians, 0).tolist()
    index, uncertainty = compute_symmetry_index(*medians_from_0), np.nan
    if min(map(len, sides)) > 1 and np.isfinite(index):
        freedom = sum(map(len, sides)) - 2
        variance = sum(side.var() * len(side) for side in sides) / freedom
        error = np.sqrt(sum(variance / len(side) for side in sides))
        interval = stdtrit(freedom, (1 + _CONFIDENCE_LEVEL) / 2) * error
        uncertainty = float(200 * np.hypot(interval, bias) / sum(medians_from_0))
    return Asymmetry(medians[0], medians[1], index, uncertainty)


def compute_symmetry_index(right: float, left: float) -> float:
    """Compute the symmetry index of Robinson et al. (J. Manipulative Physiol. Ther. 1987).

    Returns:
        The difference in % of the mean. It is positive if the right side has the larger value, and
        NaN if the mean is not positive.

    Example:
        >>> compute_symmetry_index(0.75, 0.5)
        40.0
    """
    return 200 * (right - left) / (right + left) if right + left > 0 else float("nan")


def list_gait_cycles(walks: list[Walk], side: str) -> list[tuple[Step, Step]]:
    """List the first and the last step of each whole gait cycle of the "right" or "left" foot.

    The other foot lands once in between. So a stumble, in which one foot lands twice, is left out.
    """
    return [
        (first, last)
        for walk in walks
        for first, other, last in zip(walk.steps, walk.steps[1:], walk.steps[2:], strict=False)
        if first.side == last.side == side != other.side and np.isfinite(first.contact)
    ]


def resample_gait_cycles(
    angle: Angle, time: Times, walks: list[Walk], side: str
) -> Float[np.ndarray, "cycles percent"]:
    """Cut an angle into the gait cycles of one leg, and normalise their durations.

    Args:
        angle: The angle in degrees, shape (T,); NaN where it was not seen.
        time: The time of each frame in s, shape (T,).
        side: "right" or "left". A cycle lasts from a strike of this foot to its next one.

    Returns:
        The angle in each cycle at `CYCLE_PERCENT`, in degrees; NaN where it was not seen.
    """
    times = [(first.time, last.time) for first, last in list_gait_cycles(walks, side)]
    starts, ends = np.reshape(times, (-1, 2)).T
    return np.interp(starts[:, None] + np.outer(ends - starts, CYCLE_PERCENT / 100), time, angle)


def _find_frames(swings: list[Swing], time: Times) -> slice:
    """Return the frames of a bout. It reaches at least half a step beyond its outer swings."""
    half_step = np.diff([swing.middle for swing in swings]).mean() / 2
    start = np.fmin(swings[0].toe_off, swings[0].middle - half_step)
    end = np.fmax(swings[-1].strike, swings[-1].middle + half_step)
    return slice(*np.searchsorted(time, [start, end]).tolist())


def _is_ground_moving(
    drift: _StepVectors, advance: _StepVectors, leg_length: float, running: bool, travels: bool
) -> bool:
    """Return whether the stance feet slide too far in each step for errors of the pose; in m."""
    travel = _average_strides(advance - drift)
    backward = -np.median(np.vecdot(drift, np.nan_to_num(normalize(travel))))
    fraction = _MIN_GROUND_SPEED_FRACTION_RUNNING if running else _MIN_GROUND_SPEED_FRACTION_WALKING
    limit = max(fraction * np.median(norm(travel)), _MIN_GROUND_SPEED * leg_length)
    # Before a background that rests, only a belt moves, and it runs backward. If a stance foot
    # slides forward, the detector has drawn it toward the other foot.
    return bool((abs(backward) if travels else backward) > limit)


def _smooth_over_steps(values: np.ndarray, is_reliable: Bool[np.ndarray, "n"]) -> np.ndarray:
    """Return local means. Unreliable values count only if there are no others."""
    weights = np.where(is_reliable, 1, _UNRELIABLE_WEIGHT)
    sums = gaussian_filter1d(values.T * weights, _GROUND_SIGMA_STEPS)
    return (sums / gaussian_filter1d(weights, _GROUND_SIGMA_STEPS)).T


def _average_strides(values: _StepVectors) -> _StepVectors:
    """Average each step with its neighbours, so that the sway from foot to foot cancels."""
    return convolve1d(values, [0.25, 0.5, 0.25], axis=0, mode="mirror")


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
