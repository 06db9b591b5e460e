"""Baselines that only smooth the pose over time, without optical flow.

Their strength depends only on the frame rate, not on the ground truth.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Times
from flowpose.pose.camera import Camera
from flowpose.pose.gaps import at_times
from flowpose.pose.pose_file import Pose

# Standard deviation of the Gaussian: one frame at 10 Hz.
_SIGMA_S = 0.1
# Savitzky-Golay filter: five frames at 10 Hz, the fewest that a parabola smooths.
_WINDOW_S, _ORDER, _LEAST_WINDOW = 0.5, 2, 5

Filter = Callable[[Float[np.ndarray, "T *d"], float], Float[np.ndarray, "T *d"]]


def gaussian(values: Float[np.ndarray, "T *d"], fps: float) -> Float[np.ndarray, "T *d"]:
    """Filter over time by a Gaussian of 0.1 s; the first and last value are repeated.

    Args:
        fps: frames a second.
    """
    return gaussian_filter1d(values, _SIGMA_S * fps, axis=0, mode="nearest")


def savitzky_golay(values: Float[np.ndarray, "T *d"], fps: float) -> Float[np.ndarray, "T *d"]:
    """Smooth by the Savitzky-Golay filter (1964): parabolas fitted to 0.5 s.

    Constant acceleration does not change. Frames at the ends use the first and last parabola.

    Args:
        fps: frames a second.
    """
    # Not at the top: this import takes a second.
    from scipy.signal import savgol_filter

    n = len(values)
    window = max(_LEAST_WINDOW, 2 * round((_WINDOW_S * fps - 1) / 2) + 1)
    window = min(window, n - (n + 1) % 2)
    return savgol_filter(values, window, min(_ORDER, window - 1), axis=0)


# By `pose.smooth`.
FILTERS: dict[str, Filter] = {"gaussian": gaussian, "savitzky_golay": savitzky_golay}


def smoothed(pose: Pose, time: Times, camera: Camera, filter_name: str) -> Pose:
    """A pose whose joints and place in front of the camera are filtered over time.

    Args:
        time: of each frame, s, rising.
        filter_name: one of FILTERS.
    """
    fps = (len(time) - 1) / float(time[-1] - time[0])
    # The filters need even times.
    even = np.linspace(time[0], time[-1], len(time))

    def smooth(values: Float[np.ndarray, "T *d"]) -> Float[np.ndarray, "T *d"]:
        return at_times(FILTERS[filter_name](at_times(values, time, even), fps), even, time)

    # Joints that were never detected may be unknown.
    joints, origin = smooth(np.nan_to_num(pose.joints_3d)), smooth(pose.origin)
    joints = np.where(np.isfinite(pose.joints_3d), joints, np.nan)
    return replace(
        pose, joints_3d=joints, origin=origin, joints_2d=camera.project(joints + origin[:, None])
    )
