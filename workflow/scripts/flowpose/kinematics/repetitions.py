"""Counting the repetitions of an exercise. docs/motion.md has the definitions."""

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import compress, zip_longest

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Angle, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import normalize

# In a repetition, an angle moves away from its rest and back by at least this,
_MIN_AMPLITUDE_DEG = 15
# and by at least this fraction of its typical amplitude.
_MIN_AMPLITUDE_FRACTION = 0.45
# The amplitudes must add up to this, so small motions must repeat more often.
_MIN_TOTAL_AMPLITUDE_DEG = 100
# A repetition starts and ends where the angle is this fraction of its range away from the rest.
_ONSET_FRACTION = 0.1
# A posture is the rest if the person is nearer to it than to the other for this fraction of time.
_MIN_REST_FRACTION = 0.65
# A last rise counts without its return if it has this fraction of the median amplitude.
_MIN_LAST_RISE_FRACTION = 0.85
# Similarity is the cosine between the changes of all angles in one motion and in the other motions.
# A motion with a lower similarity than this is no repetition.
_MIN_SIMILARITY = 0.6
# A motion is regular if it has this similarity,
_REGULAR_SIMILARITY = 0.85
# and its duration is within this factor of the median.
_REGULAR_DURATION_RATIO = 1.6
# In an exercise, at least this fraction of the motions is regular.
_MIN_REGULAR_FRACTION = 0.65
# A shorter motion is noise.
_MIN_DURATION_S = 0.2


@dataclass(frozen=True)
class Repetition:
    """One motion of an angle from its rest to a peak and back.

    Attributes:
        frames: The frames from the rest before it to the rest after it.
        start: The time in s at which the angle leaves the rest.
        onset_frame: The last frame before `start`.
        peak_frame: The frame in which the angle is farthest from the rest.
        end: The time in s at which it is back. NaN if the video ends before.
        amplitude: How far it moves in degrees: the smaller of the ways out and back.
    """

    frames: slice
    start: float
    onset_frame: int
    peak_frame: int
    end: float
    amplitude: float


def find_repetitions(angles: Mapping[str, Angle], time: Times) -> dict[str, list[Repetition]]:
    """Find the repetitions of an exercise in joint angles.

    Args:
        angles: Each angle by its name, in degrees, shape (T,); NaN where missing.
        time: The time of each frame in s, shape (T,).

    Returns:
        The repetitions of each angle that has at least two. The angle that shows them best, by
        their number and amplitude, is first.
    """
    all_angles = np.column_stack(list(angles.values()))
    repetitions = {}
    salience = {}
    for name, angle in angles.items():
        candidates = _filter_irregular(_find_candidates(angle, time), all_angles)
        amplitudes = [candidate.amplitude for candidate in candidates]
        if len(candidates) > 1 and sum(amplitudes) >= _MIN_TOTAL_AMPLITUDE_DEG:
            repetitions[name] = candidates
            salience[name] = (len(candidates) - 1) * np.median(amplitudes) ** 2
    ranked_names = sorted(repetitions, key=lambda name: -salience[name])
    return {name: repetitions[name] for name in ranked_names}


def _filter_irregular(
    candidates: list[Repetition], angles: Float[np.ndarray, "T n"]
) -> list[Repetition]:
    """Return the motions that resemble the others; none if most differ, as in balancing arms."""
    if len(candidates) < 2:
        return []
    at_onsets = angles[[candidate.onset_frame for candidate in candidates]]
    at_peaks = angles[[candidate.peak_frame for candidate in candidates]]
    directions = np.nan_to_num(normalize(np.nan_to_num(at_peaks - at_onsets)))
    similarity = (directions * normalize(directions.sum(0) - directions)).sum(1)

    durations = np.array([candidate.end - candidate.start for candidate in candidates])
    durations = np.nan_to_num(durations, nan=np.nanmedian(durations))
    log_ratios = np.abs(np.log(durations / np.median(durations)))
    regular = (log_ratios < np.log(_REGULAR_DURATION_RATIO)) & (similarity > _REGULAR_SIMILARITY)
    if np.mean(regular) < _MIN_REGULAR_FRACTION:
        return []
    keep = (similarity > _MIN_SIMILARITY) & (durations > _MIN_DURATION_S)
    return list(compress(candidates, keep))


def _find_candidates(angle: Angle, time: Times) -> list[Repetition]:
    """Return the motions of one angle from its rest to a peak and back."""
    frames = np.flatnonzero(np.isfinite(angle))
    values = angle[frames]
    time = time[frames]
    extrema = _find_rests_and_peaks(values)
    if len(extrema) < 4:
        return []
    rest_value = np.median(values[extrema[::2]])

    candidates = []
    for first, peak, next_rest in zip_longest(extrema[:-1:2], extrema[1::2], extrema[2::2]):
        last = peak if next_rest is None else next_rest
        from_peak = np.abs(values[first : last + 1] - values[peak])
        amplitudes = np.where(np.arange(first, last + 1) <= peak, from_peak[0], from_peak[-1])
        # Before and after the exercise, the angle may be beyond its rest value.
        full_range = np.minimum(amplitudes, abs(rest_value - values[peak]))
        is_active = from_peak <= (1 - _ONSET_FRACTION) * full_range
        active = next(run for run in find_runs(is_active) if run.stop > peak - first)
        # The angle crosses the threshold between these samples and the next ones.
        onset = first + active.start - 1
        offset = first + active.stop - 1
        candidates.append(
            Repetition(
                frames=slice(int(frames[first]), int(frames[last]) + 1),
                start=time[onset:][:2].mean(),
                onset_frame=int(frames[onset]),
                peak_frame=int(frames[peak]),
                end=np.nan if next_rest is None else time[offset:][:2].mean(),
                amplitude=amplitudes.min(),
            )
        )

    # A sit-to-stand test ends in standing. Other motions count only with their return.
    ends_at_rest = len(extrema) % 2 == 1
    median_amplitude = np.median([candidate.amplitude for candidate in candidates])
    ends_risen = rest_value - values[extrema[-1]] > _MIN_LAST_RISE_FRACTION * median_amplitude
    return candidates if ends_at_rest or ends_risen else candidates[:-1]


def _find_rests_and_peaks(values: Values) -> list[int]:
    """Return the indices of alternating rests and peaks, beginning with a rest."""
    swings = np.abs(np.diff(values[_find_extrema(values, _MIN_AMPLITUDE_DEG)]))
    if len(swings) < 3:
        return []
    typical_swing = float(np.quantile(swings, 0.5, weights=swings, method="inverted_cdf"))
    min_swing = max(_MIN_AMPLITUDE_DEG, _MIN_AMPLITUDE_FRACTION * typical_swing)
    extrema = _find_extrema(values, min_swing)
    # If the person ends as they began, that is the rest, however long they hold the other posture.
    if len(extrema) % 2 == 1:
        return extrema
    # Otherwise the first posture is the rest, unless they clearly spend more time in the second.
    from_first = np.abs(values - np.median(values[extrema[::2]]))
    from_second = np.abs(values - np.median(values[extrema[1::2]]))
    nearer_to_second = (from_second < from_first)[extrema[0] : extrema[-2] + 1]
    return extrema[1:] if np.mean(nearer_to_second) > _MIN_REST_FRACTION else extrema


def _find_extrema(values: Values, min_swing: float) -> list[int]:
    """Return the indices of alternating minima and maxima that differ by at least `min_swing`."""
    samples = values.tolist()
    extrema = []
    lowest = highest = 0
    rising = None  # unknown until the first extremum
    for t, value in enumerate(samples):
        if value < samples[lowest]:
            lowest = t
        if value > samples[highest]:
            highest = t
        if rising is not True and value - samples[lowest] >= min_swing:
            extrema.append(lowest)
            rising = True
            highest = t
        elif rising is not False and samples[highest] - value >= min_swing:
            extrema.append(highest)
            rising = False
            lowest = t
    if extrema:
        extrema.append(highest if rising else lowest)
    return extrema
