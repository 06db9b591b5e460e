"""The files of a pose before and after the refinement, for tests of exports."""

from dataclasses import replace

import numpy as np

from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.io.storage.pose_file import write_initial_estimate, write_pose
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose

INDEX = np.array([1, 6, 11, 16, 21, 26])
# Half the size, in the part of the video from (40, 20) on.
VIEW = CropTransform.from_video_size((640, 480), (40, 20, 400, 400), 200)
VIDEO = VideoInfo((640, 480), 50.0, 30, focal_length="600 px")
HEADER = FramesHeader(INDEX, INDEX / 50, VIDEO, VIEW)
# In camera coordinates, m.
ROOT_TRANSLATION = np.array([0.1, -0.2, 4])


def project(joints):
    """Project root-relative joints to px of the video, whose centre is (319.5, 239.5)."""
    joints_camera = joints + ROOT_TRANSLATION
    return 600 * joints_camera[..., :2] / joints_camera[..., 2:] + [319.5, 239.5]


def write_pose_files(folder, joints, provenance, missing=(2,), camera_to_world=None):
    """Write the joints to pose_2.h5, and the same joints shifted by 1 cm to pose_0.h5.

    Return the arguments of `read_person`.
    """
    root_trajectory = np.tile(ROOT_TRANSLATION, (len(joints), 1))
    before, after = (
        Pose(points, root_trajectory, (project(points) - [40, 20] + 0.5) / 2 - 0.5, missing_frames)
        for points, missing_frames in ((joints + 0.01, missing), (joints, ()))
    )
    after = replace(after, camera_to_world=camera_to_world)
    write_pose(folder / "pose_2.h5", after, provenance)
    keypoints = Keypoints(after.joints_2d, np.ones(joints.shape[:2]))
    initial = InitialEstimate(HEADER, before, keypoints)
    write_initial_estimate(folder / "pose_0.h5", folder / "keypoints.h5", initial, provenance)
    return folder / "pose_0.h5", folder / "keypoints.h5", folder / "pose_2.h5"
