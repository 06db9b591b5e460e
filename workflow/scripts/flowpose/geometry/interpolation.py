"""Time series: filling gaps, resampling, low-pass filtering and finding runs."""

import numpy as np
import scipy  # Its submodules load lazily, and few jobs need them.
from jaxtyping import Float

from flowpose.arrays import FrameMask, Times, Values
from flowpose.geometry.vectors import is_finite

Samples = Float[np.ndarray, "n *shape"]  # values of any shape at n times
Series = Float[np.ndarray, "T *shape"]  # values of any shape in every frame


def fill_gaps(points: Float[np.ndarray, "T J d"], time: Times) -> Float[np.ndarray, "T J d"]:
    """Fill the gaps in each joint's trajectory by linear interpolation.

    Args:
        points: Positions, shape (T, J, d); NaN where missing.
        time: The time of each frame in s, shape (T,).

    Returns:
        The filled positions. The first and last valid positions are held toward the ends. A joint
        without any valid position stays NaN.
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
    """Resample values by linear interpolation.

    Args:
        values: The samples, shape (n, ...).
        sample_times: Their increasing times, shape (n,).
        query_times: The times at which to interpolate, shape (T,).
        fill_value: The result outside the range of `sample_times`. None holds the nearest sample.

    Returns:
        The values at `query_times`, shape (T, ...). They are NaN if there are no samples.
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
    """Resample values by a natural cubic spline.

    Args:
        values: The samples, shape (n, ...); NaN where missing.
        sample_times: Their increasing times, shape (n,).
        query_times: The times at which to interpolate, shape (T,).

    Returns:
        The values at `query_times`, shape (T, ...). A value is NaN if the nearest sample is, or if
        there are fewer than two valid samples.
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
    """Smooth a time series of shape (T, ...) with a Gaussian filter that preserves peaks.

    The residual of the Gaussian is smoothed, too, and added back ("twicing", Tukey 1977). The gain
    is 0.5 at a period of 4 sigma, and 0.93 at 8 sigma.

    Args:
        sigma_s: The standard deviation of the Gaussian in s.
        time: The sample times in s. Only their median interval is used.
    """
    sigma_frames = sigma_s / float(np.median(np.diff(time)))
    smoothed = scipy.ndimage.gaussian_filter1d(values, sigma_frames, axis=0)
    return smoothed + scipy.ndimage.gaussian_filter1d(values - smoothed, sigma_frames, axis=0)


def find_runs(mask: FrameMask) -> list[slice]:
    """Find the runs of consecutive true values in a mask of shape (T,), in order.

    Example:
        >>> find_runs(np.array([True, True, False, True]))
        [slice(0, 2, None), slice(3, 4, None)]
    """
    edges = np.flatnonzero(np.diff(mask, prepend=False, append=False))
    return [slice(start, stop) for start, stop in edges.reshape(-1, 2).tolist()]
