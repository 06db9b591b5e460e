"""Values over time: interpolating over gaps and to other times, and removing noise."""

import numpy as np
import scipy  # It loads its parts at their first use, and few jobs need them.
from jaxtyping import Float

from flowpose.arrays import FrameMask, Times, Values
from flowpose.geometry.vectors import is_finite

# Values of any shape: at some times, and in all frames.
Samples = Float[np.ndarray, "n *shape"]
Series = Float[np.ndarray, "T *shape"]


def fill_gaps(points: Float[np.ndarray, "T J d"], time: Times) -> Float[np.ndarray, "T J d"]:
    """Fill the gaps of each joint linearly. Its first and its last value are repeated."""
    points = points.copy()
    for path in points.swapaxes(0, 1):
        if (known := is_finite(path)).any():
            path[:] = resample_linear(path[known], time[known], time)
    return points


def resample_linear(
    values: Samples, sample_times: Values, query_times: Times, fill_value: float | None = None
) -> Series:
    """Interpolate linearly to other times; outside the known ones, use `fill_value` or the nearest."""
    if not len(sample_times):
        return np.full((len(query_times), *values.shape[1:]), np.nan)
    columns = values.reshape(len(values), -1).T
    found = [np.interp(query_times, sample_times, column, left=fill_value, right=fill_value) for column in columns]
    return np.stack(found, -1).astype(values.dtype).reshape(len(query_times), *values.shape[1:])


def resample_cubic(values: Samples, sample_times: Values, query_times: Times) -> Series:
    """Like `resample_linear`, but by a cubic spline. A value is NaN if that at the nearest time is."""
    columns = values.reshape(len(values), -1).T
    found = np.zeros((len(columns), len(query_times)))
    for column, result in zip(columns, found, strict=True):
        if (there := np.isfinite(column)).sum() > 1:
            spline = scipy.interpolate.CubicSpline(sample_times[there], column[there], bc_type="natural")
            result[:] = spline(query_times)
        result[(there.sum() < 2) | (np.interp(query_times, sample_times, there) < 0.5)] = np.nan
    return found.T.reshape(len(query_times), *values.shape[1:])


def low_pass(values: Series, width: float, time: Values) -> Series:
    """Smooth values by a Gaussian of a standard deviation `width`, s, but keep their peaks better.

    What the Gaussian removes is smoothed, too, and added back ("twicing", Tukey 1977). A wave with
    a period of four widths keeps half of its size, one of eight widths 93 %.
    """
    width = width / float(np.median(np.diff(time)))
    once = scipy.ndimage.gaussian_filter1d(values, width, axis=0)
    return once + scipy.ndimage.gaussian_filter1d(values - once, width, axis=0)


def find_runs(marked: FrameMask) -> list[slice]:
    """The stretches of frames that are marked without a gap.

    Example:
        >>> find_runs(np.array([True, True, False, True]))
        [slice(0, 2, None), slice(3, 4, None)]
    """
    edges = np.flatnonzero(np.diff(marked, prepend=False, append=False))
    return [slice(*ends) for ends in edges.reshape(-1, 2).tolist()]
