"""Detection of the peaks in a joint angle's curve, such as the deepest point of each squat.

The web page marks the peaks on the curve, and summarises them in a table, as peaks.csv does. They
are plain maxima of the angle, and not gait events such as heel strikes.
"""

from statistics import fmean, stdev
from typing import NamedTuple

import numpy as np

from flowpose.arrays import Angle, FrameMask, JointMask
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.joint_angles import ANGLES, name_angles
from flowpose.geometry.skeletons import ANKLES, LIMBS, WITH_FEET

# Before a peak, the angle rises by at least this much, and after it, it falls by as much. In a held
# posture, the noise stays below this value.
_MIN_PROMINENCE_DEG = 20
# The rise and the fall also cover this fraction of the curve's range. So a knee has one peak in
# each stride, in the swing, and its smaller bend in the stance does not lower the mean.
_MIN_PROMINENCE_OF_RANGE = 0.5
# These quantiles stand for the range, so that a few wrong frames do not hide all true peaks.
_ENDS_OF_RANGE = 0.02, 0.98
# If the peak or a minimum beside it is uncertain, the rise or the fall must reach this instead.
_MIN_UNCERTAIN_PROMINENCE_DEG = 40
# If the angle is unknown in this fraction of the frames, even a count of 0 says little.
_LONG_HIDDEN_FRACTION = 0.1


class Peak(NamedTuple):
    """A prominent local maximum of a joint angle over time.

    Attributes:
        row: The index of the peak's frame in the curve.
        angle: The angle at the peak, in degrees.
        range: The height of the peak above the lower of its two neighbouring minima, in degrees.
        uncertain: Whether the angle has a large expected error at the peak, or at that minimum.
    """

    row: int
    angle: float
    range: float
    uncertain: bool


def find_seen_angles(seen: JointMask) -> dict[str, FrameMask]:
    """Find, for each joint angle, the frames in which the joints that define it are visible.

    An angle counts as visible if its own joint and the next joint along the limb are both visible,
    such as the knee and the ankle for knee flexion. In other frames, the limb's position is only
    inferred, so peaks of the angle may be false.

    Args:
        seen: The mask of the joints that were reliably detected, shape (T, J).

    Returns:
        A boolean mask of shape (T,) for each angle, by names such as "left knee flexion".
    """
    both = seen.copy()
    both[:, LIMBS[:, :-1]] &= seen[:, LIMBS[:, 1:]]
    if seen.shape[1] == len(WITH_FEET):
        both[:, ANKLES] &= seen[:, WITH_FEET.sides("toe")]
    return name_angles(dict.fromkeys(ANGLES, both))


def find_peaks(angle: Angle, uncertain: FrameMask) -> list[Peak]:
    """Find the prominent local maxima of a joint angle over time.

    A maximum counts as a peak if the angle rises to it and then falls again, each time by a minimum
    amount. That amount is half of the angle's range over the whole curve, but at least 20 degrees.
    In frames that are marked as `uncertain`, it is at least 40 degrees. For example, a knee that
    bends from 10 to 90 degrees and straightens again has one peak.

    Args:
        angle: The angle in degrees, shape (T,). NaN marks a gap. The stretches between gaps are
            searched separately.
        uncertain: The mask of the frames in which the angle has a large expected error, shape (T,).

    Returns:
        The peaks in chronological order.

    Examples:
        >>> find_peaks(np.array([10.0, 50, 90, 50, 20, 60]), np.zeros(6, bool))
        [Peak(row=2, angle=90.0, range=80.0, uncertain=False)]
    """
    is_known = np.isfinite(angle)
    if not is_known.any():
        return []
    least = np.where(uncertain, _MIN_UNCERTAIN_PROMINENCE_DEG, _MIN_PROMINENCE_DEG)
    spread = np.ptp(np.quantile(angle[is_known], _ENDS_OF_RANGE))
    prominence = np.maximum(least, _MIN_PROMINENCE_OF_RANGE * spread)
    peaks = []
    for run in find_runs(is_known):
        in_run = _find_extrema(angle[run].tolist(), prominence[run].tolist())
        extrema = [run.start + t for t in in_run]
        for before, row, after in zip(extrema[::2], extrema[1::2], extrema[2::2], strict=False):
            lowest = before if angle[before] < angle[after] else after
            top, bottom = angle[[row, lowest]].tolist()
            peaks.append(Peak(row, top, top - bottom, bool(uncertain[[row, lowest]].any())))
    return peaks


def count_repetitions(angle: Angle, uncertain: FrameMask) -> int:
    """Count how often a joint moves there and back, whether it starts bent or straight.

    The arguments are those of `find_peaks`.

    Examples:
        Somebody who rises from a stool twice has only one peak between the two rises:

        >>> count_repetitions(np.array([90.0, 10, 90, 10, 90]), np.zeros(5, bool))
        2
    """
    return max(len(find_peaks(sign * angle, uncertain)) for sign in (1, -1))


def may_miss_repetitions(angle: Angle, uncertain: FrameMask) -> bool:
    """Tell whether `count_repetitions` may be too low, because the limb was not seen well.

    That is so if the gaps add up to the duration of one repetition, or to a tenth of the curve. It
    is also so if the curve has further repetitions, which were not counted because they span a gap
    or are uncertain. A leg behind the other one is often uncertain, and not hidden.

    The arguments are those of `find_peaks`.
    """
    count, known = count_repetitions(angle, uncertain), angle[np.isfinite(angle)]
    hidden = float(np.mean(~np.isfinite(angle)))
    is_long = hidden >= _LONG_HIDDEN_FRACTION or hidden * count >= 1 - hidden
    return is_long or count_repetitions(known, np.zeros(len(known), bool)) > count


def summarise_peaks(angle: Angle, uncertain: FrameMask) -> dict[str, float | None]:
    """Compute one angle's row of the table of peaks.

    Args:
        angle: The angle in degrees, shape (T,). NaN marks a gap.
        uncertain: The mask of the frames in which the angle has a large expected error, shape (T,).

    Returns:
        The numbers of repetitions, peaks and uncertain peaks, and in degrees the peaks' mean, their
        sample standard deviation and their mean range. A value is None if there are too few peaks.
        "repetitions_uncertain" is 1 if repetitions may have been missed, and otherwise 0.
    """
    peaks = find_peaks(angle, uncertain)
    tops = [peak.angle for peak in peaks]
    return {
        "repetitions": count_repetitions(angle, uncertain),
        "peaks": len(peaks),
        "uncertain_peaks": sum(peak.uncertain for peak in peaks),
        "mean_deg": fmean(tops) if peaks else None,
        "sd_deg": stdev(tops) if len(peaks) > 1 else None,
        "mean_range_deg": fmean(peak.range for peak in peaks) if peaks else None,
        "repetitions_uncertain": int(may_miss_repetitions(angle, uncertain)),
    }


def _find_extrema(values: list[float], prominence: list[float]) -> list[int]:
    """Return the indices of a curve's alternating minima and maxima, beginning with a minimum.

    Smaller wiggles are skipped: two consecutive extrema must differ by at least the larger of the
    `prominence` values at their two indices.
    """
    extrema, direction = [0], -1
    for index, value in enumerate(values):
        progress = direction * (value - values[extrema[-1]])
        if progress > 0:
            extrema[-1] = index
        elif -progress >= max(prominence[index], prominence[extrema[-1]]):
            extrema.append(index)
            direction = -direction
    return extrema
