"""The dominant period of a motion. It is found without the steps and repetitions that it checks."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Values
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.motion.body_parts import BodyPart
from flowpose.motion.turning_points import find_turns

# A motion is periodic if its correlation with itself, one period later, is at least this.
_MIN_CORRELATION = 0.6
# The period is the first peak that has this fraction of the highest. Its multiples are peaks, too.
_PEAK_FRACTION = 0.7
# A period is measured only if the motion lasts for so many of them.
_MIN_CYCLES = 2.4
# A longer motion is judged by its middle. Nobody keeps the same pace for longer.
_MAX_DURATION_S = 60
# If the hips rise and sink by this much, the whole body moves.
_MIN_BOUNCE_M = 0.06
# A smaller stroke of a body part may be noise.
_MIN_STROKE_DEG = 25
# Without a correlation, it takes so many strokes to make a rhythm.
_MIN_STROKES = 7


def find_rhythm(parts: list[BodyPart], start: float, end: float) -> tuple[str, float]:
    """Find what moves most between two times in s, and its period.

    Returns:
        The name of a part, or "body" if the hips rise and sink, and its period in s or NaN. The
        period of the body is the mean time from one cycle to the next, with the rests.
    """
    margin = max(end - start - _MAX_DURATION_S, 0) / 2
    stretches = [part.during(start + margin, end - margin) for part in parts]
    mover = max(stretches, key=lambda part: part.energy)
    if len(mover.time) < 2:
        return mover.name, np.nan
    bounce = _time_cycles(mover.hip_height, mover.time, _MIN_BOUNCE_M)
    if np.isfinite(bounce):
        return "body", bounce
    period = find_period(mover.posture, mover.time)
    if np.isnan(period):
        # Motions that differ in size or pace hardly correlate, but still go to and fro.
        postures = mover.posture - mover.posture.mean(0)
        position = postures @ np.linalg.eigh(postures.T @ postures).eigenvectors[:, -1]
        period = _time_cycles(position, mover.time, _MIN_STROKE_DEG)
    return mover.name, period


def _time_cycles(position: Values, time: Values, min_stroke: float) -> float:
    """Return the mean duration of the cycles of a signal in s; NaN if there are only a few."""
    turns = time[find_turns(position, max(min_stroke, float(position.std())))]
    durations = turns[2:] - turns[:-2]
    is_rhythm = len(durations) >= _MIN_STROKES and np.ptp(turns) > np.ptp(time) / 2
    return float(durations.mean()) if is_rhythm else np.nan


def find_period(signal: Float[np.ndarray, "n d"], time: Values) -> float:
    """Find the period of a motion (McLeod and Wyvill, A smarter way to find pitch, 2005).

    Args:
        signal: Any coordinates, all in the same unit, shape (n, d).
        time: Their increasing times in s, shape (n,). Gaps are interpolated.

    Returns:
        The period in s. NaN if the motion is not periodic.

    Example:
        >>> time = np.arange(100) / 20
        >>> round(find_period(np.sin(2 * np.pi * time / 1.25)[:, None], time), 2)
        1.25
    """
    if len(time) < 2:
        return np.nan
    interval = float(np.median(np.diff(time)))
    uniform = np.arange(time[0], time[-1], interval)
    values = resample_linear(signal.astype(float), time, uniform)
    # A drift would hide the period.
    values -= gaussian_filter1d(values, len(values) / _MIN_CYCLES / 2, axis=0)
    spectrum = (np.abs(np.fft.rfft(values, 2 * len(values), axis=0)) ** 2).sum(1)
    n_lags = int(len(values) / _MIN_CYCLES) + 2
    # Each lag is normalised by the power of the two parts that overlap.
    power = (values**2).sum(1)
    overlap = (power.cumsum() + power[::-1].cumsum())[::-1][:n_lags]
    correlation = 2 * np.fft.irfft(spectrum)[: len(overlap)] / np.maximum(overlap, 1e-12)
    peaks = [run.start + int(correlation[run].argmax()) for run in find_runs(correlation > 0)[1:]]
    peaks = [lag for lag in peaks if lag < len(correlation) - 1]
    highest = correlation[peaks].max(initial=0)
    if highest < _MIN_CORRELATION:
        return np.nan
    return interval * next(lag for lag in peaks if correlation[lag] >= _PEAK_FRACTION * highest)
