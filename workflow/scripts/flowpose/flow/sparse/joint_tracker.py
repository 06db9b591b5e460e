"""Measure the optical flow at the keypoints of one person, while a video is read frame by frame.

The 3D pose refinement uses this sparse flow as evidence of how each joint moves.
"""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Float

from flowpose.flow.sparse.lucas_kanade import Pyramid, drop_fine_levels, track_points
from flowpose.flow.sparse.votes import VotingFrame, count_votes
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.types.flow import TRACK_STEPS, VOTE_STEPS

# The votes are tracked at the person's median size over several frames, which is seldom below this
# fraction of the current size. Pyramid levels that only a smaller person would need are freed.
_MIN_SIZE_FRACTION = 2 / 3


class JointTracker:
    """Tracks one person's keypoints from each frame into the next three frames with Lucas-Kanade.

    The tracker also computes *votes*: for each low-confidence keypoint, a position that is
    predicted by tracking confident detections of the same joint from neighbouring frames.

    Call `update` with each frame in order, and then `result`. While `is_active` is false, frames
    without keypoints may be skipped.

    Attributes:
        n_frames: The number of frames that `update` has received.
    """

    def __init__(self) -> None:
        self.n_frames = 0
        # The latest frames. The last `_n_waiting` of them have no votes yet.
        self._frames: list[VotingFrame] = []
        self._n_waiting = 0
        self._size = 0.0
        # The keypoints of the latest frames, the newest first, and where they are now.
        self._starts = np.full((TRACK_STEPS, len(METRO_14), 2), np.nan)
        self._positions = self._starts.copy()
        # Half precision is exact to 1 in 2000, and keeps the results of an hour in 30 MB.
        self._displacements = bytearray()
        self._fb_errors = bytearray()
        self._votes = bytearray()

    @property
    def is_active(self) -> bool:
        """Whether any keypoint is still being tracked, so that the tracker needs the next frame."""
        return bool(np.isfinite(self._positions).any())

    def update(
        self,
        pyramid: Pyramid,
        keypoints: Float[np.ndarray, "14 2"],
        confidence: Float[np.ndarray, "14"],
    ) -> None:
        """Process the next frame: track earlier keypoints into it, and start tracking its own.

        Args:
            pyramid: The grey image pyramid of the new frame, from `build_image_pyramid`.
            keypoints: The person's keypoints in pixels of that image, shape (14, 2); NaN where
                undetected.
            confidence: The detector's confidence in each keypoint, from 0 to 1, shape (14,).
        """
        previous = self._frames[-1].pyramid if self._frames else pyramid
        moved = track_points(previous, pyramid, self._positions, self._size)
        returned = track_points(pyramid, previous, moved[0], self._size)
        self._displacements += (moved - self._starts).astype(np.float16).tobytes()
        self._fb_errors += norm(returned - self._starts[0]).astype(np.float16).tobytes()

        self._starts = np.stack([keypoints, *self._starts[:-1]])
        self._positions = np.stack([keypoints, *moved[:-1]])
        if (is_detected := is_finite(keypoints)).any():
            self._size = float(np.ptp(keypoints[is_detected], axis=0).max())
        self.n_frames += 1

        pyramid = drop_fine_levels(pyramid, _MIN_SIZE_FRACTION * self._size)
        self._frames.append(VotingFrame(pyramid, keypoints, confidence))
        self._n_waiting += 1
        if not self.is_active:
            self._count_votes(self._n_waiting)
            self._frames = []
        elif self._n_waiting == 2 * VOTE_STEPS:
            self._count_votes(VOTE_STEPS)
            self._frames = self._frames[-2 * VOTE_STEPS :]

    def result(self, frames: Sequence[int]) -> dict[str, np.ndarray]:
        """Return the optical flow that was measured at the keypoints of the given frames.

        Args:
            frames: The indices of the n frames to return. 0 is the first frame passed to `update`.

        Returns:
            Three float16 arrays in pixels of the images, with NaN where there is no value.

            "flow": The displacement of each keypoint after 1, 2 and 3 frames, shape (n, 3, 14, 2).

            "fb_error": The forward-backward error of tracking each keypoint into the next frame,
            shape (n, 14).

            "votes": A correction for each low-confidence keypoint, shape (n, 14, 2). It is the
            offset to the position that tracking from the neighbouring frames predicts.
        """

        def pad(stored: bytearray, *shape: int) -> np.ndarray:
            rows = np.frombuffer(stored, np.float16).reshape(-1, *shape)
            return np.concatenate([rows, np.full((TRACK_STEPS, *shape), np.nan, np.float16)])

        self._count_votes(self._n_waiting)
        # Each displacement is stored with the frame in which it ends, not the one where it starts.
        steps, rows = np.arange(TRACK_STEPS), np.array(frames)
        ends = rows[:, None] + steps + 1
        return {
            "flow": pad(self._displacements, *self._starts.shape)[ends, steps],
            "fb_error": pad(self._fb_errors, len(METRO_14))[ends[:, 0]],
            "votes": pad(self._votes, len(METRO_14), 2)[rows],
        }

    def _count_votes(self, n_frames: int) -> None:
        """Predict the positions of low-confidence keypoints by optical flow from nearby frames.

        Confident detections of the same joint are tracked from the neighbouring frames. The
        predicted position is stored as an offset from the detected keypoint. Each call handles the
        next `n_frames` frames that are waiting in the tracker's buffer.
        """
        if n_frames:
            start = len(self._frames) - self._n_waiting
            wanted = slice(start, start + n_frames)
            votes = count_votes(self._frames, wanted)
            votes -= [frame.keypoints for frame in self._frames[wanted]]
            self._votes += votes.astype(np.float16).tobytes()
            self._n_waiting -= n_frames
