"""Poses as BVH, for animation tools: rotations of bones of constant length, see docs/exports.md."""

import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Points3D, Vectors
from flowpose.geometry.skeletons import HIPS, METRO_14, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import left_to_right, norm, normalize, orthonormal_axes
from flowpose.io.atomic import write_text
from flowpose.kinematics.comparison import PoseComparison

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

    def distances(self, joints: Points3D) -> Float[np.ndarray, "T 14"]:
        """Distances of its METRO_14 joints from those of a pose, m."""
        places = {"Hips": self.root}
        for bone in self.bones[1:]:
            offset = self.rotations[bone.parent].apply(self.offsets[bone.name])
            places[bone.name] = places[bone.parent] + offset
        by_joint = {bone.joint: places[bone.name] for bone in self.bones}
        found = np.stack([by_joint[joint] for joint in METRO_14.joints], axis=1)
        return norm(found - joints[:, : len(METRO_14)])


def fit_rigid_body(joints: Points3D, unknown: Collection[str] = ()) -> RigidBody:
    """Fit a rigid body with the mean bone lengths to a pose with y up.

    Joints do not show how a limb rotates about its own axis, so it gets the smallest rotation
    relative to its parent. Limbs that end at `unknown` joints stay in the rest pose.
    """
    places = dict(zip(WITH_FEET.joints, joints.swapaxes(0, 1), strict=False))
    places[""] = joints[:, list(HIPS)].mean(1)
    bones = [bone for bone in BONES if bone.joint in places]
    at = {bone.name: places[bone.joint] for bone in bones}
    offsets = {"Hips": np.zeros(3)}
    for bone in bones[1:]:
        length = norm(at[bone.name] - at[bone.parent]).mean()
        offsets[bone.name] = length * np.array(bone.direction)
    spine = places["neck"] - places[""]
    pelvis = _axes(-left_to_right(joints, HIPS), spine)
    thorax = _axes(spine, -left_to_right(joints, SHOULDERS))[..., [1, 0, 2]] * [1, 1, -1]
    rotations = {"Hips": Rotation.from_matrix(pelvis), "Spine": Rotation.from_matrix(thorax)}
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
    """The smallest rotations from a unit vector to directions; none for a zero vector."""
    to = np.where(to.any(-1, keepdims=True), normalize(to), rest)
    quaternions = np.column_stack([np.cross(rest, to), 1 + to @ rest])
    aside = np.eye(3)[np.abs(rest).argmin()]
    half_turn = np.append(np.cross(rest, aside), 0)
    quaternions[norm(quaternions) < _OPPOSITE] = half_turn
    return Rotation.from_quat(quaternions)


def _axes(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """`orthonormal_axes` as columns. Where they are undefined: those of the nearest frame, or fixed ones."""
    lengths = norm(first) * norm(second)
    told = np.flatnonzero(norm(np.cross(first, second)) > _IN_LINE * lengths)
    if len(told):
        nearest = told[np.searchsorted((told[1:] + told[:-1]) / 2, np.arange(len(first)))]
        first, second = first[nearest], second[nearest]
    else:
        first = np.where(first.any(-1, keepdims=True), first, np.array(_UP))
        second = np.eye(3)[np.abs(first).argmin(-1)]
    return orthonormal_axes(first, second).mT


def write_bvh(path: File, pose: PoseComparison) -> None:
    """Write pose.bvh: the pose after the method, m and degrees, y up."""
    joints = pose.ground_aligned_joints(path, range(len(METRO_14)))
    outside = np.array(pose.skeleton.joints)[pose.in_image.mean(0) < _RARELY]
    body = fit_rigid_body(joints, unknown=outside.tolist())
    moved_mm = 1000 * body.distances(joints)
    amount = f"{moved_mm.mean():.2f} mm on average, at most {moved_mm.max():.2f} mm"
    _log.info("%s: bones have a constant length, which moves joints by %s", path, amount)
    channels, world = [body.root], {"": Rotation.identity(), **body.rotations}
    for bone in body.bones:
        own = world[bone.parent].inv() * world[bone.name]
        channels.append(_without_jumps(own.as_euler(_ORDER, degrees=True, suppress_warnings=True)))
    lines = ["HIERARCHY", *_hierarchy(body, "Hips")]
    lines += ["MOTION", f"Frames: {len(body.root)}", f"Frame Time: {1 / pose.video_fps:.8f}"]
    lines += [" ".join(f"{value:.6f}" for value in row) for row in np.hstack(channels)]
    write_text(path, "\n".join(lines) + "\n")


def _hierarchy(body: RigidBody, name: str) -> list[str]:
    """The lines of a node and its descendants."""
    kind, channels = ("ROOT", "6 Xposition Yposition Zposition") if name == "Hips" else ("JOINT", 3)
    offset = " ".join(f"{value:.6f}" for value in body.offsets[name])
    below = [line for of in body.bones if of.parent == name for line in _hierarchy(body, of.name)]
    # BVH needs an end point for each chain. Hands, toes and head have length 0.
    below = below or ["End Site", "{", "  OFFSET 0 0 0", "}"]
    lines = [f"OFFSET {offset}", f"CHANNELS {channels} {_ROTATIONS}", *below]
    return [f"{kind} {name}", "{", *(f"  {line}" for line in lines), "}"]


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
        near[t] = near[t - 1] + changes[np.abs(changes).sum(1).argmin()]
    return near
