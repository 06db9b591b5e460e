"""What the image shows of the bend of a knee or elbow. See docs/method.md.

A bone of length L that is tilted out of the image plane by the angle a has the length L cos a
in the image (Taylor, CVIU 2000). So a limb that looks straight, and has its full length, is
straight.

But the cosine is flat. A bend of 30 degrees along the line of sight shortens a limb by only 3 %,
and the keypoints are not so exact. One camera cannot tell such a limb from a straight one.

The limits were chosen with benchmarks/check_limbs.py, on the people for validation.
"""

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import JointMask, Points3D, Times
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.skeletons import LIMBS
from flowpose.geometry.vectors import norm, normalize

# A bone's full length is this quantile of its lengths in the image. Higher ones follow the noise.
_FULL_LENGTH_QUANTILE = 0.75
# It may never lie in the image plane, so it has at least this fraction of its estimated length.
_MIN_FULL_LENGTH = 0.95
# A length in the image is wrong by at most this fraction of that.
_MAX_LENGTH_ERROR = 0.08
# Between these flexions, the estimate counts as evidence: it does not bend straight limbs so far.
_RELIABLE_FLEXION_DEG = 50, 60
# It bends those that are elevated by so much more.
_ELEVATED_BIAS_DEG = 15
# A clear bend also proves the smaller ones within this time of it, as in a squat or a step.
_WINDOW_S = 0.3
# Up to the first flexion, a limb is nearly straight. The second is a clear bend.
_NEARLY_STRAIGHT_DEG = 20
_CLEAR_BEND_DEG = 35
# From the side, a smaller bend is known if the image shows all of it but for this margin. From
# the front there is none, because a small bend in the image is mostly the noise of the keypoints.
_SIDE_MARGIN_DEG = 10
# A limb is folded in the image if it looks bent by more than this.
_FOLDED_DEG = 120
# Its flexion is ambiguous if it would be larger by this much with the lower bone's depth mirrored.
_MAX_AMBIGUITY_DEG = 30
# A limb counts as elevated between these angles, to the side or above the horizontal.
_ELEVATION_DEG = 20, 35
# Avoids a division by 0 for a bone that points at the camera.
_MIN_LENGTH_M = 1e-6

# The axes are frame, leg or arm, and side. Bones have the upper and the lower one before these.
_LimbValues = Float[np.ndarray, "T 2 2"]
_LimbMask = Bool[np.ndarray, "T 2 2"]
_BoneValues = Float[np.ndarray, "2 T 2 2"]
_BoneConstants = Float[np.ndarray, "2 1 2 2"]


def find_ambiguous_flexions(joints: Points3D, time: Times, seen: JointMask) -> JointMask:
    """Find the knees and elbows of a lifted pose that would look the same with another flexion.

    A bent limb may as well be straight. And if a limb is folded in the image, its lower bone may
    lead toward the camera or away from it.

    Args:
        joints: METRO_14 or WITH_FEET relative to the camera in m, shape (T, J, 3).
        time: The time of each frame in s, shape (T,).
        seen: The joints that are visible, shape (T, J).

    Returns:
        A mask of shape (T, J); false where the limb is not seen.
    """
    limbs = _Limbs(joints, seen)
    flexion = limbs.compute_flexion(limbs.tilt)
    margin = _SIDE_MARGIN_DEG * limbs.side_view
    needed = np.minimum(flexion - margin, _CLEAR_BEND_DEG)
    ambiguous = (flexion > _NEARLY_STRAIGHT_DEG) & (limbs.find_min_flexion(time) < needed)

    mirrored = limbs.compute_flexion(limbs.tilt * np.array([1, -1])[:, None, None, None])
    is_folded = limbs.cosine < np.cos(np.radians(_FOLDED_DEG))
    ambiguous |= is_folded & (mirrored > flexion + _MAX_AMBIGUITY_DEG)
    mask = np.zeros(seen.shape, bool)
    mask[:, LIMBS[:, 1]] = limbs.seen & ambiguous
    return mask


class _Limbs:
    """The limbs, each seen along the line of sight to its knee or elbow.

    Attributes:
        seen: Whether its two outer joints are seen.
        side_view: From 0 if the person is seen from the front or the back, to 1 from the side.
        elevation: From 0 to 1: whether the limb reaches across the image to the side or upward.
        length: Of each bone in the image, m at the joint.
        full_length: The length that it has when it lies in the image plane, m. It is NaN if
            the limb is never seen.
        tilt: Its angle from that plane, rad. It is positive if the bone leads away from the camera.
        cosine: Of the angle between the two bones in the image.
    """

    def __init__(self, joints: Points3D, seen: JointMask) -> None:
        start, middle, end = np.moveaxis(joints[:, LIMBS], 2, 0)
        bones, view_direction = np.array([middle - start, end - middle]), normalize(middle)
        depth = np.vecdot(bones, view_direction)
        projected = bones - depth[..., None] * view_direction
        self.seen: _LimbMask = np.all(seen[:, LIMBS[:, 1:]], axis=2)
        self.length = np.maximum(norm(projected), _MIN_LENGTH_M)
        self.full_length = _measure_full_length(self.length, norm(bones), self.seen)
        self.tilt = np.arctan2(depth, self.length)
        self.cosine = np.vecdot(*projected) / self.length.prod(0)

        # A hip or a shoulder that was never detected gives no direction.
        outward = np.nan_to_num(normalize(start - start[:, :, ::-1]))
        up = np.nan_to_num(normalize(np.diff(start.mean(2, keepdims=True), axis=1)))
        direction = projected.sum(0) / norm(end - start)[..., None].clip(_MIN_LENGTH_M)
        reach = np.maximum(np.vecdot(direction, outward), np.vecdot(direction, up))
        low, high = np.sin(np.radians(_ELEVATION_DEG))
        self.elevation = np.clip((reach - low) / (high - low), 0, 1)
        self.side_view = np.vecdot(outward, view_direction) ** 2

    def compute_tilt(self, error: float) -> _BoneValues:
        """Compute the size of the tilts (rad), if the bones look too short by this fraction."""
        return np.arccos(np.clip(self.length / self.full_length + error, 0, 1))

    def compute_flexion(self, tilt: _BoneValues) -> _LimbValues:
        """Compute the flexion in degrees for any tilts of the bones, with the same image."""
        cosine = self.cosine * np.cos(tilt).prod(0) + np.sin(tilt).prod(0)
        return np.degrees(np.arccos(cosine.clip(-1, 1)))

    def find_min_flexion(self, time: Times) -> _LimbValues:
        """Find the flexion (degrees) that a limb must reach near each frame to look as it does."""
        # Each bone leads to the side that the estimate says, by an angle within these limits.
        least = self.compute_tilt(_MAX_LENGTH_ERROR)
        most = np.maximum(self.compute_tilt(-_MAX_LENGTH_ERROR), np.abs(self.tilt))
        low, high = np.where(self.tilt > 0, [least, most], [-most, -least])
        straightest = ((low.max(0) + high.min(0)) / 2).clip(low, high)
        flexion = self.compute_flexion(self.tilt)
        unbiased = flexion - _ELEVATED_BIAS_DEG * self.elevation
        reliable = flexion * np.interp(unbiased, _RELIABLE_FLEXION_DEG, [0, 1])
        min_flexion = np.nan_to_num(np.maximum(self.compute_flexion(straightest), reliable))
        radius = round(_WINDOW_S / frame_interval(time))
        return maximum_filter1d(min_flexion, 2 * radius + 1, axis=0)


def _measure_full_length(
    projected: _BoneValues, in_3d: _BoneValues, seen: _LimbMask
) -> _BoneConstants:
    """Estimate each bone's full length from its lengths in the frames in which it is seen, m."""
    full_length = np.full_like(projected[:, :1], np.nan)
    for limb, side in np.argwhere(seen.any(0)):
        rows = np.s_[:, seen[:, limb, side], limb, side]
        longest = np.quantile(projected[rows], _FULL_LENGTH_QUANTILE, axis=1)
        least = _MIN_FULL_LENGTH * np.median(in_3d[rows], axis=1)
        full_length[:, 0, limb, side] = np.maximum(longest, least)
    return full_length
