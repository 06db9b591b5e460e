"""Readers of networks that lift 2D keypoints. Their poses have no position in the image."""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import wrap_parse_errors
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import HUMAN36M_17
from flowpose.io.npz import as_float_array
from flowpose.types.estimates import Joints


def read_videopose3d_joints(file: File, axes: PoseAxes = "camera") -> Joints:
    """Read the `.npy` that VideoPose3D's `run.py` writes with `--viz-export`.

    Args:
        file: The 17 joints of Human3.6M in every frame of the video, in m, shape (F, 17, 3).
        axes: Their axes; see `Joints`.

    Returns:
        The joints as they are.

    Raises:
        InputError: The file is malformed, or has another shape.
    """
    points = _read_npy(file)
    frames = np.arange(len(points))
    return Joints(str(file), frames, HUMAN36M_17, points, axes=axes, n_frames=len(points))


def _read_npy(file: File) -> Float[np.ndarray, "n 17 3"]:
    """Read the joints of Human3.6M from a file of NumPy."""
    with wrap_parse_errors(file, "an npy file of plain numbers"):
        content = np.load(file, allow_pickle=False)
    return as_float_array(content, str(file), "frames", len(HUMAN36M_17), 3).astype(float)
