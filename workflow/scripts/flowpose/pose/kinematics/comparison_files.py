"""Reading the poses of a sequence for exports and pictures."""

from flowpose.arrays import File
from flowpose.pose.kinematics.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_pose


def read_pose_comparison(before: File, after: File) -> PoseComparison:
    """Read the initial and the refined pose of a sequence, for exports and figures.

    Both have single precision, which is exact to a micrometre and halves the memory.

    Args:
        before: pose_0.h5, which also has the header of the frames.
        after: The last pose_k.h5.

    Raises:
        InputError: A file is missing or damaged.
    """
    estimate = to_single_precision(read_pose(before))
    refined = estimate if after == before else to_single_precision(read_pose(after))
    return compare_poses(estimate, refined, read_header(before))
