"""Smooth a 3D pose over time with simple filters.

Benchmarks compare the flow-based pose refinement with these filters. The filter widths are given in
seconds, so that they smooth equally at any frame rate.
"""

import numpy as np
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Times
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import frame_rate
from flowpose.geometry.interpolation import Series, resample_linear
from flowpose.types.pose import Pose

# The standard deviation of the Gaussian filter: one frame at 10 Hz.
_GAUSSIAN_SIGMA_S = 0.1
# The window of the Savitzky-Golay filter: five frames at 10 Hz.
_SAVGOL_WINDOW_S = 0.5
# That filter fits a parabola, which preserves constant acceleration.
_SAVGOL_ORDER = 2
# A parabola passes exactly through three frames, so five are the fewest that it smooths.
_SAVGOL_MIN_WINDOW_FRAMES = 5


def filter_gaussian(values: Series, fps: float) -> Series:
    """Smooth a time series with a Gaussian filter that has a standard deviation of 0.1 s.

    The series is padded by repeating its first and its last sample.

    Args:
        values: Evenly spaced samples, with time along the first axis, shape (T, ...).
        fps: The sampling rate in Hz.

    Returns:
        The smoothed series, with the shape of `values`.
    """
    return gaussian_filter1d(values, _GAUSSIAN_SIGMA_S * fps, axis=0, mode="nearest")


def filter_savitzky_golay(values: Series, fps: float) -> Series:
    """Smooth a time series with a Savitzky-Golay filter, which fits parabolas to windows of 0.5 s.

    Unlike a Gaussian filter, this one preserves constant acceleration (Savitzky and Golay, Anal.
    Chem. 1964). The window has at least five samples, unless the series is shorter.

    Args:
        values: Evenly spaced samples, with time along the first axis, shape (T, ...).
        fps: The sampling rate in Hz.

    Returns:
        The smoothed series, with the shape of `values`.
    """
    # This import takes a second, so it is done only when the filter is used.
    from scipy.signal import savgol_filter

    # The window must have an odd length, and fit into the sequence.
    radius = round((_SAVGOL_WINDOW_S * fps - 1) / 2)
    max_window = len(values) if len(values) % 2 == 1 else len(values) - 1
    window = min(max(_SAVGOL_MIN_WINDOW_FRAMES, 2 * radius + 1), max_window)
    return savgol_filter(values, window, min(_SAVGOL_ORDER, window - 1), axis=0)


# The filters, by the name that the setting `filter` gives them.
FILTERS = {"gaussian": filter_gaussian, "savitzky_golay": filter_savitzky_golay}


def smooth_pose(pose: Pose, time: Times, camera: PinholeCamera, filter_name: str) -> Pose:
    """Smooth the joints and the root trajectory of a 3D pose over time.

    The pose is resampled to evenly spaced times, filtered, and resampled back, so the frames need
    not be evenly spaced.

    Args:
        pose: The pose in T frames, in metres and camera coordinates.
        time: The time of each frame in seconds, shape (T,).
        camera: The intrinsics of each frame, with which the smoothed joints are projected.
        filter_name: "gaussian" or "savitzky_golay".

    Returns:
        A copy of the pose with the smoothed 3D joints and their projection. Joints that were NaN
        stay NaN.
    """
    fps = frame_rate(time)
    even_time = np.linspace(time[0], time[-1], len(time))

    def smooth(values: Series) -> Series:
        filtered = FILTERS[filter_name](resample_linear(values, time, even_time), fps)
        return resample_linear(filtered, even_time, time)

    joints = smooth(np.nan_to_num(pose.joints_3d))
    root = smooth(pose.root_translation)
    return pose.with_joints(joints, root, camera)
