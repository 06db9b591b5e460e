"""The refined joints as motion capture has them: in the world, and at a constant frame rate."""

from collections.abc import Sequence

import numpy as np

from flowpose.arrays import File, Indices, JointMask, Points3D, Values
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.people.person import Person


def measure_fps(header: FramesHeader) -> float:
    """Measure the video's frame rate in Hz, from the first frame that is used to the last."""
    return float(np.ptp(header.index) / np.ptp(header.time))


def uniform_frames(header: FramesHeader) -> Indices:
    """Number the frames from the first to the last, as if frame k were at k / `measure_fps` s.

    These are the numbers of the video, unless its rate varies: phones film slower in the dark.
    """
    first = round(header.time[0] * measure_fps(header))
    return first + np.arange(np.ptp(header.index) + 1)


def uniform_times(header: FramesHeader) -> Values:
    """Make the times in s that all formats share. C3D can only begin at a whole frame."""
    return uniform_frames(header) / measure_fps(header)


def ground_aligned_joints(
    person: Person, path: File, required: Sequence[int] = (*HIPS, *ANKLES)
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
    joints = person.joints_world
    missing = [METRO_14.joints[j] for j in required if not is_finite(joints[:, j]).all()]
    problem = f"the 3D positions of {', '.join(missing)} are required but missing"
    check(not missing, path, problem, "export pose.csv, pose.npz, pose.coco.json or openpose")
    return resample_cubic(joints, person.time, uniform_times(person.header))


def find_seen_joints(person: Person, frames: Values) -> JointMask:
    """Find the joints that are seen in any frames of the video, also in those that the pose skips.

    For example, a pose has the frames 10, 12 and 14, and a wrist is unseen in frame 12. The wrist
    is then unseen in the frames 11 to 13, because an interpolation would use the guess of frame 12.
    All exports share this rule, so that they have the same gaps.

    Args:
        frames: Numbers of frames in the video, shape (n,).

    Returns:
        A mask of shape (n, J). It is false before the pose begins, and after it ends.
    """
    return resample_linear(person.seen.astype(float), person.frames.astype(float), frames, 0) == 1


def make_markers(person: Person, path: File) -> Points3D:
    """Make the joints of `ground_aligned_joints`, with NaN for the joints that are not seen."""
    header = person.header
    # Containers round their times, so a marker's time is only near that of its frame.
    frames = np.interp(uniform_times(header), header.time, header.index).round()
    return mask_points(ground_aligned_joints(person, path), find_seen_joints(person, frames))
