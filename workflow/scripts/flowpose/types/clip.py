"""One person in a video, in memory."""

from dataclasses import dataclass

from flowpose.arrays import File, Frames
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.types.flow import SparseFlow
from flowpose.types.pose import Keypoints, Pose


@dataclass(frozen=True)
class Clip:
    """The frames of one person, with the first estimate of their pose.

    Attributes:
        video: The video file.
        frames: T images (H, W, 3) in RGB, cropped around the person. They are decoded when they
            are first needed.
        header: The numbers and times of these frames, and where they are in the video.
        pose: The estimated 3D pose.
        keypoints: The detected 2D joints, in px of the frames.
        sparse_flow: The optical flow at the keypoints and of the background.
    """

    video: File
    frames: Frames
    header: FramesHeader
    pose: Pose
    keypoints: Keypoints
    sparse_flow: SparseFlow

    @property
    def camera(self) -> PinholeCamera:
        """The camera of each frame, in its px."""
        return PinholeCamera.from_header(self.header)
