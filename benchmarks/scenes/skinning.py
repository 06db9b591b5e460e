"""A skinned body, and its poses from the joint positions of motion capture.

At rest the body faces +z, its left is +x, and y is up. All lengths are in m.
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
# A straight limb does not show its hinge axis. The axis at rest counts like this sine of flexion.
HINGE_PRIOR = 0.4
LEFT, UP, FORWARD = np.eye(3)


@dataclass(frozen=True)
class Body:
    """A mesh at rest, and its rig. Parents come before their children."""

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
        """Return the position of a joint at rest."""
        return self.bone_heads[self.find_bone(joint)]

    def sum_weights(self, bone: int) -> Float[np.ndarray, "V"]:
        """Return each vertex's weight of a bone and all its descendants."""
        bones = [bone]
        for child, parent in enumerate(self.bone_parents):
            if parent in bones:
                bones.append(child)
        return self.weights[:, bones].sum(1)


def load_body(phenotype: dict[str, float]) -> Body:
    """Shape anny's body by its parameters from 0 to 1, such as `gender`, `age` and `weight`."""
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
    """Give the bones the directions of `MOCAP_JOINTS` in m, and apply linear blend skinning.

    The bones keep their lengths.

    Returns:
        The vertices and the heads of the bones in m. The hips are centred on those of `mocap`.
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
    """Pose a body like motion capture, and return its METRO_14 joints, m."""
    heads = np.array([pose_body(body, pose)[1] for pose in mocap])
    limbs = heads[:, [body.find_bone(joint) for joint in MOCAP_JOINTS[:12]]]
    neck = limbs[:, 8:10].mean(1, keepdims=True)
    # The head's bone starts between the ears, where flowpose has its joint.
    return np.concatenate([limbs, neck, heads[:, [body.bone_names.index("head")]]], 1)


def measure_leg_ratio(body: Body, mocap: Float[np.ndarray, "18 3"]) -> float:
    """Return the length of the body's leg divided by that of the motion capture."""
    legs = np.array([[body.locate(joint) for joint in MOCAP_JOINTS[:3]], mocap[:3]])
    own, captured = np.linalg.norm(np.diff(legs, axis=1), axis=-1).sum(1)
    return own / captured


def compute_normals(
    vertices: Float[np.ndarray, "V 3"], faces: Int[np.ndarray, "F 3"]
) -> Float[np.ndarray, "V 3"]:
    """Return the unit normals of the vertices: the area-weighted means of their faces' normals."""
    a, b, c = vertices[faces.T]
    normals = np.cross(b - a, c - a).repeat(3, axis=0)
    sums = [np.bincount(faces.ravel(), axis, len(vertices)) for axis in normals.T]
    return _normalize(np.stack(sums, 1))


def _retarget(body: Body, joints: dict[str, np.ndarray]) -> dict[int, np.ndarray]:
    """Rotations from rest to the world, by bone. Other bones rotate with their parents."""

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
    """Orthonormal columns: along `first`, toward `second`, and normal to both."""
    first, third = _normalize(first), _normalize(np.cross(first, second))
    return np.stack([first, np.cross(third, first), third], 1)


def _slerp(start: np.ndarray, end: np.ndarray, fraction: float) -> np.ndarray:
    return (Rotation.from_matrix(end @ start.T) ** fraction).as_matrix() @ start


def _normalize(vectors: np.ndarray) -> np.ndarray:
    return vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), 1e-12)
