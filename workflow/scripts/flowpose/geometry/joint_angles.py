"""Compute anatomical joint angles, and the lean of the trunk and the shanks, from a 3D pose.

The angles follow the recommendations of the International Society of Biomechanics (ISB) as far as
joint centres allow: Wu et al., J. Biomech. 2002 (hip, spine) and 2005 (shoulder, elbow).
docs/reference/exports.md lists all angles with their signs.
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
# The angles at which a time series may jump by 360 degrees, in the order of preference. At all of
# them, the segment is upside down.
_WRAP_DEG = 180, 195, 165, 210, 150, 225, 135
# The clinical names that the web page and the API use, each with its kind of angle and its joint.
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
    """Compute the anatomical joint angles of a 3D pose in each frame, in degrees.

    Joint centres do not show whether a knee or an elbow is hyperextended, or how the pelvis tilts.
    So the flexion of knees and elbows is never negative, and hip flexion is relative to the trunk.

    Args:
        joints: The joints of `METRO_14`, or of `WITH_FEET` for the ankle's dorsiflexion, in any
            right-handed axes, shape (T, J, 3).
        up: The upward direction in those axes, shape (3,). Only the leans depend on it. The default
            is right for the coordinates of a level camera.

    Returns:
        An array of shape (T, J) for each kind of angle: "flexion" (hips, knees, ankles and elbows),
        "adduction" (hips), "elevation" and "elevation_plane" (shoulders), and "lean_forward" and
        "lean_right". The lean of the trunk is stored at the neck, and that of a shank at its ankle.
        A value is NaN if the joint does not have that angle, or if the angle is undefined.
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
    """Pick out the main joint angles, under clinical names such as "left knee flexion".

    Args:
        angles: An array of shape (T, J) for each kind of angle, as `joint_angles` returns them.
            Other values in the same layout, such as masks, work too.

    Returns:
        An array of shape (T,) for each of 14 named angles: six on each side of the body, and the
        forward and sideways lean of the trunk.
    """
    return {
        name: angles[angle][:, WITH_FEET.index[joint]]
        for name, (angle, joint) in _NAMED_ANGLES.items()
    }


def unwrap_degrees(angle: Float[np.ndarray, "T *n"]) -> Float[np.ndarray, "T *n"]:
    """Remove the jumps of 360 degrees from a time series of angles that wraps at ±180 degrees.

    For example, the trunk's lean in a handstand should go from 175 to 185 degrees, not to -175.
    Unlike `np.unwrap`, this function keeps all values within one interval of 360 degrees, which it
    chooses to give the fewest jumps. A full rotation, such as a somersault, therefore keeps one
    jump, and the upright trunk is at about 0 degrees again afterwards, not at 360.

    Args:
        angle: The angle in each frame in degrees, shape (T,), or several such time series, shape
            (T, ...). NaN stays NaN.

    Returns:
        The angles, each shifted by a multiple of 360 degrees.

    Examples:
        >>> unwrap_degrees(np.array([160, 170, -175, np.nan, -178])).tolist()
        [160.0, 170.0, 185.0, nan, 182.0]
    """
    series = angle.reshape(len(angle), -1)
    result = _wrap_degrees(series, _WRAP_DEG[0])
    # Only a series that spans over half a turn can have a jump, and hardly any does.
    for n in np.flatnonzero(np.fmax.reduce(result) - np.fmin.reduce(result) > 180):
        curves = (_wrap_degrees(series[:, n], highest) for highest in _WRAP_DEG)
        result[:, n] = min(curves, key=_count_jumps)
    return result.reshape(angle.shape)


def _wrap_degrees(angle: Degrees, highest: float) -> Degrees:
    """Shift each angle by whole turns into the 360 degrees that end at `highest`."""
    return angle - 360 * np.ceil((angle - highest) / 360)


def _count_jumps(curve: Angle) -> int:
    return int(np.sum(np.abs(np.diff(curve[np.isfinite(curve)])) > 180))


def angle_differences(a: Degrees, b: Degrees) -> Degrees:
    """Compute the absolute difference between angles, going the shorter way around the circle.

    Args:
        a: Angles in degrees, of any shape.
        b: The angles to compare with, in degrees, of the same shape.

    Returns:
        The differences, from 0 to 180 degrees.

    Examples:
        >>> angle_differences(np.array([170.0]), np.array([-170.0])).tolist()
        [20.0]
    """
    return np.abs((a - b + 180) % 360 - 180)


def _swing_angles(segment: Vectors, axes: Float[np.ndarray, "T 3 3"]) -> tuple[Angle, Angle]:
    """Compute how far a body segment is swung forward and to the right from hanging straight down.

    These are the first two angles of the ISB's joint coordinate system of the hip, about Z and X.

    Args:
        segment: The direction of the segment in each frame, shape (T, 3).
        axes: The reference axes as rows that point forward, up and to the right, shape (T, 3, 3).

    Returns:
        The forward and the rightward angle in degrees, each of shape (T,). The forward angle is NaN
        near gimbal lock, where the segment points sideways.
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
    """Compute the angle between two vectors in each frame, from 0 to 180 degrees.

    The formula uses the arctangent, which unlike the arccosine is precise near 0.
    """
    return np.degrees(np.arctan2(norm(np.cross(a, b)), (a * b).sum(-1)))
