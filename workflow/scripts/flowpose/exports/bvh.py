"""Writer of BVH for animation tools: joint rotations of a rigid skeleton (docs/exports.md)."""

import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Points3D, Vectors
from flowpose.exports.trajectories import ground_aligned_joints, measure_fps
from flowpose.geometry.skeletons import HIPS, METRO_14, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import left_to_right, norm, normalize, orthonormal_axes
from flowpose.io.storage.atomic import write_text
from flowpose.people.person import Person

# Intrinsic Euler angles. The gimbal lock of this order is far from common poses.
_EULER_ORDER = "ZXY"
# BVH cannot have gaps. A limb that is in the image in a smaller fraction of the frames stays still.
_MIN_IN_IMAGE_FRACTION = 0.1
# Below this norm of the half-way quaternion, two directions are opposite and define no axis.
_MIN_QUATERNION_NORM = 1e-6
# Below this sine of their angle, two vectors are collinear and define no plane.
_MIN_SINE = 1e-6

# Directions in the rest pose, a T-pose that faces +z with y up.
_RIGHT = (-1, 0, 0)
_LEFT = (1, 0, 0)
_UP = (0, 1, 0)
_DOWN = (0, -1, 0)
_ANKLE_TO_TOE = (0, -5 / 13, 12 / 13)
_NO_OFFSET = (0, 0, 0)

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _Node:
    """A node of the BVH hierarchy.

    Attributes:
        name: Its conventional name in animation tools.
        parent: The name of its parent; empty for the root.
        joint: Where it is: a joint of WITH_FEET, or `mid_hip`.
        direction: The unit vector from the parent to the node in the rest pose.
    """

    name: str
    parent: str
    joint: str
    direction: tuple[float, float, float]


# In depth-first order, which is also the order of the channels in the file.
_NODES = (
    _Node("Hips", "", "mid_hip", _NO_OFFSET),
    _Node("RightUpLeg", "Hips", "r_hip", _RIGHT),
    _Node("RightLeg", "RightUpLeg", "r_knee", _DOWN),
    _Node("RightFoot", "RightLeg", "r_ankle", _DOWN),
    _Node("RightToeBase", "RightFoot", "r_toe", _ANKLE_TO_TOE),
    _Node("LeftUpLeg", "Hips", "l_hip", _LEFT),
    _Node("LeftLeg", "LeftUpLeg", "l_knee", _DOWN),
    _Node("LeftFoot", "LeftLeg", "l_ankle", _DOWN),
    _Node("LeftToeBase", "LeftFoot", "l_toe", _ANKLE_TO_TOE),
    _Node("Spine", "Hips", "mid_hip", _NO_OFFSET),
    _Node("RightShoulder", "Spine", "neck", _UP),
    _Node("RightArm", "RightShoulder", "r_shoulder", _RIGHT),
    _Node("RightForeArm", "RightArm", "r_elbow", _RIGHT),
    _Node("RightHand", "RightForeArm", "r_wrist", _RIGHT),
    _Node("LeftShoulder", "Spine", "neck", _UP),
    _Node("LeftArm", "LeftShoulder", "l_shoulder", _LEFT),
    _Node("LeftForeArm", "LeftArm", "l_elbow", _LEFT),
    _Node("LeftHand", "LeftForeArm", "l_wrist", _LEFT),
    _Node("Neck", "Spine", "neck", _UP),
    _Node("Head", "Neck", "head", _UP),
)


@dataclass(frozen=True)
class _Animation:
    """A motion as rotations of a skeleton with constant bone lengths; y is up.

    Attributes:
        nodes: The nodes in depth-first order. The toes may be missing.
        root_trajectory: Positions of the root in m, shape (T, 3).
        offsets: By node, its position relative to the parent in the rest pose, m.
        rotations: By node, its T global rotations from the rest pose.
    """

    nodes: list[_Node]
    root_trajectory: Vectors
    offsets: Mapping[str, Float[np.ndarray, "3"]]
    rotations: Mapping[str, Rotation]

    def compute_errors(self, joints: Points3D) -> Float[np.ndarray, "T 14"]:
        """Compute the distances in m (T, 14) between the forward kinematics and a pose's joints.

        `joints` is in m, has the shape (T, J, 3), and begins with METRO_14.
        """
        positions = {"Hips": self.root_trajectory}
        for node in self.nodes[1:]:
            offset = self.rotations[node.parent].apply(self.offsets[node.name])
            positions[node.name] = positions[node.parent] + offset
        by_joint = {node.joint: positions[node.name] for node in self.nodes}
        fitted = np.stack([by_joint[joint] for joint in METRO_14.joints], axis=1)
        return norm(fitted - joints[:, : len(METRO_14)])


def write_bvh(path: File, person: Person) -> None:
    """Write the refined pose as BVH: m and degrees, y up, at the video's frame rate.

    Bones get their mean length, which moves the joints a little. The log says by how much. BVH has
    no start time, so it begins with the first frame of the pose.

    Raises:
        InputError: A joint of METRO_14 has no 3D position.
    """
    joints = ground_aligned_joints(person, path, range(len(METRO_14)))
    rarely_in_image = person.in_image.mean(0) < _MIN_IN_IMAGE_FRACTION
    frozen_joints = np.array(person.joints)[rarely_in_image].tolist()
    animation = _fit_animation(joints, frozen_joints)
    errors_mm = 1000 * animation.compute_errors(joints)
    amount = f"{errors_mm.mean():.2f} mm on average, at most {errors_mm.max():.2f} mm"
    _log.info("%s: bones have a constant length, which moves joints by %s", path, amount)

    channels = _compute_channels(animation)
    lines = [
        "HIERARCHY",
        *_format_hierarchy(animation, "Hips"),
        "MOTION",
        f"Frames: {len(channels)}",
        f"Frame Time: {1 / measure_fps(person.header):.8f}",
        *(" ".join(f"{value:.6f}" for value in row) for row in channels),
    ]
    write_text(path, "\n".join(lines) + "\n")


def _fit_animation(joints: Points3D, frozen_joints: Collection[str] = ()) -> _Animation:
    """Solve the inverse kinematics of a pose with y up, with its mean bone lengths."""
    by_joint = dict(zip(WITH_FEET.joints, joints.swapaxes(0, 1), strict=False))
    by_joint["mid_hip"] = joints[:, list(HIPS)].mean(1)
    nodes = [node for node in _NODES if node.joint in by_joint]
    positions = {node.name: by_joint[node.joint] for node in nodes}

    offsets = {"Hips": np.zeros(3)}
    for node in nodes[1:]:
        length = norm(positions[node.name] - positions[node.parent]).mean()
        offsets[node.name] = length * np.array(node.direction)

    # The pelvis has its x axis exactly along the hips, and the thorax its y axis along the spine.
    spine = by_joint["neck"] - by_joint["mid_hip"]
    pelvis = _build_basis(-left_to_right(joints, HIPS), spine)
    up_left_back = _build_basis(spine, -left_to_right(joints, SHOULDERS))
    thorax = up_left_back[..., [1, 0, 2]] * [1, 1, -1]
    rotations = {"Hips": Rotation.from_matrix(pelvis), "Spine": Rotation.from_matrix(thorax)}

    # Every other node rotates so that it points at its only child. Joint positions do not show the
    # twist of a limb, so it gets the shortest rotation relative to its parent. Limbs that end at a
    # frozen joint stay in the rest pose.
    for node in nodes:
        if node.name in rotations:
            continue
        parent_rotation = rotations[node.parent]
        child = next((other for other in nodes if other.parent == node.name), None)
        if child is None or child.joint in frozen_joints:
            local_rotation = Rotation.identity(len(joints))
        else:
            bone = parent_rotation.inv().apply(positions[child.name] - positions[node.name])
            local_rotation = _find_shortest_arc(np.array(child.direction, float), bone)
        rotations[node.name] = parent_rotation * local_rotation
    return _Animation(nodes, by_joint["mid_hip"], offsets, rotations)


def _find_shortest_arc(source: Float[np.ndarray, "3"], targets: Vectors) -> Rotation:
    """Find the smallest rotation from a unit vector to each target; the identity for a zero one."""
    targets = np.where(targets.any(-1, keepdims=True), normalize(targets), source)
    quaternions = np.column_stack([np.cross(source, targets), 1 + targets @ source])
    # For opposite directions, rotate by 180 degrees about any perpendicular axis.
    perpendicular = np.cross(source, np.eye(3)[np.abs(source).argmin()])
    quaternions[norm(quaternions) < _MIN_QUATERNION_NORM] = [*perpendicular, 0]
    return Rotation.from_quat(quaternions)


def _build_basis(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Return `orthonormal_axes` as columns, also for frames in which the vectors are collinear.

    Such a frame gets the basis of the nearest valid frame. If there is none, the second axis is
    arbitrary.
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


def _compute_channels(animation: _Animation) -> Float[np.ndarray, "T channels"]:
    """Compute the rows of the MOTION section: the root's position, then local Euler angles."""
    global_rotations = {"": Rotation.identity(), **animation.rotations}
    channels = [animation.root_trajectory]
    for node in animation.nodes:
        local_rotation = global_rotations[node.parent].inv() * global_rotations[node.name]
        angles = local_rotation.as_euler(_EULER_ORDER, degrees=True, suppress_warnings=True)
        channels.append(_unwrap_euler(angles))
    return np.hstack(channels)


def _unwrap_euler(angles: Vectors) -> Vectors:
    """Choose for each frame the equivalent Euler angles nearest to the previous ones, degrees."""
    # Animation tools interpolate each angle separately. A rotation has two triples of Euler angles,
    # and multiples of 360 degrees can be added to each angle.
    unwrapped = angles.copy()
    for t in range(1, len(angles)):
        z, x, y = angles[t]
        candidates = np.array([[z, x, y], [z + 180, 180 - x, y + 180]])
        steps = (candidates - unwrapped[t - 1] + 180) % 360 - 180
        unwrapped[t] = unwrapped[t - 1] + steps[np.abs(steps).sum(1).argmin()]
    return unwrapped


def _format_hierarchy(animation: _Animation, name: str) -> list[str]:
    """Format a node and its descendants as lines of the HIERARCHY section."""
    is_root = name == "Hips"
    channels = [f"{axis}position" for axis in "XYZ"] if is_root else []
    channels += [f"{axis}rotation" for axis in _EULER_ORDER]
    offset = " ".join(f"{value:.6f}" for value in animation.offsets[name])
    block = [f"OFFSET {offset}", f"CHANNELS {len(channels)} {' '.join(channels)}"]

    children = [node.name for node in animation.nodes if node.parent == name]
    for child in children:
        block += _format_hierarchy(animation, child)
    if not children:
        # BVH needs an end site for each chain. Hands, toes and head have the length 0.
        block += ["End Site", "{", "  OFFSET 0 0 0", "}"]
    keyword = "ROOT" if is_root else "JOINT"
    return [f"{keyword} {name}", "{", *(f"  {line}" for line in block), "}"]
