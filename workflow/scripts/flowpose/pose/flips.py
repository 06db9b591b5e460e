"""Flips between front and back: changes that are too sudden for a body.

The image of a small or dark person hardly shows which way they face. So a detector may mirror the
depth, or swap left and right in the whole body. A mirrored depth is repaired before the refinement.
Where the trunk of the refined pose still flips, the frames count as not seen.
"""

import logging
from collections.abc import Iterator

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Joints3D, Points3D, Times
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
# A longer stretch is left as it is, because the flip that ends it may have been missed.
_MAX_MIRRORED_S = 2.0
_MIRROR = (1, 1, -1)
_HALF_TURN = (-1, 1, -1)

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
    for start, middle, end in _find_flips(depths, time, estimated, _MIN_DEPTH_FLIP_DEG):
        # From the side, swapped names and a real half turn reverse the depths, too.
        after = joints[end]
        readings = np.array([after * _MIRROR, after, after[MIRRORED], after * _HALF_TURN])
        is_mirrored[middle:] ^= norm(readings - joints[start]).sum(1).argmin() == 0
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
    right = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    is_flipped = np.zeros(len(time), bool)
    for start, middle, end in _find_flips(right, time, estimated, _MIN_TRUNK_FLIP_DEG):
        alignment = right @ (normalize(right[end]) - normalize(right[start]))
        # How long the trunk has faced the old way, and how long it will face the new one.
        before = np.append(estimated[:middle][::-1] & (alignment[:middle][::-1] > 0), True).argmax()
        after = np.append(estimated[middle:] & (alignment[middle:] < 0), True).argmax()
        wrong = slice(middle - before, middle) if before < after else slice(middle, middle + after)
        is_flipped[start : end + 1] = is_flipped[wrong] = True
    return is_flipped


def _find_flips(
    vectors: Float[np.ndarray, "T d"], time: Times, estimated: FrameMask, min_turn_deg: float
) -> Iterator[tuple[int, int, int]]:
    """Yield the frames before, just past the middle of, and after each sudden turn of a vector."""
    frames = np.flatnonzero(estimated & is_finite(vectors) & vectors.any(1))
    vectors, time = normalize(vectors[frames]), time[frames]
    earlier = np.searchsorted(time, time - _FLIP_S)
    later = np.searchsorted(time, time + _FLIP_S, side="right") - 1
    turn_before, turn = (
        np.degrees(np.arccos(np.vecdot(vectors, vectors[other]).clip(-1, 1)))
        for other in (earlier, later)
    )
    # At the ends of the video and at gaps, nothing shows that the body rests.
    rests_before = (turn_before < _MAX_REST_DEG) & (time - time[earlier] > _FLIP_S / 2)
    rests_after = (turn < _MAX_REST_DEG) & (time[later] - time > _FLIP_S / 2)

    is_sudden = rests_before | rests_after[later]
    for run in find_runs(turn > min_turn_deg):
        if not is_sudden[run].any():
            continue
        start = run.start + turn[run].argmax()
        end = later[start]
        is_turned = vectors[start : end + 1] @ (vectors[end] - vectors[start]) > 0
        yield frames[start], frames[start + is_turned.argmax()], frames[end]
