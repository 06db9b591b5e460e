"""The refined joints as motion capture has them: in the world, and at a constant frame rate."""

from collections.abc import Sequence

from flowpose.arrays import File, Points3D, Values
from flowpose.errors import check
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.people.person import PoseComparison


def uniform_times(pose: PoseComparison) -> Values:
    """Make the times in s that all formats share. C3D can only begin at a whole frame."""
    return pose.uniform_frames / pose.video_fps


def ground_aligned_joints(
    pose: PoseComparison, path: File, required: Sequence[int] = (*HIPS, *ANKLES)
) -> Points3D:
    """Convert the refined joints to world coordinates at a constant frame rate.

    Args:
        path: The name of the export, for the error message.
        required: The METRO_14 joints that must be finite in every frame.

    Returns:
        The joints at `uniform_times` in m, with the axes of `joints_world`, shape (n, J, 3).

    Raises:
        InputError: A required joint has no 3D position.
    """
    joints = pose.joints_world
    missing = [METRO_14.joints[j] for j in required if not is_finite(joints[:, j]).all()]
    problem = f"the 3D positions of {', '.join(missing)} are required but missing"
    check(not missing, path, problem, "export pose.csv, pose.npz, pose.coco.json or openpose")
    return resample_cubic(joints, pose.header.time, uniform_times(pose))


def make_markers(pose: PoseComparison, path: File) -> Points3D:
    """Do what `ground_aligned_joints` does, with NaN for the joints that are not visible."""
    visible = resample_linear(pose.visible.astype(float), pose.header.time, uniform_times(pose))
    return mask_points(ground_aligned_joints(pose, path), visible >= 0.5)
