"""Poses as BVH, for animation tools: rotations of bones of constant length, see docs/exports.md."""

import logging
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import Points3D, Vectors
from flowpose.exports.exported_pose import ExportedPose, video_rate
from flowpose.pose.skeletons import HIPS, METRO_14, WITH_FEET
from flowpose.storage.whole_files import replacing

_log = logging.getLogger(__name__)
# Order of a node's rotations, the outermost first. Its gimbal lock is far from usual poses.
_ORDER = "ZXY"
_ROTATIONS = " ".join(f"{axis}rotation" for axis in _ORDER)
# BVH has no gaps. Limbs that are in the image in a smaller part of the frames do not move.
_RARELY = 0.1
_RIGHT, _LEFT, _UP, _DOWN = (-1, 0, 0), (1, 0, 0), (0, 1, 0), (0, -1, 0)
_SAME_PLACE = (0, 0, 0)
_TO_TOE = (0, -5 / 13, 12 / 13)
# If a quaternion is shorter than this, the directions are opposite, and the axis is undefined.
_OPPOSITE = 1e-6
# If the sine of the angle between two vectors is smaller, they define no plane.
_IN_LINE = 1e-6


@dataclass(frozen=True)
class Bone:
    """A node of the hierarchy, with its usual name in animation tools."""

    name: str
    parent: str
    joint: str  # of WITH_FEET; "" for the middle of the hips
    direction: tuple[float, float, float]  # from the parent, in a T-pose that faces z


# Parents come before their children, and descendants directly after a node.
BONES = (
    Bone("Hips", "", "", _SAME_PLACE),
    Bone("RightUpLeg", "Hips", "r_hip", _RIGHT),
    Bone("RightLeg", "RightUpLeg", "r_knee", _DOWN),
    Bone("RightFoot", "RightLeg", "r_ankle", _DOWN),
    Bone("RightToeBase", "RightFoot", "r_toe", _TO_TOE),
    Bone("LeftUpLeg", "Hips", "l_hip", _LEFT),
    Bone("LeftLeg", "LeftUpLeg", "l_knee", _DOWN),
    Bone("LeftFoot", "LeftLeg", "l_ankle", _DOWN),
    Bone("LeftToeBase", "LeftFoot", "l_toe", _TO_TOE),
    Bone("Spine", "Hips", "", _SAME_PLACE),
    Bone("RightShoulder", "Spine", "neck", _UP),
    Bone("RightArm", "RightShoulder", "r_shoulder", _RIGHT),
    Bone("RightForeArm", "RightArm", "r_elbow", _RIGHT),
    Bone("RightHand", "RightForeArm", "r_wrist", _RIGHT),
    Bone("LeftShoulder", "Spine", "neck", _UP),
    Bone("LeftArm", "LeftShoulder", "l_shoulder", _LEFT),
    Bone("LeftForeArm", "LeftArm", "l_elbow", _LEFT),
    Bone("LeftHand", "LeftForeArm", "l_wrist", _LEFT),
    Bone("Neck", "Spine", "neck", _UP),
    Bone("Head", "Neck", "head", _UP),
)


@dataclass(frozen=True)
class RigidBody:
    """A pose as rotations of a skeleton with constant bone lengths; m, y up."""

    bones: list[Bone]  # toes may be missing
    root: Vectors
    offsets: Mapping[str, Float[np.ndarray, "3"]]  # from the parent, in the rest pose
    rotations: Mapping[str, Rotation]  # T for each bone, from the rest pose, in world coordinates

    def local_rotation(self, bone: Bone) -> Rotation:
        """The rotations of a bone relative to its parent."""
        rotation = self.rotations[bone.name]
        return self.rotations[bone.parent].inv() * rotation if bone.parent else rotation

    def distances(self, joints: Points3D) -> Float[np.ndarray, "T 14"]:
        """Distances of its METRO_14 joints from those of a pose, m."""
        places = {"Hips": self.root}
        for bone in self.bones[1:]:
            offset = self.rotations[bone.parent].apply(self.offsets[bone.name])
            places[bone.name] = places[bone.parent] + offset
        by_joint = {bone.joint: places[bone.name] for bone in self.bones}
        found = np.stack([by_joint[joint] for joint in METRO_14.joints], axis=1)
        return np.linalg.norm(found - joints[:, : len(METRO_14)], axis=-1)


def fit_rigid_body(joints: Points3D, unknown: Collection[str] = ()) -> RigidBody:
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
    offsets = {"Hips": np.zeros(3)}
    for bone in bones[1:]:
        length = np.linalg.norm(at[bone.name] - at[bone.parent], axis=-1).mean()
        offsets[bone.name] = length * np.array(bone.direction)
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
    return RigidBody(bones, places[""], offsets, rotations)


def smallest_rotation(rest: Float[np.ndarray, "3"], to: Vectors) -> Rotation:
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


def _orthogonal(first: Vectors, second: Vectors) -> tuple[Vectors, Vectors]:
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


def _with_axes(x: Vectors, y: Vectors) -> Rotation:
    """The rotations of the axes x and y to these vectors."""
    return Rotation.from_matrix(np.stack([x, y, np.cross(x, y)], axis=-1))


def write_bvh(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.bvh: the pose after the method, m and degrees, y up."""
    rate = video_rate(pose.header, path)
    joints = pose.on_ground(path, METRO_14.joints)
    outside = np.array(pose.skeleton.joints)[pose.inside.mean(0) < _RARELY]
    body = fit_rigid_body(joints, unknown=outside.tolist())
    moved_mm = 1000 * body.distances(joints)
    amount = f"{moved_mm.mean():.2f} mm on average, at most {moved_mm.max():.2f} mm"
    _log.info("%s: bones have a constant length, which moves joints by %s", path, amount)
    angles = [
        body.local_rotation(bone).as_euler(_ORDER, degrees=True, suppress_warnings=True)
        for bone in body.bones
    ]
    channels = np.column_stack([body.root, *map(_without_jumps, angles)])
    lines = [
        "HIERARCHY",
        *_hierarchy(body, "Hips"),
        "MOTION",
        f"Frames: {len(body.root)}",
        f"Frame Time: {1 / rate:.8f}",
        *(" ".join(f"{value:.6f}" for value in row) for row in channels),
    ]
    with replacing(path) as temporary:
        temporary.write_text("\n".join(lines) + "\n")


def _hierarchy(body: RigidBody, name: str, depth: int = 0) -> Iterator[str]:
    """The lines of a node and its descendants."""
    space, within = "  " * depth, "  " * (depth + 1)
    offset = " ".join(f"{value:.6f}" for value in body.offsets[name])
    yield f"{space}{'JOINT' if depth else 'ROOT'} {name}"
    yield space + "{"
    yield f"{within}OFFSET {offset}"
    positions = "" if depth else "Xposition Yposition Zposition "
    yield f"{within}CHANNELS {3 if depth else 6} {positions}{_ROTATIONS}"
    children = [bone.name for bone in body.bones if bone.parent == name]
    for child in children:
        yield from _hierarchy(body, child, depth + 1)
    if not children:
        # BVH needs an end point for each chain. Hands, toes and head have length 0.
        yield from (f"{within}End Site", within + "{", f"{within}  OFFSET 0 0 0", within + "}")
    yield space + "}"


def _without_jumps(angles: Vectors) -> Vectors:
    """The same rotations, each written as near as possible to the one before, degrees.

    Programs interpolate each angle by itself. There are two ways to write a rotation by three
    angles, and whole turns can be added to each.
    """
    near = angles.copy()
    for t in range(1, len(angles)):
        z, x, y = angles[t]
        ways = np.array([[z, x, y], [z + 180, 180 - x, y + 180]])
        changes = (ways - near[t - 1] + 180) % 360 - 180
        near[t] += changes[np.abs(changes).sum(1).argmin()] + near[t - 1] - near[t]
    return near
