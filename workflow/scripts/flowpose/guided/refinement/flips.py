"""Detect front/back flips of an estimated pose, which are too sudden for a real body.

The image of a small or dark person hardly shows which way they face. So a pose estimator may
suddenly mirror the depth, or swap left and right in the whole body.

`undo_depth_flips` repairs a mirrored depth before the pose is refined. After the refinement,
`find_flipped_frames` finds any remaining flips of the trunk, the hips or the shoulders. The joints
in those frames are then reported as not visible.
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
# In the same time just before or after a flip, the body turns by less than this angle. Real
# pirouettes and turning jumps need time to gain their angular speed, and to lose it.
_MAX_REST_DEG = 30
# The trunk turns by at least this angle in a flip. Real trunks did so in 3 of 2,700 recordings.
_MIN_TRUNK_FLIP_DEG = 130
# The corresponding angle for the vector of all joints' depths. In real motion, this vector turned
# by up to 135 degrees.
_MIN_DEPTH_FLIP_DEG = 140
# The refinement may spread a flip of the trunk over this longer time, in which the trunk must turn
# by the angle below. Some real half turns are just as fast.
_SLOW_FLIP_S = 0.31
_MIN_SLOW_FLIP_DEG = 150
# But in a real half turn, the trunk also turns by more than this angle just before or after. The
# estimated trunk of a poorly lit person wavers by less.
_MAX_WAVER_DEG = 45
# No spine turns the shoulders this far against the hips, even with the errors of an estimate.
_MAX_TWIST_DEG = 110
# A longer run of mirrored frames is not repaired, because the flip that ends it may have been
# missed.
_MAX_MIRRORED_S = 2.0
# The factors of x, y and z that mirror the depth, and that turn the body around the vertical.
_MIRROR = (1, 1, -1)
_HALF_TURN = (-1, 1, -1)

_Flip = tuple[int, int, int]  # a flip's start, the first frame past its middle, and its end

_log = logging.getLogger(__name__)


def undo_depth_flips(joints: Joints3D, time: Times, estimated: FrameMask) -> Joints3D:
    """Repair the frames in which a pose estimator has suddenly mirrored the depth of a 3D pose.

    The function looks for flips: moments at which the joints' depths reverse almost completely
    within 0.25 s. A flip is ignored if a real half turn or a left/right swap explains it better
    than mirroring does. The remaining flips divide the sequence into stretches that are alternately
    correct and mirrored. Of these two sets of stretches, the one with fewer frames is taken to be
    mirrored. A mirrored stretch is repaired only if it lasts at most 2 s.

    Args:
        joints: The joints relative to the root, in metres and in the camera's axes, shape (T, 14,
            3).
        time: The time of each frame in seconds, shape (T,).
        estimated: The mask of the frames that have a real estimate, not an interpolated one, shape
            (T,).

    Returns:
        A copy of the joints, with z negated in the repaired frames.
    """
    depths = joints[..., 2] - joints[..., 2].mean(1, keepdims=True)
    is_mirrored = np.zeros(len(time), bool)
    for start, middle, end in _Turns(depths, time, estimated).find_flips(_MIN_DEPTH_FLIP_DEG):
        # In a side view, a left/right swap or a real half turn reverses the depths, too. So the
        # mirror image must be the hypothesis that best matches the pose before the flip.
        after = joints[end]
        hypotheses = np.array([after * _MIRROR, after, after[MIRRORED], after * _HALF_TURN])
        is_mirrored[middle:] ^= norm(hypotheses - joints[start]).sum(1).argmin() == 0
    # The estimator is right in most frames, so the mirrored frames are the minority.
    is_mirrored ^= is_mirrored.mean() > 0.5

    joints = joints.copy()
    for run in find_runs(is_mirrored):
        if np.ptp(time[run]) <= _MAX_MIRRORED_S:
            joints[run] *= _MIRROR
            _log.info("pose: undid a mirrored depth in frames %d to %d", run.start, run.stop - 1)
    return joints


def find_flipped_frames(joints: Points3D, time: Times, estimated: FrameMask) -> FrameMask:
    """Find the frames in which a pose flips between front and back, or faces the wrong way.

    A flip is an approximate half turn of the trunk that is too sudden for a real body. The frames
    of each flip are marked. The person faces one way before the flip and the opposite way after it.
    The orientation that is held for less time is taken to be wrong, and its frames are also marked.
    Frames in which the shoulders are twisted impossibly far against the hips are marked as well.

    Args:
        joints: The 3D joints (the 14 body joints, optionally followed by foot joints) in metres,
            shape (T, J, 3); NaN if unknown.
        time: The time of each frame in seconds, shape (T,).
        estimated: The mask of the frames that have a real estimate, not an interpolated one, shape
            (T,).

    Returns:
        The mask of the frames whose pose must not be trusted, shape (T,).
    """
    hips, shoulders = left_to_right(joints, HIPS), left_to_right(joints, SHOULDERS)
    twist = np.where(estimated, _measure_angle(normalize(hips), normalize(shoulders)), 0)
    is_flipped = binary_propagation(twist > _MAX_TWIST_DEG, mask=twist > _MAX_TWIST_DEG / 2)

    right = hips + shoulders
    turns = _Turns(right, time, estimated)
    for start, middle, end in (*turns.find_flips(_MIN_TRUNK_FLIP_DEG), *turns.find_slow_flips()):
        alignment = right @ (normalize(right[end]) - normalize(right[start]))
        # Count the frames for which the trunk has faced the old way, and will face the new way.
        before = np.append(estimated[:middle][::-1] & (alignment[:middle][::-1] > 0), True).argmax()
        after = np.append(estimated[middle:] & (alignment[middle:] < 0), True).argmax()
        wrong = slice(middle - before, middle) if before < after else slice(middle, middle + after)
        is_flipped[start : end + 1] = is_flipped[wrong] = True
    return is_flipped


class _Turns:
    """Finds sudden reversals (flips) in the direction of a vector that changes over time."""

    def __init__(
        self, vectors: Float[np.ndarray, "T d"], time: Times, estimated: FrameMask
    ) -> None:
        self._frames = np.flatnonzero(estimated & is_finite(vectors) & vectors.any(1))
        self._vectors, self._time = normalize(vectors[self._frames]), time[self._frames]
        self._before, _ = self._measure_turns(-_FLIP_S)
        self._after, _ = self._measure_turns(_FLIP_S)

    def find_flips(self, min_turn_deg: float) -> Iterator[_Flip]:
        """Find flips: large, abrupt rotations of a vector, such as the trunk's left-to-right axis.

        A flip is a rotation by more than `min_turn_deg` within 0.25 s. The vector must also be
        nearly at rest (rotate by less than 30 degrees) during the 0.25 s before or the 0.25 s
        after. Time without data, such as beyond the end of the video, does not count as rest.

        Args:
            min_turn_deg: The angle that a rotation must exceed to count as a flip, in degrees.

        Returns:
            An iterator with three frame indices for each flip: its start, the first frame past half
            of the rotation, and its end.
        """
        turn, later = self._measure_turns(_FLIP_S)
        rests = (self._before < _MAX_REST_DEG) | (self._after[later] < _MAX_REST_DEG)
        return self._locate_flips(turn, later, min_turn_deg, rests)

    def find_slow_flips(self) -> Iterator[_Flip]:
        """Find isolated half turns of a body axis, which are probably errors of the pose estimator.

        Such a flip is a rotation by more than 150 degrees within 0.31 s, with less than 45 degrees
        of rotation both in the 0.25 s before and in the 0.25 s after. A real body can turn as fast,
        but is then seen to speed up or to slow down.

        Returns:
            An iterator with three frame indices for each flip: its start, the first frame past half
            of the rotation, and its end.
        """
        turn, later = self._measure_turns(_SLOW_FLIP_S)
        is_isolated = np.fmax(self._before, self._after[later]) < _MAX_WAVER_DEG
        return self._locate_flips(turn, later, _MIN_SLOW_FLIP_DEG, is_isolated)

    def _measure_turns(self, seconds: float) -> tuple[Values, Indices]:
        """Measure how far a direction vector rotates within a given time, starting from each frame.

        Only the frames that have a valid vector are used. Each is compared with the last such frame
        within the next `seconds`. A negative `seconds` looks back in time instead.

        Returns:
            Two arrays with one entry per valid frame. The first has the angle of rotation in
            degrees. The second has the index, among the valid frames, of the frame that was
            compared. An angle of up to 45 degrees is replaced by NaN if the two frames are at most
            0.125 s apart, because so short an interval does not prove that the vector is at rest.
        """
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
        """Merge overlapping detections of a large rotation of a vector into single flips.

        The vector's rotation has been measured over a short time window that starts at each valid
        frame (a frame with an estimated vector). The windows overlap, so one flip is detected at
        several consecutive frames. From each such run of detections, the largest rotation is kept.
        A run is skipped if none of its rotations is sudden.

        Args:
            turn: The angle of the rotation that starts at each valid frame, in degrees.
            later: The index of the valid frame at which each rotation ends.
            min_turn_deg: The angle above which a rotation is large.
            is_sudden: Whether each rotation starts or stops too abruptly to be real.

        Yields:
            The flip's start, the first frame past half of the rotation, and its end. These are
            indices into all frames, not only the valid ones.
        """
        frames, vectors = self._frames, self._vectors
        for run in find_runs(turn > min_turn_deg):
            if not is_sudden[run].any():
                continue
            start = run.start + turn[run].argmax()
            end = later[start]
            is_turned = vectors[start : end + 1] @ (vectors[end] - vectors[start]) > 0
            yield frames[start], frames[start + is_turned.argmax()], frames[end]


def _measure_angle(first: Float[np.ndarray, "n d"], second: Float[np.ndarray, "n d"]) -> Values:
    """Compute the angle in degrees between corresponding rows of two arrays of unit vectors."""
    return np.degrees(np.arccos(np.vecdot(first, second).clip(-1, 1)))
