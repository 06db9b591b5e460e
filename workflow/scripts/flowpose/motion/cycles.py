"""Motions that go round, and the angles at the turning points of any cycle. See docs/motion.md.

A leg on a pedal has no rest posture, so repetitions.py cannot tell where its motions begin. But its
postures lie on a loop, and the angle around that loop counts the revolutions.
"""

from dataclasses import replace
from itertools import pairwise

import numpy as np
import pandas as pd
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Angle, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.motion.body_parts import BodyPart
from flowpose.motion.repetitions import Exercise, Repetition, is_during
from flowpose.motion.uncounted import Uncounted

# A narrower loop is a motion to and fro, with the errors of the pose.
_MIN_WIDTH_DEG = 12
_MIN_WIDTH_FRACTION = 0.2
# The loop's extent leaves out this percentage of the postures at each end.
_OUTLIER_PERCENT = 3
# A motion to and fro crosses the middle. A loop has this share of its postures in its outer half.
_MIN_OUTER_FRACTION = 0.8
# The part rests if it goes round at less than this fraction of its usual speed.
_MIN_SPEED_FRACTION = 0.2
# That speed is smoothed by this fraction of a revolution, so that a brief error is no rest.
_SPEED_SIGMA_FRACTION = 0.15
# In a longer gap, a revolution may be missed.
_MAX_GAP_S = 0.3
# It takes about two revolutions without a rest to tell that a motion goes round.
_MIN_REVOLUTIONS = 1.75
# The revolutions replace repetitions if they cover this fraction of them.
_MIN_COVERED_FRACTION = 0.8
# An angle takes part in a cycle if it changes by this much, or half as much as the largest one.
_MIN_RANGE_DEG = 20
# Its turning points are known if it is seen in this fraction of a cycle.
_MIN_SEEN_FRACTION = 0.8


def count_revolutions(
    exercises: list[Exercise], parts: list[BodyPart], time: Times
) -> list[Exercise]:
    """Count the revolutions of the part that moves most as repetitions, if it goes round.

    Args:
        exercises: The result of `find_exercises`. The revolutions replace its main exercise.
        parts: The body parts of both sides.
        time: The time of each frame in s, shape (T,).
    """
    name = max(parts, key=lambda part: part.energy).name
    sides = [(part, _find_revolutions(part)) for part in parts if part.name == name]
    lead, revolutions = max(sides, key=lambda side: (len(side[1]), side[0].energy))
    if not revolutions:
        return exercises
    if any(found for part, found in sides if part.side != lead.side):
        revolutions = [replace(revolution, side="") for revolution in revolutions]
    loop = Exercise(lead.name, revolutions, [], [], [], lead.frames[lead.visible])
    for main in exercises[:1]:
        peaks = time[[repetition.peak_frame for repetition in main.repetitions]]
        if is_during(loop, peaks).mean() < _MIN_COVERED_FRACTION:
            return exercises
    return [loop, *exercises[1:]]


def tabulate_turning_points(
    angles: dict[str, Angle], cycles: list[tuple[slice, str]]
) -> pd.DataFrame:
    """Average the smallest and the largest angle of each cycle, for the angles that take part.

    Args:
        angles: The angles by their names in degrees, each of shape (T,); NaN where not seen.
        cycles: The frames of each cycle, and the side that moves in it, or "" for both.

    Returns:
        The columns "angle", "mean smallest (deg)" and "mean largest (deg)". The largest range is
        first.
    """
    rows: list[tuple[str, float, float]] = []
    for name, angle in angles.items():
        own = [angle[frames] for frames, side in cycles if name.startswith((side, "trunk"))]
        if seen := [a for a in own if len(a) and np.isfinite(a).mean() >= _MIN_SEEN_FRACTION]:
            smallest, largest = np.mean([(np.nanmin(a), np.nanmax(a)) for a in seen], axis=0)
            rows.append((name, smallest, largest))
    rows.sort(key=lambda row: row[1] - row[2])
    ranges = [largest - smallest for _, smallest, largest in rows]
    min_range = min(_MIN_RANGE_DEG, max(ranges, default=0) / 2)
    rows = [row for row, size in zip(rows, ranges, strict=True) if size > min_range]
    return pd.DataFrame(rows, columns=["angle", "mean smallest (deg)", "mean largest (deg)"])


def list_cycles(
    repetitions: list[Repetition], rhythm: Uncounted | None, time: Times
) -> list[tuple[slice, str]]:
    """List the frames and the side of each repetition, or else of each period of a rhythm."""
    if repetitions or rhythm is None:
        whole = [repetition for repetition in repetitions if np.isfinite(repetition.end)]
        return [(repetition.frames, repetition.side) for repetition in whole]
    edges = np.searchsorted(time, np.arange(rhythm.start, rhythm.end, rhythm.period))
    return [(slice(first, last + 1), "") for first, last in pairwise(edges)]


def _find_revolutions(part: BodyPart) -> list[Repetition]:
    """Return the revolutions of a part. One that is cut off counts if half of it is seen."""
    part = part.select(part.visible)
    if len(part.time) < 3 or (loop := _fit_loop(part)) is None:
        return []
    phase = np.unwrap(np.angle(loop)) / (2 * np.pi)
    phase *= np.sign(phase[-1] - phase[0])
    intervals = np.diff(part.time)
    if phase[-1] - phase[0] < _MIN_REVOLUTIONS:
        return []
    laps = np.interp(np.arange(phase[0], phase[-1], 0.5), np.maximum.accumulate(phase), part.time)
    period = 2 * np.median(np.diff(laps))
    sigma_frames = _SPEED_SIGMA_FRACTION * period / np.median(intervals)
    speed = gaussian_filter1d(np.diff(phase) / intervals, sigma_frames)
    goes_round = (speed > _MIN_SPEED_FRACTION / period) & (intervals <= _MAX_GAP_S)
    bursts = []
    for run in find_runs(goes_round):
        rows = slice(run.start, run.stop + 1)
        turned = np.maximum.accumulate(phase[rows] - phase[run.start])
        if (np.abs(loop[rows]) > 0.5).mean() >= _MIN_OUTER_FRACTION:
            bursts.append((part.select(rows), turned))
    # Once it is clear that the part goes round, its shorter bursts count, too.
    if all(turned[-1] < _MIN_REVOLUTIONS for _, turned in bursts):
        return []
    return [revolution for burst in bursts for revolution in _split_revolutions(*burst)]


def _fit_loop(part: BodyPart) -> np.ndarray | None:
    """Map the postures to complex numbers near the unit circle; None if they lie on a line."""
    plane = part.posture @ np.linalg.eigh(np.cov(part.posture.T)).eigenvectors[:, -2:]
    low, high = np.percentile(plane, [_OUTLIER_PERCENT, 100 - _OUTLIER_PERCENT], axis=0)
    width, length = np.sort(high - low)
    if width < max(_MIN_WIDTH_DEG, _MIN_WIDTH_FRACTION * length):
        return None
    return np.asarray((2 * plane - low - high) / (high - low) @ [1, 1j])


def _split_revolutions(part: BodyPart, turned: Values) -> list[Repetition]:
    """Cut a motion without a rest into repetitions. `turned` counts its revolutions from 0."""
    revolutions = []
    for n in range(round(turned[-1])):
        phases = n + np.array([0, 0.5, 1])
        start, _, end = np.interp(phases, turned, part.time, right=np.nan).tolist()
        first, peak, last = np.interp(phases, turned, part.frames).round().astype(int).tolist()
        revolutions.append(Repetition(slice(first, last + 1), start, peak, end, part.side))
    return revolutions
