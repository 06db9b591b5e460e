"""Flips between front and back: changes that are too sudden for a body.

The image of a small or dark person hardly shows which way they face. So a detector may mirror the
depth, or swap left and right in the whole body. A mirrored depth is repaired before the refinement.
Where the trunk of the refined pose still flips, or only its hips or its shoulders do, the frames
count as not seen.
"""

import logging
from collections.abc import Iterator

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import binary_propagation

from flowpose.arrays import FrameMask, Indices, Joints3D, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS, MIRRORED, SHOULDERS
from flowpose.geometry.vectors import is_finite, left_to_right, norm, normalize

# A flip takes at most this long.
_FLIP_S = 0.25
# Just before or after it, the body turns by less than this in as much time. Pirouettes and turning
# jumps need time to gain their speed, and to lose it.
_MAX_REST_DEG = 30
# The trunk turns by at least this angle in a flip. Real ones did in 3 of 2,700 recordings.
_MIN_TRUNK_FLIP_DEG = 130
# The same for the vector of all joints' depths. Real ones turned by up to 135 degrees.
_MIN_DEPTH_FLIP_DEG = 140
# The refinement may spread a flip of the trunk over this time. Some real half turns are as fast.
_SLOW_FLIP_S = 0.31
_MIN_SLOW_FLIP_DEG = 150
# But these turn by more than this just before or after. The trunk of a dark person wavers by less.
_MAX_WAVER_DEG = 45
# No spine turns the shoulders this far against the hips, even with the errors of an estimate.
_MAX_TWIST_DEG = 110
# A longer stretch is left as it is, because the flip that ends it may have been missed.
_MAX_MIRRORED_S = 2.0
_MIRROR = (1, 1, -1)
_HALF_TURN = (-1, 1, -1)

_Flip = tuple[int, int, int]  # the frames before it, just past its middle, and after it

_log = logging.getLogger(__name__)


def undo_depth_flips(joints: Joints3D, time: Times, estimated: FrameMask) -> Joints3D:
    """Mirror the depth back where it has suddenly changed its sign.

    Args:
        joints: The joints relative to the root in the axes of the camera, m, shape (T, 14, 3).
        time: The time of each frame in s, shape (T,).
        estimated: The frames that have an estimate, shape (T,).
    """
    depths = joints[..., 2] - joints[..., 2].mean(1, keepdims=True)
    is_mirrored = np.zeros(len(time), bool)
    for start, middle, end in _Turns(depths, time, estimated).find_flips(_MIN_DEPTH_FLIP_DEG):
        # From the side, swapped names and a real half turn reverse the depths, too.
        after = joints[end]
        hypotheses = np.array([after * _MIRROR, after, after[MIRRORED], after * _HALF_TURN])
        is_mirrored[middle:] ^= norm(hypotheses - joints[start]).sum(1).argmin() == 0
    # A detector is right in most frames.
    is_mirrored ^= is_mirrored.mean() > 0.5

    joints = joints.copy()
    for run in find_runs(is_mirrored):
        if np.ptp(time[run]) <= _MAX_MIRRORED_S:
            joints[run] *= _MIRROR
            _log.info("pose: depth mirrored in frames %d to %d", run.start, run.stop - 1)
    return joints


def find_flipped_frames(joints: Points3D, time: Times, estimated: FrameMask) -> FrameMask:
    """Find the frames in which the trunk flips, and those in which it faces the wrong way.

    Of the two directions before and after a flip, the one that lasts longer is taken as right.

    Args:
        joints: METRO_14 or WITH_FEET in m, shape (T, J, 3); NaN if unknown.
        time: The time of each frame in s, shape (T,).
        estimated: The frames that have an estimate, shape (T,).
    """
    hips, shoulders = left_to_right(joints, HIPS), left_to_right(joints, SHOULDERS)
    twist = np.where(estimated, _measure_angle(normalize(hips), normalize(shoulders)), 0)
    is_flipped = binary_propagation(twist > _MAX_TWIST_DEG, mask=twist > _MAX_TWIST_DEG / 2)

    right = hips + shoulders
    turns = _Turns(right, time, estimated)
    for start, middle, end in (*turns.find_flips(_MIN_TRUNK_FLIP_DEG), *turns.find_slow_flips()):
        alignment = right @ (normalize(right[end]) - normalize(right[start]))
        # How long the trunk has faced the old way, and how long it will face the new one.
        before = np.append(estimated[:middle][::-1] & (alignment[:middle][::-1] > 0), True).argmax()
        after = np.append(estimated[middle:] & (alignment[middle:] < 0), True).argmax()
        wrong = slice(middle - before, middle) if before < after else slice(middle, middle + after)
        is_flipped[start : end + 1] = is_flipped[wrong] = True
    return is_flipped


class _Turns:
    """The turns of a vector of shape (T, d), in the frames that have an estimate."""

    def __init__(
        self, vectors: Float[np.ndarray, "T d"], time: Times, estimated: FrameMask
    ) -> None:
        self._frames = np.flatnonzero(estimated & is_finite(vectors) & vectors.any(1))
        self._vectors, self._time = normalize(vectors[self._frames]), time[self._frames]
        self._before, _ = self._measure_turns(-_FLIP_S)
        self._after, _ = self._measure_turns(_FLIP_S)

    def find_flips(self, min_turn_deg: float) -> Iterator[_Flip]:
        """Yield the turns that begin or end at rest. An end of the video or a gap is no rest."""
        turn, later = self._measure_turns(_FLIP_S)
        rests = (self._before < _MAX_REST_DEG) | (self._after[later] < _MAX_REST_DEG)
        return self._locate_flips(turn, later, min_turn_deg, rests)

    def find_slow_flips(self) -> Iterator[_Flip]:
        """Yield the half turns that are neither seen to gain their speed, nor to lose it."""
        turn, later = self._measure_turns(_SLOW_FLIP_S)
        is_isolated = np.fmax(self._before, self._after[later]) < _MAX_WAVER_DEG
        return self._locate_flips(turn, later, _MIN_SLOW_FLIP_DEG, is_isolated)

    def _measure_turns(self, seconds: float) -> tuple[Values, Indices]:
        """Return the turn in degrees to the farthest frame within this time, and that frame."""
        time = self._time
        if seconds < 0:
            other = np.searchsorted(time, time + seconds)
        else:
            other = np.searchsorted(time, time + seconds, side="right") - 1
        turn = _measure_angle(self._vectors, self._vectors[other])
        # Too short a time does not show that a turn is small.
        is_known = (np.abs(time[other] - time) > _FLIP_S / 2) | (turn > _MAX_WAVER_DEG)
        return np.where(is_known, turn, np.nan), other

    def _locate_flips(
        self, turn: Values, later: Indices, min_turn_deg: float, is_sudden: Bool[np.ndarray, "_"]
    ) -> Iterator[_Flip]:
        """Yield the largest turn of each run of large ones, if one of them is sudden."""
        frames, vectors = self._frames, self._vectors
        for run in find_runs(turn > min_turn_deg):
            if not is_sudden[run].any():
                continue
            start = run.start + turn[run].argmax()
            end = later[start]
            is_turned = vectors[start : end + 1] @ (vectors[end] - vectors[start]) > 0
            yield frames[start], frames[start + is_turned.argmax()], frames[end]


def _measure_angle(first: Float[np.ndarray, "n d"], second: Float[np.ndarray, "n d"]) -> Values:
    """Compute the angles between unit vectors in degrees."""
    return np.degrees(np.arccos(np.vecdot(first, second).clip(-1, 1)))
