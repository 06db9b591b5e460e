"""Baselines that only smooth the pose over time. Their strength depends only on the frame rate."""

import numpy as np
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Times
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import frame_rate
from flowpose.geometry.interpolation import Series, resample_linear
from flowpose.types.pose import Pose

# Standard deviation of the Gaussian: one frame at 10 Hz.
_SIGMA_S = 0.1
# Savitzky-Golay filter: five frames at 10 Hz, the fewest that a parabola smooths.
_WINDOW_S, _ORDER, _LEAST_WINDOW = 0.5, 2, 5


def filter_gaussian(values: Series, fps: float) -> Series:
    """Filter over time by a Gaussian of 0.1 s; the first and last value are repeated."""
    return gaussian_filter1d(values, _SIGMA_S * fps, axis=0, mode="nearest")


def filter_savitzky_golay(values: Series, fps: float) -> Series:
    """Smooth by the Savitzky-Golay filter (1964): parabolas fitted to 0.5 s."""
    # Not at the top: this import takes a second.
    from scipy.signal import savgol_filter

    n = len(values)
    window = max(_LEAST_WINDOW, 2 * round((_WINDOW_S * fps - 1) / 2) + 1)
    window = min(window, n - (n + 1) % 2)
    return savgol_filter(values, window, min(_ORDER, window - 1), axis=0)


# By `pose.smooth`.
FILTERS = {"gaussian": filter_gaussian, "savitzky_golay": filter_savitzky_golay}


def smoothed(pose: Pose, time: Times, camera: PinholeCamera, filter_name: str) -> Pose:
    """A pose whose joints and place in front of the camera are smoothed by one of FILTERS."""
    # The filters need even times.
    even, fps = np.linspace(time[0], time[-1], len(time)), frame_rate(time)

    def smooth(values: Series) -> Series:
        return resample_linear(
            FILTERS[filter_name](resample_linear(values, time, even), fps), even, time
        )

    # Joints that were never detected may be unknown.
    joints, origin = smooth(np.nan_to_num(pose.joints_3d)), smooth(pose.root_translation)
    return pose.with_joints(joints, origin, camera)
