"""Joint angles of a pose, and how far its trunk and shanks lean. docs/exports.md has a table.

They follow the recommendations of the International Society of Biomechanics (ISB) as far as joint
centres allow: Wu et al., J. Biomech. 2002 (hip, spine) and 2005 (shoulder, elbow).
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Angle, Points3D, Vectors
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS, LIMBS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, mask_points, norm, root_relative

ANGLES = ("flexion", "adduction", "elevation", "elevation_plane", "lean_forward", "lean_right")
# Up in the image, in the camera's frame.
_UP = np.array([0.0, -1.0, 0.0])
# Nearer to the pole of a pair of angles than this, the first of them is not known: an error of the
# limb's direction changes it by more than three times as much. The plane of an arm's elevation has
# its poles at the axis of the trunk; flexion and leaning forward have theirs to the left and right.
_FROM_POLE_DEG = 20
# A limb that points up and to the side was lifted to the side, if it is so near to the frontal
# plane, and so far from straight up.
_FRONTAL_DEG, _FROM_TOP_DEG = 30, 30
Degrees = Float[np.ndarray, "*n"]


def joint_angles(joints: Points3D) -> dict[str, Float[np.ndarray, "T J"]]:
    """The `ANGLES` of METRO_14 or WITH_FEET joints, degrees; NaN for joints that do not have one.

    The trunk's lean is in the place of the neck, that of a shank in the place of the ankle.
    Joint centres do not show whether a knee or elbow is hyperextended, or how the pelvis tilts. So
    their flexion is never negative, and that of a hip is relative to the trunk.
    """
    joints = joints.astype(np.float64)
    angles = np.full((len(ANGLES), *joints.shape[:2]), np.nan)
    flexion, adduction, elevation, plane, forward, right = angles
    trunk, hips = root_relative(joints)[:, NECK], left_to_right(joints, HIPS)
    # Of who lies on the side, the hips do not show which way is forward.
    level = mask_points(hips, np.abs(_between(hips, _UP) - 90) < 90 - _FROM_POLE_DEG)
    # The axes of the pelvis follow the hips exactly, and the trunk as far as they can.
    pelvis = body_axes(np.cross(hips, np.cross(trunk, hips)), hips)
    thorax = body_axes(trunk, left_to_right(joints, SHOULDERS))
    vertical = body_axes(np.broadcast_to(_UP, trunk.shape), level)
    # The upper end of a segment leans in the opposite direction of its lower end.
    forward[:, NECK], right[:, NECK] = np.negative(_swing(-trunk, vertical))
    segments = np.diff(joints.swapaxes(0, 1)[LIMBS], axis=1)
    for side, outward in enumerate((1, -1)):
        (hip, knee, ankle), (shoulder, elbow, _) = LIMBS[..., side]
        (thigh, shank), (upper_arm, forearm) = segments[:, :, side]
        flexion[:, hip], aside = _swing(thigh, pelvis)
        adduction[:, hip] = -outward * aside
        flexion[:, knee], flexion[:, elbow] = _between(thigh, shank), _between(upper_arm, forearm)
        forward[:, ankle], right[:, ankle] = np.negative(_swing(shank, vertical))
        x, y, z = np.einsum("tij,tj->it", thorax, upper_arm)
        elevation[:, shoulder] = np.degrees(np.arctan2(np.hypot(x, z), -y))
        clear = np.abs(elevation[:, shoulder] - 90) <= 90 - _FROM_POLE_DEG
        plane[clear, shoulder] = np.degrees(np.arctan2(x, outward * z))[clear]
        if joints.shape[1] == len(WITH_FEET):
            heel, toe = (joints[:, WITH_FEET.sides(of)[side]] for of in ("heel", "toe"))
            flexion[:, ankle] = _between(shank, toe - heel) - 90
    return dict(zip(ANGLES, angles, strict=True))


def unwrap_degrees(angle: Angle) -> Angle:
    """An angle over time, degrees, that goes on beyond 180 instead of jumping to -180.

    Example:
        >>> unwrap_degrees(np.array([160, 170, -175, np.nan, -178])).tolist()
        [160.0, 170.0, 185.0, nan, 182.0]
    """
    usual = np.angle(np.exp(1j * np.radians(angle[np.isfinite(angle)])).sum(), deg=True)
    angle = angle.copy()
    for run in find_runs(np.isfinite(angle)):
        part = np.unwrap(angle[run], period=360)
        angle[run] = part - 360 * np.round((np.median(part) - usual) / 360)
    return angle


def angle_differences(a: Degrees, b: Degrees) -> Degrees:
    """How far angles are from each other, 0 to 180 degrees."""
    return np.abs((a - b + 180) % 360 - 180)


def _swing(segment: Vectors, axes: Float[np.ndarray, "T 3 3"]) -> tuple[Angle, Angle]:
    """How far a segment points forward, and from there to the right, instead of down; degrees.

    These are the first two angles of ISB's joint coordinate system of the hip, about Z and X. The
    first is NaN if the segment points to the side.
    """
    x, y, z = np.einsum("tij,tj->it", axes, segment)
    forward, right = np.degrees(np.arctan2(x, -y)), np.degrees(np.arctan2(z, np.hypot(x, y)))
    # Two pairs of angles lead to each direction. Past the horizontal, this one is the shorter way.
    beyond = (np.abs(forward) > 180 - _FRONTAL_DEG) & (np.abs(right) > _FROM_TOP_DEG)
    forward = np.where(beyond, forward - np.copysign(180, forward), forward)
    right = np.where(beyond, np.copysign(180, right) - right, right)
    return np.where(np.abs(np.abs(right) - 90) < _FROM_POLE_DEG, np.nan, forward), right


def _between(a: Vectors, b: Float[np.ndarray, "... 3"]) -> Angle:
    """The angle between vectors. Unlike the arccosine, it is precise near 0, too."""
    return np.degrees(np.arctan2(norm(np.cross(a, b)), (a * b).sum(-1)))
