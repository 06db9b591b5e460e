"""The data class for what is estimated about a video's camera: its rotation and focal length."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask
from flowpose.geometry.frames import FramesHeader

Rotations = Float[np.ndarray, "T 3 3"]


@dataclass(frozen=True)
class CameraEstimate:
    """The camera's rotation in T frames and its focal length, estimated from the background.

    Attributes:
        rotation: The rotation of each frame's camera, shape (T, 3, 3). A point p in the camera
            coordinates of frame t is `rotation[t] @ p` in those of the first frame. None if no
            camera motion was detected.
        focal_length_px: The focal length in pixels of the original video. None if the user has
            given the focal length, or if the camera does not pan enough to reveal it.
        travels: The frames in which the camera translates or zooms, shape (T,). In these frames,
            the pose is relative to the camera and not to the ground. None if there are none.
    """

    rotation: Rotations | None = None
    focal_length_px: float | None = None
    travels: FrameMask | None = None

    def apply_focal_length(self, header: FramesHeader) -> FramesHeader:
        """Return a copy of a video's frame metadata that contains the estimated focal length.

        Args:
            header: The frame numbers, timestamps, crop and video properties of the processed
                frames.

        Returns:
            The updated copy, or `header` itself if no focal length was estimated.
        """
        if self.focal_length_px is None:
            return header
        video = replace(header.video, focal_length=f"{self.focal_length_px} px")
        return replace(header, video=video)
