"""Counting the repetitions of an exercise. docs/motion.md has the definitions."""

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import compress, zip_longest

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Angle, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import normalize

# In a repetition, an angle goes out and back by at least this, degrees, and by this part of its
# usual swing.
_LEAST_DEG, _LEAST_PART = 15, 0.45
# Small motions must repeat more often: in total by at least this, degrees.
_TOTAL_DEG = 100
# A repetition begins and ends where the angle is this part of its range away from the rest.
_AT_REST = 0.1
# A posture is the rest if the person is nearer to it than to the other for this part of the time.
_RESTS = 0.65
# A last rise counts without the way back if it has this part of the usual size.
_WHOLE = 0.85
# In repetitions, all angles change alike: these are cosines between their changes in one motion and
# the usual ones. A motion below the first is something else; most must be above the second.
_OTHER, _ALIKE, _MOST = 0.6, 0.85, 0.65
# Most also last about as long as usual, by this factor; and none is shorter than that, s.
_LONGER, _SHORTEST_S = 1.6, 0.2


@dataclass(frozen=True)
class Repetition:
    """A motion out and back."""

    frames: slice  # from the rest before it to the rest after it
    start: float  # when the angle leaves the rest, s
    leaves: int  # the last frame before that
    peak_frame: int  # the frame in which it is farthest from it
    end: float  # when it is back, s; NaN if the video ends before
    size: float  # how far it goes both out and back, degrees


def find_repetitions(angles: Mapping[str, Angle], time: Times) -> dict[str, list[Repetition]]:
    """The repetitions of each angle that has two or more. The one that shows them best is first."""
    every = np.column_stack(list(angles.values()))
    found = {name: _alike(_of_angle(angle, time), every) for name, angle in angles.items()}
    sizes = {name: [one.size for one in of] for name, of in found.items()}
    names = [name for name, of in sizes.items() if len(of) > 1 and sum(of) >= _TOTAL_DEG]
    names.sort(key=lambda name: -(len(sizes[name]) - 1) * np.median(sizes[name]) ** 2)
    return {name: found[name] for name in names}


def _alike(found: list[Repetition], angles: Float[np.ndarray, "T n"]) -> list[Repetition]:
    """The motions that repeat; none if most differ, as when arms keep the balance."""
    if len(found) < 2:
        return []
    starts = [of.leaves for of in found]
    changes = np.nan_to_num(
        normalize(np.nan_to_num(angles[[of.peak_frame for of in found]] - angles[starts]))
    )
    cosines = (changes * normalize(changes.sum(0) - changes)).sum(1)
    durations = np.array([of.end - of.start for of in found])
    durations = np.nan_to_num(durations, nan=np.nanmedian(durations))
    regular = np.abs(np.log(durations / np.median(durations))) < np.log(_LONGER)
    if np.mean(regular & (cosines > _ALIKE)) < _MOST:
        return []
    return list(compress(found, (cosines > _OTHER) & (durations > _SHORTEST_S)))


def _of_angle(angle: Angle, time: Times) -> list[Repetition]:
    """The motions of an angle out of its rest and back."""
    frames = np.flatnonzero(np.isfinite(angle))
    values, time = angle[frames], time[frames]
    turns = _rests_and_turns(values)
    if len(turns) < 4:
        return []
    rest, found = np.median(values[turns[::2]]), []
    for before, far, after in zip_longest(turns[:-1:2], turns[1::2], turns[2::2]):
        last = after or far
        away = np.abs(values[before : last + 1] - values[far])
        sizes = np.where(np.arange(before, last + 1) <= far, away[0], away[-1])
        # Before and after the exercise, the angle may be beyond its rest.
        out = away <= (1 - _AT_REST) * np.minimum(sizes, abs(rest - values[far]))
        moving = next(run for run in find_runs(out) if run.stop > far - before)
        start, end = (time[before + at - 1 :][:2].mean() for at in (moving.start, moving.stop))
        leaves, turn = frames[[before + moving.start - 1, far]].tolist()
        whole = slice(int(frames[before]), int(frames[last]) + 1)
        found.append(Repetition(whole, start, leaves, turn, end if after else np.nan, sizes.min()))
    # A test of rising from a chair ends in standing. Other motions count only with their way back.
    risen = rest - values[turns[-1]] > _WHOLE * np.median([of.size for of in found])
    return found if len(turns) % 2 or risen else found[:-1]


def _rests_and_turns(values: Values) -> list[int]:
    """The extremes of an angle, from a rest on. If in doubt, the person begins at rest."""
    swings = np.abs(np.diff(values[_turns(values, _LEAST_DEG)]))
    if len(swings) < 3:
        return []
    usual = np.quantile(swings, 0.5, weights=swings, method="inverted_cdf")
    turns = _turns(values, max(_LEAST_DEG, _LEAST_PART * float(usual)))
    first, second = (np.abs(values - np.median(values[turns[n::2]])) for n in (0, 1))
    # If the person ends as they began, that is the rest, however long they hold the other posture.
    late = len(turns) % 2 == 0 and np.mean((second < first)[turns[0] : turns[-2] + 1]) > _RESTS
    return turns[int(late) :]


def _turns(values: Values, least: float) -> list[int]:
    """The minima and maxima, in turns, between which values change by at least so much."""
    turns, low, high, rising = [], 0, 0, None
    numbers = values.tolist()
    for t, value in enumerate(numbers):
        low, high = t if value < numbers[low] else low, t if value > numbers[high] else high
        if rising is not True and value - numbers[low] >= least:
            turns.append(low)
            rising, high = True, t
        elif rising is not False and numbers[high] - value >= least:
            turns.append(high)
            rising, low = False, t
    return turns + [high if rising else low] if turns else []
