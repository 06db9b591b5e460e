"""Counting the repetitions of an exercise. docs/motion.md has the definitions."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.pose.gaps import runs

# In a repetition, an angle goes out and back by at least this, degrees, and by this part of the
# second largest such motion. The largest may be something else, such as picking up a weight.
_LEAST_DEG, _LEAST_PART = 25, 0.5
# A repetition begins and ends where the angle is this part of its range away from the rest.
_AT_REST = 0.1
# In repetitions, all angles change alike. This is the least cosine between their changes in one
# repetition and the usual ones, and the least part of all repetitions that must have it.
_ALIKE, _MOST = 0.8, 0.75


@dataclass(frozen=True)
class Repetition:
    """A motion out and back.

    Attributes:
        frames: from the rest before it to the rest after it.
        start: when the angle leaves the rest, s.
        turn: the frame in which it is farthest from it.
        end: when it is back, s.
        size: how far it goes both out and back, degrees.
    """

    frames: slice
    start: float
    turn: int
    end: float
    size: float


def find_repetitions(
    angles: Mapping[str, Float[np.ndarray, "T"]], time: Float[np.ndarray, "T"]
) -> tuple[str, list[Repetition]]:
    """The angle that shows a repeated motion best, and its repetitions: two or more, or none.

    Args:
        angles: degrees, by their names; NaN where they are not known.
        time: of each frame, s.
    """
    every = np.column_stack(list(angles.values()))
    found = {name: _alike(_of_angle(angle, time), every) for name, angle in angles.items()}
    best = max(found, key=lambda name: sum(of.size**2 for of in found[name]))
    return best, found[best]


def _alike(found: list[Repetition], angles: Float[np.ndarray, "T n"]) -> list[Repetition]:
    """The repetitions if most are the same motion; none if, for example, arms keep the balance."""
    if len(found) < 2:
        return []
    rests = np.array([angles[of.frames][[0, -1]].mean(0) for of in found])
    changes = np.nan_to_num(angles[[of.turn for of in found]] - rests)
    changes /= np.linalg.norm(changes, axis=1, keepdims=True)
    others = changes.sum(0) - changes
    alike = (changes * others).sum(1) > _ALIKE * np.linalg.norm(others, axis=1)
    return found if alike.mean() >= _MOST else []


def _of_angle(angle: Float[np.ndarray, "T"], time: Float[np.ndarray, "T"]) -> list[Repetition]:
    """The repetitions of an angle. The rest is the posture in which the person begins."""
    frames = np.flatnonzero(np.isfinite(angle))
    values, time = angle[frames], time[frames]
    swings = np.sort(np.abs(np.diff(values[_turns(values, _LEAST_DEG)])))
    if len(swings) < 4:
        return []
    # A motion out and back has two swings.
    turns = _turns(values, max(_LEAST_DEG, _LEAST_PART * float(swings[-3])))
    found = []
    for before, far, after in zip(turns[::2], turns[1::2], turns[2::2], strict=False):
        away = np.abs(values[before : after + 1] - values[far])
        ends = np.where(np.arange(before, after + 1) < far, away[0], away[-1])
        moving = next(run for run in runs(away < (1 - _AT_REST) * ends) if run.stop > far - before)
        start, end = (
            time[before + at - 1 : before + at + 1].mean() for at in (moving.start, moving.stop)
        )
        whole = slice(int(frames[before]), int(frames[after]) + 1)
        found.append(Repetition(whole, start, int(frames[far]), end, ends.min()))
    return found


def _turns(values: Float[np.ndarray, "n"], least: float) -> list[int]:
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
