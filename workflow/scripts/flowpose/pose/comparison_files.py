"""Reading the poses of a sequence for exports, measures and pictures."""

from dataclasses import replace

from flowpose.arrays import File
from flowpose.pose.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_missing_frames, read_pose
from flowpose.storage.views_file import read_views


def read_pose_comparison(before: File, after: File) -> PoseComparison:
    """Read the initial and the refined pose of a sequence, for exports and figures.

    Both have single precision, which is exact to a micrometre and halves the memory.

    Args:
        before: pose_0.h5, which also has the header of the frames.
        after: The last pose_k.h5, or fused_pose.h5.

    Raises:
        InputError: A file is missing or damaged.
    """
    estimate, refined = (to_single_precision(read_pose(path)) for path in (before, after))
    return compare_poses(estimate, refined, read_header(before), read_views(after))


def read_refined_pose(path: File, estimate_file: File) -> PoseComparison:
    """Read the refined pose alone, for measures and pictures. That takes half the memory.

    Args:
        path: The last pose_k.h5, or fused_pose.h5.
        estimate_file: pose_0.h5, for the header and the frames without an estimate.

    Returns:
        The pose in single precision, compared with itself: `before` is `after`.

    Raises:
        InputError: A file is missing or damaged.
    """
    pose, views = to_single_precision(read_pose(path)), read_views(path)
    if not views:
        pose = replace(pose, missing=read_missing_frames(estimate_file))
    return compare_poses(pose, pose, read_header(estimate_file), views)
