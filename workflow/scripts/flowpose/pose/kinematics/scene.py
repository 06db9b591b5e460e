"""Several people of one video, on one timeline and in one world frame."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Transform
from flowpose.geometry.frames import FramesHeader, join_headers
from flowpose.geometry.vectors import transform_points
from flowpose.pose.kinematics.comparison import PoseComparison, read_pose_comparison
from flowpose.world.ground import estimate_camera_to_world


@dataclass(frozen=True)
class Scene:
    """The people of one video.

    Attributes:
        poses: Their poses, by the names of their sequences. Each has its own frames.
        header: The frames from the first to the last that shows anybody, without a crop.
    """

    poses: Mapping[str, PoseComparison]
    header: FramesHeader

    @property
    def labels(self) -> list[str]:
        """Each person's number in people.png, or else the name of their sequence."""
        return [str(pose.track.person or name) for name, pose in self.poses.items()]


def make_scene(poses: Mapping[str, PoseComparison]) -> Scene:
    """Give the people of one video a common world frame. A single person keeps theirs.

    Raises:
        InputError: Their sequences have different steps between their frames.
    """
    header = join_headers([pose.header for pose in poses.values()])
    found = {name: pose for name, pose in poses.items() if pose.estimated.any()}
    if len(found) < 2:
        return Scene(poses, header)
    to_common = _align_cameras(found)
    # Not every pose has feet.
    n_joints = min(len(pose.skeleton) for pose in found.values())
    joints, confidence = [], []
    for name, pose in found.items():
        own = pose.after.joints_3d[pose.estimated, :n_joints]
        joints.append(transform_points(own, to_common[name]))
        confidence.append(pose.confidence[pose.estimated, :n_joints])
    to_world = estimate_camera_to_world(np.concatenate(joints), np.concatenate(confidence))
    placed = {
        name: replace(pose, camera_to_world=to_world @ to_common[name])
        for name, pose in found.items()
    }
    return Scene({**poses, **placed}, header)


def read_scene(names: Sequence[str], before: Sequence[File], after: Sequence[File]) -> Scene:
    """Read the first and the last pose of each sequence; see `read_pose_comparison`.

    Raises:
        InputError: A file is missing or damaged, or the frames do not fit together.
    """
    return make_scene(dict(zip(names, map(read_pose_comparison, before, after), strict=True)))


def _align_cameras(poses: Mapping[str, PoseComparison]) -> dict[str, Transform]:
    """Find the rotation from each pose's axes to those of the earliest one.

    A pose has the axes of its own first frame, and the camera may have turned by then. Those who
    were there before show how far. While nobody is seen, the camera is taken to rest.
    """
    to_common: dict[str, Transform] = {}
    for name in sorted(poses, key=lambda name: poses[name].header.index[0]):
        transform = np.eye(4)
        if to_common:
            witness = max(to_common, key=lambda other: poses[other].header.index[-1])
            rotation = _get_rotation(poses[witness], int(poses[name].header.index[0]))
            transform[:3, :3] = to_common[witness][:3, :3] @ rotation
        to_common[name] = transform
    return to_common


def _get_rotation(pose: PoseComparison, frame: int) -> Float[np.ndarray, "3 3"]:
    """Get the camera's rotation in a frame of the video, or in the pose's last one before that."""
    if pose.camera.rotation is None:
        return np.eye(3)
    return np.asarray(pose.camera.rotation[np.searchsorted(pose.header.index, frame, "right") - 1])
