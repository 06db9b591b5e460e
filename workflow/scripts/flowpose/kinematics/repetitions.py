"""Counting the repetitions of an exercise. docs/motion.md has the definitions.

The posture of a body part is the directions of its bones. An exercise moves it along one axis of
this space, from a rest posture to a peak and back. Each part proposes exercises along the principal
axes of its motion, and the one that moves most mass is counted. Only the order of the postures
matters, not their timing. So the person may slow down or pause.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import compress, permutations

import numpy as np
from jaxtyping import Float
from scipy.ndimage import median_filter

from flowpose.arrays import FrameMask, Indices, JointMask, Points3D, Times, Values
from flowpose.geometry.vectors import norm, normalize
from flowpose.kinematics.body_parts import BodyPart, compute_body_parts

# The principal axes are those of the changes of posture within this time.
_CHANGE_LAG_S = 0.4
# A smaller motion cannot be told from the errors of the pose.
_MIN_AMPLITUDE_DEG = 14
# On both sides of a peak, the part comes back by this fraction of the way to the rest.
_MIN_RETURN_FRACTION = 0.4
# A repetition has this fraction of the median amplitude of the five motions around it.
_MIN_AMPLITUDE_FRACTION = 0.4
# A stroke is whole if it has this fraction of the length of the next one.
_WHOLE_STROKE_FRACTION = 0.75
# A repetition starts and ends where it is this fraction of its amplitude away from the rest.
_ONSET_FRACTION = 0.1
# The first posture is the rest, unless the person stays so many times longer in the other one.
_DWELL_RATIO = 1.2
_DWELL_FRACTION = 0.15
# A last motion counts without its return if it lifts the hips by this much, as from a chair.
_MIN_LIFT_M = 0.15
# The cosine between the changes of posture in a repetition and in the exercise is at least this.
_MIN_SIMILARITY = 0.6
# A motion speaks for an exercise if its path is nearer than this to that of a neighbour,
# as a fraction of its amplitude. Otherwise it speaks against one.
_CHANCE_MISMATCH = 0.45
# The evidence for an exercise equals at least this amplitude, repeated exactly.
_MIN_EVIDENCE_DEG = 70
# A stroke with less than this fraction of the typical length is a wobble, and is not mentioned.
_WOBBLE_FRACTION = 0.25
# The other side takes part if its typical amplitude is this fraction of the leading side's.
_OTHER_SIDE_FRACTION = 0.5
_MIN_OUT = 0.4
_SAME = 0.75
# After a longer gap, the motion that led to the new posture is unknown.
_MAX_GAP_S = 1.0


@dataclass(frozen=True)
class Repetition:
    """One motion from the rest posture to a peak and back.

    Attributes:
        frames: The frames from the rest before it to the rest after it.
        start: The time in s at which the body part leaves the rest.
        peak_frame: The frame in which it is farthest from the rest.
        end: The time in s at which it is back. NaN if that is not seen.
        amplitude: How far its bones turn, roughly in degrees.
        side: "right" or "left". It is "" if both sides move together, and for the trunk.
    """

    frames: slice
    start: float
    peak_frame: int
    end: float
    amplitude: float
    side: str


@dataclass(frozen=True)
class Exercise:
    """A motion that is repeated.

    Attributes:
        part: The body part by which it was counted: "leg", "arm", "foot" or "trunk".
        repetitions: The repetitions of both sides, in order.
        incomplete: The times in s of motions that are too small, or whose start or end is missing.
        unlike: The times in s of other motions of this body part.
        frames: The frames that have this body part.
    """

    part: str
    repetitions: list[Repetition]
    incomplete: list[float]
    unlike: list[float]
    frames: Indices


def find_exercises(joints: Points3D, time: Times, visible: JointMask) -> list[Exercise]:
    """Find the exercises in a motion, and count their repetitions.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3). NaN for joints that are to
            be ignored. Hips, shoulders and neck are needed for all body parts.
        time: The time of each frame in s, shape (T,).
        visible: The joints that were observed, shape (T, J). The others are only inferred.

    Returns:
        The main exercise, followed by a second one if there is one at another time. The list is
        empty if nothing is repeated.
    """
    parts = compute_body_parts(joints, time, visible)
    main = _find_main_exercise(parts)
    if main is None:
        return []
    busy = _mask_repetitions(main, time)
    second = _find_main_exercise([(a.without(busy), b.without(busy)) for a, b in parts])
    if second is None:
        return [main]
    busy = _mask_repetitions(second, time)
    incomplete, unlike = (
        list(compress(times, ~busy[np.searchsorted(time, times)]))
        for times in (main.incomplete, main.unlike)
    )
    return [replace(main, incomplete=incomplete, unlike=unlike), second]


def _mask_repetitions(exercise: Exercise, time: Times) -> FrameMask:
    """Return the frames in and next to the repetitions of an exercise."""
    mask = np.zeros(len(time), bool)
    for repetition in exercise.repetitions:
        end = np.fmax(repetition.end, time[repetition.peak_frame])
        first, last = np.searchsorted(time, [repetition.start - _MAX_GAP_S, end + _MAX_GAP_S])
        mask[first:last] = True
    return mask


@dataclass(frozen=True)
class _Excursion:
    """A motion of one side along the axis of an exercise, which may be a repetition."""

    repetition: Repetition
    times: Values  # s: at rest, halfway, at the peak, halfway, and at rest
    path: Float[np.ndarray, "5 d"]  # the postures of the part and the trunk at these times
    complete: bool

    @property
    def change(self) -> Values:
        """The change of posture between the peak and the farther rest."""
        return max(self.path[2] - self.path[[0, -1]], key=norm)

    def coincides(self, other: "_Excursion") -> bool:
        """Return whether one has its peak while the other is more than halfway out."""
        return any(a[1] <= b[2] <= a[3] for a, b in permutations([self.times, other.times]))


@dataclass(frozen=True)
class _Proposal:
    """A way to count: by the motion of a leading side along an axis of its postures."""

    lead: BodyPart
    other: BodyPart
    axis: Values  # a unit vector
    turns: Indices  # of the leading side, between its main strokes

    @property
    def lengths(self) -> Values:
        """The lengths of the strokes along the axis, in degrees."""
        return np.abs(np.diff(self.lead.posture[self.turns] @ self.axis))

    @property
    def salience(self) -> float:
        """The mass times the squared lengths of the strokes, without those of one repetition."""
        return self.lead.mass * float(np.sum(np.sort(self.lengths)[:-2] ** 2))


def _find_main_exercise(parts: list[tuple[BodyPart, BodyPart]]) -> Exercise | None:
    """Return the most salient exercise, if there is any."""
    proposals = [p for pair in parts for sides in permutations(pair) for p in _propose(*sides)]
    proposals.sort(key=lambda proposal: -proposal.salience)
    return next(filter(None, map(_count, proposals)), None)


def _propose(lead: BodyPart, other: BodyPart) -> Iterator[_Proposal]:
    """Yield the mean directions of the strokes along the two principal axes of a motion."""
    earlier = np.searchsorted(lead.time, lead.time - _CHANGE_LAG_S)
    changes = lead.posture - lead.posture[earlier]
    for guess in np.linalg.eigh(changes.T @ changes).eigenvectors.T[-2:]:
        strokes = np.diff(lead.posture[_find_main_turns(lead.posture @ guess)], axis=0)
        if len(strokes) > 1:
            axis = normalize(np.sign(strokes @ guess) @ strokes)
            turns = _find_main_turns(lead.posture @ axis)
            if len(turns) > 2:
                yield _Proposal(lead, other, axis, turns)


def _count(proposal: _Proposal) -> Exercise | None:
    """Return the proposed exercise, unless its motions are too few or too different."""
    axis, rest = _orient(proposal)
    typical = _typical(proposal.lengths)
    min_stroke = max(_MIN_AMPLITUDE_DEG, _WOBBLE_FRACTION * typical)
    leading, others = (
        _find_excursions(side, axis, rest, min_stroke) for side in (proposal.lead, proposal.other)
    )
    if not leading:
        return None
    other_amplitude = _typical(np.array([e.repetition.amplitude for e in others]))
    if other_amplitude < _OTHER_SIDE_FRACTION * typical or proposal.other.is_hidden:
        others = []
    template = normalize(np.median([normalize(e.change) for e in leading], axis=0))
    alike, unlike = [], []
    for excursion in leading + others:
        is_alike = normalize(excursion.change) @ template >= _MIN_SIMILARITY
        (alike if is_alike else unlike).append(excursion)
    motions = _merge_sides(alike)

    # The usual amplitude changes over time, for example when the person tires.
    peak_times, amplitudes = np.transpose([(e.times[2], e.repetition.amplitude) for e in leading])
    usual = median_filter(amplitudes, 5, mode="mirror")
    counted, incomplete = [], []
    for motion in motions:
        min_amplitude = _MIN_AMPLITUDE_FRACTION * np.interp(motion.times[2], peak_times, usual)
        counts = motion.complete and motion.repetition.amplitude >= min_amplitude
        (counted if counts else incomplete).append(motion)
    if len(counted) < 2 or _weigh_evidence(counted) < _MIN_EVIDENCE_DEG:
        return None
    return Exercise(
        part=proposal.lead.name,
        repetitions=[motion.repetition for motion in counted],
        incomplete=_times_between(incomplete, counted),
        unlike=_times_between(_merge_sides(unlike), counted),
        frames=proposal.lead.frames[proposal.lead.visible],
    )


def _orient(proposal: _Proposal) -> tuple[Values, float]:
    """Return the axis so that it points from the rest to the peak, and the rest's place on it."""
    axis = proposal.axis
    position = proposal.lead.posture[proposal.turns] @ axis
    weights = np.convolve(proposal.lengths, [1, 1]) ** 2
    even, odd = (_weighted_median(position[n::2], weights[n::2]) for n in (0, 1))
    rest, peak = (odd, even) if _find_first_rest(proposal, (even, odd)) else (even, odd)
    return (axis, rest) if rest < peak else (-axis, -rest)


def _find_first_rest(proposal: _Proposal, levels: tuple[float, float]) -> int:
    """Return 0 if the even turns are rests, and 1 if the odd ones are. `levels` are their places."""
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
    sides = lead, proposal.other
    position = np.concatenate([s.posture[(s.time >= start) & (s.time < end)] @ axis for s in sides])
    way = (position - levels[first % 2]) / (levels[1 - first % 2] - levels[first % 2])
    dwells_at_second = np.sum(way > 1 - _DWELL_FRACTION) > _DWELL_RATIO * np.sum(way < _DWELL_FRACTION)
    return (first + int(dwells_at_second)) % 2


def _find_excursions(part: BodyPart, axis: Values, rest: float, min_stroke: float) -> list[_Excursion]:
    """Return the motions of one side from the rest along the axis, and back."""
    # What lies behind the rest belongs to another motion, such as the back leg's in a lunge.
    height = np.maximum(part.posture @ axis - rest, 0)
    turns = _find_prominent_peaks(height, min_stroke)
    excursions = []
    for first, peak, last in zip(turns[:-1:2], turns[1::2], turns[2::2], strict=True):
        out, back = height[peak] - height[[first, last]]
        rise, fall = height[first : peak + 1][::-1], height[peak : last + 1]
        # The last frames before the peak, and the first after it, that are so near to the rest.
        onset, half_out = (peak - _first_below(rise, f) for f in (_ONSET_FRACTION, 0.5))
        offset, half_back = (peak + _first_below(fall, f) for f in (_ONSET_FRACTION, 0.5))
        gaps = np.diff(part.time[onset : offset + 1]) > _MAX_GAP_S
        min_return = _MIN_RETURN_FRACTION * height[peak]
        leaves = out >= _MIN_OUT * height[peak] and not gaps[: peak - onset].any()
        returns = back >= min_return and not gaps[peak - onset :].any()
        lifts = part.hip_height[peak] - part.hip_height[onset] >= _MIN_LIFT_M
        repetition = Repetition(
            frames=slice(int(part.frames[first]), int(part.frames[last]) + 1),
            start=float(part.time[onset:][:2].mean()),
            peak_frame=int(part.frames[peak]),
            end=float(part.time[offset - 1 : offset + 1].mean()) if returns else np.nan,
            amplitude=float(max(out, back)),
            side=part.side,
        )
        keys = [onset, half_out, peak, half_back, offset]
        path = np.hstack([part.posture[keys], part.trunk[keys]])
        complete = bool(leaves and (returns or lifts))
        excursions.append(_Excursion(repetition, part.time[keys], path, complete))
    return excursions


def _first_below(descent: Values, fraction: float) -> int:
    """Return the first index at which only this fraction of a descent is left."""
    return int(np.argmax(descent - descent[-1] <= fraction * (descent[0] - descent[-1])))


def _merge_sides(excursions: list[_Excursion]) -> list[_Excursion]:
    """Join what both sides do at the same time. The larger of the two stands for both."""
    merged: list[_Excursion] = []
    for excursion in sorted(excursions, key=lambda e: e.times[2]):
        if not merged or not excursion.coincides(merged[-1]):
            merged.append(excursion)
            continue
        smaller, larger = sorted([merged[-1], excursion], key=lambda e: (e.complete, e.repetition.amplitude))
        if smaller.repetition.amplitude >= _SAME * larger.repetition.amplitude:
            larger = replace(larger, repetition=replace(larger.repetition, side=""))
        merged[-1] = larger
    return merged


def _weigh_evidence(motions: list[_Excursion]) -> float:
    """Return how much motions speak for an exercise, in degrees. Those that differ speak against."""
    paths = np.array([motion.path for motion in motions])
    amplitudes = np.array([motion.repetition.amplitude for motion in motions])
    mismatch = np.full(len(motions), np.inf)
    # If the sides alternate, the next motion of the same side is the next but one.
    for lag in (1, 2):
        distance = np.sqrt(np.mean(norm(paths[lag:] - paths[:-lag]) ** 2, axis=1))
        mismatch[lag:] = np.minimum(mismatch[lag:], distance)
        mismatch[:-lag] = np.minimum(mismatch[:-lag], distance)
    return float(np.maximum(amplitudes - mismatch / _CHANCE_MISMATCH, -amplitudes).sum())


def _times_between(left_out: list[_Excursion], counted: list[_Excursion]) -> list[float]:
    """Return the peak times of the motions that are not part of a repetition."""
    times = np.array([e.times[2] for e in left_out])
    starts, ends = np.transpose([motion.times[[0, -1]] for motion in counted])
    n_running = np.searchsorted(np.sort(starts), times) - np.searchsorted(np.sort(ends), times)
    return times[n_running == 0].tolist()


def _find_prominent_peaks(height: Values, min_stroke: float) -> list[int]:
    """Return the indices of alternating valleys and peaks, with a valley at both ends.

    Peaks with a shallow dip between them are one. A peak at an end is its own valley.
    """
    turns = _find_turns(height, min_stroke)
    if not turns:
        return []
    if height[turns[0]] > height[turns[1]]:
        turns.insert(0, turns[0])
    if len(turns) % 2 == 0:
        turns.append(turns[-1])
    kept = turns[:1]
    for peak, valley in zip(turns[1::2], turns[2::2], strict=True):
        kept += [peak, valley]
        while len(kept) > 3:
            before, first, dip, second, after = kept[-5:]
            if height[dip] <= (1 - _MIN_RETURN_FRACTION) * min(height[first], height[second]):
                break
            if height[first] >= height[second]:
                kept[-4:] = [first, min(dip, after, key=height.item)]
            else:
                kept[-5:] = [min(before, dip, key=height.item), second, after]
    return kept


def _find_main_turns(position: Values) -> Indices:
    """Return the turning points between the strokes of typical length, without smaller wobbles."""
    lengths = np.abs(np.diff(position[_find_turns(position, _MIN_AMPLITUDE_DEG)]))
    min_length = max(_MIN_AMPLITUDE_DEG, _MIN_RETURN_FRACTION * _typical(lengths))
    return np.array(_find_turns(position, min_length), int)


def _find_turns(position: Values, min_stroke: float) -> list[int]:
    """Return the indices of alternating minima and maxima that differ by at least `min_stroke`."""
    if len(position) < 2 or np.ptp(position) < min_stroke:
        return []
    # Only the local extrema and both ends can be turning points.
    reverses = np.diff(np.sign(np.diff(position)), prepend=np.nan, append=np.nan) != 0
    indices = np.flatnonzero(reverses)
    samples = position[indices].tolist()
    turns = []
    lowest = highest = 0
    rising = None  # unknown until the first turn
    for n, value in enumerate(samples):
        if value < samples[lowest]:
            lowest = n
        if value > samples[highest]:
            highest = n
        if rising is not True and value - samples[lowest] >= min_stroke:
            turns.append(lowest)
            rising = True
            highest = n
        elif rising is not False and samples[highest] - value >= min_stroke:
            turns.append(highest)
            rising = False
            lowest = n
    turns.append(highest if rising else lowest)
    return indices[turns].tolist()


def _typical(lengths: Values) -> float:
    """Return the median of lengths that many small ones do not change, or 0 if there are none."""
    return _weighted_median(lengths, lengths**2) if len(lengths) else 0.0


def _weighted_median(values: Values, weights: Values) -> float:
    """Return the value that has half of the weight on either side."""
    order = np.argsort(values)
    cumulative = np.cumsum(weights[order])
    return float(values[order[np.searchsorted(cumulative, cumulative[-1] / 2)]])
