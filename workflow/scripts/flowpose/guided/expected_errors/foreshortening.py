"""Finding the angles of the limbs that cannot be determined from a single camera.

A bone of length L that is tilted out of the image plane by the angle a has the length L cos a in
the image (Taylor, CVIU 2000). So a limb that looks straight, and has its full length in the image,
really is straight.

But the cosine is flat near 0. A bend of 30 degrees along the line of sight shortens a limb by only
3 %, and the keypoints are less accurate than that. So one camera cannot tell such a limb from a
straight one. This module marks these joints, so that a larger uncertainty can be reported for their
flexion angles. It also finds upper arms that are raised along the line of sight.

The thresholds were chosen with benchmarks/check_limbs.py, on validation data.
"""

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import JointMask, Points3D, Times
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.skeletons import HIPS, LIMBS, NECK
from flowpose.geometry.vectors import norm, normalize

# A bone's full length is this quantile of its lengths in the image. Higher ones follow the noise.
_FULL_LENGTH_QUANTILE = 0.75
# A bone may be foreshortened in every frame, so its full length is at least this fraction of its
# estimated 3D length.
_MIN_FULL_LENGTH = 0.95
# A bone's length in the image is wrong by at most this fraction of its full length.
_MAX_LENGTH_ERROR = 0.08
# From the first to the second flexion, the estimated pose itself becomes evidence of a bend,
# because errors of the estimate do not bend a straight limb so far.
_RELIABLE_FLEXION_DEG = 50, 60
# For a limb that is raised sideways or upward, these errors are larger by this angle.
_ELEVATED_BIAS_DEG = 15
# A clear bend also confirms the smaller bends within this time of it, as in a squat or a stride.
_WINDOW_S = 0.3
# Up to the first flexion, a limb is nearly straight. The second is a clear bend.
_NEARLY_STRAIGHT_DEG = 20
_CLEAR_BEND_DEG = 35
# In a side view, a smaller bend counts as confirmed if the image shows all of it but for this
# margin. A frontal view has no margin, because a small bend in the image is then mostly keypoint
# noise.
_SIDE_MARGIN_DEG = 10
# A limb is folded in the image if it looks bent by more than this.
_FOLDED_DEG = 120
# A folded limb is ambiguous if mirroring the lower bone's depth would raise its flexion by this
# much.
_MAX_AMBIGUITY_DEG = 30
# A limb's `elevation` rises from 0 to 1 between these angles, to the side or above the horizontal.
_ELEVATION_DEG = 20, 35
# In motion capture, an upper arm has 0.56 of the trunk's length, and seldom less than this.
_MIN_UPPER_ARM_PER_TRUNK = 0.52
# Avoids a division by 0 for a bone that points at the camera.
_MIN_LENGTH_M = 1e-6

# The axes are frame, leg or arm, and side. Bones have a further first axis: upper or lower bone.
_LimbValues = Float[np.ndarray, "T 2 2"]
_LimbMask = Bool[np.ndarray, "T 2 2"]
_BoneValues = Float[np.ndarray, "2 T 2 2"]
_BoneConstants = Float[np.ndarray, "2 1 2 2"]


def find_ambiguous_flexions(joints: Points3D, time: Times, seen: JointMask) -> JointMask:
    """Find the knees and elbows that would look the same in the image with a different flexion.

    The function is meant for poses whose depth was estimated from one camera. It finds two cases:

    * A limb that is estimated as bent may really be straighter. This happens if the bend lies along
      the line of sight, and hardly shortens the limb in the image.
    * A limb looks folded in the image. Its shank or forearm may then point either toward the camera
      or away from it.

    Args:
        joints: The 3D joints (the 14 body joints, optionally followed by foot joints) in camera
            coordinates, in metres, shape (T, J, 3).
        time: The time of each frame in seconds, shape (T,).
        seen: The mask of the visible joints, shape (T, J).

    Returns:
        A mask of shape (T, J) that is true at the ambiguous knees and elbows. It is false at all
        other joints, and where the limb is not visible.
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


def measure_missing_depth(joints: Points3D) -> Float[np.ndarray, "T 2"]:
    """Measure how much more depth each upper arm would need to have a plausible length.

    An estimator may explain an arm that is raised toward the camera as a short arm that hangs down.
    An upper arm that is too short for the trunk reveals this error.

    Args:
        joints: The 3D joints in camera coordinates, in metres, shape (T, J, 3).

    Returns:
        The shift of the right and the left elbow along the line of sight in metres, shape (T, 2).
        It is 0 for an arm that is long enough, and negative toward the camera.
    """
    shoulders, elbows = joints[:, LIMBS[1, 0]], joints[:, LIMBS[1, 1]]
    trunks = norm(joints[:, NECK] - joints[:, HIPS].mean(1))
    trunk = np.nanmedian(trunks) if np.isfinite(trunks).any() else 0
    missing = np.fmax((_MIN_UPPER_ARM_PER_TRUNK * trunk) ** 2 - norm(elbows - shoulders) ** 2, 0)
    depth = np.vecdot(elbows - shoulders, normalize(elbows))
    return np.nan_to_num(np.copysign(np.sqrt(depth**2 + missing), depth) - depth)


class _Limbs:
    """The 3D bones of the legs and arms, split into their parts along and across the line of sight.

    This is used to find knees and elbows whose flexion one camera cannot determine. Each limb is
    viewed along the ray from the camera to its knee or elbow. An array with one value per limb has
    the shape (T, 2, 2): frame, leg or arm, and right or left. An array with one value per bone has
    the shape (2, T, 2, 2), whose first axis is the upper or the lower bone.

    Args:
        joints: The 3D joints in camera coordinates, in metres, shape (T, J, 3).
        seen: The mask of the visible joints, shape (T, J).

    Attributes:
        seen: Whether the limb's two outer joints, such as knee and ankle, are visible.
        length: The length of each bone after projection onto the image plane, in metres.
        full_length: The estimated length of each bone without foreshortening, in metres. NaN if the
            limb is never visible.
        tilt: The angle between each bone and the image plane in radians, positive if the bone
            points away from the camera.
        cosine: The cosine of the angle between the limb's two bones in the image.
        elevation: How far the limb reaches sideways or upward in the image, from 0 to 1.
        side_view: 0 if the person is seen from the front or the back, rising to 1 in a side view.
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
        """Compute the angle between each limb bone and the image plane, from its foreshortening.

        The angle is `arccos(projected length / full length + error)`.

        Args:
            error: A correction that is added to the ratio of the two lengths, such as 0.08. A
                positive value gives smaller angles.

        Returns:
            The unsigned tilts in radians, shape (2, T, 2, 2): upper or lower bone, frame, leg or
            arm, and side.
        """
        return np.arccos(np.clip(self.length / self.full_length + error, 0, 1))

    def compute_flexion(self, tilt: _BoneValues) -> _LimbValues:
        """Compute the flexion of each knee and elbow if its bones had the given tilts in depth.

        The directions of the bones in the image stay as they are.

        Args:
            tilt: The angle between each bone and the image plane in radians, positive away from the
                camera, shape (2, T, 2, 2): upper or lower bone, frame, leg or arm, and side.

        Returns:
            The flexion in degrees, where 0 is a straight limb, shape (T, 2, 2).
        """
        cosine = self.cosine * np.cos(tilt).prod(0) + np.sin(tilt).prod(0)
        return np.degrees(np.arccos(cosine.clip(-1, 1)))

    def find_min_flexion(self, time: Times) -> _LimbValues:
        """Compute a lower bound on the peak flexion of each knee and elbow around each frame.

        One camera hardly shows a bend along the line of sight. So in each frame, the bound is the
        flexion of the straightest 3D limb that would look the same in the image, within a tolerance
        for the bone lengths. Where the estimated 3D pose is bent by more than about 60 degrees, its
        own flexion is trusted and used instead. Finally, each frame gets the maximum of the bounds
        within ±0.3 s.

        Args:
            time: The time of each frame in seconds, shape (T,).

        Returns:
            The flexion in degrees, shape (T, 2, 2): frame, leg or arm, and side.
        """
        # Each bone points toward or away from the camera as estimated, with a tilt within these
        # limits.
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
    """Estimate the full length of each arm and leg bone, that is, without foreshortening.

    The estimate is the upper quartile of the bone's projected lengths, over the frames in which the
    limb is visible. A bone may be foreshortened in all frames, so the estimate is raised to at
    least 95 % of the bone's median length in 3D.

    Returns:
        The lengths in metres. They are NaN for a limb that is never visible.
    """
    full_length = np.full_like(projected[:, :1], np.nan)
    for limb, side in np.argwhere(seen.any(0)):
        rows = np.s_[:, seen[:, limb, side], limb, side]
        longest = np.quantile(projected[rows], _FULL_LENGTH_QUANTILE, axis=1)
        least = _MIN_FULL_LENGTH * np.median(in_3d[rows], axis=1)
        full_length[:, 0, limb, side] = np.maximum(longest, least)
    return full_length
