"""The poses that the pictures of a sequence compare."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import File, FrameMask, Joints2D, Joints3D, Pixels
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import LIMB_GROUPS, METRO_14
from flowpose.geometry.vectors import is_finite, root_relative
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import read_pose, read_repairs
from flowpose.io.truth_file import read_truth
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Repairs


@dataclass(frozen=True)
class Scene:
    """The poses "truth", "before" and "after", as far as they are known."""

    header: FramesHeader
    joints_2d: Mapping[str, Joints2D]
    joints_3d: Mapping[str, Joints3D]  # relative to the middle of the hips
    estimated: FrameMask
    remarks: tuple[str, ...]
    truth: GroundTruth

    def motion(self, who: str, t: int) -> Pixels:
        """How far the joints of a pose move to the next frame, without the motion of the view."""
        return self.joints_2d[who][t + 1] - self.header.view.to_next_frame(t, self.joints_2d[who][t])


def read_scene(poses: Sequence[File], truth: File) -> Scene:
    """Read pose_0.h5, the last pose_k.h5 if there is one, and truth.h5."""
    true, estimated = read_truth(truth), read_pose(poses[0]).estimated
    joints_2d, joints_3d = {}, {}
    if is_finite(true.joints_3d).any() or is_finite(true.metro_joints_2d()).any():
        joints_2d["truth"], joints_3d["truth"] = true.metro_joints_2d(), true.joints_3d
    for who, pose in zip(("before", "after"), map(read_pose, poses), strict=False):
        joints_2d[who], joints_3d[who] = pose.joints_2d.astype(float), pose.joints_3d.astype(float)
    joints_3d = {who: root_relative(joints) for who, joints in joints_3d.items()}
    remarks = remarks_of(estimated, read_repairs(poses[-1]))
    return Scene(read_header(poses[0]), joints_2d, joints_3d, estimated, remarks, true)


def remarks_of(estimated: FrameMask, repairs: Repairs | None) -> tuple[str, ...]:
    """What was interpolated, repaired or ignored in each frame."""
    remarks = [[] if known else ["no estimate: pose interpolated"] for known in estimated]
    if repairs is not None:
        for what, names, marked in (
            ("left and right keypoints repaired", list(LIMB_GROUPS), repairs.keypoints_swapped),
            ("left and right of the pose repaired", list(LIMB_GROUPS), repairs.pose_swapped),
            ("keypoints ignored", METRO_14.joints, repairs.outliers),
        ):
            for t in np.flatnonzero(marked.any(1)):
                remarks[t].append(f"{what}: {', '.join(np.array(names)[marked[t]])}")
    return tuple("; ".join(of) for of in remarks)
