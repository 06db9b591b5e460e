"""Export of 3D pose sequences as skinned, animated characters in a binary glTF 2.0 file (GLB)."""

import numpy as np
import pygltflib as gltf
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Values
from flowpose.exports.character import Character, fit_character
from flowpose.exports.doubts_file import format_doubts
from flowpose.exports.rig import Animation, animate
from flowpose.exports.trajectories import uniform_times
from flowpose.io.storage.atomic import atomic_write
from flowpose.people.person import Person

_GREY = gltf.PbrMetallicRoughness(
    baseColorFactor=[0.5, 0.5, 0.5, 1], metallicFactor=0, roughnessFactor=0.7
)
# glTF 2.0 cannot hide a node, so an absent person shrinks to a speck. A scale of 0 has no inverse.
_ABSENT_SCALE = 1e-4
# glTF's name for the shape of one element of an array.
_ELEMENTS = {(): gltf.SCALAR, (3,): gltf.VEC3, (4,): gltf.VEC4, (4, 4): gltf.MAT4}


def write_glb(path: File, *people: Person) -> None:
    """Write the 3D poses of people as moving characters, in one animation of a GLB file.

    Each person has the skeleton and the rotations of the BVH export, and an average body that is
    stretched onto their bones. The file has world coordinates in m, and the times of the video. A
    person who enters after the others, or leaves before them, is invisible meanwhile.

    Args:
        path: The file to create or replace.
        *people: One person, or several who share their world coordinates, as those of one shot do.

    Raises:
        InputError: One of a person's 14 body joints has no 3D position.
    """
    document = _Document()
    times = [uniform_times(person.header) for person in people]
    span = min(own[0] for own in times), max(own[-1] for own in times)
    for person, own_times in zip(people, times, strict=True):
        name, animation = f"Person {person.track.person or 1}", animate(person, path)
        character = fit_character(animation)
        nodes = _add_skeleton(document, name, animation, character)
        if person.doubts:
            # Blender shows the extras of a node as its custom properties.
            root = document.content.scenes[0].nodes[-1]
            document.content.nodes[root].extras = {
                "doubts": "\n".join(format_doubts(person.doubts))
            }
        _add_body(document, f"{name} body", character, nodes)
        _add_motion(document, animation, own_times, nodes)
        _hide_while_absent(document, nodes[0], own_times, *span)
    with atomic_write(path) as temporary:
        document.content.save_binary(temporary)


class _Document:
    """A glTF file under construction, with one scene, one material and one animation."""

    def __init__(self) -> None:
        self.content = gltf.GLTF2(
            scene=0,
            scenes=[gltf.Scene()],
            materials=[gltf.Material(name="Grey", pbrMetallicRoughness=_GREY)],
            animations=[gltf.Animation(name="Motion")],
            buffers=[gltf.Buffer()],
        )
        self._bytes = bytearray()
        self.content.set_binary_blob(self._bytes)

    def add_array(self, array: np.ndarray, target: int | None = None) -> int:
        """Store an array of floats or indices, and return the index of its accessor.

        `target` says whether a mesh uses the array for its vertices or for its triangles.
        """
        is_float = array.dtype.kind == "f"
        array = array.astype("<f4" if is_float else "<u2")
        view = gltf.BufferView(
            buffer=0, byteOffset=len(self._bytes), byteLength=array.nbytes, target=target
        )
        self._bytes += array.tobytes()
        accessor = gltf.Accessor(
            bufferView=_append(self.content.bufferViews, view),
            componentType=gltf.FLOAT if is_float else gltf.UNSIGNED_SHORT,
            count=len(array),
            type=_ELEMENTS[array.shape[1:]],
            min=array.min(0).ravel().tolist(),
            max=array.max(0).ravel().tolist(),
        )
        return _append(self.content.accessors, accessor)

    def add_root(self, node: gltf.Node) -> int:
        """Put a node without a parent into the scene, and return its index."""
        index = _append(self.content.nodes, node)
        self.content.scenes[0].nodes.append(index)
        return index

    def add_channel(
        self, node: int, path: str, times: int, values: np.ndarray, interpolation: str = "LINEAR"
    ) -> None:
        """Animate a node's "translation", "rotation" or "scale" at the times of an accessor."""
        (animation,) = self.content.animations
        output = self.add_array(values)
        sampler = gltf.AnimationSampler(input=times, output=output, interpolation=interpolation)
        channel = gltf.AnimationChannel(
            sampler=_append(animation.samplers, sampler),
            target=gltf.AnimationChannelTarget(node=node, path=path),
        )
        animation.channels.append(channel)


def _append(items: list, item: object) -> int:
    """Append an item to a list, and return the index by which glTF refers to it."""
    items.append(item)
    return len(items) - 1


def _add_skeleton(
    document: _Document, name: str, animation: Animation, character: Character
) -> list[int]:
    """Add a rig in its rest pose below a node of this name, and return the indices of its nodes."""
    nodes = document.content.nodes
    indices = {"": document.add_root(gltf.Node(name=name))}
    offsets = {**animation.offsets, "Hips": character.joints[0]}
    for node in animation.nodes:
        joint = gltf.Node(name=node.name, translation=offsets[node.name].tolist())
        indices[node.name] = _append(nodes, joint)
        nodes[indices[node.parent]].children.append(indices[node.name])
    return [indices[node.name] for node in animation.nodes]


def _add_body(document: _Document, name: str, character: Character, nodes: list[int]) -> None:
    """Add a character's mesh, and bind it to the nodes of its rig."""
    arrays = {
        "POSITION": character.vertices,
        "NORMAL": character.normals,
        # glTF asks for the index 0 where the weight is 0.
        "JOINTS_0": np.where(character.weights > 0, character.bones, 0),
        "WEIGHTS_0": character.weights,
    }
    attributes = {key: document.add_array(arrays[key], gltf.ARRAY_BUFFER) for key in arrays}
    faces = document.add_array(character.faces.ravel(), gltf.ELEMENT_ARRAY_BUFFER)
    primitive = gltf.Primitive(attributes=gltf.Attributes(**attributes), indices=faces, material=0)
    mesh = _append(document.content.meshes, gltf.Mesh(name=name, primitives=[primitive]))

    to_joints = np.tile(np.eye(4), (len(nodes), 1, 1))
    to_joints[:, :3, 3] = -character.joints
    # glTF stores a matrix column by column.
    skin = gltf.Skin(joints=nodes, inverseBindMatrices=document.add_array(to_joints.mT))
    document.add_root(gltf.Node(name=name, mesh=mesh, skin=_append(document.content.skins, skin)))


def _add_motion(document: _Document, animation: Animation, times: Values, nodes: list[int]) -> None:
    """Animate the nodes of a rig, at times in s."""
    accessor = document.add_array(times)
    document.add_channel(nodes[0], "translation", accessor, animation.root_trajectory)
    for index, node in zip(nodes, animation.nodes, strict=True):
        quaternions = _to_quaternions(animation.compute_local_rotation(node))
        document.add_channel(index, "rotation", accessor, quaternions)


def _to_quaternions(rotations: Rotation) -> Float[np.ndarray, "T 4"]:
    """Convert rotations to quaternions without changes of sign, which could play as full turns."""
    quaternions = rotations.as_quat()
    flips = (quaternions[1:] * quaternions[:-1]).sum(1) < 0
    quaternions[1:] *= (-1) ** np.cumsum(flips)[:, None]
    return quaternions


def _hide_while_absent(
    document: _Document, root: int, times: Values, start: float, end: float
) -> None:
    """Hide a rig in the part of the animation, from `start` to `end` s, that is not in `times`."""
    # The changes lie between two frames, so that the rounding of times cannot move them.
    margin = (times[1] - times[0]) / 2
    scales = {start: 1.0}
    if (entry := times[0] - margin) > start:
        scales = {start: _ABSENT_SCALE, entry: 1.0}
    if (departure := times[-1] + margin) < end:
        scales[departure] = _ABSENT_SCALE
    if len(scales) > 1:
        keys = document.add_array(np.array(list(scales)))
        values = np.outer(list(scales.values()), np.ones(3))
        document.add_channel(root, "scale", keys, values, "STEP")
