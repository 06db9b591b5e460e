"""The poses that the figure of a sequence compares."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from flowpose.arrays import File, Joints2D, Joints3D, Pixels
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_pose
from flowpose.storage.truth_file import read_truth
from flowpose.types.ground_truth import GroundTruth


@dataclass(frozen=True)
class Scene:
    """Up to three series of poses: "truth", "before" and "after".

    Attributes:
        header: The times of the frames, and where they are in the video.
        joints_2d: The joints of each series in px of the frames, shape (T, 14, 2).
        joints_3d: The same in camera coordinates, m, shape (T, 14, 3).
        truth: The ground truth with its own skeleton.
    """

    header: FramesHeader
    joints_2d: Mapping[str, Joints2D]
    joints_3d: Mapping[str, Joints3D]
    truth: GroundTruth

    def compute_displacements(self, series: str, t: int) -> Pixels:
        """Compute how a series moves from frame t to the next, px, without the crop's motion."""
        joints = self.joints_2d[series]
        return joints[t + 1] - self.header.crop.to_next_frame(t, joints[t])


def read_scene(poses: Sequence[File], truth: File) -> Scene:
    """Read pose_0.h5, the last pose_k.h5 if there is one, and truth.h5 if it has any joint."""
    true = read_truth(truth)
    joints_2d, joints_3d = {}, {}
    if is_finite(true.joints_3d).any() or is_finite(true.metro_joints_2d()).any():
        joints_2d["truth"], joints_3d["truth"] = true.metro_joints_2d(), true.joints_3d
    for series, pose in zip(("before", "after"), map(read_pose, poses), strict=False):
        joints_2d[series] = pose.joints_2d.astype(float)
        joints_3d[series] = pose.in_moving_camera().joints_3d.astype(float)
    return Scene(read_header(poses[0]), joints_2d, joints_3d, true)
