"""Export of a 3D pose sequence as BVH (Biovision Hierarchy), for animation software."""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Vectors
from flowpose.exports.doubts_file import write_doubts
from flowpose.exports.rig import Animation, animate
from flowpose.exports.trajectories import measure_fps
from flowpose.io.storage.atomic import write_text
from flowpose.people.person import Person

# All joints have the same order of intrinsic Euler angles, because widely used readers apply the
# root's order to all of them. Of the six orders, this one did best in recorded motions.
_EULER_ORDER = "ZXY"


def write_bvh(path: File, person: Person) -> None:
    """Write a person's 3D pose sequence as a BVH animation file.

    The file uses metres and degrees, has y up, and runs at the video's frame rate. BVH has no start
    time, so the animation begins at the person's first frame. Doubts go to a file beside it.

    Args:
        path: The file to create or replace.
        person: The person's estimated pose over time.

    Raises:
        InputError: One of the 14 body joints has no 3D position.
    """
    animation = animate(person, path)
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
    write_doubts(path, person.doubts)


def _compute_channels(animation: Animation) -> Float[np.ndarray, "T channels"]:
    """Compute the numbers of a BVH file's MOTION section.

    Each row is a frame. It has the root's position in m, and then each node's Euler angles in
    degrees, relative to its parent.
    """
    channels = [animation.root_trajectory]
    for node in animation.nodes:
        rotation = animation.compute_local_rotation(node)
        angles = rotation.as_euler(_EULER_ORDER, degrees=True, suppress_warnings=True)
        channels.append(_unwrap_euler(angles))
    return np.hstack(channels)


def _unwrap_euler(angles: Vectors) -> Vectors:
    """Remove jumps from a sequence of Euler angles in degrees, without changing the rotations.

    Each frame gets the equivalent triple of angles that is closest to the previous frame's. The
    first frame gets the triple that is closest to the rest pose.
    """
    # Animation tools interpolate each angle separately. A rotation has two triples of Euler angles,
    # and multiples of 360 degrees can be added to each angle.
    unwrapped, previous = np.empty_like(angles), np.zeros(3)
    for t, (first, middle, last) in enumerate(angles):
        candidates = np.array([angles[t], [first + 180, 180 - middle, last + 180]])
        steps = (candidates - previous + 180) % 360 - 180
        unwrapped[t] = previous = previous + steps[np.abs(steps).sum(1).argmin()]
    return unwrapped


def _format_hierarchy(animation: Animation, name: str) -> list[str]:
    """Format the named node and its descendants as lines of a BVH file's HIERARCHY section."""
    is_root = name == "Hips"
    channels = [f"{axis}position" for axis in "XYZ"] if is_root else []
    channels += [f"{axis}rotation" for axis in _EULER_ORDER]
    offset = animation.offsets[name]
    block = [_format_offset(offset), f"CHANNELS {len(channels)} {' '.join(channels)}"]

    children = [node.name for node in animation.nodes if node.parent == name]
    for child in children:
        block += _format_hierarchy(animation, child)
    if not children:
        block += ["End Site", "{", f"  {_format_offset(animation.find_end_site(name))}", "}"]
    keyword = "ROOT" if is_root else "JOINT"
    return [f"{keyword} {name}", "{", *(f"  {line}" for line in block), "}"]


def _format_offset(offset: Float[np.ndarray, "3"]) -> str:
    return "OFFSET " + " ".join(f"{value:.6f}" for value in offset)
