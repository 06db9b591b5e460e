"""The joint angles of a pose, and the lean of its trunk and shanks. docs/exports.md lists them.

They follow the recommendations of the International Society of Biomechanics (ISB) as far as joint
centres allow: Wu et al., J. Biomech. 2002 (hip, spine) and 2005 (shoulder, elbow).
"""

from collections.abc import Mapping

import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Angle, Points3D, Vectors
from flowpose.geometry.skeletons import HIPS, LIMBS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, mask_points, norm, root_relative

ANGLES = ("flexion", "adduction", "elevation", "elevation_plane", "lean_forward", "lean_right")
# Up in the image, in camera coordinates.
_IMAGE_UP = np.array([0.0, -1.0, 0.0])
# Nearer than this to gimbal lock, the first of two Euler angles is undefined: an error in the
# limb's direction changes it by more than three times as much. For the plane of an arm's elevation,
# gimbal lock is along the trunk. For flexion and forward lean, it is to the left and to the right.
_GIMBAL_MARGIN_DEG = 20
# A limb that points up and sideways was abducted, not flexed, if it is this near the frontal plane,
_MAX_FROM_FRONTAL_DEG = 30
# and at least this far from straight up.
_MIN_FROM_VERTICAL_DEG = 30
# The angles at which a curve may wrap, in the order of preference. At all of these, the segment is
# upside down.
_WRAP_DEG = 180, 195, 165, 210, 150, 225, 135
# The clinical name of each angle on the page and in the API, with its angle and its joint.
_NAMED_ANGLES = {
    f"{side} {joint} {name}": (angle, f"{side[0]}_{joint}")
    for joint, name, angle in (
        ("knee", "flexion", "flexion"),
        ("hip", "flexion", "flexion"),
        ("ankle", "dorsiflexion", "flexion"),
        ("hip", "adduction", "adduction"),
        ("shoulder", "elevation", "elevation"),
        ("elbow", "flexion", "flexion"),
    )
    for side in ("right", "left")
} | {"trunk lean forward": ("lean_forward", "neck"), "trunk lean right": ("lean_right", "neck")}

Degrees = Float[np.ndarray, "*n"]


def joint_angles(
    joints: Points3D, up: Float[np.ndarray, "3"] = _IMAGE_UP
) -> dict[str, Float[np.ndarray, "T J"]]:
    """Compute the joint angles of a pose.

    Joint centres do not show whether a knee or elbow is hyperextended, or how the pelvis tilts. So
    their flexion is never negative, and hip flexion is relative to the trunk.

    Args:
        joints: METRO_14 or WITH_FEET in right-handed axes, shape (T, J, 3).
        up: The vertical in these axes, on which only the leans depend. The default is that of a
            level camera.

    Returns:
        Each of the `ANGLES` in degrees, shape (T, J). It is NaN for joints that do not have this
        angle, and where it is undefined. The lean of the trunk is stored at the neck, and that of
        a shank at its ankle.
    """
    joints = joints.astype(np.float64)
    angles = np.full((len(ANGLES), *joints.shape[:2]), np.nan)
    flexion, adduction, elevation, elevation_plane, lean_forward, lean_right = angles

    trunk = root_relative(joints)[:, NECK]
    hip_axis = left_to_right(joints, HIPS)
    # The axes of the pelvis follow the hips exactly, and the trunk as far as they can.
    pelvis_axes = body_axes(np.cross(hip_axis, np.cross(trunk, hip_axis)), hip_axis)
    thorax_axes = body_axes(trunk, left_to_right(joints, SHOULDERS))
    # If a person lies on their side, the hips do not show which way is forward.
    has_heading = np.abs(_angle_between(hip_axis, up) - 90) < 90 - _GIMBAL_MARGIN_DEG
    upright_axes = body_axes(np.broadcast_to(up, trunk.shape), mask_points(hip_axis, has_heading))

    # The upper end of a segment leans in the opposite direction of its lower end.
    lean_forward[:, NECK], lean_right[:, NECK] = np.negative(_swing_angles(-trunk, upright_axes))

    segments = np.diff(joints.swapaxes(0, 1)[LIMBS], axis=1)
    for side, lateral_sign in enumerate((1, -1)):
        (hip, knee, ankle), (shoulder, elbow, _) = LIMBS[..., side]
        (thigh, shank), (upper_arm, forearm) = segments[:, :, side]

        flexion[:, hip], thigh_to_right = _swing_angles(thigh, pelvis_axes)
        adduction[:, hip] = -lateral_sign * thigh_to_right
        flexion[:, knee] = _angle_between(thigh, shank)
        shank_lean = np.negative(_swing_angles(shank, upright_axes))
        lean_forward[:, ankle], lean_right[:, ankle] = shank_lean
        if joints.shape[1] == len(WITH_FEET):
            heel = joints[:, WITH_FEET.sides("heel")[side]]
            toe = joints[:, WITH_FEET.sides("toe")[side]]
            flexion[:, ankle] = _angle_between(shank, toe - heel) - 90

        x, y, z = np.einsum("tij,tj->it", thorax_axes, upper_arm)
        elevation[:, shoulder] = np.degrees(np.arctan2(np.hypot(x, z), -y))
        defined = np.abs(elevation[:, shoulder] - 90) <= 90 - _GIMBAL_MARGIN_DEG
        elevation_plane[defined, shoulder] = np.degrees(np.arctan2(x, lateral_sign * z))[defined]
        flexion[:, elbow] = _angle_between(upper_arm, forearm)
    return dict(zip(ANGLES, angles, strict=True))


def name_angles(
    angles: Mapping[str, Shaped[np.ndarray, "T J"]],
) -> dict[str, Shaped[np.ndarray, "T"]]:
    """Select the main angles from the result of `joint_angles`, or from masks of it.

    Returns:
        The values of each angle, shape (T,), by a clinical name such as "left knee flexion".
    """
    return {
        name: angles[angle][:, WITH_FEET.index[joint]]
        for name, (angle, joint) in _NAMED_ANGLES.items()
    }


def unwrap_degrees(angle: Angle) -> Angle:
    """Continue an angle in degrees, shape (T,), beyond 180, so that its curve does not jump there.

    The trunk of a handstand sways from 175 to 185 degrees, and not to -175. All values stay within
    one turn, so an upright trunk reads about 0 also after a somersault, or after a hidden limb has
    seemed to swing round. The curve of such a whole turn wraps once, while the segment is upside
    down. NaN stays NaN.

    Example:
        >>> unwrap_degrees(np.array([160, 170, -175, np.nan, -178])).tolist()
        [160.0, 170.0, 185.0, nan, 182.0]
    """
    curves = (angle - 360 * np.ceil((angle - highest) / 360) for highest in _WRAP_DEG)
    return min(curves, key=lambda curve: np.sum(np.abs(np.diff(curve[np.isfinite(curve)])) > 180))


def angle_differences(a: Degrees, b: Degrees) -> Degrees:
    """Compute the absolute differences between angles the short way around, 0 to 180 degrees."""
    return np.abs((a - b + 180) % 360 - 180)


def _swing_angles(segment: Vectors, axes: Float[np.ndarray, "T 3 3"]) -> tuple[Angle, Angle]:
    """Return by how many degrees a segment swings from straight down: forward, then to the right.

    These are the first two angles of the ISB's joint coordinate system of the hip, about Z and X.
    The first is NaN near gimbal lock, where the segment points sideways.
    """
    x, y, z = np.einsum("tij,tj->it", axes, segment)
    forward = np.degrees(np.arctan2(x, -y))
    right = np.degrees(np.arctan2(z, np.hypot(x, y)))
    # Two pairs of angles give each direction. For abduction past the horizontal, take the other.
    near_frontal_plane = np.abs(forward) > 180 - _MAX_FROM_FRONTAL_DEG
    abducted = near_frontal_plane & (np.abs(right) > _MIN_FROM_VERTICAL_DEG)
    forward = np.where(abducted, forward - np.copysign(180, forward), forward)
    right = np.where(abducted, np.copysign(180, right) - right, right)
    gimbal_lock = np.abs(np.abs(right) - 90) < _GIMBAL_MARGIN_DEG
    return np.where(gimbal_lock, np.nan, forward), right


def _angle_between(a: Vectors, b: Float[np.ndarray, "... 3"]) -> Angle:
    """Return the angle between vectors in degrees. Unlike the arccosine, it is precise near 0."""
    return np.degrees(np.arctan2(norm(np.cross(a, b)), (a * b).sum(-1)))
