"""Checking the counts of steps and repetitions by independent evidence. See docs/motion.md.

Each check gives the stretches of time in which it disagrees with a count, and by how much. If
these add up to an error that matters, the count is marked as uncertain.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Literal, get_args

import numpy as np
from jaxtyping import Float, Int
from scipy.ndimage import median_filter

from flowpose.arrays import FrameMask, Times, Values
from flowpose.geometry.interpolation import find_runs, low_pass
from flowpose.geometry.vectors import norm
from flowpose.motion.body_parts import BodyPart
from flowpose.motion.coverage import Coverage, Stretch
from flowpose.motion.gait import Walk
from flowpose.motion.jumps import Jump, is_jumping, is_near
from flowpose.motion.periodicity import find_period, find_rhythm
from flowpose.motion.phases import Legs, Swing
from flowpose.motion.repetitions import Exercise, find_exercises, is_during, takes_turns
from flowpose.motion.uncounted import Uncounted
from flowpose.pose.ground import HORIZONTAL

# A count is wrong if it is off by more than 1, and by more than this fraction.
_TOLERANCE = 0.1
# An interval is odd if it is this many times as long or as short as the median of those around it.
_ODD_RATIO = 1.7
# Two periods disagree if they differ by this factor.
_PERIOD_RATIO = 1.2
# The period of a walk is measured over so many steps, and that of an exercise over so many cycles.
_PERIOD_WINDOW = 8
# Two readings have the same step if its times differ by less than this.
_SAME_STEP_S = 0.2
# A step that only one of them has counts as this much of an error.
_READING_ERROR = 0.6
# A walk may pause for this long. So it may have gone on in a gap that is this near to a swing.
_NEXT_TO_S = 2.0
# The time of an ordinary step.
_STEP_TIME_S = 0.55
# If nothing is counted, a longer time without the person may hide anything.
_MAX_ABSENCE_S = 2.0
# In a short video, so may this fraction of it.
_MAX_ABSENCE_FRACTION = 0.25
# If something is counted, so may this fraction.
_MAX_UNKNOWN_FRACTION = 0.5
# A gap may hide a repetition if it lasts for this fraction of one.
_HIDING_FRACTION = 0.3
# But only if the repetitions around it leave room for this fraction of a period.
_MIN_ROOM_PERIODS = 0.4
# While only one foot is seen, this fraction of the steps may be wrong.
_ONE_FOOT_ERROR = 0.3
# Without a step, the hips stay within this distance, even in a lunge or in a bow.
_MAX_REACH_M = 1.0
# The length of an ordinary step.
_STEP_LENGTH_M = 0.6
# The path of the hips is smoothed by this much.
_PATH_SIGMA_S = 0.3
# If nothing is counted, each so many seconds of motion may hide a repetition.
_UNCLEAR_MOTION_S = 10
# A step of which the model is less sure than this counts as partly wrong.
_MIN_STEP_PROBABILITY = 0.7
# With fewer steps, a walk has no usual stride.
_MIN_STEPS = 5

CHECK_OVERLAY = "Check this in overlay.mp4."
_SELECT_FRAMES = "To count only what is seen, set frames.start and frames.end."

_AMBIGUOUS_FEET = "the motion of the feet is unclear"
_UNCLEAR_MOTION = "the person moves for a long time, but nothing repeats clearly"
_UNSEEN = "the {} is not seen, so there may be more"
_UNSEEN_FEET = "the feet are not seen, so there may be more"
_TRAVEL = "the person travels, but no steps are found"
_HIDDEN_MOTION = "a hidden {} seems to move"

Count = Literal["repetitions", "steps", "jumps"]
COUNTS: tuple[Count, ...] = get_args(Count)


@dataclass(frozen=True)
class Doubt:
    """A reason why a count may be wrong.

    Attributes:
        start: When the reason begins to hold, s.
        end: When it ends, s.
        error: By about how many the count may be off because of it. Infinite if that is unknown.
        advice: What the user can do about it.
    """

    count: Count
    start: float
    end: float
    reason: str
    error: float
    advice: str = CHECK_OVERLAY


def check_steps(
    walks: list[Walk],
    readings: list[list[Walk]],
    bouts: list[list[Swing]],
    legs: Legs,
    coverage: Coverage,
    feet_seen: Int[np.ndarray, "T"],
) -> list[Doubt]:
    """List the doubts about the number of steps in the order of time; none if it is sure.

    Args:
        readings: The walks if the model of the feet is more and less ready to see steps.
        bouts: All swings that it has found, also if they are too few for a walk.
        feet_seen: How many feet each frame shows, apart from brief occlusions, shape (T,).
    """
    doubts = [doubt for other in readings for doubt in _compare_readings(walks, other)]
    doubts += _check_travel(walks, legs, coverage.estimated)
    seen = (feet_seen > 0) & coverage.estimated & ~coverage.lacks_legs
    doubts += _check_gaps(walks, bouts, coverage.find_gaps(seen))
    doubts += _check_guessed_foot(walks, legs.time, feet_seen)
    for walk in walks:
        doubts += _check_walk(walk, legs.select_frames(walk.frames))
    return _keep_if_serious(doubts, sum(len(walk.steps) for walk in walks))


def check_repetitions(
    exercises: list[Exercise],
    parts: list[tuple[BodyPart, BodyPart]],
    uncounted: list[Uncounted],
    walks: list[Walk],
    jumps: list[Jump],
    time: Times,
    coverage: Coverage,
) -> list[Doubt]:
    """List the doubts about the number of repetitions in the order of time; none if it is sure.

    Args:
        exercises: The result of `find_exercises`. The first one was counted.
        parts: The body parts in which they were searched.
        walks: The walks, in which nothing was searched.
        jumps: The jumps in which nothing was searched.
        time: The time of each frame in s, shape (T,).
    """
    doubts = [
        Doubt("repetitions", start, end, "a rhythmic motion is not counted", (end - start) / period)
        for _, start, end, period in uncounted
        if np.isfinite(period)
    ]
    doubts += _check_hidden_parts(exercises, parts, time)
    if not exercises:
        doubts += [
            Doubt("repetitions", start, end, _UNCLEAR_MOTION, (end - start) / _UNCLEAR_MOTION_S)
            for _, start, end, period in uncounted
            if np.isnan(period)
        ]
        return _keep_if_serious(doubts, 0)
    exercise = exercises[0]
    peaks = time[[repetition.peak_frame for repetition in exercise.repetitions]]
    period = float(np.median(np.diff(peaks)))
    for reason, times, error in (
        ("a motion is too small or incomplete", exercise.incomplete, 1),
        ("a motion is unlike the repetitions", exercise.unlike, 1),
        # Where one motion is hidden, the next one may not even be guessed.
        (_HIDDEN_MOTION.format(exercise.part), exercise.guessed, 1.5),
    ):
        doubts += [Doubt("repetitions", t, t, reason, error) for t in times]
    if exercise.part in ("leg", "foot"):
        doubts += _check_against_walks(walks, time, peaks, period)
    doubts += _check_visibility(exercise, walks, is_jumping(jumps, time), coverage, peaks)
    doubts += _check_durations(exercise, peaks)
    for part in exercise.disagreeing_parts:
        reason = f"the {part} makes another number of motions"
        doubts.append(Doubt("repetitions", peaks[0], peaks[-1], reason, len(peaks)))
    doubts += _check_rhythm(exercise, [side for pair in parts for side in pair], peaks)
    return _keep_if_serious(doubts, len(peaks))


def check_coverage(coverage: Coverage, found: list[Count], feet_seen: FrameMask) -> list[Doubt]:
    """Doubt the counts if the rest of the video is unknown, whatever motion was seen last.

    Args:
        found: The counts that are not 0.
        feet_seen: The frames that show a foot, shape (T,).
    """
    gaps = [(coverage.end, coverage.edges[-1])] if coverage.ends_at_crossing else []
    absences = coverage.find_gaps(coverage.estimated)
    duration = np.ptp(coverage.edges)
    limit = min(_MAX_ABSENCE_S, _MAX_ABSENCE_FRACTION * duration)
    if found:
        limit = _MAX_UNKNOWN_FRACTION * duration
    if sum(end - start for start, end in absences) > limit:
        gaps = absences
    reason = _UNSEEN.format("person")
    names = found or COUNTS
    doubts = [Doubt(name, *gap, reason, np.inf, _SELECT_FRAMES) for name in names for gap in gaps]
    if "jumps" in found and not gaps:
        # A flight is so short that any gap may hide one.
        doubts += [
            Doubt(
                "jumps", *gap, reason if gap in absences else _UNSEEN_FEET, np.inf, _SELECT_FRAMES
            )
            for gap in coverage.find_gaps(coverage.estimated & feet_seen)
        ]
    return doubts


def drop_explained(doubts: list[Doubt], jumps: list[Jump]) -> list[Doubt]:
    """Leave out the doubts that jumps explain: travel without steps, and unclear feet."""

    def is_explained(doubt: Doubt) -> bool:
        times = np.linspace(doubt.start, doubt.end)
        return doubt.reason in (_TRAVEL, _AMBIGUOUS_FEET) and bool(is_near(jumps, times).all())

    return [doubt for doubt in doubts if not is_explained(doubt)]


def _keep_if_serious(doubts: list[Doubt], count: int) -> list[Doubt]:
    """Return the doubts in order, if together they could make a count wrong."""
    is_serious = sum(doubt.error for doubt in doubts) > max(1, _TOLERANCE * count)
    return sorted(doubts, key=lambda doubt: doubt.start) if is_serious else []


# --- Steps ---


def _compare_readings(walks: list[Walk], others: list[Walk]) -> Iterator[Doubt]:
    """Yield the steps that only one of two readings has."""
    readings = [np.array([s.time for walk in w for s in walk.steps]) for w in (walks, others)]
    for times, other_times in (readings, readings[::-1]):
        first, stop = np.searchsorted(other_times, times + [[-_SAME_STEP_S], [_SAME_STEP_S]])
        for t in times[first == stop].tolist():
            yield Doubt("steps", t, t, _AMBIGUOUS_FEET, _READING_ERROR)


def _check_travel(walks: list[Walk], legs: Legs, estimated: FrameMask) -> Iterator[Doubt]:
    """Yield the stretches in which the hips get somewhere without steps."""
    unexplained = estimated & np.isfinite(legs.hips).all(1)
    for walk in walks:
        unexplained[walk.frames] = False
    hips = legs.hips * HORIZONTAL
    for run in find_runs(unexplained):
        time = legs.time[run]
        if len(time) > 1:
            path = low_pass(hips[run], _PATH_SIGMA_S, time)
            reach = float(norm(np.ptp(path, axis=0)))
            if reach > _MAX_REACH_M:
                speed = norm(np.gradient(path, time, axis=0))
                start, end = time[speed > speed.max() / 4][[0, -1]].tolist()
                yield Doubt("steps", start, end, _TRAVEL, reach / _STEP_LENGTH_M)


def _check_gaps(
    walks: list[Walk], bouts: list[list[Swing]], gaps: list[Stretch]
) -> Iterator[Doubt]:
    """Yield the gaps in or next to gait, with the steps that they hide or cut off from a walk."""
    middles = [np.array([swing.middle for swing in bout]) for bout in bouts]
    counted = {step.time for walk in walks for step in walk.steps}
    for start, end in gaps:
        near = [
            n
            for n, times in enumerate(middles)
            if times[0] < end + _NEXT_TO_S and times[-1] > start - _NEXT_TO_S
        ]
        if near:
            step_times = np.concatenate([np.diff(middles[n]) for n in near])
            step_time = np.median(step_times) if len(step_times) else _STEP_TIME_S
            # A swing has no strike if this gap cuts it off, or else a later one or the video's end.
            swings = [s for n in near for s in bouts[n] if np.isfinite(s.strike) or s.middle < end]
            n_dropped = sum(swing.strike not in counted for swing in swings)
            error = n_dropped + (end - start) / step_time
            yield Doubt("steps", start, end, _UNSEEN_FEET, error, _SELECT_FRAMES)


def _check_guessed_foot(
    walks: list[Walk], time: Times, feet_seen: Int[np.ndarray, "T"]
) -> Iterator[Doubt]:
    """Yield the stretches of a walk in which only one foot is seen."""
    for walk in walks:
        for gap in find_runs(feet_seen[walk.frames] == 1):
            start, end = time[walk.frames][gap][[0, -1]].tolist()
            error = _ONE_FOOT_ERROR * (end - start) * walk.cadence / 60
            yield Doubt("steps", start, end, "one foot is only guessed", error)


def _check_walk(walk: Walk, legs: Legs) -> Iterator[Doubt]:
    """Yield the steps that do not fit their neighbours, the distance, or the legs' period."""
    strikes = np.array([step.time for step in walk.steps])
    for step in walk.steps:
        if step.probability < _MIN_STEP_PROBABILITY:
            yield Doubt("steps", step.time, step.time, _AMBIGUOUS_FEET, 1 - step.probability)
    if not walk.takes_turns:
        reason = "the same foot seems to make all steps"
        yield Doubt("steps", strikes[0], strikes[-1], reason, len(strikes) / 2)
    if len(strikes) < _MIN_STEPS:
        return
    # Strides are compared, and not steps, because a limp has long and short steps in turn.
    hips = np.column_stack([np.interp(strikes, legs.time, axis) for axis in legs.hips.T[::2]])
    times, distances = strikes[2:] - strikes[:-2], norm(hips[2:] - hips[:-2])
    ratios = times / median_filter(times, 7, mode="mirror")
    usual = median_filter(distances, 7, mode="mirror")
    for n in np.flatnonzero(np.abs(np.log(ratios)) > np.log(_ODD_RATIO)):
        reason = "a stride takes much more or less time than those around it"
        yield Doubt("steps", strikes[n], strikes[n + 2], reason, 0.5)
    travels = usual > _STEP_LENGTH_M
    for n in np.flatnonzero(travels & (distances > _ODD_RATIO * usual)):
        reason = "a stride covers much more distance than those around it"
        yield Doubt("steps", strikes[n], strikes[n + 2], reason, 0.5)

    separation = legs.ankles[:, 0] - legs.ankles[:, 1]
    for window in _split(strikes):
        frames = slice(*np.searchsorted(legs.time, window[[0, -1]]))
        step_time = np.ptp(window) / (len(window) - 1)
        stride = find_period(separation[frames], legs.time[frames])
        # The distance between the feet stays periodic if their names change. It has the period of a
        # step, or in a limp that of a stride.
        distance = find_period(norm(separation[frames])[:, None], legs.time[frames])
        periods = [stride / 2] if np.isfinite(stride) else [distance / 2]
        periods.append(distance)
        if error := _compare_periods(step_time, periods):
            reason = "the steps do not have the period of the legs"
            yield Doubt("steps", window[0], window[-1], reason, error * (len(window) - 1))


# --- Repetitions ---


def _check_hidden_parts(
    exercises: list[Exercise], parts: list[tuple[BodyPart, BodyPart]], time: Times
) -> Iterator[Doubt]:
    """Yield the further repetitions that would be counted if the detector's guesses were right."""
    free = np.ones(len(time), bool)
    for exercise in exercises:
        free &= ~is_during(exercise, time)

    def as_visible(part: BodyPart) -> BodyPart:
        return replace(part, visible=np.ones_like(part.visible)).select(free[part.frames])

    hidden = [
        (as_visible(a), as_visible(b))
        for a, b in parts
        if not (a.visible.all() and b.visible.all())
    ]
    for guess in find_exercises(hidden, time)[:1]:
        for repetition in guess.repetitions:
            peak = float(time[repetition.peak_frame])
            yield Doubt("repetitions", repetition.start, peak, _HIDDEN_MOTION.format(guess.part), 1)


def _check_visibility(
    exercise: Exercise, walks: list[Walk], jumping: FrameMask, coverage: Coverage, peaks: Values
) -> Iterator[Doubt]:
    """Yield the gaps in or next to an exercise that could hide a repetition."""
    seen = jumping & coverage.estimated
    seen[exercise.seen_frames] = True
    for walk in walks:
        seen[walk.frames] = True
    gaps = coverage.find_gaps(seen)
    intervals = np.diff(peaks)
    duration = 2 * float(np.median(peaks - [r.start for r in exercise.repetitions]))
    # An interval that has a gap may be several periods long.
    is_whole = np.ones(len(intervals), bool)
    for start, end in gaps:
        is_whole &= (np.minimum(peaks[1:], end) - np.maximum(peaks[:-1], start)) < duration / 2
    period = float(np.median(intervals[is_whole])) if is_whole.any() else duration
    # A missing peak would be at least half a period from those that are counted.
    starts = np.array([coverage.edges[0], *peaks + period / 2])
    ends = np.array([*peaks - period / 2, coverage.edges[-1]])
    has_room = ends - starts > _MIN_ROOM_PERIODS * period
    incomplete = np.array(exercise.incomplete)
    absences = coverage.find_gaps(coverage.estimated)
    for start, end in gaps:
        # While the part is only hidden, the detector's guesses bridge a short gap.
        if end - start < period and not any(start <= lost < end for lost, _ in absences):
            continue
        hidden = np.minimum(ends, end) - np.maximum(starts, start)
        may_hide = (has_room & (hidden > _HIDING_FRACTION * duration)).any()
        cuts = ((incomplete > start - duration / 2) & (incomplete < end + duration / 2)).any()
        if (may_hide or cuts) and _is_amid(start, end, peaks, max(period, np.median(intervals))):
            error = 1 + (end - start) / period
            yield Doubt(
                "repetitions", start, end, _UNSEEN.format(exercise.part), error, _SELECT_FRAMES
            )


def _check_against_walks(
    walks: list[Walk], time: Times, peaks: Values, period: float
) -> Iterator[Doubt]:
    """Yield the walks in or next to an exercise of the legs that may be the same motion."""
    for walk in walks:
        start, end = time[walk.frames][[0, -1]].tolist()
        if not _is_amid(start, end, peaks, period):
            continue
        if not _compare_periods(period, [60 / walk.cadence, 120 / walk.cadence]):
            reason = "the repetitions have the period of the steps next to them"
            yield Doubt("repetitions", peaks[0], peaks[-1], reason, len(peaks))
        elif walk.ground_moves or not walk.speed * (end - start) > _MAX_REACH_M:
            reason = "steps that lead nowhere may be repetitions"
            yield Doubt("repetitions", start, end, reason, 1 + (end - start) / period)


def _is_amid(start: float, end: float, peaks: Values, period: float) -> bool:
    """Return whether a stretch of time is among the repetitions, or where the next one would be."""
    margin = _ODD_RATIO * period
    return bool(start < peaks[-1] + margin and end > peaks[0] - margin)


def _check_durations(exercise: Exercise, peaks: Values) -> Iterator[Doubt]:
    """Yield the repetitions that overlap, or that last much more or less time than the others."""
    starts, ends = np.transpose([(r.start, r.end) for r in exercise.repetitions])
    durations = np.where(np.isnan(ends), 2 * (peaks - starts), ends - starts)
    is_hasty = _ODD_RATIO**2 * np.diff(peaks) < np.median(durations)
    for n in np.flatnonzero(is_hasty | (ends[:-1] > peaks[1:])):
        yield Doubt("repetitions", peaks[n], peaks[n + 1], "two repetitions may be one", 1)
    ratios = durations / median_filter(durations, 5, mode="mirror")
    for n in np.flatnonzero(np.abs(np.log(ratios)) > np.log(_ODD_RATIO)):
        reason = "a repetition takes much more or less time than those around it"
        yield Doubt("repetitions", starts[n], starts[n] + durations[n], reason, 0.6)


def _check_rhythm(exercise: Exercise, parts: list[BodyPart], peaks: Values) -> Iterator[Doubt]:
    """Yield the stretches in which the part that moves most has another period than the count."""
    n_sides = 1 + takes_turns(exercise)
    for window in _split(peaks):
        interval = np.ptp(window) / (len(window) - 1)
        start, end = window[0] - interval / 2, window[-1] + interval / 2
        name, period = find_rhythm(parts, start, end)
        # The legs may make two jumps in a repetition, as in jumping jacks.
        jumps = 2 if (name, exercise.part) == ("body", "leg") else 1
        periods = [period, period / n_sides, period * jumps]
        error = _compare_periods(interval, periods)
        if name != "body":
            # A limb's period does not include the rests, so the usual interval may fit as well.
            error = min(error, _compare_periods(float(np.median(np.diff(window))), periods))
        if error:
            reason = f"the repetitions do not have the period of the {name}"
            yield Doubt("repetitions", window[0], window[-1], reason, error * len(window))


# --- Periods ---


def _split(times: Values) -> list[Float[np.ndarray, "_"]]:
    """Split events into windows in which their period is about constant. Neighbours share one."""
    n_windows = max(round((len(times) - 1) / _PERIOD_WINDOW), 1)
    edges = np.linspace(0, len(times) - 1, n_windows + 1).round().astype(int)
    return [times[first : last + 1] for first, last in pairwise(edges)]


def _compare_periods(interval: float, periods: list[float]) -> float:
    """Return the relative error of a count; 0 if one of the periods fits, or if all are NaN."""
    ratios = interval / np.array(periods)
    ratios = ratios[np.isfinite(ratios)]
    if not len(ratios) or np.abs(np.log(ratios)).min() < np.log(_PERIOD_RATIO):
        return 0.0
    return float(np.abs(ratios - 1).min())
