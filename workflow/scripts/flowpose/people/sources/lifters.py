"""Readers of networks that lift 2D keypoints. Their poses have no position in the image."""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import HUMAN36M_17
from flowpose.io.npz import as_float_array
from flowpose.people.sources.keypoints import parse_mmpose
from flowpose.types.estimates import Joints


def read_mmpose_3d(file: File) -> Joints:
    """Read MMPose's JSON for a video, with the 17 joints of Human3.6M in 3D.

    The file has no positions in the image, no numbers of people, and the score 1 for every joint.
    Its unit is not m: each person's box is scaled to one size before they are lifted.

    Args:
        file: The JSON of `MMPoseInferencer(pose3d=...)(video, pred_out_dir=...)`, or of
            `body3d_pose_lifter_demo.py --save-predictions`.

    Returns:
        The joints relative to the pelvis, with x right, y down and z forward. There is a row for
        each person in each frame, with a scale of its own.

    Raises:
        InputError: The file is malformed, has no people, or has another skeleton.
    """
    frames, stored, _, n_frames = parse_mmpose(file)
    remedy = "give it as the keypoints, with format: mmpose"
    check(stored.shape[2:] != (2,), file, "these are 2D keypoints, not a pose", remedy)
    problem = f"expected {len(HUMAN36M_17)} joints in 3D, found {stored.shape[1:]}"
    check(stored.shape[1:] == (len(HUMAN36M_17), 3), file, problem, "use the model human3d")
    # For its plots, MMPose stores (-x, z, -y), and lifts the lowest joint to the height 0.
    points = stored[..., [0, 2, 1]] * [-1, -1, 1]
    points -= points[:, [HUMAN36M_17.index["pelvis"]]]
    return Joints(str(file), frames, HUMAN36M_17, points, in_boxes=True, n_frames=n_frames)


def read_motionbert(file: File) -> Joints:
    """Read MotionBERT's `X3D.npy`. It needs the `keypoints` from which it was lifted.

    MotionBERT is by Zhu et al. (ICCV 2023).

    Args:
        file: The result of its `infer_wild.py`, with or without `--pixel`, shape (n, 17, 3).

    Returns:
        The joints in image coordinates, with x right, y down and z forward. There is a row for each
        entry of AlphaPose's file that MotionBERT has read.

    Raises:
        InputError: The file is malformed, or has another shape or values that are not finite.
    """
    points = _read_npy(file)
    check(np.isfinite(points).all(), file, "values that are not finite", "run MotionBERT again")
    return Joints(str(file), np.arange(len(points)), HUMAN36M_17, points, in_image=True)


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
