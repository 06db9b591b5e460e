"""Measuring the flow at the keypoints of one person, frame by frame."""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Float

from flowpose.flow.sparse.lucas_kanade import Pyramid, track_points
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.types.flow import TRACK_STEPS


class JointTracker:
    """Follows the keypoints of one person from each frame through the next `TRACK_STEPS` frames.

    Call `update` with each frame in order, and then `result`. While the tracker is not active,
    frames without keypoints may be left out.

    Attributes:
        n_frames: How often `update` has been called.
    """

    def __init__(self) -> None:
        self.n_frames = 0
        self._pyramid: Pyramid = []
        self._size = 0.0
        # The keypoints of the latest frames, the newest first, and where they are now.
        self._starts = np.full((TRACK_STEPS, len(METRO_14), 2), np.nan)
        self._positions = self._starts.copy()
        # Half precision is exact to 1 in 2000, and keeps the results of an hour in 20 MB.
        self._displacements = bytearray()
        self._fb_errors = bytearray()

    @property
    def is_active(self) -> bool:
        """Whether any point is being followed."""
        return bool(np.isfinite(self._positions).any())

    def update(self, pyramid: Pyramid, keypoints: Float[np.ndarray, "14 2"]) -> None:
        """Move the points on to the next frame, and add its keypoints.

        Args:
            keypoints: Positions in that frame, px, shape (14, 2); NaN where undetected.
        """
        previous = self._pyramid or pyramid
        moved = track_points(previous, pyramid, self._positions, self._size)
        returned = track_points(pyramid, previous, moved[0], self._size)
        self._displacements += (moved - self._starts).astype(np.float16).tobytes()
        self._fb_errors += norm(returned - self._starts[0]).astype(np.float16).tobytes()

        self._starts = np.stack([keypoints, *self._starts[:-1]])
        self._positions = np.stack([keypoints, *moved[:-1]])
        self._pyramid = pyramid if self.is_active else []
        if (is_detected := is_finite(keypoints)).any():
            self._size = float(np.ptp(keypoints[is_detected], axis=0).max())
        self.n_frames += 1

    def result(
        self, frames: Sequence[int]
    ) -> tuple[Float[np.ndarray, "n steps 14 2"], Float[np.ndarray, "n 14"]]:
        """Collect the flow.

        Args:
            frames: The frames whose keypoints are wanted, counted by the calls of `update`.

        Returns:
            How far these keypoints have moved after 1, 2, ... frames, and the forward-backward
            error of the first step. Both are in px, and NaN where unknown.
        """

        def pad(stored: bytearray, *shape: int) -> np.ndarray:
            rows = np.frombuffer(stored, np.float16).reshape(-1, *shape)
            return np.concatenate([rows, np.full((TRACK_STEPS, *shape), np.nan, np.float16)])

        # A step is stored with the frame in which it ends.
        steps = np.arange(TRACK_STEPS)
        ends = np.array(frames)[:, None] + steps + 1
        displacements = pad(self._displacements, *self._starts.shape)[ends, steps]
        return displacements, pad(self._fb_errors, len(METRO_14))[ends[:, 0]]
