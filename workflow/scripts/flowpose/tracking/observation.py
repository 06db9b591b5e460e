"""One person in one frame, as MediaPipe's landmark network sees them."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.tracking.mediapipe_pose import (
    Roi,
)


@dataclass(frozen=True)
class Observation:
    """One person in one frame, as the landmark network has estimated them.

    Attributes:
        joints_2d: The landmarks in px of the image, shape (J, 2).
        joints_3d: The landmarks in m from the middle of the hips; x right, y down, z forward.
        confidence: The visibility of each landmark, 0 to 1; 0 if it lies on a masked occluder.
        roi: The region of interest: the middle of the hips and a point above the head, px.
        main_joints: The 14 joints of METRO_14, px. They are used to compare and to mask people.
        bone_lengths: The lengths of the 15 LENGTH_BONES, m; NaN for bones that leave the image.
        prominence: How large and central the person is; see `measure_prominence`.
        had_masked_input: Whether other people were masked in the network's input.
        shot: The number of scene cuts before the frame.
        bone_jitter: How unstable the bone lengths of the track have been so far; see
            `MAX_BONE_JITTER` in tracker.py.
    """

    joints_2d: Float[np.ndarray, "J 2"]
    joints_3d: Float[np.ndarray, "J 3"]
    confidence: Float[np.ndarray, "J"]
    roi: Roi
    main_joints: Float[np.ndarray, "14 2"]
    bone_lengths: Float[np.ndarray, "15"]
    prominence: float
    had_masked_input: bool
    shot: int = 0
    bone_jitter: float = 0.0

    @property
    def centre(self) -> Float[np.ndarray, "2"]:
        """The centre of the ROI, which is the middle of the hips, px."""
        return self.roi[0]

    @property
    def radius(self) -> float:
        """The radius of the ROI, px."""
        return float(np.hypot(*(self.roi[1] - self.roi[0])))
