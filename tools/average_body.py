"""Write exports/character.npz, the body that GLB files show: `make average-body`.

The body is the average one of the model anny, bound to flowpose's rig in the rig's rest pose.
The file has these arrays, in m with y up:

* `names` (N) and `joints` (N, 3): the rig's nodes, and their positions.
* `vertices` (V, 3) and `faces` (F, 3): the mesh.
* `weights` (V, N): the skinning weights from 0 to 255, of which at most four of a vertex are not 0.
"""

import numpy as np
from scipy.spatial.transform import Rotation

from benchmarks.scenes.skinning import Body, load_body
from flowpose.exports.character import BODY_FILE
from flowpose.exports.rig import NODES, WAIST_FRACTION

NAMES = [node.name for node in NODES]
SIDES = {"Left": "L", "Right": "R"}
_LIMB_BONES = {
    "UpLeg": "upperleg01",
    "Leg": "lowerleg01",
    "Foot": "foot",
    "Shoulder": "clavicle",
    "Arm": "upperarm01",
    "ForeArm": "lowerarm01",
    "Hand": "wrist",
}
# The first of anny's bones that each node moves. The rig's toes never bend, so they move nothing.
BONES = {"Hips": "root", "Spine": "spine04", "Neck": "neck01", "Head": "head"} | {
    side + node: f"{bone}.{letter}"
    for side, letter in SIDES.items()
    for node, bone in _LIMB_BONES.items()
}
# Rounding to this step halves the file.
STEP_M = 2**-14


def main() -> None:
    """Convert the body, and write the file."""
    body = load_body({})
    weights = merge_weights(body)
    joints = locate_nodes(body, weights)
    rotations = find_rotations(joints)
    rest = {"Hips": np.zeros(3)}
    for node in NODES[1:]:
        offset = joints[node.name] - joints[node.parent]
        rest[node.name] = rest[node.parent] + rotations[node.parent].inv().apply(offset)

    # anny's arms hang, as most people's do. By inverting the skinning, the body gets exactly its
    # own shape back in that posture.
    shares = weights / weights.sum(1, keepdims=True)
    matrices = np.einsum("vn,nij->vij", shares, [rotations[name].as_matrix() for name in NAMES])
    shifts = shares @ [joints[name] - rotations[name].apply(rest[name]) for name in NAMES]
    vertices = np.linalg.solve(matrices, (body.vertices - shifts)[..., None])[..., 0]
    np.savez_compressed(
        BODY_FILE,
        names=NAMES,
        joints=[rest[name] for name in NAMES],
        vertices=(np.round(vertices / STEP_M) * STEP_M).astype(np.float32),
        faces=body.faces.astype(np.uint16),
        weights=weights,
    )


def merge_weights(body: Body) -> np.ndarray:
    """Sum the skinning weights of anny's bones for each node, and keep a vertex's four largest."""
    owners = {body.bone_names.index(bone): NAMES.index(node) for node, bone in BONES.items()}
    weights = np.zeros((len(body.vertices), len(NAMES)))
    for bone, parent in enumerate(body.bone_parents):
        if bone not in owners:
            owners[bone] = owners[parent]
        weights[:, owners[bone]] += body.weights[:, bone]
    np.put_along_axis(weights, np.argsort(weights, axis=1)[:, :-4], 0, axis=1)
    return np.round(255 * weights).astype(np.uint8)


def locate_nodes(body: Body, weights: np.ndarray) -> dict[str, np.ndarray]:
    """Find the points of the body at which flowpose has the rig's nodes."""
    joints = {node: body.bone_heads[body.bone_names.index(bone)] for node, bone in BONES.items()}
    joints["Hips"] = (joints["LeftUpLeg"] + joints["RightUpLeg"]) / 2
    joints["Neck"] = (joints["LeftArm"] + joints["RightArm"]) / 2
    joints["Spine"] = joints["Hips"] + WAIST_FRACTION * (joints["Neck"] - joints["Hips"])
    for side in SIDES:
        joints[f"{side}Shoulder"] = joints["Neck"]
        # Detectors mark the tip of the toes, and flowpose puts that point on the floor.
        foot = body.vertices[weights[:, NAMES.index(f"{side}Foot")] > 0]
        x = joints[f"{side}Foot"][0]
        joints[f"{side}ToeBase"] = np.array([x, foot[:, 1].min(), foot[:, 2].max()])
    return joints


def find_rotations(joints: dict[str, np.ndarray]) -> dict[str, Rotation]:
    """Find each node's rotation from the rig's rest pose to anny's. Trunk and feet do not turn."""
    rotations = dict.fromkeys(NAMES, Rotation.identity())
    for node in NODES:
        if node.parent.endswith(("Leg", "Arm", "Neck")):
            bone = joints[node.name] - joints[node.parent]
            rotations[node.parent] = Rotation.align_vectors(bone, node.direction)[0]
    for side in SIDES:
        rotations[f"{side}Hand"] = rotations[f"{side}ForeArm"]
    return rotations


if __name__ == "__main__":
    main()
