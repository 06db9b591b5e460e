"""Baselines that only smooth the pose over time. Their widths are in s, for any frame rate."""

from dataclasses import replace
from typing import Any

import numpy as np
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Times
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import frame_rate
from flowpose.geometry.interpolation import Series, resample_linear
from flowpose.types.pose import Pose

# One frame at 10 Hz.
_GAUSSIAN_SIGMA_S = 0.1
# Five frames at 10 Hz.
_SAVGOL_WINDOW_S = 0.5
# A parabola, which preserves constant acceleration.
_SAVGOL_ORDER = 2
# A parabola passes exactly through three frames, so five are the fewest that it smooths.
_SAVGOL_MIN_WINDOW_FRAMES = 5


def filter_gaussian(values: Series, fps: float) -> Series:
    """Smooth by a Gaussian with a sigma of 0.1 s. The first and the last value are repeated.

    The values have the shape (T, ...), and are evenly spaced at `fps` Hz.
    """
    return gaussian_filter1d(values, _GAUSSIAN_SIGMA_S * fps, axis=0, mode="nearest")


def filter_savitzky_golay(values: Series, fps: float) -> Series:
    """Smooth by fitting parabolas to windows of 0.5 s (Savitzky and Golay, Anal. Chem. 1964).

    The values have the shape (T, ...), and are evenly spaced at `fps` Hz.
    """
    # Not at the top: this import takes a second.
    from scipy.signal import savgol_filter

    # The window must have an odd length, and fit into the sequence.
    radius = round((_SAVGOL_WINDOW_S * fps - 1) / 2)
    max_window = len(values) if len(values) % 2 == 1 else len(values) - 1
    window = min(max(_SAVGOL_MIN_WINDOW_FRAMES, 2 * radius + 1), max_window)
    return savgol_filter(values, window, min(_SAVGOL_ORDER, window - 1), axis=0)


# The keys are the values of `filter` in the config.
FILTERS = {"gaussian": filter_gaussian, "savitzky_golay": filter_savitzky_golay}


def bridge_bad_frames(estimate: Pose, time: Times) -> Pose:
    """Interpolate the `bad_frames` of an estimate, like its gaps.

    Args:
        time: The time of each frame, s, shape (T,).
    """
    if not estimate.traits.bad_frames:
        return estimate
    good = estimate.estimated
    bridged: dict[str, Any] = {
        name: resample_linear(getattr(estimate, name)[good], time[good], time)
        for name in ("joints_3d", "root_translation", "joints_2d")
    }
    return replace(estimate, **bridged, traits=replace(estimate.traits, bad_frames=()))


def smooth_pose(pose: Pose, time: Times, camera: PinholeCamera, filter_name: str) -> Pose:
    """Smooth the joints and the root trajectory of a pose over time. NaN joints stay NaN.

    Args:
        time: The time of each frame, s. The frames need not be evenly spaced.
        filter_name: A key of `FILTERS`.
    """
    fps = frame_rate(time)
    even_time = np.linspace(time[0], time[-1], len(time))

    def smooth(values: Series) -> Series:
        filtered = FILTERS[filter_name](resample_linear(values, time, even_time), fps)
        return resample_linear(filtered, even_time, time)

    joints = smooth(np.nan_to_num(pose.joints_3d))
    root = smooth(pose.root_translation)
    return pose.with_joints(joints, root, camera)
