"""Joint angles of a pose, and how far its trunk and shanks lean. docs/exports.md has a table.

They follow the recommendations of the International Society of Biomechanics (ISB) as far as joint
centres allow: Wu et al., J. Biomech. 2002 (hip, spine) and 2005 (shoulder, elbow).
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Angle, Points3D, Vectors
from flowpose.pose.gaps import runs
from flowpose.pose.skeletons import HIPS, WITH_FEET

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


def joint_angles(joints: Points3D) -> dict[str, Float[np.ndarray, "T J"]]:
    """The angles of each joint in degrees, by the names in `ANGLES`.

    Joint centres do not show how a limb rotates about its own axis, or whether a knee or elbow is
    hyperextended: its flexion is never negative. Nor do they show how the pelvis tilts forward, so
    the flexion of a hip is relative to the trunk, and includes that of the spine.

    Args:
        joints: METRO_14 or WITH_FEET, m, camera frame. With feet, an ankle has a flexion: it is
            positive if the toes are raised (dorsiflexion).

    Returns:
        An array for each angle; NaN for joints that do not have it, and where it is not known. The
        trunk's lean is in the place of the neck, that of a shank in the place of the ankle.
    """
    joints = joints.astype(np.float64)
    index = WITH_FEET.index
    angles = {name: np.full(joints.shape[:2], np.nan) for name in ANGLES}
    trunk = joints[:, index["neck"]] - joints[:, HIPS].mean(1)
    hips = joints[:, index["r_hip"]] - joints[:, index["l_hip"]]
    shoulders = joints[:, index["r_shoulder"]] - joints[:, index["l_shoulder"]]
    pelvis, thorax = _axes(trunk, hips, keep="right"), _axes(trunk, shoulders, keep="up")
    # Of who lies on the side, the hips do not show which way is forward.
    upright = np.abs(_between(hips, np.broadcast_to(_UP, hips.shape)) - 90) < 90 - _FROM_POLE_DEG
    level = np.where(upright[:, None], hips, np.nan)
    vertical = _axes(np.broadcast_to(_UP, trunk.shape), level, keep="up")
    # From the upper end to the lower one, by the joint that has their lean.
    leaning = {index["neck"]: -trunk}
    for side, outward in (("r", 1), ("l", -1)):
        hip, knee, ankle, shoulder, elbow, wrist = (
            index[f"{side}_{joint}"]
            for joint in ("hip", "knee", "ankle", "shoulder", "elbow", "wrist")
        )
        thigh, shank = joints[:, knee] - joints[:, hip], joints[:, ankle] - joints[:, knee]
        upper_arm = joints[:, elbow] - joints[:, shoulder]
        forearm = joints[:, wrist] - joints[:, elbow]
        angles["flexion"][:, hip], right = _swing(thigh, pelvis)
        angles["adduction"][:, hip] = -outward * right
        angles["flexion"][:, knee] = _between(thigh, shank)
        angles["flexion"][:, elbow] = _between(upper_arm, forearm)
        elevation, plane = _elevation(upper_arm, thorax, outward)
        angles["elevation"][:, shoulder], angles["elevation_plane"][:, shoulder] = elevation, plane
        leaning[ankle] = shank
        if joints.shape[1] == len(WITH_FEET):
            sole = joints[:, index[f"{side}_toe"]] - joints[:, index[f"{side}_heel"]]
            angles["flexion"][:, ankle] = _between(shank, sole) - 90
    for joint, segment in leaning.items():
        forward, right = _swing(segment, vertical)
        # The upper end leans in the opposite direction of the lower end.
        angles["lean_forward"][:, joint], angles["lean_right"][:, joint] = -forward, -right
    return angles


def without_jumps(angle: Angle) -> Angle:
    """An angle over time, degrees, that goes on beyond 180 instead of jumping to -180.

    Example:
        >>> without_jumps(np.array([160, 170, -175, np.nan, -178])).tolist()
        [160.0, 170.0, 185.0, nan, 182.0]
    """
    usual = np.angle(np.exp(1j * np.radians(angle[np.isfinite(angle)])).sum(), deg=True)
    angle = angle.copy()
    for run in runs(np.isfinite(angle)):
        part = np.unwrap(angle[run], period=360)
        angle[run] = part - 360 * np.round((np.median(part) - usual) / 360)
    return angle


def angle_differences(
    a: Float[np.ndarray, "*n"], b: Float[np.ndarray, "*n"]
) -> Float[np.ndarray, "*n"]:
    """How far angles are from each other, 0 to 180 degrees."""
    return np.abs((a - b + 180) % 360 - 180)


def _axes(up: Vectors, right: Vectors, *, keep: str) -> Float[np.ndarray, "T 3 3"]:
    """ISB's axes of a segment: X forward, Y up and Z to the right.

    Args:
        keep: which of `up` and `right` is kept. The other one is made orthogonal to it.
    """
    x = unit(np.cross(up, right))
    if keep == "up":
        y = unit(up)
        return np.stack([x, y, np.cross(x, y)], axis=1)
    z = unit(right)
    return np.stack([x, np.cross(z, x), z], axis=1)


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


def _elevation(
    upper_arm: Vectors, thorax: Float[np.ndarray, "T 3 3"], outward: int
) -> tuple[Angle, Angle]:
    """Elevation of an arm, and its plane: 0 to the side, 90 forward; degrees.

    Args:
        outward: 1 for the right arm, -1 for the left one.
    """
    x, y, z = np.einsum("tij,tj->it", thorax, upper_arm)
    elevation = np.degrees(np.arctan2(np.hypot(x, z), -y))
    clear = np.abs(elevation - 90) <= 90 - _FROM_POLE_DEG
    return elevation, np.where(clear, np.degrees(np.arctan2(x, outward * z)), np.nan)


def _between(a: Vectors, b: Vectors) -> Angle:
    """The angle between vectors, degrees. Unlike the arccosine, it is precise near 0, too."""
    sine, cosine = np.linalg.norm(np.cross(a, b), axis=-1), (a * b).sum(-1)
    return np.degrees(np.arctan2(sine, cosine))


def unit(vectors: Float[np.ndarray, "T n"]) -> Float[np.ndarray, "T n"]:
    """Vectors of length 1; NaN where they have no length."""
    length = np.linalg.norm(vectors, axis=-1, keepdims=True)
    return vectors / np.where(length > 0, length, np.nan)
