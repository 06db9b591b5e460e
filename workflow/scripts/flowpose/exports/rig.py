"""The rig of the exports for animation software: a rigid skeleton, and its joints' rotations.

These formats store joint rotations of a skeleton with constant bone lengths, while flowpose
estimates joint positions. So this module solves a simple inverse kinematics problem in each frame.
"""

import logging
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float
from scipy.linalg import solve_banded
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Points3D, Values, Vectors
from flowpose.exports.trajectories import ground_aligned_joints, measure_fps
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS, METRO_14, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import left_to_right, norm, normalize, orthonormal_axes
from flowpose.people.person import Person

# Below this norm of the half-way quaternion, two directions are opposite and define no axis.
_MIN_QUATERNION_NORM = 1e-6
# Below this sine of their angle, two vectors are collinear and define no plane.
_MIN_SINE = 1e-6
# The spine bends at this fraction of the distance from the hips to the neck. A bend at the hips
# themselves would need a bone without length, which Blender replaces by an arbitrary one.
WAIST_FRACTION = 0.2

# A straight knee or elbow is estimated with about this flexion, in any direction. So only a larger
# flexion shows the limb's twist, and the weight of that twist rises with this power of the flexion.
_STRAIGHT_RAD, _TWIST_WEIGHT_POWER = np.radians(15), 8
# Beyond this flexion, the twist is not smoothed, so that the joint is an exact hinge. Euler angles
# would magnify the least remainder where a knee passes 90 degrees.
_BENT_RAD = np.radians(60)
# A limb that bends backward by up to this further angle is overextended, and not twisted.
_OVEREXTENSION_RAD = np.radians(25)
# The time constant with which a straight arm loses its twist, and a straight leg takes its foot's.
_UNTWIST_S = 0.5

# The ears are in front of the shoulders. So the line from the neck to the head's joint leans
# forward by this angle while a person looks ahead, as measured with MediaPipe in two clips.
_NECK_LEAN_RAD = np.radians(15)

# Directions in the rest pose, a T-pose that faces +z with y up.
_Direction = tuple[float, float, float]
_RIGHT = (-1, 0, 0)
_LEFT = (1, 0, 0)
_UP = (0, 1, 0)
_DOWN = (0, -1, 0)
_FORWARD = (0, 0, 1)
_BACKWARD = (0, 0, -1)
_ANKLE_TO_TOE = (0, -5 / 13, 12 / 13)
_NO_OFFSET = (0, 0, 0)

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Node:
    """A joint of the skeleton hierarchy.

    Attributes:
        name: The joint's conventional name in animation software, such as "RightUpLeg".
        parent: The name of the parent node; empty for the root.
        joint: The name of the estimated joint that gives the node's position, such as "r_hip".
        direction: The unit vector from the parent to this node in the rest pose (a T-pose).
    """

    name: str
    parent: str
    joint: str
    direction: _Direction


# In depth-first order, which is also the order of the channels in the file.
NODES = (
    Node("Hips", "", "mid_hip", _NO_OFFSET),
    Node("RightUpLeg", "Hips", "r_hip", _RIGHT),
    Node("RightLeg", "RightUpLeg", "r_knee", _DOWN),
    Node("RightFoot", "RightLeg", "r_ankle", _DOWN),
    Node("RightToeBase", "RightFoot", "r_toe", _ANKLE_TO_TOE),
    Node("LeftUpLeg", "Hips", "l_hip", _LEFT),
    Node("LeftLeg", "LeftUpLeg", "l_knee", _DOWN),
    Node("LeftFoot", "LeftLeg", "l_ankle", _DOWN),
    Node("LeftToeBase", "LeftFoot", "l_toe", _ANKLE_TO_TOE),
    Node("Spine", "Hips", "waist", _UP),
    Node("RightShoulder", "Spine", "neck", _UP),
    Node("RightArm", "RightShoulder", "r_shoulder", _RIGHT),
    Node("RightForeArm", "RightArm", "r_elbow", _RIGHT),
    Node("RightHand", "RightForeArm", "r_wrist", _RIGHT),
    Node("LeftShoulder", "Spine", "neck", _UP),
    Node("LeftArm", "LeftShoulder", "l_shoulder", _LEFT),
    Node("LeftForeArm", "LeftArm", "l_elbow", _LEFT),
    Node("LeftHand", "LeftForeArm", "l_wrist", _LEFT),
    Node("Neck", "Spine", "neck", _UP),
    Node("Head", "Neck", "head", _UP),
)
# For each knee and elbow: the direction in which it bends in the rest pose, and the middle of the
# range through which the thigh or the upper arm can twist. An arm twists further up than down.
_HINGES = {
    "RightLeg": (_BACKWARD, 0.0),
    "LeftLeg": (_BACKWARD, 0.0),
    "RightForeArm": (_FORWARD, np.radians(40)),
    "LeftForeArm": (_FORWARD, np.radians(-40)),
}
# The pose has no fingertips and no top of the head, so the last bone of each chain has an adult's
# typical shape: its direction, and its length relative to the bone before it. The foot is the last
# bone if the pose has no toes.
_END_SITES = {
    "Foot": (_ANKLE_TO_TOE, 0.45),
    "ToeBase": (_FORWARD, 0.2),
    "RightHand": (_RIGHT, 0.7),
    "LeftHand": (_LEFT, 0.7),
    "Head": (_UP, 0.6),
}


@dataclass(frozen=True)
class Animation:
    """A motion expressed as joint rotations of a rigid skeleton, in axes with y up.

    Attributes:
        nodes: The skeleton's nodes in depth-first order. The toes are absent if the pose has no
            feet.
        root_trajectory: The position of the hips' midpoint in each frame, m, shape (T, 3).
        offsets: Each node's position relative to its parent in the rest pose, m, by node name.
        rotations: Each node's T global rotations relative to the rest pose, by node name.
    """

    nodes: list[Node]
    root_trajectory: Vectors
    offsets: Mapping[str, Float[np.ndarray, "3"]]
    rotations: Mapping[str, Rotation]

    def find_end_site(self, name: str) -> Float[np.ndarray, "3"]:
        """Find where a node without children ends in the rest pose, in m relative to the node."""
        direction, ratio = _END_SITES.get(name) or _END_SITES[_strip_side(name)]
        return ratio * norm(self.offsets[name]) * np.array(direction)

    def compute_local_rotation(self, node: Node) -> Rotation:
        """Compute a node's T rotations relative to its parent, or the root's in the world."""
        rotation = self.rotations[node.name]
        return self.rotations[node.parent].inv() * rotation if node.parent else rotation

    def compute_errors(self, joints: Points3D) -> Float[np.ndarray, "T 14"]:
        """Measure how far the skeleton's joints are from the 3D joints that it was fitted to.

        The two differ mainly because the skeleton has constant bone lengths.

        Args:
            joints: The target positions of the fit in m, shape (T, J, 3). Only the first 14 joints
                (the body without the feet) are compared.

        Returns:
            The distance for each frame and joint in m, shape (T, 14).
        """
        positions = {"Hips": self.root_trajectory}
        for node in self.nodes[1:]:
            offset = self.rotations[node.parent].apply(self.offsets[node.name])
            positions[node.name] = positions[node.parent] + offset
        by_joint = {node.joint: positions[node.name] for node in self.nodes}
        fitted = np.stack([by_joint[joint] for joint in METRO_14.joints], axis=1)
        return norm(fitted - joints[:, : len(METRO_14)])


def animate(person: Person, path: File) -> Animation:
    """Fit the rig to a person's 3D pose, at the video's frame rate.

    Each bone gets its mean length over all frames and both sides of the body. This moves the joints
    slightly, and the size of that change is logged. Planted legs already have such lengths, so that
    resting feet stay in place. Knees and elbows are hinges. A rig cannot have gaps, so a joint that
    is not seen keeps its guessed position.

    Args:
        person: The person's estimated pose over time.
        path: The file that is being exported, for messages.

    Returns:
        The skeleton, and its motion in world coordinates at the times of `uniform_times`.

    Raises:
        InputError: One of the 14 body joints has no 3D position.
    """
    joints = ground_aligned_joints(person, path, range(len(METRO_14)))
    fps = measure_fps(person.header)
    # Interpolation shortens a swinging bone, so the bones are measured before it.
    animation = _fit_animation(joints, _measure_offsets(person.joints_world), fps)
    errors_mm = 1000 * animation.compute_errors(joints)
    amount = f"{errors_mm.mean():.2f} mm on average, at most {errors_mm.max():.2f} mm"
    _log.info("%s: constant bone lengths move the joints by %s", path, amount)
    return animation


def _locate_nodes(joints: Points3D) -> dict[str, Vectors]:
    """Look up each node's positions among the joints, by node name. Toes may be absent."""
    by_joint = dict(zip(WITH_FEET.joints, joints.swapaxes(0, 1), strict=False))
    by_joint["mid_hip"] = joints[:, list(HIPS)].mean(1)
    spine = by_joint["neck"] - by_joint["mid_hip"]
    pelvis_up = _build_basis(-left_to_right(joints, HIPS), spine)[..., 1]
    by_joint["waist"] = by_joint["mid_hip"] + WAIST_FRACTION * norm(spine).mean() * pelvis_up
    return {node.name: by_joint[node.joint] for node in NODES if node.joint in by_joint}


def _measure_offsets(joints: Points3D) -> dict[str, Float[np.ndarray, "3"]]:
    """Build a symmetric rest pose with the mean bone lengths, as `Animation.offsets` has it."""
    positions = _locate_nodes(np.asarray(joints, float))
    nodes = [node for node in NODES[1:] if node.name in positions]
    offsets = {"Hips": np.zeros(3)}
    for node in nodes:
        sides = [other for other in nodes if _strip_side(other.name) == _strip_side(node.name)]
        length = np.mean([norm(positions[side.name] - positions[side.parent]) for side in sides])
        offsets[node.name] = length * np.array(node.direction)
    return offsets


def _strip_side(name: str) -> str:
    return name.removeprefix("Right").removeprefix("Left")


def _fit_animation(
    joints: Points3D, offsets: Mapping[str, Float[np.ndarray, "3"]], fps: float
) -> Animation:
    """Convert joint positions to joint rotations of a rigid skeleton (inverse kinematics).

    Args:
        joints: Positions in m with y up, shape (T, J, 3).
        offsets: The skeleton's rest pose, from `_measure_offsets`.
        fps: The frame rate in Hz.
    """
    joints = np.asarray(joints, float)
    positions = _locate_nodes(joints)
    nodes = [node for node in NODES if node.name in positions]
    bones = {node.name: positions[node.name] - positions[node.parent] for node in nodes[1:]}

    # The pelvis has its x axis exactly along the hips, and the thorax its y axis along the spine.
    pelvis = _build_basis(-left_to_right(joints, HIPS), bones["Spine"] + bones["Neck"])
    up_left_back = _build_basis(bones["Neck"], -left_to_right(joints, SHOULDERS))
    thorax = up_left_back[..., [1, 0, 2]] * [1, 1, -1]
    rotations = {"Hips": Rotation.from_matrix(pelvis), "Spine": Rotation.from_matrix(thorax)}

    # Every other node points at its only child, and then twists about that bone.
    children = {node.parent: node for node in nodes}
    for node in nodes:
        if node.name in rotations:
            continue
        rotation = rotations[node.parent]
        if child := children.get(node.name):
            axis = np.array(child.direction, float)
            rotation = rotation * _find_shortest_arc(axis, rotation.inv().apply(bones[child.name]))
            # A thigh first turns with its foot, too, since an ankle hardly turns about the shank.
            side = node.name.removesuffix("UpLeg").removesuffix("Foot")
            if f"{side}Foot" in children:
                foot_left = rotation.inv().apply(_measure_foot_axis(joints, side))
                rotation = _twist(rotation, axis, _measure_twist(axis, _LEFT, foot_left))
            if child.name in _HINGES:
                lower_bone = rotation.inv().apply(bones[children[child.name].name])
                rotation = _twist(rotation, axis, _find_limb_twist(child, lower_bone, fps))
        rotations[node.name] = rotation
    rotations["Head"] = _raise_head(rotations["Neck"])
    for foot in {"LeftFoot", "RightFoot"} - children.keys():
        length = _END_SITES["Foot"][1] * norm(offsets[foot])
        rotations[foot] = _raise_foot(rotations[foot], positions[foot][:, 1] / length)
    return Animation(nodes, positions["Hips"], offsets, rotations)


def _raise_head(neck: Rotation) -> Rotation:
    """Find the head's rotation, which is the neck's without its natural forward lean.

    Some estimators put the head straight above the neck, so the head is raised at most to level.
    """
    lean = _measure_dip(neck, _FORWARD).clip(0, _NECK_LEAN_RAD)
    return _twist(neck, np.array(_RIGHT, float), lean)


def _raise_foot(shank: Rotation, ankle_height: Values) -> Rotation:
    """Find the rotation of a foot without toes, which is the shank's unless the floor raises it.

    `ankle_height` is the ankle's height above the floor, in lengths of the foot's bone.
    """
    # Even under a low ankle, the sole is raised at most to level.
    max_dip = np.arcsin(ankle_height.clip(-_ANKLE_TO_TOE[1], 1))
    dorsiflexion = (_measure_dip(shank, _ANKLE_TO_TOE) - max_dip).clip(0)
    return _twist(shank, np.array(_RIGHT, float), dorsiflexion)


def _measure_dip(rotation: Rotation, direction: _Direction) -> Values:
    """Measure how far a direction of a rotated node points below the horizon, in radians."""
    return np.arcsin(-rotation.apply(direction)[:, 1].clip(-1, 1))


def _measure_foot_axis(joints: Points3D, side: str) -> Vectors:
    """Find where the left of the "Left" or "Right" foot is, as the normal of its three joints."""
    names = (f"{side[0].lower()}_{name}" for name in ("ankle", "heel", "toe"))
    ankle, heel, toe = (joints[:, WITH_FEET.index[name]] for name in names)
    return np.cross(toe - ankle, heel - ankle)


def _twist(rotation: Rotation, axis: Float[np.ndarray, "3"], angles: Values) -> Rotation:
    """Turn a node about one of its own unit axes, by an angle in radians for each frame."""
    return rotation * Rotation.from_rotvec(angles[:, None] * axis)


def _measure_twist(axis: Float[np.ndarray, "3"], source: _Direction, targets: Vectors) -> Values:
    """Measure the angle about a unit axis from one vector to each target, from -pi to pi."""
    sideways = np.cross(axis, source)
    return np.arctan2(targets @ sideways, targets @ np.cross(sideways, axis))


def _find_limb_twist(hinge: Node, lower_bone: Vectors, fps: float) -> Values:
    """Find the twist of a thigh or an upper arm with which its knee or elbow is a hinge.

    A bent limb shows the twist, but a straight limb does not. So the twist is smoothed over time,
    with weights that grow with the flexion (a Whittaker smoother).

    Returns:
        The angle about the upper bone in each frame, in radians.
    """
    axis, (bend, middle) = np.array(hinge.direction, float), _HINGES[hinge.name]
    lower_bone = np.nan_to_num(lower_bone)
    twist = _measure_twist(axis, bend, lower_bone)
    flexion = np.arctan2(norm(np.cross(axis, lower_bone)), lower_bone @ axis)
    flexion -= _OVEREXTENSION_RAD * np.maximum(-np.cos(twist - middle), 0)
    weights = (flexion.clip(0) / _STRAIGHT_RAD) ** _TWIST_WEIGHT_POWER

    # The twist has no jump while the limb is bent, and lies mostly within the joint's range.
    twist = (twist - middle + np.pi) % (2 * np.pi) - np.pi + middle
    for bent in find_runs(weights > 1):
        unwrapped = np.unwrap(twist[bent])
        twist[bent] = unwrapped - 2 * np.pi * np.round(np.median(unwrapped - middle) / (2 * np.pi))

    # Minimise the sum of weights * (x - twist)^2 + x^2 + stiffness * diff(x)^2.
    stiffness = (_UNTWIST_S * fps) ** 2
    bands = np.full((3, len(twist)), -stiffness)
    bands[1] = weights + 1
    bands[1, 1:] += stiffness
    bands[1, :-1] += stiffness
    return np.where(flexion > _BENT_RAD, twist, solve_banded((1, 1), bands, weights * twist))


def _find_shortest_arc(source: Float[np.ndarray, "3"], targets: Vectors) -> Rotation:
    """Find the smallest rotation that turns a unit vector into the direction of each target.

    A target of length zero, or with NaN, gets the identity rotation.
    """
    targets = np.where(norm(targets)[:, None] > 0, normalize(targets), source)
    quaternions = np.column_stack([np.cross(source, targets), 1 + targets @ source])
    # For opposite directions, rotate by 180 degrees about any perpendicular axis.
    perpendicular = np.cross(source, np.eye(3)[np.abs(source).argmin()])
    quaternions[norm(quaternions) < _MIN_QUATERNION_NORM] = [*perpendicular, 0]
    return Rotation.from_quat(quaternions)


def _build_basis(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Build an orthonormal basis from two vectors in each frame, even where they are collinear.

    The first axis points along `first`, and the second lies in the plane of both vectors. The axes
    are the columns of the result. A frame with collinear vectors gets the basis of the nearest
    valid frame; if there is none, its second axis is arbitrary.
    """
    length_product = norm(first) * norm(second)
    valid_frames = np.flatnonzero(norm(np.cross(first, second)) > _MIN_SINE * length_product)
    if len(valid_frames) > 0:
        midpoints = (valid_frames[1:] + valid_frames[:-1]) / 2
        nearest = valid_frames[np.searchsorted(midpoints, np.arange(len(first)))]
        first, second = first[nearest], second[nearest]
    else:
        first = np.where(first.any(-1, keepdims=True), first, np.array(_UP))
        second = np.eye(3)[np.abs(first).argmin(-1)]
    return orthonormal_axes(first, second).mT
