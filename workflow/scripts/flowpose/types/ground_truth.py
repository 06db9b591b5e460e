"""The ground truth of joints and flow."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Joints2D, Joints3D, Mask, Size, Times, VideoTimes
from flowpose.geometry.skeletons import METRO_14, Skeleton, convert_joints


@dataclass(frozen=True)
class Labels:
    """True positions of joints in every frame of a video, or at other times; NaN where unknown."""

    source: str  # the file, for messages
    joints_3d: Float[np.ndarray, "F J 3"]  # m, the camera's frame
    skeleton_3d: Skeleton
    joints_2d: Float[np.ndarray, "F K 2"]  # px of the video; (0, 0) also means unknown
    skeleton_2d: Skeleton
    video_size: Size | None = None  # width and height of the labelled video, px; None: not known
    may_end_early: bool = False  # whether the last frames of the video may have no labels
    remarks: tuple[str, ...] = ()  # remarks for the log
    # Increasing, s after the first frame of the video; None: one row for every frame.
    time: VideoTimes | None = None


@dataclass(frozen=True)
class GroundTruth:
    """True positions of the joints; NaN where unknown."""

    joints_3d: Joints3D  # METRO_14 joints, m, camera frame
    joints_2d: Float[np.ndarray, "T K 2"]  # joints of any skeleton, px of the frames
    names_2d: tuple[str, ...]  # names of these K joints
    time: Times  # time of each frame, s after the first of the video

    def metro_joints_2d(self) -> Joints2D:
        """The 2D joints in the order of METRO_14, px; NaN where there is no such joint."""
        return convert_joints(self.joints_2d.astype(float), Skeleton(self.names_2d), METRO_14)


@dataclass(frozen=True)
class GroundTruthFlow:
    """The true flow of a pair of frames."""

    flow: Flow  # px of the frames; NaN where it is not known
    person: Mask | None = None  # mask of the person; None: not known
    # Mask of the pixels that the second frame does not show; None: not known.
    occluded: Mask | None = None
