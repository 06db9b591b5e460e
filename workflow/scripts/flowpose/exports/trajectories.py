"""Preparation of 3D joint trajectories for the motion capture formats BVH, GLB, TRC and C3D.

These formats need world coordinates and a constant frame rate. But a video's frame rate may vary,
and the pose may have been estimated only in every n-th frame. So the joints are resampled to
uniform timestamps, which are the same in all these formats.
"""

import logging
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from flowpose.arrays import File, Indices, JointMask, Points3D, Values
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.guided.world.vertical import measure_heights
from flowpose.people.person import Person

_UP = np.array([0.0, 1.0, 0.0])

_log = logging.getLogger(__name__)


def measure_fps(header: FramesHeader) -> float:
    """Measure the video's mean frame rate in Hz, between the first and the last processed frame.

    Frames that were skipped in processing count, too, so this is the rate of the video itself.
    """
    return float(np.ptp(header.index) / np.ptp(header.time))


def uniform_frames(header: FramesHeader) -> Indices:
    """Number the frames of a video as if its frame rate were constant, for motion capture files.

    The number k stands for the time k / fps, where fps is the video's mean frame rate. For a video
    with a constant frame rate, the result is simply the video's own frame numbers.

    Args:
        header: The frame numbers and timestamps of the processed frames.

    Returns:
        Consecutive integers, one for each video frame from the first processed one to the last.
    """
    first = round(header.time[0] * measure_fps(header))
    return first + np.arange(np.ptp(header.index) + 1)


def uniform_times(header: FramesHeader) -> Values:
    """Return the evenly spaced times, in s, at which a pose is exported to BVH, GLB, TRC and C3D.

    There is one time for each video frame from the first processed frame to the last. Each time is
    a whole multiple of 1 / fps, because a C3D file cannot begin between two frames.
    """
    return uniform_frames(header) / measure_fps(header)


def ground_aligned_joints(
    person: Person, path: File, required: Sequence[int] = (*HIPS, *ANKLES)
) -> Points3D:
    """Resample a person's refined 3D joints, in world coordinates, to a constant frame rate.

    The formats have no place for a mark. So if the person's path over the ground is unknown in any
    frame, the path is left out of all frames, with a warning.

    Args:
        person: The person's estimated pose over time.
        path: The file that is being exported, for messages.
        required: The indices of the METRO_14 joints that must be known in every frame.

    Returns:
        The joints in m, with y up and the ground at y = 0, shape (n, J, 3). They are interpolated
        cubically at the n timestamps of `uniform_times`.

    Raises:
        InputError: A required joint has no 3D position.
    """
    joints = person.joints_world
    missing = [METRO_14.joints[j] for j in required if not is_finite(joints[:, j]).all()]
    problem = f"this format needs the 3D positions of {', '.join(missing)}, but they are missing"
    check(not missing, path, problem, "export pose.csv, pose.npz, pose.coco.json or openpose")
    if person.path_unknown.any():
        message = (
            "%s: person %d moves on the spot, because the path over the ground is unknown in %d of "
            "%d frames (for the path, film with a camera that neither travels nor zooms, or select "
            "frames in which `path_unknown` of pose.npz is false)"
        )
        counts = person.path_unknown.sum(), len(joints)
        _log.warning(message, Path(path).name, person.track.person or 1, *counts)
        joints = _leave_out_path(joints)
    return resample_cubic(joints, person.time, uniform_times(person.header))


def _leave_out_path(joints: Points3D) -> Points3D:
    """Keep the hips above their first position, and the body's lowest point on the ground."""
    hips = joints[:, HIPS].mean(1)
    shift = hips[0] - hips
    # A camera that rises, or a wrong vertical, makes the height as false as the other two axes.
    shift[:, 1] = -measure_heights(joints, _UP).min(1)
    return joints + shift[:, None]


def find_seen_joints(person: Person, frames: Values) -> JointMask:
    """Find which joints are visible in given video frames, including frames that were skipped.

    A joint counts as visible in a skipped frame only if it is visible in both neighbouring
    processed frames. For example, if the frames 10, 12 and 14 were processed and a wrist is hidden
    in frame 12, the wrist counts as hidden in the frames 11 to 13, whose interpolation would rely
    on frame 12. All exports use this rule, so that they have the same gaps.

    Args:
        person: The person's estimated pose over time.
        frames: Frame numbers in the video, shape (n,).

    Returns:
        A boolean mask of shape (n, J). It is false before the pose begins and after it ends.
    """
    return resample_linear(person.seen.astype(float), person.frames.astype(float), frames, 0) == 1


def make_markers(person: Person, path: File) -> Points3D:
    """Compute the marker trajectories for TRC and C3D: world joints at a constant frame rate.

    Args:
        person: The person's estimated pose over time.
        path: The file that is being exported, for the error message.

    Returns:
        The joints in m with y up, shape (n, J, 3); NaN where a joint is not visible.

    Raises:
        InputError: A hip or an ankle has no 3D position.
    """
    header = person.header
    # Video files round their timestamps, so take the frame nearest to each marker's time.
    frames = np.interp(uniform_times(header), header.time, header.index).round()
    return mask_points(ground_aligned_joints(person, path), find_seen_joints(person, frames))
