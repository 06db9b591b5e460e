"""2D detections of a sequence, and their file."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.pose.skeletons import FEET, METRO_14
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance


@dataclass(frozen=True)
class Keypoints:
    """METRO_14 joints detected in the image.

    Attributes:
        joints_2d: (T, 14, 2) px of the frames; NaN where the detector has no such joint.
        confidence: (T, 14) 0 to 1; 0 where nothing was detected.
        feet: (T, 4, 3) x, y and confidence of FEET; None: the detector has found none.
    """

    joints_2d: Float[np.ndarray, "T 14 2"]
    confidence: Float[np.ndarray, "T 14"]
    feet: Float[np.ndarray, "T 4 3"] | None = None

    def known(self) -> Float[np.ndarray, "T 14 2"]:
        """The joints that were detected, px; NaN for the others."""
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """1 for joints that were detected, else 0."""
        found = (self.confidence > 0) & np.isfinite(self.joints_2d).all(-1)
        return found.astype(np.float64)


def write_keypoints(path: Path | str, keypoints: Keypoints, provenance: Provenance) -> None:
    """Write keypoints.h5."""
    joints = METRO_14.joints
    with stage_files.create(path, provenance) as h5:
        stage_files.add(
            h5, "joints_2d", keypoints.joints_2d, axes="frame joint xy", unit="px", joints=joints
        )
        stage_files.add(h5, "confidence", keypoints.confidence, axes="frame joint", joints=joints)
        if keypoints.feet is not None:
            axes = "frame joint x_y_confidence"
            stage_files.add(h5, "feet", keypoints.feet, axes=axes, unit="px, px, 1", joints=FEET)


def read_keypoints(path: Path | str) -> Keypoints:
    """Read keypoints.h5."""
    with stage_files.opened(path) as h5:
        joints_2d = stage_files.read(h5, "joints_2d", (None, 14, 2))
        feet = stage_files.read(h5, "feet", (len(joints_2d), 4, 3)) if "feet" in h5 else None
        return Keypoints(joints_2d, stage_files.read(h5, "confidence", joints_2d.shape[:2]), feet)
