"""Tools for time series, such as joint trajectories: gap filling, resampling and smoothing.

Time is always the first axis of an array.
"""

import numpy as np
import scipy  # Its submodules load lazily, and few jobs need them.
from jaxtyping import Float

from flowpose.arrays import FrameMask, Times, Values
from flowpose.geometry.vectors import is_finite

Samples = Float[np.ndarray, "n *shape"]  # values of any shape at n times
Series = Float[np.ndarray, "T *shape"]  # values of any shape in every frame


def fill_gaps(points: Float[np.ndarray, "T J d"], time: Times) -> Float[np.ndarray, "T J d"]:
    """Fill the gaps in each joint's trajectory by linear interpolation over time.

    Before the first and after the last valid position, that position is repeated. A joint without
    any valid position stays NaN.

    Args:
        points: The positions of J joints in d dimensions, shape (T, J, d); NaN where missing.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        A copy of the positions with the gaps filled.

    Examples:
        >>> trajectory = np.array([1.0, np.nan, 3.0, np.nan]).reshape(4, 1, 1)
        >>> fill_gaps(trajectory, np.arange(4.0)).ravel().tolist()
        [1.0, 2.0, 3.0, 3.0]
    """
    points = points.copy()
    for trajectory in points.swapaxes(0, 1):
        valid = is_finite(trajectory)
        if valid.any():
            trajectory[:] = resample_linear(trajectory[valid], time[valid], time)
    return points


def resample_linear(
    values: Samples, sample_times: Values, query_times: Times, fill_value: float | None = None
) -> Series:
    """Resample a time series at other times by linear interpolation.

    Args:
        values: The samples, with time as the first axis, shape (n, ...).
        sample_times: The increasing times of the samples, shape (n,).
        query_times: The times at which to interpolate, in the same unit, shape (T,).
        fill_value: The result before the first and after the last sample. None repeats the nearest
            sample.

    Returns:
        The values at `query_times`, shape (T, ...). They are all NaN if there are no samples.
    """
    shape = (len(query_times), *values.shape[1:])
    if not len(sample_times):
        return np.full(shape, np.nan)
    channels = values.reshape(len(values), -1).T
    resampled = np.empty((len(query_times), len(channels)), values.dtype)
    for channel, result in zip(channels, resampled.T, strict=True):
        result[:] = np.interp(query_times, sample_times, channel, left=fill_value, right=fill_value)
    return resampled.reshape(shape)


def resample_cubic(values: Samples, sample_times: Values, query_times: Times) -> Series:
    """Resample a time series that may have gaps at other times, with a natural cubic spline.

    Each component gets its own spline through its valid samples. Gaps are not filled.

    Args:
        values: The samples, with time as the first axis, shape (n, ...); NaN where missing.
        sample_times: The increasing times of the samples, shape (n,).
        query_times: The times at which to interpolate, in the same unit, shape (T,).

    Returns:
        The values at `query_times`, shape (T, ...). A value is NaN if the nearest sample is NaN, or
        if its component has fewer than two valid samples.
    """
    channels = values.reshape(len(values), -1).T
    resampled = np.full((len(channels), len(query_times)), np.nan)
    for channel, result in zip(channels, resampled, strict=True):
        valid = np.isfinite(channel)
        if valid.sum() < 2:
            continue
        spline = scipy.interpolate.CubicSpline(
            sample_times[valid], channel[valid], bc_type="natural"
        )
        result[:] = spline(query_times)
        nearest_is_missing = np.interp(query_times, sample_times, valid) < 0.5
        result[nearest_is_missing] = np.nan
    return resampled.T.reshape(len(query_times), *values.shape[1:])


def low_pass(values: Series, sigma_s: float, time: Values) -> Series:
    """Smooth a time series with a low-pass filter that flattens peaks less than a plain Gaussian.

    After a Gaussian filter, the residual is filtered, too, and added back ("twicing", Tukey 1977).
    The gain is 0.5 for a wave with a period of 4 sigma, and 0.93 at 8 sigma.

    Args:
        values: The series, with time as the first axis, shape (T, ...).
        sigma_s: The standard deviation of the Gaussian in seconds.
        time: The times of the samples in seconds. Only their median interval is used.

    Returns:
        The smoothed series, shape (T, ...).
    """
    sigma_frames = sigma_s / float(np.median(np.diff(time)))
    smoothed = scipy.ndimage.gaussian_filter1d(values, sigma_frames, axis=0)
    return smoothed + scipy.ndimage.gaussian_filter1d(values - smoothed, sigma_frames, axis=0)


def find_runs(mask: FrameMask) -> list[slice]:
    """Find the runs of consecutive true values in a boolean array.

    Args:
        mask: One flag for each frame, shape (T,).

    Returns:
        A slice for each run, in order.

    Examples:
        >>> find_runs(np.array([True, True, False, True]))
        [slice(0, 2, None), slice(3, 4, None)]
    """
    edges = np.flatnonzero(np.diff(mask, prepend=False, append=False))
    return [slice(start, stop) for start, stop in edges.reshape(-1, 2).tolist()]
