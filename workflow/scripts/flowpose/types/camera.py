"""What a video shows about its own camera: how it moves, and its focal length."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Vectors
from flowpose.geometry.frames import FramesHeader

Rotations = Float[np.ndarray, "T 3 3"]


@dataclass(frozen=True)
class CameraEstimate:
    """The camera of T frames, as the background and the feet show it.

    The point p in the axes of frame t is at `rotation[t] @ p + position[t]` in the axes of the
    first frame.

    Attributes:
        motion: "rests", "turns" on the spot, "travels" (or zooms), or "unknown" if the background
            is blank or hidden.
        rotation: Shape (T, 3, 3). None if the camera is not seen to move.
        position: In m, shape (T, 3). None unless the path of the person is taken from the feet.
        focal_length_px: In px of the video. None if it was given, or if the video does not show it.
        focal_length_error: The standard deviation of its logarithm; 0.1 is about 10 %.
    """

    motion: str = "rests"
    rotation: Rotations | None = None
    position: Vectors | None = None
    focal_length_px: float | None = None
    focal_length_error: float | None = None

    def apply_focal_length(self, header: FramesHeader) -> FramesHeader:
        """Copy a header with the estimated focal length. Without one, return the header itself."""
        if self.focal_length_px is None:
            return header
        video = replace(header.video, focal_length=f"{self.focal_length_px} px")
        return replace(header, video=video)

    def invert(self) -> "CameraEstimate":
        """Invert the motion, so that it maps the axes of the first frame to those of each frame."""
        rotation = None if self.rotation is None else self.rotation.mT
        position = None if self.position is None else -self.position
        if rotation is not None and position is not None:
            position = np.einsum("tij,tj->ti", rotation, position)
        return replace(self, rotation=rotation, position=position)
