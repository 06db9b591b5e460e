"""A plain body for the rig: an average person's mesh, stretched onto another person's bones.

character.npz has the average body of the model anny in the rig's rest pose, and
`python -m tools.average_body` writes that file.
"""

from pathlib import Path
from typing import NamedTuple

import numpy as np
from jaxtyping import Float, Int

from flowpose.exports.rig import NODES, Animation
from flowpose.geometry.vectors import norm, normalize
from flowpose.io.npz import read_npz

BODY_FILE = Path(__file__).with_suffix(".npz")


class Character(NamedTuple):
    """A skinned mesh in the rest pose of a rig, which stands on y = 0 and faces +z.

    Attributes:
        joints: The position of each of the animation's N nodes in m, shape (N, 3).
        vertices: The positions in m, shape (V, 3).
        normals: The unit normal at each vertex, shape (V, 3).
        faces: The vertices of each triangle, counter-clockwise from outside, shape (F, 3).
        bones: The indices of the four nodes that move each vertex, shape (V, 4).
        weights: The shares of these nodes, which sum to 1, shape (V, 4).
    """

    joints: Float[np.ndarray, "N 3"]
    vertices: Float[np.ndarray, "V 3"]
    normals: Float[np.ndarray, "V 3"]
    faces: Int[np.ndarray, "F 3"]
    bones: Int[np.ndarray, "V 4"]
    weights: Float[np.ndarray, "V 4"]


def fit_character(animation: Animation) -> Character:
    """Stretch the average body onto the bones of an animation's skeleton.

    Each part of the body gets the length of its bone. Its girth follows the size of the whole
    skeleton, and so says nothing about the person.
    """
    body = read_npz(BODY_FILE)
    names = body["names"].tolist()
    average = dict(zip(names, body["joints"], strict=True))
    # Without toes, the feet's end sites take their place.
    offsets = {f"{s}ToeBase": animation.find_end_site(f"{s}Foot") for s in ("Left", "Right")}
    offsets |= animation.offsets
    average_offsets = {node.name: average[node.name] - average[node.parent] for node in NODES[1:]}
    lengths = np.array([[norm(offsets[name]), norm(own)] for name, own in average_offsets.items()])
    size = np.divide(*lengths.sum(0))

    joints, scales = {"Hips": np.zeros(3)}, {name: np.full(3, size) for name in names}
    for node in NODES[1:]:
        joints[node.name] = joints[node.parent] + offsets[node.name]
        along = offsets[node.name] != 0
        scales[node.parent][along] = offsets[node.name][along] / average_offsets[node.name][along]

    weights = body["weights"] / body["weights"].sum(1, keepdims=True)
    parts = [joints[name] + scales[name] * (body["vertices"] - average[name]) for name in names]
    vertices = np.einsum("vn,nvd->vd", weights, parts)

    # The toes are on the soles.
    floor = joints["LeftToeBase"] * [0, 1, 0]
    rig = [node.name for node in animation.nodes]
    weights = weights[:, [names.index(name) for name in rig]]
    bones = np.argsort(-weights, axis=1, kind="stable")[:, :4]
    faces = body["faces"].astype(int)
    return Character(
        np.array([joints[name] for name in rig]) - floor,
        vertices - floor,
        _compute_normals(vertices, faces),
        faces,
        bones,
        np.take_along_axis(weights, bones, axis=1),
    )


def _compute_normals(
    vertices: Float[np.ndarray, "V 3"], faces: Int[np.ndarray, "F 3"]
) -> Float[np.ndarray, "V 3"]:
    """Average the normals of the triangles around each vertex, weighted by their areas."""
    a, b, c = vertices[faces.T]
    sums = np.zeros_like(vertices)
    np.add.at(sums, faces, np.cross(b - a, c - a)[:, None])
    return normalize(sums)
