"""What a user's pose model has found in a video."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import Skeleton
from flowpose.types.estimates import Detections, Joints, make_detections, make_joints


@dataclass(frozen=True)
class ModelOutput:
    """The pose or the keypoints of one person, in all F frames of a video.

    Attributes:
        model: The name of the function, for messages.
        values: x, y and z of a pose in m, or x and y of keypoints in px with their confidence.
            They are NaN where nothing was found.
    """

    model: str
    skeleton: Skeleton
    values: Float[np.ndarray, "F J 3"]

    def as_joints(self, axes: PoseAxes | None) -> Joints:
        """Take the values as a pose with these axes."""
        return make_joints(self.values, self.skeleton, f"{self.model}: pose").with_axes(axes)

    def as_detections(self) -> Detections:
        """Take the values as keypoints."""
        points, confidence = self.values[..., :2], self.values[..., 2]
        source = f"{self.model}: keypoints"
        return make_detections(points, confidence, self.skeleton, source, source)
