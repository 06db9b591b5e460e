"""The poses that the figures, the video and the page of a sequence compare."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import File, FrameMask, Joints2D, Joints3D, Pixels
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import LIMB_GROUPS, METRO_14
from flowpose.geometry.vectors import is_finite, root_relative
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_pose, read_repairs
from flowpose.storage.truth_file import read_truth
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Repairs


@dataclass(frozen=True)
class Scene:
    """Up to three series of poses: "truth", "before" and "after".

    Attributes:
        header: The times of the frames, and where they are in the video.
        joints_2d: The joints of each series in px of the frames, shape (T, 14, 2).
        joints_3d: Its joints in m, relative to the middle of the hips, shape (T, 14, 3).
        estimated: The frames that have an estimate. In the others, the pose is interpolated.
        remarks: For each frame, what was interpolated, repaired or ignored; often empty.
        truth: The ground truth with its own skeleton.
    """

    header: FramesHeader
    joints_2d: Mapping[str, Joints2D]
    joints_3d: Mapping[str, Joints3D]
    estimated: FrameMask
    remarks: tuple[str, ...]
    truth: GroundTruth

    def compute_displacements(self, series: str, t: int) -> Pixels:
        """Compute how the joints move to the next frame, without the motion of the crop.

        Args:
            series: "truth", "before" or "after".
            t: The first of the two frames.

        Returns:
            The displacements in px, shape (14, 2).
        """
        joints = self.joints_2d[series]
        return joints[t + 1] - self.header.crop.to_next_frame(t, joints[t])


def read_scene(poses: Sequence[File], truth: File) -> Scene:
    """Read the poses to compare.

    Args:
        poses: pose_0.h5, and the last pose_k.h5 if there is one.
        truth: truth.h5.

    Returns:
        The scene. It has the series "truth" only if the ground truth has any joint.
    """
    true = read_truth(truth)
    estimated = read_pose(poses[0]).estimated
    joints_2d, joints_3d = {}, {}
    if is_finite(true.joints_3d).any() or is_finite(true.metro_joints_2d()).any():
        joints_2d["truth"] = true.metro_joints_2d()
        joints_3d["truth"] = root_relative(true.joints_3d)
    for series, pose in zip(("before", "after"), map(read_pose, poses), strict=False):
        joints_2d[series] = pose.joints_2d.astype(float)
        joints_3d[series] = root_relative(true.align_axes(pose).joints_3d.astype(float))
    remarks = _describe_frames(estimated, read_repairs(poses[-1]))
    return Scene(read_header(poses[0]), joints_2d, joints_3d, estimated, remarks, true)


def _describe_frames(estimated: FrameMask, repairs: Repairs | None) -> tuple[str, ...]:
    """Say what was interpolated, repaired or ignored in each frame."""
    remarks = [
        [] if has_estimate else ["no estimate: pose interpolated"] for has_estimate in estimated
    ]
    if repairs is not None:
        for repair, names, flags in (
            ("left and right keypoints repaired", list(LIMB_GROUPS), repairs.keypoints_swapped),
            ("left and right of the pose repaired", list(LIMB_GROUPS), repairs.pose_swapped),
            ("keypoints ignored", METRO_14.joints, repairs.outliers),
        ):
            for t in np.flatnonzero(flags.any(1)):
                remarks[t].append(f"{repair}: {', '.join(np.array(names)[flags[t]])}")
    return tuple("; ".join(frame_remarks) for frame_remarks in remarks)
