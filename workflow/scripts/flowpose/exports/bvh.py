"""Export of a 3D pose sequence as BVH (Biovision Hierarchy), for animation software.

BVH stores joint rotations of a skeleton with constant bone lengths, while flowpose estimates joint
positions. So the export solves a simple inverse kinematics problem in each frame.
"""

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
# BVH cannot mark a joint as missing. So a limb that is inside the image in less than this fraction
# of the frames is held in the rest pose.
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
    """A joint of the BVH skeleton hierarchy.

    Attributes:
        name: The joint's conventional name in animation software, such as "RightUpLeg".
        parent: The name of the parent node; empty for the root.
        joint: The name of the estimated joint that gives the node's position, such as "r_hip".
        direction: The unit vector from the parent to this node in the rest pose (a T-pose), or zero
            if the node lies on its parent.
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
    """A motion expressed as joint rotations of a rigid skeleton, in axes with y up.

    Attributes:
        nodes: The skeleton's nodes in depth-first order. The toes are absent if the pose has no
            feet.
        root_trajectory: The position of the hips' midpoint in each frame, m, shape (T, 3).
        offsets: Each node's position relative to its parent in the rest pose, m, by node name.
        rotations: Each node's T global rotations relative to the rest pose, by node name.
    """

    nodes: list[_Node]
    root_trajectory: Vectors
    offsets: Mapping[str, Float[np.ndarray, "3"]]
    rotations: Mapping[str, Rotation]

    def compute_errors(self, joints: Points3D) -> Float[np.ndarray, "T 14"]:
        """Measure how far the BVH skeleton's joints are from the 3D joints that it was fitted to.

        The two differ mainly because the BVH skeleton has constant bone lengths.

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


def write_bvh(path: File, person: Person) -> None:
    """Write a person's 3D pose sequence as a BVH animation file.

    The file uses metres and degrees, has y up, and runs at the video's frame rate. BVH needs
    constant bone lengths, so each bone is given its mean length. This moves the joints slightly,
    and the size of that change is logged. A limb that is inside the image in less than a tenth of
    the frames is not animated, and stays as in the T-pose. BVH has no start time, so the animation
    begins at the person's first frame.

    Args:
        path: The file to create or replace.
        person: The person's estimated pose over time.

    Raises:
        InputError: One of the 14 body joints has no 3D position.
    """
    joints = ground_aligned_joints(person, path, range(len(METRO_14)))
    rarely_in_image = person.in_image.mean(0) < _MIN_IN_IMAGE_FRACTION
    frozen_joints = np.array(person.joints)[rarely_in_image].tolist()
    animation = _fit_animation(joints, frozen_joints)
    errors_mm = 1000 * animation.compute_errors(joints)
    amount = f"{errors_mm.mean():.2f} mm on average, at most {errors_mm.max():.2f} mm"
    _log.info("%s: BVH needs constant bone lengths, which moves the joints by %s", path, amount)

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
    """Convert joint positions to joint rotations of a rigid skeleton (inverse kinematics).

    Args:
        joints: Positions in m with y up, shape (T, J, 3). Each bone gets its mean length in these.
        frozen_joints: The names of joints that are too unreliable to animate. A bone that ends at
            such a joint stays in the rest pose, relative to its parent.
    """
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
    """Find the smallest rotation that turns a unit vector into the direction of each target.

    A target of length zero gets the identity rotation.
    """
    targets = np.where(targets.any(-1, keepdims=True), normalize(targets), source)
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


def _compute_channels(animation: _Animation) -> Float[np.ndarray, "T channels"]:
    """Compute the numbers of a BVH file's MOTION section, with one row per frame.

    A row has the root's position in m, and then each node's Euler angles in degrees, relative to
    its parent.
    """
    global_rotations = {"": Rotation.identity(), **animation.rotations}
    channels = [animation.root_trajectory]
    for node in animation.nodes:
        local_rotation = global_rotations[node.parent].inv() * global_rotations[node.name]
        angles = local_rotation.as_euler(_EULER_ORDER, degrees=True, suppress_warnings=True)
        channels.append(_unwrap_euler(angles))
    return np.hstack(channels)


def _unwrap_euler(angles: Vectors) -> Vectors:
    """Remove jumps from a sequence of ZXY Euler angles in degrees, without changing the rotations.

    Each frame gets the equivalent triple of angles that is closest to the previous frame's.
    """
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
    """Format the named node and its descendants as lines of a BVH file's HIERARCHY section."""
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
