"""Joints measured with optical markers, in the JSON that OpenCap's visualizer shows."""

import json
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.datasets.multiview import seen_by
from flowpose.errors import InputError, check
from flowpose.npz import camera_index, field, read_npz
from flowpose.pose.skeletons import METRO_14, Skeleton, convert
from flowpose.pose.truth_file import Labels

_MM_PER_M = 1e3
# The bodies of OpenSim's models whose origins are the centres of these joints.
_BODIES = {
    "ankle": "talus",
    "knee": "tibia",
    "hip": "femur",
    "wrist": "hand",
    "elbow": "ulna",
    "shoulder": "humerus",
}
_SKELETON = Skeleton.with_middles(
    "opensim", tuple(f"{side}_{joint}" for side in "rl" for joint in _BODIES)
)


def read_labels(file: Path | str, calibration: Path | str, camera: str) -> Labels:
    """Joint centres of an OpenSim model, seen from a camera. The head is not known.

    Args:
        file: JSON {"time": (T) s, "bodies": {"femur_r": {"translation": (T, 3) m, ...}, ...}}.
        calibration: npz with the cameras, as `flowpose.datasets.multiview` describes it, and with
            `start_s` (C), the time in the JSON at which the video of each camera starts.

    Raises:
        InputError: a file, body, array or camera is missing, or a value is not a finite number.
    """
    time, world = _read_bodies(file)
    cameras = read_npz(calibration)
    start = field(cameras, calibration, "start_s")[camera_index(cameras, calibration, camera)]
    joints_3d, joints_2d = seen_by(cameras, calibration, camera, world * _MM_PER_M)
    return Labels(str(file), joints_3d, METRO_14, joints_2d, METRO_14, time=time - start)


def _read_bodies(
    file: Path | str,
) -> tuple[Float[np.ndarray, "T"], Float[np.ndarray, "T 14 3"]]:
    """Times, s, and METRO_14's joints in the world, m."""
    check(Path(file).is_file(), file, "no such file")
    try:
        content = json.loads(Path(file).read_text())
        time = np.array(content["time"], np.float64)
        names = [f"{body}_{side}" for side in "rl" for body in _BODIES.values()]
        origins = [content["bodies"][name]["translation"] for name in names]
        joints = np.array(origins, np.float64).reshape(len(names), len(time), 3).swapaxes(0, 1)
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(
            f"{file}: not the JSON of a motion that OpenCap's visualizer shows: {error!r}"
        ) from error
    check(bool(np.isfinite(joints).all()), f"{file}: translation", "values that are not finite")
    check(bool((np.diff(time) > 0).all()), f"{file}: time", "the times do not increase")
    return time, convert(joints, _SKELETON, METRO_14)
