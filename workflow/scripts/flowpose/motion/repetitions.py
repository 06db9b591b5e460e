"""Counting the repetitions of an exercise. docs/motion.md has the definitions.

The posture of a body part is the directions of its bones. An exercise moves it along one axis of
this space, from a rest posture to a peak and back. Each part proposes exercises along the principal
axes of its motion, and the one that moves most mass is counted, if its motions repeat well enough.
Repetitions are found by the order of the postures alone. So the person may slow down or pause.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise, permutations

import numpy as np
from jaxtyping import Float, Int
from scipy.ndimage import median_filter

from flowpose.arrays import FrameMask, Indices, Times, Values
from flowpose.geometry.vectors import norm, normalize, subtract_mean
from flowpose.motion.body_parts import BodyPart
from flowpose.motion.turning_points import find_prominent_peaks, find_turns

# The principal axes are those of the changes of posture within this time.
_CHANGE_LAG_S = 0.4
# A shorter stroke cannot be told from the errors of the pose.
_MIN_STROKE_DEG = 14
# A stroke with less than this fraction of the typical length is a wobble, and is not mentioned.
_WOBBLE_FRACTION = 0.25
# Between two repetitions, the part comes back by at least this fraction of the way to the rest.
_MIN_RETURN_FRACTION = 0.4
# A repetition that the video cuts counts if this fraction of both strokes is seen at its peak.
_MIN_SHOWN_FRACTION = 0.2
# A repetition has at least this fraction of the median amplitude of the five motions around it.
_MIN_AMPLITUDE_FRACTION = 0.4
# A side takes part in a motion if it has this fraction of the other side's amplitude.
_MIN_SIDE_FRACTION = 0.5
# The video shows most of its first and last stroke if they have this fraction of their neighbours.
_WHOLE_STROKE_FRACTION = 0.55
# A repetition starts and ends where it is this fraction of its amplitude away from the rest.
_ONSET_FRACTION = 0.1
# A part dwells in a posture while it is within this fraction of the amplitude.
_DWELL_FRACTION = 0.15
# In doubt the first posture is the rest, unless the part dwells so many times longer in the other.
_DWELL_RATIO = 1.2
# The sides change places if the other one makes this share of the way between them.
_MIN_EXCHANGE_SHARE = 0.3
# They pause beside each other if they have less than this fraction of their top speed there.
_MAX_PAUSE_SPEED_FRACTION = 0.35
# A motion counts without its return if it lifts the hips by this much, as from a chair.
_MIN_LIFT_M = 0.15
# The cosine between the changes of posture in a repetition and in the exercise is at least this.
_MIN_SIMILARITY = 0.6
# The other side takes part if at least one of its motions has this cosine.
_COPY_SIMILARITY = 0.84
# A motion speaks for an exercise if its mismatch with a neighbour is below this, and else against.
# It separates the exercises of five people of UI-PRMD from everyday motions of the CMU database.
_CHANCE_MISMATCH = 0.52
# The weight of the timing in the mismatch. That of the path is 1.
_TIMING_WEIGHT = 0.5
# This is added to the phases of a motion before they are compared, since they are whole frames.
_TIMING_TOLERANCE_S = 0.1
# The evidence for an exercise is at least that of exact repetitions with this total amplitude.
_MIN_EVIDENCE_DEG = 80
# An exercise is heavier than another one if its strokes have so many times the energy.
_HEAVIER_RATIO = 1.3
# Another part is asked for its count if its strokes have this fraction of the energy.
_MIN_WITNESS_ENERGY = 0.1
# It needs less evidence than an exercise of its own, since something repeats for sure.
_MIN_WITNESS_EVIDENCE_DEG = 40
# With this fraction of the energy, its count is as good as that of the heavier part.
_MIN_RIVAL_ENERGY = 0.5
# Two parts have different paces if one makes so many times as many motions in the same time.
_PACE_RATIO = 1.4
# A motion is only guessed unless the part is visible in this fraction of its frames.
_MIN_SEEN_FRACTION = 0.25
# After a longer gap, the motion that led to the new posture is unknown.
_MAX_GAP_S = 1.0
# This long before and after a repetition, other motions belong to it.
_MARGIN_S = 1.0


@dataclass(frozen=True)
class Repetition:
    """One motion from the rest posture to a peak and back.

    Attributes:
        frames: The frames from the rest before it to the rest after it.
        start: The time in s at which the body part leaves the rest.
        peak_frame: The frame in which it is farthest from the rest.
        end: The time in s at which it is back. NaN if that is not seen.
        side: "right" or "left". It is "" if both sides move together, and for the trunk.
    """

    frames: slice
    start: float
    peak_frame: int
    end: float
    side: str


@dataclass(frozen=True)
class Exercise:
    """A motion that is repeated.

    Attributes:
        part: The body part by which it was counted: "leg", "arm", "foot" or "trunk".
        repetitions: The repetitions of both sides, in order.
        incomplete: The times in s of motions that are too small, or whose start or end is missing.
        unlike: The times in s of other motions of this body part.
        guessed: The times in s of motions like the repetitions, in which the part is not seen.
        seen_frames: The frames that show the part, on a side that makes repetitions.
        disagreeing_parts: The other body parts that repeat at the same time, but at another pace.
    """

    part: str
    repetitions: list[Repetition]
    incomplete: list[float]
    unlike: list[float]
    guessed: list[float]
    seen_frames: Indices = field(repr=False, compare=False)
    disagreeing_parts: tuple[str, ...] = ()


def find_exercises(parts: list[tuple[BodyPart, BodyPart]], time: Times) -> list[Exercise]:
    """Find the exercises in a motion, and count their repetitions.

    Args:
        parts: The result of `compute_body_parts`.
        time: The time of each frame in s, shape (T,).

    Returns:
        The main exercise, followed by a second one if there is one at another time. The list is
        empty if nothing is repeated.
    """
    main = _find_main_exercise(parts)
    if main is None:
        return []
    free = ~is_during(main, time)
    second = _find_main_exercise(
        [(a.select(free[a.frames]), b.select(free[b.frames])) for a, b in parts]
    )
    if second is None:
        return [main]
    incomplete, unlike, guessed = (
        times[~is_during(second, times)].tolist()
        for times in map(np.array, (main.incomplete, main.unlike, main.guessed))
    )
    return [replace(main, incomplete=incomplete, unlike=unlike, guessed=guessed), second]


def is_during(exercise: Exercise, time: Times) -> FrameMask:
    """Tell which times in s, shape (n,), are in a repetition of an exercise or next to one."""
    starts, ends = np.transpose([(r.start, r.end) for r in exercise.repetitions])
    return _is_in_intervals(time, starts - _MARGIN_S, np.fmax(starts, ends) + _MARGIN_S)


def _is_in_intervals(time: Times, starts: Values, ends: Values) -> FrameMask:
    """Return which times are in at least one of the intervals."""
    return np.searchsorted(np.sort(starts), time) > np.searchsorted(np.sort(ends), time)


@dataclass(frozen=True)
class _Excursion:
    """A motion of one side along the axis of an exercise, which may be a repetition."""

    repetition: Repetition
    amplitude: float  # degrees
    times: Values  # s: at rest, halfway, at the peak, halfway, and at rest
    path: Float[np.ndarray, "5 d"]  # the postures of the part and the trunk at these times
    complete: bool
    is_seen: bool

    @property
    def peak_time(self) -> float:
        """The time of the peak in s."""
        return float(self.times[2])

    @cached_property
    def direction(self) -> Values:
        """The change of posture from the rest to the peak, as a unit vector."""
        return normalize(self.path[2] - (self.path[0] + self.path[-1]) / 2)

    def coincides(self, other: "_Excursion") -> bool:
        """Return whether one has its peak while the other is more than halfway out."""
        return any(a[1] <= b[2] <= a[3] for a, b in permutations([self.times, other.times]))


@dataclass(frozen=True)
class _Proposal:
    """A way to count: by the motion of a leading side along an axis of its postures."""

    lead: BodyPart
    other: BodyPart
    axis: Float[np.ndarray, "d"]  # a unit vector
    turns: Indices  # of the leading side, between its main strokes

    @cached_property
    def lengths(self) -> Values:
        """The lengths of the strokes along the axis, in degrees."""
        return np.abs(np.diff(self.lead.posture[self.turns] @ self.axis))

    @property
    def weight(self) -> float:
        """The mass that is seen. What a detector guesses may be larger than the true motion."""
        return self.lead.mass * self.lead.seen_fraction

    @property
    def energy(self) -> float:
        """The weight times the squared length of a typical stroke."""
        return self.weight * _typical(self.lengths) ** 2

    @property
    def salience(self) -> float:
        """The weight times the squared lengths of the strokes, without those of one repetition."""
        return self.weight * float(np.sum(np.sort(self.lengths)[:-2] ** 2))


def _find_main_exercise(parts: list[tuple[BodyPart, BodyPart]]) -> Exercise | None:
    """Return the most salient exercise, if there is any."""
    proposals = [p for pair in parts for sides in permutations(pair) for p in _propose(*sides)]
    proposals.sort(key=lambda proposal: -proposal.salience)
    main, energy = None, 0.0
    for proposal in proposals:
        if proposal.energy <= _HEAVIER_RATIO * energy or (exercise := _count(proposal)) is None:
            continue
        # Of two exercises at the same time, the heavier one counts, even if the hands are faster.
        if _overlaps(main or exercise, exercise):
            main, energy = exercise, proposal.energy
    return main and _compare_parts(main, energy, proposals)


def _overlaps(exercise: Exercise, other: Exercise) -> bool:
    """Return whether most repetitions of an exercise start during another one."""
    starts = np.array([r.start for r in exercise.repetitions])
    return bool(is_during(other, starts).mean() > 0.5)


def _compare_parts(main: Exercise, energy: float, proposals: list[_Proposal]) -> Exercise:
    """Count by the other body parts, too. Return the best count, with the parts that disagree.

    A repetition ends only when the whole body is back. So the slower one of two rivals wins. A
    light part may be faster without any doubt: on a chair, the trunk bends on both ways.
    """
    asked, disagreeing = {main.part}, set()
    # A detector's errors hardly move the trunk, or two limbs alike. But feet are easily misplaced.
    is_confirmed = main.part != "foot" and np.mean([not r.side for r in main.repetitions]) > 0.5
    for proposal in proposals:
        if proposal.lead.name in asked or proposal.energy < _MIN_WITNESS_ENERGY * energy:
            continue
        other = _count(proposal, _MIN_WITNESS_EVIDENCE_DEG)
        if other is None or not (_overlaps(main, other) or _overlaps(other, main)):
            continue
        asked.add(other.part)
        is_rival = proposal.energy >= _MIN_RIVAL_ENERGY * energy
        is_slower = _is_slower(other, main)
        if is_slower or (is_rival and _is_slower(main, other)):
            disagreeing.add(other.part)
        if is_slower and is_rival and not is_confirmed and _overlaps(main, other):
            return replace(other, disagreeing_parts=(main.part,))
    return replace(main, disagreeing_parts=tuple(sorted(disagreeing)))


def _is_slower(exercise: Exercise, other: Exercise) -> bool:
    """Return whether the other exercise usually has more than one cycle in a cycle of this one."""
    peaks = [r.peak_frame for r in exercise.repetitions]
    # If the sides take turns, a cycle has a repetition of each.
    sides = [r.side for r in other.repetitions]
    skipped = min(("right", "left"), key=sides.count) if takes_turns(other) else None
    others = [r.peak_frame for r in other.repetitions if r.side != skipped]
    cycles = np.interp(peaks, others, np.arange(len(others)))
    return bool(np.median(np.diff(cycles)) > _PACE_RATIO)


def takes_turns(exercise: Exercise) -> bool:
    """Tell whether the right and the left side mostly make the repetitions in turn."""
    sides = [repetition.side for repetition in exercise.repetitions]
    return bool(np.mean([a != b and bool(a and b) for a, b in pairwise(sides)]) > 0.5)


def _propose(lead: BodyPart, other: BodyPart) -> Iterator[_Proposal]:
    """Yield the mean directions of the strokes along the two principal axes of a motion."""
    if lead.is_hidden:
        return
    earlier = np.searchsorted(lead.time, lead.time - _CHANGE_LAG_S)
    changes = lead.posture - lead.posture[earlier]
    for guess in np.linalg.eigh(changes.T @ changes).eigenvectors.T[-2:]:
        strokes = np.diff(lead.posture[_find_main_turns(lead.posture @ guess)], axis=0)
        if len(strokes) > 1:
            axis = normalize(np.sign(strokes @ guess) @ strokes)
            turns = _find_main_turns(lead.posture @ axis)
            if len(turns) > 2:
                yield _Proposal(lead, other, axis, turns)


def _count(proposal: _Proposal, min_evidence: float = _MIN_EVIDENCE_DEG) -> Exercise | None:
    """Return the proposed exercise, unless its motions are too few or too different."""
    leading, others = _find_excursions_of_both_sides(proposal)
    if not leading:
        return None
    direction = _find_common_direction(leading)
    # An idle hand may move, too. But it does not copy the exercise.
    if not any(excursion.direction @ direction >= _COPY_SIMILARITY for excursion in others):
        others = []
    alike: list[_Excursion] = []
    unlike: list[_Excursion] = []
    for excursion in leading + others:
        (alike if excursion.direction @ direction >= _MIN_SIMILARITY else unlike).append(excursion)

    # The usual amplitude changes over time, for example when the person tires.
    peak_times = [excursion.peak_time for excursion in leading]
    usual = median_filter([excursion.amplitude for excursion in leading], 5, mode="mirror")
    counted: list[_Excursion] = []
    incomplete: list[_Excursion] = []
    guessed: list[_Excursion] = []
    for motion in _merge_sides(alike):
        min_amplitude = _MIN_AMPLITUDE_FRACTION * np.interp(motion.peak_time, peak_times, usual)
        counts = motion.complete and motion.amplitude >= min_amplitude
        (guessed if not motion.is_seen else counted if counts else incomplete).append(motion)
    if len(counted) < 2 or _weigh_evidence(counted) < min_evidence:
        return None
    sides = [proposal.lead, proposal.other] if others else [proposal.lead]
    return Exercise(
        part=proposal.lead.name,
        repetitions=[motion.repetition for motion in counted],
        incomplete=_times_between(incomplete, counted),
        unlike=_times_between([m for m in _merge_sides(unlike) if m.is_seen], counted),
        guessed=_times_between(guessed, counted),
        seen_frames=np.unique(np.concatenate([side.frames[side.visible] for side in sides])),
    )


def _find_excursions_of_both_sides(
    proposal: _Proposal,
) -> tuple[list[_Excursion], list[_Excursion]]:
    """Return the motions of the leading side, and those of the other one if it takes part."""
    axis, rest = _orient(proposal)
    min_stroke = max(_MIN_STROKE_DEG, _WOBBLE_FRACTION * _typical(proposal.lengths))
    leading, others = (
        _find_excursions(side, axis, rest, min_stroke) for side in (proposal.lead, proposal.other)
    )
    typical, other_typical = (
        _typical(np.array([excursion.amplitude for excursion in side]))
        for side in (leading, others)
    )
    takes_part = other_typical >= _MIN_SIDE_FRACTION * typical and not proposal.other.is_hidden
    return leading, others if takes_part else []


def _find_common_direction(excursions: list[_Excursion]) -> Values:
    """Return the mean direction of the largest group of similar motions, by mean shift."""
    directions = np.array([excursion.direction for excursion in excursions])
    # A start between two groups would join them, so the start is one of the motions.
    direction = directions[np.argmax(directions @ np.median(directions, axis=0))]
    for _ in range(2):
        direction = normalize(directions[directions @ direction >= _MIN_SIMILARITY].sum(0))
    return direction


def _orient(proposal: _Proposal) -> tuple[Values, float]:
    """Return the axis so that it points from the rest to the peak, and the rest's place on it."""
    axis = proposal.axis
    position = proposal.lead.posture[proposal.turns] @ axis
    weights = np.convolve(proposal.lengths, [1, 1]) ** 2
    even, odd = (_weighted_median(position[n::2], weights[n::2]) for n in (0, 1))
    middle = _find_pause_between_sides(proposal)
    if abs(middle - (even + odd) / 2) < abs(even - odd) / 4:
        # As in lunges with both legs in turn. The limb that goes forward makes the repetition.
        return (axis, middle) if axis[::3].sum() > 0 else (-axis, -middle)
    rest, peak = (odd, even) if _find_first_rest(proposal, (even, odd)) else (even, odd)
    return (axis, rest) if rest < peak else (-axis, -rest)


def _find_pause_between_sides(proposal: _Proposal) -> float:
    """Return where both sides pause on the axis when they change places; NaN if they do not."""
    lead, other = proposal.lead, proposal.other
    if other.is_hidden:
        return np.nan
    position = lead.posture @ proposal.axis
    opposite = np.interp(lead.time, other.time, other.posture @ proposal.axis)
    gap = position - opposite
    speed = np.abs(np.gradient(gap, lead.time))
    slowdowns, levels = [], []
    for first, last in pairwise(find_turns(gap, _typical(proposal.lengths))):
        change = gap[last] - gap[first]
        together = first + np.flatnonzero(np.abs(gap[first:last]) < _DWELL_FRACTION * abs(change))
        # Only if the other side comes the opposite way do they change places.
        if len(together) and (opposite[first] - opposite[last]) / change > _MIN_EXCHANGE_SHARE:
            slowdowns.append(speed[together].min() / speed[first:last].max())
            levels.append(np.median(position[together] - gap[together] / 2))
    pauses = (
        2 * len(slowdowns) >= len(proposal.lengths) - 1
        and np.median(slowdowns) < _MAX_PAUSE_SPEED_FRACTION
    )
    return float(np.median(levels)) if pauses else np.nan


def _find_first_rest(proposal: _Proposal, levels: tuple[float, float]) -> int:
    """Return 0 if the even turns are rests, and 1 if the odd ones are. They lie at `levels`."""
    lead, axis, turns = proposal.lead, proposal.axis, proposal.turns
    strokes = np.diff(lead.posture[turns], axis=0)
    lengths = proposal.lengths
    similarity = lengths / norm(strokes)
    alike = np.flatnonzero(similarity >= _MIN_SIMILARITY * similarity.max())
    first, last = alike[[0, -1]].tolist()
    # Who ends as they began rests in that posture, however long they hold the other one.
    if (last - first) % 2:
        outer, inner = lengths[[first, last]], lengths[[first + 1, last - 1]]
        if all(outer >= _WHOLE_STROKE_FRACTION * inner):
            return first % 2

    # Otherwise it is where both sides dwell, in the whole cycles that the video does not cut.
    start, end = lead.time[turns[[1, -2 if len(turns) % 2 else -3]]]
    sides = [side for side in (lead, proposal.other) if not side.is_hidden]
    position = np.concatenate([s.posture[(s.time >= start) & (s.time < end)] @ axis for s in sides])
    way = (position - levels[first % 2]) / (levels[1 - first % 2] - levels[first % 2])
    at_first, at_second = np.sum(way < _DWELL_FRACTION), np.sum(way > 1 - _DWELL_FRACTION)
    return (first + int(at_second > _DWELL_RATIO * at_first)) % 2


def _find_excursions(
    part: BodyPart, axis: Values, rest: float, min_stroke: float
) -> list[_Excursion]:
    """Return the motions of one side from the rest along the axis, and back."""
    # What lies behind the rest belongs to another motion, such as the back leg's in a lunge.
    height = np.maximum(part.posture @ axis - rest, 0)
    turns = find_prominent_peaks(height, min_stroke, _MIN_RETURN_FRACTION)
    excursions = []
    for first, peak, last in zip(turns[:-1:2], turns[1::2], turns[2::2], strict=True):
        rise, fall = height[first : peak + 1][::-1], height[peak : last + 1]
        onset, half_out = (peak - _first_below(rise, left) for left in (_ONSET_FRACTION, 0.5))
        offset, half_back = (peak + _first_below(fall, left) for left in (_ONSET_FRACTION, 0.5))
        leaves, returns = (
            height[valley] <= (1 - _MIN_SHOWN_FRACTION) * height[peak]
            and all(np.diff(part.time[start : end + 1]) <= _MAX_GAP_S)
            for valley, start, end in ((first, onset, peak), (last, peak, offset))
        )
        lifts = part.hip_height[peak] - part.hip_height[onset] >= _MIN_LIFT_M
        repetition = Repetition(
            frames=slice(int(part.frames[first]), int(part.frames[last]) + 1),
            start=float(part.time[onset:][:2].mean()),
            peak_frame=int(part.frames[peak]),
            end=float(part.time[offset - 1 : offset + 1].mean()) if returns else np.nan,
            side=part.side,
        )
        # A stroke that the video lacks is taken to mirror the other one.
        out, back = [half_out, onset], [half_back, offset]
        keys = [*(out if leaves else back)[::-1], peak, *(back if returns or not leaves else out)]
        times = part.time[peak] + np.abs(part.time[keys] - part.time[peak]) * [-1, -1, 0, 1, 1]
        excursion = _Excursion(
            repetition,
            amplitude=float(height[peak] - height[[first, last]].min()),
            times=times,
            path=np.hstack([part.posture[keys], part.trunk[keys]]),
            complete=bool(leaves and (returns or lifts)),
            is_seen=bool(part.visible[onset : offset + 1].mean() >= _MIN_SEEN_FRACTION),
        )
        excursions.append(excursion)
    return excursions


def _first_below(descent: Values, fraction: float) -> int:
    """Return the first index at which only this fraction of a descent is left."""
    return int(np.argmax(descent - descent[-1] <= fraction * (descent[0] - descent[-1])))


def _merge_sides(excursions: list[_Excursion]) -> list[_Excursion]:
    """Join what both sides do at the same time. The larger of the two stands for both."""
    merged: list[_Excursion] = []
    for excursion in sorted(excursions, key=lambda e: e.peak_time):
        if merged and excursion.coincides(merged[-1]):
            pair = merged.pop(), excursion
            minor, excursion = sorted(pair, key=lambda e: (e.is_seen, e.complete, e.amplitude))
            if minor.amplitude >= _MIN_SIDE_FRACTION * excursion.amplitude:
                excursion = replace(excursion, repetition=replace(excursion.repetition, side=""))
        merged.append(excursion)
    return merged


def _weigh_evidence(motions: list[_Excursion]) -> float:
    """Return the sum of the amplitudes in degrees, weighted from -1 to 1 by how well they repeat.

    Each motion is compared only with its neighbours, so an exercise may change as it goes on.
    """
    amplitudes = np.array([motion.amplitude for motion in motions])
    paths = subtract_mean(np.array([motion.path for motion in motions]), axis=1)
    phases = np.log(np.diff([motion.times for motion in motions]) + _TIMING_TOLERANCE_S)
    mismatch = np.zeros(len(motions))
    for features, weight in ((paths, 1 / amplitudes), (phases[..., None], _TIMING_WEIGHT)):
        nearest = np.full(len(motions), np.inf)
        # If the sides alternate, the next motion of the same side is the next but one.
        for lag in (1, 2):
            rms = np.sqrt(np.mean(norm(features[lag:] - features[:-lag]) ** 2, axis=1))
            nearest[lag:] = np.minimum(nearest[lag:], rms)
            nearest[:-lag] = np.minimum(nearest[:-lag], rms)
        mismatch += weight * nearest
    return float(amplitudes @ np.maximum(1 - mismatch / _CHANCE_MISMATCH, -1))


def _times_between(left_out: list[_Excursion], counted: list[_Excursion]) -> list[float]:
    """Return the peak times of the motions that are not part of a repetition."""
    times = np.array([motion.peak_time for motion in left_out])
    starts, ends = np.transpose([motion.times[[0, -1]] for motion in counted])
    return times[~_is_in_intervals(times, starts, ends)].tolist()


def _find_main_turns(position: Values) -> Int[np.ndarray, "k"]:
    """Return the turning points between the strokes of typical length, without smaller wobbles."""
    lengths = np.abs(np.diff(position[find_turns(position, _MIN_STROKE_DEG)]))
    min_length = max(_MIN_STROKE_DEG, _MIN_RETURN_FRACTION * _typical(lengths))
    return np.array(find_turns(position, min_length), int)


def _typical(lengths: Values) -> float:
    """Return the median of lengths that many small ones do not change, or 0 if there are none."""
    return _weighted_median(lengths, lengths**2) if len(lengths) else 0.0


def _weighted_median(values: Values, weights: Values) -> float:
    """Return the value that has half of the weight on either side."""
    order = np.argsort(values)
    cumulative = np.cumsum(weights[order])
    return float(values[order[np.searchsorted(cumulative, cumulative[-1] / 2)]])
