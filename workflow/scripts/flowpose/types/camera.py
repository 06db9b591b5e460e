"""What a video shows about its own camera: how it turns, and its focal length."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.geometry.frames import FramesHeader

Rotations = Float[np.ndarray, "T 3 3"]


@dataclass(frozen=True)
class CameraEstimate:
    """The camera of T frames, as the background shows it.

    Attributes:
        rotation: The point p in the axes of frame t is at `rotation[t] @ p` in the axes of the
            first frame; shape (T, 3, 3). None if the camera is not seen to move.
        focal_length_px: In px of the video. None if it was given, or if the video does not show it.
    """

    rotation: Rotations | None = None
    focal_length_px: float | None = None

    def apply_focal_length(self, header: FramesHeader) -> FramesHeader:
        """Copy a header with the estimated focal length. Without one, return the header itself."""
        if self.focal_length_px is None:
            return header
        video = replace(header.video, focal_length=f"{self.focal_length_px} px")
        return replace(header, video=video)
