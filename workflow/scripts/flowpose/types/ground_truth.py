"""The data classes for ground truth: the true joints and the true optical flow.

A reader of a data set returns `Labels` for a whole video. They are converted to a `GroundTruth` for
the frames selected for processing, against which the estimates are evaluated.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Flows, Joints2D, Joints3D, Mask, Size, Times, VideoTimes
from flowpose.geometry.skeletons import METRO_14, Skeleton, convert_joints


@dataclass(frozen=True)
class Labels:
    """The ground-truth joints of a whole video, in the data set's own skeleton format.

    Missing joints are NaN.

    Attributes:
        source: The file or folder that the labels come from, for messages.
        joints_3d: Positions in metres, in the camera axes of each frame, shape (F, J, 3). The
            origin is the camera's centre, or the hips.
        skeleton_3d: The names of the J joints of `joints_3d`.
        joints_2d: Positions in pixels of the original video, shape (F, K, 2). The position (0, 0)
            also means that a joint is missing.
        skeleton_2d: The names of the K joints of `joints_2d`.
        video_size: The width and height in pixels of the video that was labelled, if known.
        may_end_early: Whether it is acceptable that the last frames of the video have no labels.
        remarks: Messages for the log from the function that has read the labels.
        time: The time of each of the F samples, in seconds after the first frame of the video,
            increasing. None if there is exactly one sample for each frame.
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
    """The ground-truth joints of one person in the T frames selected for processing.

    Missing joints are NaN.

    Attributes:
        joints_3d: The 14 joints of `METRO_14` in metres, in the camera axes of each frame, shape
            (T, 14, 3). The origin is the camera's centre, or the hips (`is_root_relative`).
        joints_2d: The joints of any skeleton in pixels of the frames, shape (T, K, 2).
        names_2d: The names of the K joints of `joints_2d`.
        time: The time of each frame in seconds after the first frame of the video, shape (T,).
        head_top: The top of the head in the axes of `joints_3d`, shape (T, 3). None if the labels
            have no joint of that name.
    """

    joints_3d: Joints3D
    joints_2d: Float[np.ndarray, "T K 2"]
    names_2d: tuple[str, ...]
    time: Times
    head_top: Float[np.ndarray, "T 3"] | None = None

    def in_first_camera(self, rotation: Float[np.ndarray, "T 3 3"] | None) -> Joints3D:
        """Rotate the true 3D joints from each frame's camera axes to those of the first frame.

        This removes the rotation of the camera. Refined poses are expressed in the same axes, so
        the two can then be compared.

        Args:
            rotation: The rotations from each frame's camera axes to those of the first frame, shape
                (T, 3, 3). None means a static camera, and leaves the joints unchanged.

        Returns:
            The joints in metres, shape (T, 14, 3).
        """
        return self.joints_3d if rotation is None else self.joints_3d @ rotation.mT

    def metro_joints_2d(self) -> Joints2D:
        """Convert the true 2D joints to flowpose's skeleton of 14 joints, `METRO_14`.

        Returns:
            Positions in pixels of the frames, shape (T, 14, 2). Joints that the labels lack are
            NaN.
        """
        return convert_joints(self.joints_2d.astype(float), Skeleton(self.names_2d), METRO_14)


@dataclass(frozen=True)
class GroundTruthFlow:
    """The ground-truth optical flow between two frames, with the masks that the data set provides.

    Attributes:
        flow: The flow in pixels of the frames, shape (H, W, 2); NaN where invalid.
        person: The mask of the person in the first frame, shape (H, W). None if unknown.
        occluded: The mask of the pixels that are not visible in the second frame, shape (H, W).
            None if unknown.
    """

    flow: Flow
    person: Mask | None = None
    occluded: Mask | None = None


def without_masks(true_flows: Stream[GroundTruthFlow]) -> Flows:
    """Strip the masks from a sequence of ground-truth flows, to use them like estimated flows.

    Args:
        true_flows: The ground truth of each pair of frames, with its person and occlusion masks.

    Returns:
        Only the flow fields, each of shape (H, W, 2). Each is read when it is accessed.
    """
    return LazyStream(lambda t: true_flows[t].flow, range(len(true_flows)))
