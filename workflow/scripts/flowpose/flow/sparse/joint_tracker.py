"""Measuring the flow at the keypoints of one person, frame by frame."""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Float

from flowpose.flow.sparse.lucas_kanade import Pyramid, drop_fine_levels, track_points
from flowpose.flow.sparse.votes import VotingFrame, count_votes
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.types.flow import TRACK_STEPS, VOTE_STEPS

# The votes use a person's median size in several frames. It is seldom below this fraction.
_MIN_SIZE_FRACTION = 2 / 3


class JointTracker:
    """Follows the keypoints of one person from each frame through the next `TRACK_STEPS` frames.

    It also counts the votes for the doubtful keypoints; see votes.py.

    Call `update` with each frame in order, and then `result`. While the tracker is not active,
    frames without keypoints may be left out.

    Attributes:
        n_frames: How often `update` has been called.
    """

    def __init__(self) -> None:
        self.n_frames = 0
        # The latest frames. The last of them have not got their votes yet.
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
        """Whether any point is being followed."""
        return bool(np.isfinite(self._positions).any())

    def update(
        self,
        pyramid: Pyramid,
        keypoints: Float[np.ndarray, "14 2"],
        confidence: Float[np.ndarray, "14"],
    ) -> None:
        """Move the points on to the next frame, and add its keypoints.

        Args:
            keypoints: Positions in that frame, px, shape (14, 2); NaN where undetected.
            confidence: Theirs, from 0 to 1, shape (14,).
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
        """Collect the flow.

        Args:
            frames: The frames whose keypoints are wanted, counted by the calls of `update`.

        Returns:
            `flow`, `fb_error` and `votes` as in `People`, with a row for each of these frames.
        """

        def pad(stored: bytearray, *shape: int) -> np.ndarray:
            rows = np.frombuffer(stored, np.float16).reshape(-1, *shape)
            return np.concatenate([rows, np.full((TRACK_STEPS, *shape), np.nan, np.float16)])

        self._count_votes(self._n_waiting)
        # A step is stored with the frame in which it ends.
        steps, rows = np.arange(TRACK_STEPS), np.array(frames)
        ends = rows[:, None] + steps + 1
        return {
            "flow": pad(self._displacements, *self._starts.shape)[ends, steps],
            "fb_error": pad(self._fb_errors, len(METRO_14))[ends[:, 0]],
            "votes": pad(self._votes, len(METRO_14), 2)[rows],
        }

    def _count_votes(self, n_frames: int) -> None:
        """Store the votes of the next frames that wait for them, relative to their keypoints."""
        if n_frames:
            start = len(self._frames) - self._n_waiting
            wanted = slice(start, start + n_frames)
            votes = count_votes(self._frames, wanted)
            votes -= [frame.keypoints for frame in self._frames[wanted]]
            self._votes += votes.astype(np.float16).tobytes()
            self._n_waiting -= n_frames
