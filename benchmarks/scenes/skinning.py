"""Load the body model anny, and pose it from motion capture by linear blend skinning.

The motion capture has only the positions of joints, so the rotations of the bones are derived from
them. In the rest pose, the body faces +z, its left is +x, and y is up. All lengths are in metres.
The *head* of a bone is the point where it starts.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float, Int
from scipy.spatial.transform import Rotation

MOCAP_JOINTS = (
    *("r_ankle", "r_knee", "r_hip", "l_hip", "l_knee", "l_ankle"),
    *("r_wrist", "r_elbow", "r_shoulder", "l_shoulder", "l_elbow", "l_wrist"),
    *("neck", "head", "r_heel", "l_heel", "r_toe", "l_toe"),
)
# The bone of anny's rig that starts at each joint.
BONES = {
    "hip": "upperleg01",
    "knee": "lowerleg01",
    "ankle": "foot",
    "shoulder": "upperarm01",
    "elbow": "lowerarm01",
    "wrist": "wrist",
}
# From the pelvis to the chest.
SPINE = ("spine05", "spine04", "spine03", "spine02", "spine01")
# The bones of a straight limb do not determine its hinge axis. So the axis of the rest pose is
# mixed in, with the weight that the measured axis has when the sine of the flexion is this value.
HINGE_PRIOR = 0.4
LEFT, UP, FORWARD = np.eye(3)


@dataclass(frozen=True)
class Body:
    """A body mesh in its rest pose, with the skeleton that deforms it.

    Attributes:
        vertices: The rest positions in metres. The body faces +z, its left is +x, and y is up.
        faces: The vertex indices of the triangles.
        weights: The skinning weight of each bone at each vertex.
        bone_heads: The rest position of the start of each bone, in metres.
        bone_names: The names of the bones in the body model anny.
        bone_parents: The index of each bone's parent, negative for the root. Parents come before
            their children.
    """

    vertices: Float[np.ndarray, "V 3"]
    faces: Int[np.ndarray, "F 3"]
    weights: Float[np.ndarray, "V B"]
    bone_heads: Float[np.ndarray, "B 3"]
    bone_names: list[str]
    bone_parents: list[int]

    def find_bone(self, joint: str) -> int:
        """Return the index of the bone that starts at a joint such as `l_knee`."""
        side, name = joint.split("_")
        return self.bone_names.index(f"{BONES[name]}.{side.upper()}")

    def locate(self, joint: str) -> Float[np.ndarray, "3"]:
        """Return the rest position of a joint such as `l_knee`, in metres."""
        return self.bone_heads[self.find_bone(joint)]

    def sum_weights(self, bone: int) -> Float[np.ndarray, "V"]:
        """Sum each vertex's skinning weights for a bone and all its descendants.

        For the bone of an upper arm, the result is a soft mask of that whole arm.
        """
        bones = [bone]
        for child, parent in enumerate(self.bone_parents):
            if parent in bones:
                bones.append(child)
        return self.weights[:, bones].sum(1)


def load_body(phenotype: dict[str, float]) -> Body:
    """Build a body mesh of a given shape with the body model anny, which `make scenes` installs.

    Args:
        phenotype: anny's shape parameters from 0 to 1, such as `gender`, `age` and `weight`.

    Returns:
        The mesh and its skeleton in the rest pose, in metres with y up.
    """
    # Imported here, so that the rest can be tested without it.
    import anny

    model = anny.Anny(skinning_method="lbs")
    rest = model(phenotype_kwargs=phenotype)
    # anny's z is up, and its body faces -y.
    vertices, heads = (
        rest[name][0].double().numpy()[:, [0, 2, 1]] * [1, 1, -1]
        for name in ("rest_vertices", "rest_bone_heads")
    )
    weights = np.zeros((len(vertices), len(heads)))
    entries = np.arange(len(vertices))[:, None], model.vertex_bone_indices.numpy()
    np.add.at(weights, entries, model.vertex_bone_weights.numpy())
    names, parents = list(model.bone_labels), list(model.bone_parents)
    return Body(vertices, model.faces.numpy(), weights, heads, names, parents)


def pose_body(
    body: Body, mocap: Float[np.ndarray, "18 3"]
) -> tuple[Float[np.ndarray, "V 3"], Float[np.ndarray, "B 3"]]:
    """Pose a body mesh like one frame of motion capture, by linear blend skinning.

    The bones take their directions from the motion capture, but retain their own lengths. The
    midpoint of the hips is moved to that of the motion capture.

    Args:
        body: The mesh and its skeleton in the rest pose.
        mocap: The positions of the `MOCAP_JOINTS` in metres.

    Returns:
        The posed vertices, and the start of each bone, in metres.
    """
    driven = _retarget(body, dict(zip(MOCAP_JOINTS, mocap, strict=True)))
    rotations, heads = np.empty((len(body.bone_heads), 3, 3)), np.zeros_like(body.bone_heads)
    for bone, parent in enumerate(body.bone_parents):
        rotations[bone] = driven.get(bone, rotations[parent])
        if parent >= 0:
            offset = body.bone_heads[bone] - body.bone_heads[parent]
            heads[bone] = heads[parent] + rotations[parent] @ offset
    heads += mocap[2:4].mean(0) - heads[[body.find_bone("l_hip"), body.find_bone("r_hip")]].mean(0)

    translations = heads - np.einsum("bij,bj->bi", rotations, body.bone_heads)
    blended = (body.weights @ rotations.reshape(-1, 9)).reshape(-1, 3, 3)
    return np.einsum("vij,vj->vi", blended, body.vertices) + body.weights @ translations, heads


def compute_joints(body: Body, mocap: Float[np.ndarray, "T 18 3"]) -> Float[np.ndarray, "T 14 3"]:
    """Pose a body like each frame of motion capture, and return the body's own joints.

    Args:
        body: The mesh and its skeleton in the rest pose.
        mocap: The positions of the `MOCAP_JOINTS` in metres.

    Returns:
        The `METRO_14` joints in metres. They differ from the captured joints, because the body has
        its own bone lengths.
    """
    heads = np.array([pose_body(body, pose)[1] for pose in mocap])
    limbs = heads[:, [body.find_bone(joint) for joint in MOCAP_JOINTS[:12]]]
    neck = limbs[:, 8:10].mean(1, keepdims=True)
    # The head's bone starts between the ears, where flowpose has its joint.
    return np.concatenate([limbs, neck, heads[:, [body.bone_names.index("head")]]], 1)


def measure_leg_ratio(body: Body, mocap: Float[np.ndarray, "18 3"]) -> float:
    """Compute the factor that scales motion capture to the leg length of a body mesh.

    Args:
        body: The mesh and its skeleton in the rest pose.
        mocap: The positions of the `MOCAP_JOINTS` in one frame, in metres.

    Returns:
        The length of the body's right thigh and shank, divided by that in the motion capture.
    """
    legs = np.array([[body.locate(joint) for joint in MOCAP_JOINTS[:3]], mocap[:3]])
    own, captured = np.linalg.norm(np.diff(legs, axis=1), axis=-1).sum(1)
    return own / captured


def compute_normals(
    vertices: Float[np.ndarray, "V 3"], faces: Int[np.ndarray, "F 3"]
) -> Float[np.ndarray, "V 3"]:
    """Compute the unit normal at each vertex, as the area-weighted mean of its triangles' normals.

    Args:
        vertices: The positions of the mesh's vertices.
        faces: The vertex indices of the triangles.
    """
    a, b, c = vertices[faces.T]
    normals = np.cross(b - a, c - a).repeat(3, axis=0)
    sums = [np.bincount(faces.ravel(), axis, len(vertices)) for axis in normals.T]
    return _normalize(np.stack(sums, 1))


def _retarget(body: Body, joints: dict[str, np.ndarray]) -> dict[int, np.ndarray]:
    """Derive the rotations of a body's bones from the joint positions of one motion capture frame.

    Returns:
        The rotation matrix from the rest pose to the world, by the index of the bone. Bones that
        are missing here rotate with their parents.
    """

    def measure_trunk(locate):
        hips = locate("l_hip"), locate("r_hip")
        shoulders = locate("l_shoulder"), locate("r_shoulder")
        return sum(shoulders) - sum(hips), np.subtract(*hips), np.subtract(*shoulders)

    up, hip_axis, shoulder_axis = measure_trunk(joints.get)
    rest_trunk = _make_frame(LEFT, measure_trunk(body.locate)[0])
    pelvis = _make_frame(hip_axis, up) @ rest_trunk.T
    chest = _make_frame(shoulder_axis, up) @ rest_trunk.T
    rotations = {0: pelvis}
    for level, name in enumerate(SPINE, 1):
        rotations[body.bone_names.index(name)] = _slerp(pelvis, chest, level / len(SPINE))
    head = _make_frame(joints["head"] - joints["neck"], shoulder_axis) @ _make_frame(UP, LEFT).T
    rotations[body.bone_names.index("neck01")] = _slerp(chest, head, 0.5)

    for side in "lr":
        arm = [f"{side}_{name}" for name in ("shoulder", "elbow", "wrist")]
        leg = [f"{side}_{name}" for name in ("hip", "knee", "ankle")]
        elbow_axis = _normalize(np.cross(*np.diff([body.locate(joint) for joint in arm], axis=0)))
        for limb, parent, rest_hinge in ((arm, chest, elbow_axis), (leg, pelvis, LEFT)):
            rest = _normalize(np.diff([body.locate(joint) for joint in limb], axis=0))
            posed = _normalize(np.diff([joints[joint] for joint in limb], axis=0))
            swing = Rotation.align_vectors(posed[0], parent @ rest[0])[0].as_matrix()
            hinge = np.cross(*posed) + HINGE_PRIOR * swing @ parent @ rest_hinge
            for joint, before, after in zip(limb[:2], rest, posed, strict=True):
                rotation = _make_frame(after, hinge) @ _make_frame(before, rest_hinge).T
                rotations[body.find_bone(joint)] = rotation
        sole = joints[f"{side}_toe"] - joints[f"{side}_heel"]
        knee_axis = rotations[body.find_bone(leg[1])] @ LEFT
        foot = _make_frame(sole, knee_axis) @ _make_frame(FORWARD, LEFT).T
        rotations[body.find_bone(leg[2])] = foot
    return rotations


def _make_frame(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """Build a rotation matrix from two directions, by orthonormalising them.

    The first column is along `first`, the second is the perpendicular part of `second`, and the
    third is their cross product.
    """
    first, third = _normalize(first), _normalize(np.cross(first, second))
    return np.stack([first, np.cross(third, first), third], 1)


def _slerp(start: np.ndarray, end: np.ndarray, fraction: float) -> np.ndarray:
    """Interpolate spherically between two rotation matrices: 0 gives `start`, and 1 gives `end`."""
    return (Rotation.from_matrix(end @ start.T) ** fraction).as_matrix() @ start


def _normalize(vectors: np.ndarray) -> np.ndarray:
    """Scale vectors to unit length along the last axis. Zero vectors stay zero."""
    return vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), 1e-12)
