"""The ground truth of joints and flow."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Flows, Joints2D, Joints3D, Mask, Size, Times, VideoTimes
from flowpose.geometry.skeletons import METRO_14, Skeleton, convert_joints


@dataclass(frozen=True)
class Labels:
    """The true joints of a whole video, as a dataset provides them. Missing joints are NaN.

    Attributes:
        source: Where the labels come from, for messages.
        joints_3d: The coordinates of each frame's camera in m, shape (F, J, 3).
        skeleton_3d: The J joints.
        joints_2d: Positions in px of the video, shape (F, K, 2). (0, 0) also means missing.
        skeleton_2d: The K joints.
        video_size: Width and height of the labelled video in px, if known.
        may_end_early: Whether the last frames of the video may have no labels.
        remarks: Messages for the log.
        time: The increasing time of each row, in s after the first frame of the video. None if
            there is one row for every frame.
    """

    source: str
    joints_3d: Float[np.ndarray, "F J 3"]
    skeleton_3d: Skeleton
    joints_2d: Float[np.ndarray, "F K 2"]
    skeleton_2d: Skeleton
    video_size: Size | None = None
    may_end_early: bool = False
    remarks: tuple[str, ...] = ()
    time: VideoTimes | None = None


@dataclass(frozen=True)
class GroundTruth:
    """The true joints in the frames that are used. Missing joints are NaN.

    Attributes:
        joints_3d: The METRO_14 joints in each frame's camera coordinates, m, shape (T, 14, 3).
        joints_2d: The joints of any skeleton in px of the frames, shape (T, K, 2).
        names_2d: The names of these K joints.
        time: The time of each frame, in s after the first frame of the video.
    """

    joints_3d: Joints3D
    joints_2d: Float[np.ndarray, "T K 2"]
    names_2d: tuple[str, ...]
    time: Times

    def in_first_camera(self, rotation: Float[np.ndarray, "T 3 3"] | None) -> Joints3D:
        """Return the 3D joints in the axes of the first frame, given a pose's camera `rotation`."""
        return self.joints_3d if rotation is None else self.joints_3d @ rotation.mT

    def metro_joints_2d(self) -> Joints2D:
        """Convert the 2D joints to METRO_14 in px, shape (T, 14, 2). Missing joints are NaN."""
        return convert_joints(self.joints_2d.astype(float), Skeleton(self.names_2d), METRO_14)


@dataclass(frozen=True)
class GroundTruthFlow:
    """The true flow between two frames.

    Attributes:
        flow: The flow in px of the frames, shape (H, W, 2). Invalid pixels are NaN.
        person: The mask of the person, if known.
        occluded: The mask of the pixels that the second frame does not show, if known.
    """

    flow: Flow
    person: Mask | None = None
    occluded: Mask | None = None


def without_masks(true_flows: Stream[GroundTruthFlow]) -> Flows:
    """Select the flows of a ground truth, to treat them like estimated ones."""
    return LazyStream(lambda t: true_flows[t].flow, range(len(true_flows)))
