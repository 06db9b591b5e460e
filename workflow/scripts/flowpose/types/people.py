"""Everybody in a video."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Size, VideoTimes
from flowpose.geometry.skeletons import Skeleton


@dataclass(frozen=True)
class People:
    """Everybody in a video, with a row for each person in each frame that is used."""

    frames: Indices  # number of the frame in the video, ascending
    # Which person it is, from 1. People who are larger in the image, or visible for longer, have
    # smaller numbers. People who leave and return get a new number.
    numbers: Indices
    joints_2d: Float[np.ndarray, "n J 2"]  # video px, pixel centres at whole numbers
    # In m, from the middle of the hips; x right, y down, z forward.
    joints_3d: Float[np.ndarray, "n J 3"]
    confidence: Float[np.ndarray, "n J"]  # 0 to 1; 0 where somebody else is in front
    skeleton: Skeleton
    times: VideoTimes  # when each frame of the video is shown, s
    image_size: Size  # width and height of the video, px
    estimator: str  # its name, version and licence

    def select_person(self, number: int) -> "People":
        """One person only."""
        rows = self.numbers == number
        arrays = ("frames", "numbers", "joints_2d", "joints_3d", "confidence")
        return replace(self, **{name: getattr(self, name)[rows] for name in arrays})
