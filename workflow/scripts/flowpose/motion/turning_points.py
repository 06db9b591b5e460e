"""The turning points and peaks of a signal, whatever its timing."""

import numpy as np

from flowpose.arrays import Values


def find_turns(position: Values, min_stroke: float) -> list[int]:
    """Find alternating minima and maxima, with hysteresis.

    Args:
        position: The signal, shape (n,).
        min_stroke: The smallest difference between one turning point and the next.

    Returns:
        Their indices. There are none, or at least two.

    Example:
        >>> find_turns(np.array([1.0, 0, 5, 4, 6, 0, 1]), 3)
        [1, 4, 5]
    """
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


def find_prominent_peaks(height: Values, min_stroke: float, min_dip: float) -> list[int]:
    """Find the peaks of a signal that rests at 0, and the valleys around them.

    Args:
        height: The signal, not negative, shape (n,).
        min_stroke: The smallest difference between a peak and a valley.
        min_dip: Two peaks are one unless the signal between them falls by this fraction of the
            lower one.

    Returns:
        The indices of alternating valleys and peaks, with a valley at both ends. These two may be
        shallow, or the same as their peak.
    """
    turns = find_turns(height, min_stroke)
    if not turns:
        return []
    if height[turns[0]] > height[turns[1]]:
        turns.insert(0, int(np.argmin(height[: turns[0] + 1])))
    if len(turns) % 2 == 0:
        turns.append(turns[-1] + int(np.argmin(height[turns[-1] :])))
    kept = turns[:1]
    for peak, valley in zip(turns[1::2], turns[2::2], strict=True):
        kept += [peak, valley]
        while len(kept) > 3:
            before, first, dip, second, after = kept[-5:]
            if height[dip] <= (1 - min_dip) * min(height[first], height[second]):
                break
            if height[first] >= height[second]:
                kept[-4:] = [first, min(dip, after, key=height.item)]
            else:
                kept[-5:] = [min(before, dip, key=height.item), second, after]
    return kept
