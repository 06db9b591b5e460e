"""Values over time: interpolating over gaps and to other times, and removing noise."""

from collections.abc import Sequence

import numpy as np
import scipy  # It loads its parts at their first use, and few jobs need them.
from jaxtyping import Float

from flowpose.arrays import Marks, Times, Values
from flowpose.video.frames_file import FramesHeader


def interpolated(
    values: Float[np.ndarray, "n *shape"], known: Sequence[int], header: FramesHeader
) -> Float[np.ndarray, "T *shape"]:
    """Interpolate values linearly in time; before the first and after the last, repeat these."""
    if len(known) == len(header.time):
        return values
    return at_times(values, header.time[list(known)], header.time)


def at_times(
    values: Float[np.ndarray, "n *shape"], known: Values, wanted: Times, beyond: float | None = None
) -> Float[np.ndarray, "T *shape"]:
    """Interpolate linearly to other times; outside the known ones, use `beyond` or the nearest."""
    columns = values.reshape(len(values), -1).T
    found = [np.interp(wanted, known, column, left=beyond, right=beyond) for column in columns]
    return np.stack(found, -1).astype(values.dtype).reshape(len(wanted), *values.shape[1:])


def smoothly_at_times(
    values: Float[np.ndarray, "n *shape"], known: Values, wanted: Times
) -> Float[np.ndarray, "T *shape"]:
    """Like `at_times`, but by a cubic spline, so that velocities have no steps.

    A value is NaN if that at the nearest known time is.
    """
    columns = values.reshape(len(values), -1).T
    found = np.zeros((len(columns), len(wanted)))
    for column, result in zip(columns, found, strict=True):
        if (there := np.isfinite(column)).sum() > 1:
            spline = scipy.interpolate.CubicSpline(known[there], column[there], bc_type="natural")
            result[:] = spline(wanted)
        result[(there.sum() < 2) | (np.interp(wanted, known, there) < 0.5)] = np.nan
    return found.T.reshape(len(wanted), *values.shape[1:])


def low_pass(
    values: Float[np.ndarray, "T *shape"], width: float, time: Values
) -> Float[np.ndarray, "T *shape"]:
    """Smooth values over frames, but keep their peaks better than a Gaussian filter does.

    What the Gaussian removes is smoothed, too, and added back ("twicing", Tukey 1977). A wave with
    a period of four widths keeps half of its size, one of eight widths 93 %.

    Args:
        width: standard deviation of the Gaussian, s.
        time: of the frames, s, which gives their usual interval.
    """
    width = width / float(np.median(np.diff(time)))
    once = scipy.ndimage.gaussian_filter1d(values, width, axis=0)
    return once + scipy.ndimage.gaussian_filter1d(values - once, width, axis=0)


def runs(marked: Marks) -> list[slice]:
    """The stretches of frames that are marked without a gap.

    Example:
        >>> runs(np.array([True, True, False, True]))
        [slice(0, 2, None), slice(3, 4, None)]
    """
    edges = np.flatnonzero(np.diff(marked, prepend=False, append=False))
    return [slice(*ends) for ends in edges.reshape(-1, 2).tolist()]
