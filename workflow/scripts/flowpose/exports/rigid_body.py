"""Converting joints to rotations of a skeleton with constant bone lengths, for animation tools."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.pose.skeletons import HIPS, METRO_14, WITH_FEET

_RIGHT, _LEFT, _UP, _DOWN = (-1, 0, 0), (1, 0, 0), (0, 1, 0), (0, -1, 0)
_SAME_PLACE = (0, 0, 0)
_TO_TOE = (0, -5 / 13, 12 / 13)
# If a quaternion is shorter than this, the directions are opposite, and the axis is undefined.
_OPPOSITE = 1e-6
# If the sine of the angle between two vectors is smaller, they define no plane.
_IN_LINE = 1e-6


@dataclass(frozen=True)
class Bone:
    """A node of the hierarchy.

    Attributes:
        name: usual name in animation tools.
        parent: name of the parent node; "" for the root.
        joint: the joint of WITH_FEET at its position; "" for the middle of the hips.
        direction: from its parent in the rest pose, in which a person faces z in a T-pose.
    """

    name: str
    parent: str
    joint: str
    direction: tuple[float, float, float]


def _limbs(side: str, prefix: str, out: tuple[int, int, int]) -> dict[str, list[Bone]]:
    return {
        "leg": [
            Bone(f"{side}UpLeg", "Hips", f"{prefix}_hip", out),
            Bone(f"{side}Leg", f"{side}UpLeg", f"{prefix}_knee", _DOWN),
            Bone(f"{side}Foot", f"{side}Leg", f"{prefix}_ankle", _DOWN),
            Bone(f"{side}ToeBase", f"{side}Foot", f"{prefix}_toe", _TO_TOE),
        ],
        "arm": [
            Bone(f"{side}Shoulder", "Spine", "neck", _UP),
            Bone(f"{side}Arm", f"{side}Shoulder", f"{prefix}_shoulder", out),
            Bone(f"{side}ForeArm", f"{side}Arm", f"{prefix}_elbow", out),
            Bone(f"{side}Hand", f"{side}ForeArm", f"{prefix}_wrist", out),
        ],
    }


_SIDES = _limbs("Right", "r", _RIGHT), _limbs("Left", "l", _LEFT)
# Parents come before their children, and descendants directly after a node.
BONES = (
    Bone("Hips", "", "", _SAME_PLACE),
    *_SIDES[0]["leg"],
    *_SIDES[1]["leg"],
    Bone("Spine", "Hips", "", _SAME_PLACE),
    *_SIDES[0]["arm"],
    *_SIDES[1]["arm"],
    Bone("Neck", "Spine", "neck", _UP),
    Bone("Head", "Neck", "head", _UP),
)


@dataclass(frozen=True)
class RigidBody:
    """A pose as rotations of a skeleton with constant bone lengths; m, y up.

    Attributes:
        root: (T, 3) position of the middle of the hips.
        offsets: position of each node relative to its parent in the rest pose.
        rotations: T rotations of each bone from the rest pose, in world coordinates.
    """

    root: Float[np.ndarray, "T 3"]
    offsets: Mapping[str, Float[np.ndarray, "3"]]
    rotations: Mapping[str, Rotation]

    @property
    def bones(self) -> list[Bone]:
        """Those of BONES that it has: toes may be missing."""
        return [bone for bone in BONES if bone.name in self.offsets]

    def local_rotation(self, bone: Bone) -> Rotation:
        """The rotations of a bone relative to its parent."""
        rotation = self.rotations[bone.name]
        return self.rotations[bone.parent].inv() * rotation if bone.parent else rotation

    def distances(self, joints: Float[np.ndarray, "T J 3"]) -> Float[np.ndarray, "T 14"]:
        """Distances of its METRO_14 joints from those of a pose, m."""
        places = {"": self.root}
        found = np.full_like(joints, np.nan)
        for bone in self.bones:
            start = places[bone.parent]
            if bone.parent:
                start = start + self.rotations[bone.parent].apply(self.offsets[bone.name])
            places[bone.name] = start
            if bone.joint:
                found[:, WITH_FEET.index[bone.joint]] = start
        return np.linalg.norm(found - joints, axis=-1)[:, : len(METRO_14)]


def fit_rigid_body(joints: Float[np.ndarray, "T J 3"], unknown: Collection[str] = ()) -> RigidBody:
    """Fit a rigid body with the mean bone lengths to a pose.

    Joints do not define the rotation of a limb about its own axis. So each limb has the smallest
    rotation, relative to its parent, that gives its direction. The pelvis is aligned with the line
    between the hips, then toward the neck; the spine points to the neck and turns with the
    shoulders.

    Args:
        joints: METRO_14 or WITH_FEET, m, y up.
        unknown: joints that are only guessed. The limbs that end there stay in the rest pose.
    """
    places = dict(zip(WITH_FEET.joints, joints.swapaxes(0, 1), strict=False))
    places[""] = joints[:, list(HIPS)].mean(1)
    bones = [bone for bone in BONES if bone.joint in places]
    at = {bone.name: places[bone.joint] for bone in bones}
    offsets = {bone.name: np.array(bone.direction) * _length(bone, at) for bone in bones}
    spine = places["neck"] - places[""]
    x, y = _orthogonal(places["l_hip"] - places["r_hip"], spine)
    rotations = {"Hips": _with_axes(x, y)}
    y, x = _orthogonal(spine, places["l_shoulder"] - places["r_shoulder"])
    rotations["Spine"] = _with_axes(x, y)
    for bone in bones:
        if bone.name not in rotations:
            parent = rotations[bone.parent]
            child = next((below for below in bones if below.parent == bone.name), None)
            turn = Rotation.identity(len(joints))
            if child is not None and child.joint not in unknown:
                seen = parent.inv().apply(at[child.name] - at[bone.name])
                turn = smallest_rotation(np.array(child.direction, float), seen)
            rotations[bone.name] = parent * turn
    return RigidBody(places[""], offsets, rotations)


def smallest_rotation(rest: Float[np.ndarray, "3"], to: Float[np.ndarray, "T 3"]) -> Rotation:
    """The smallest rotations from a unit vector to directions.

    For the opposite direction, this is half a turn about a fixed axis; for a zero vector, none.
    """
    length = np.linalg.norm(to, axis=-1, keepdims=True)
    to = np.where(length > 0, to / np.where(length > 0, length, 1), rest)
    quaternions = np.column_stack([np.cross(rest, to), 1 + to @ rest])
    aside = np.eye(3)[np.abs(rest).argmin()]
    half_turn = np.append(np.cross(rest, aside), 0)
    quaternions[np.linalg.norm(quaternions, axis=-1) < _OPPOSITE] = half_turn
    return Rotation.from_quat(quaternions)


def _length(bone: Bone, at: Mapping[str, Float[np.ndarray, "T 3"]]) -> float:
    """The mean distance of a node from its parent."""
    if not bone.parent:
        return 0.0
    return float(np.linalg.norm(at[bone.name] - at[bone.parent], axis=-1).mean())


def _orthogonal(
    first: Float[np.ndarray, "T 3"], second: Float[np.ndarray, "T 3"]
) -> tuple[Float[np.ndarray, "T 3"], Float[np.ndarray, "T 3"]]:
    """Unit vectors in the direction of the first, and perpendicular to it toward the second.

    If these are parallel, or one is zero, the vectors of the nearest frame in which they are not;
    if there is no such frame, fixed ones.
    """
    lengths = np.linalg.norm(first, axis=-1) * np.linalg.norm(second, axis=-1)
    told = np.flatnonzero(np.linalg.norm(np.cross(first, second), axis=-1) > _IN_LINE * lengths)
    if len(told):
        nearest = told[np.searchsorted((told[1:] + told[:-1]) / 2, np.arange(len(first)))]
        first, second = first[nearest], second[nearest]
    else:
        first = np.where(first.any(-1, keepdims=True), first, np.array(_UP))
        second = np.eye(3)[np.abs(first).argmin(-1)]
    first = first / np.linalg.norm(first, axis=-1, keepdims=True)
    across = second - (second * first).sum(-1, keepdims=True) * first
    return first, across / np.linalg.norm(across, axis=-1, keepdims=True)


def _with_axes(x: Float[np.ndarray, "T 3"], y: Float[np.ndarray, "T 3"]) -> Rotation:
    """The rotations of the axes x and y to these vectors."""
    return Rotation.from_matrix(np.stack([x, y, np.cross(x, y)], axis=-1))
