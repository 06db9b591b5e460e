"""What a user's pose model has found in a video."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import Skeleton
from flowpose.geometry.vectors import mask_points
from flowpose.types.estimates import Detections, Joints, make_detections, make_joints


@dataclass(frozen=True)
class ModelOutput:
    """The poses or the keypoints, with a row for each person in each frame.

    Attributes:
        model: The name of the function, for messages.
        frames: The number of each row's frame, ascending.
        values: x, y and z of a pose in m, or x and y of keypoints in px with their confidence.
            They are NaN where nothing was found.
        centres: The middle of each row's keypoints in px, if there are several people.
    """

    model: str
    skeleton: Skeleton
    frames: Indices
    values: Float[np.ndarray, "n J 3"]
    centres: Float[np.ndarray, "n 2"] | None = None

    def as_joints(self, axes: PoseAxes | None) -> Joints:
        """Take the values as poses with these axes."""
        joints = make_joints(self.values, self.skeleton, f"{self.model}: pose").with_axes(axes)
        return replace(joints, frames=self.frames, n_frames=None, centres=self.centres)

    def as_detections(self) -> Detections:
        """Take the values as keypoints."""
        points, confidence = self.values[..., :2], self.values[..., 2]
        source = f"{self.model}: keypoints"
        detections = make_detections(points, confidence, self.skeleton, source, source)
        return replace(detections, frames=self.frames, n_frames=None)

    def select_frames(self, frames: range) -> "ModelOutput":
        """Copy the rows from the first of these frames to the last."""
        rows = (self.frames >= frames[0]) & (self.frames <= frames[-1])
        centres = None if self.centres is None else self.centres[rows]
        return replace(self, frames=self.frames[rows], values=self.values[rows], centres=centres)


def join_results(
    model: str,
    skeletons: Mapping[str, Skeleton],
    results: Sequence[Mapping[str, np.ndarray]],
    first: int = 0,
) -> dict[str, ModelOutput]:
    """Join the rows of the frames from `first` on. "pose" and "keypoints" get the same rows."""
    counts = [max(map(len, result.values()), default=1) for result in results]
    frames, outputs = np.repeat(first + np.arange(len(results)), counts), {}
    for kind, skeleton in skeletons.items():
        rows = [
            result.get(kind, np.full((count, len(skeleton), 3), np.nan))
            for result, count in zip(results, counts, strict=True)
        ]
        outputs[kind] = ModelOutput(model, skeleton, frames, np.concatenate(rows))
    if max(counts) > 1 and "pose" in outputs:
        keypoints = outputs["keypoints"].as_detections()
        centres = find_centres(mask_points(keypoints.points, keypoints.detected))
        outputs["pose"] = replace(outputs["pose"], centres=centres)
    return outputs


def find_centres(keypoints: Float[np.ndarray, "n K 2"]) -> Float[np.ndarray, "n 2"]:
    """Find the middle of the box around each row's keypoints, px. NaN is ignored."""
    return np.asarray(np.fmin.reduce(keypoints, 1) + np.fmax.reduce(keypoints, 1)) / 2
