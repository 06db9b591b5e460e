"""The tracks of all people in a video."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Size, VideoTimes
from flowpose.geometry.skeletons import Skeleton


@dataclass(frozen=True)
class People:
    """The tracks of all people in a video, with one row for each person in each frame.

    Attributes:
        frames: The frame number of each row in the video, ascending, shape (n,).
        numbers: The track ID of each row, from 1. People who are larger in the image, or visible
            for longer, have smaller numbers. People who leave and return get a new number.
        joints_2d: Positions in px of the video, shape (n, J, 2).
        joints_3d: Positions relative to the middle of the hips in m, shape (n, J, 3). The axes are
            x right, y down and z forward.
        confidence: From 0 to 1, shape (n, J). It is 0 where another person occludes the joint.
        skeleton: The J joints.
        times: The time of every frame of the video in s, shape (F,).
        image_size: Width and height of the video in px.
        estimator: The name, version and licence of the pose estimator.
    """

    frames: Indices
    numbers: Indices
    joints_2d: Float[np.ndarray, "n J 2"]
    joints_3d: Float[np.ndarray, "n J 3"]
    confidence: Float[np.ndarray, "n J"]
    skeleton: Skeleton
    times: VideoTimes
    image_size: Size
    estimator: str

    def select_person(self, number: int) -> "People":
        """Select the track of one person.

        Args:
            number: The track ID.

        Returns:
            A copy with only the rows of this person.
        """
        rows = self.numbers == number
        return replace(
            self,
            frames=self.frames[rows],
            numbers=self.numbers[rows],
            joints_2d=self.joints_2d[rows],
            joints_3d=self.joints_3d[rows],
            confidence=self.confidence[rows],
        )
