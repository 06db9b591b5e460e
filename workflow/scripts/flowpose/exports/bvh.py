"""Export of a 3D pose sequence as BVH (Biovision Hierarchy), for animation software."""

from collections.abc import Mapping

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Vectors
from flowpose.exports.rig import END_SITES, Animation, animate, strip_side
from flowpose.exports.trajectories import measure_fps
from flowpose.geometry.vectors import norm
from flowpose.io.storage.atomic import write_text
from flowpose.people.person import Person

# Euler angles are in gimbal lock if the middle angle is 90 degrees, and harmless up to this angle.
_MAX_MIDDLE_ANGLE_DEG = 70
_EULER_ORDERS = ("XYZ", "XZY", "YXZ", "YZX", "ZXY", "ZYX")


def write_bvh(path: File, person: Person) -> None:
    """Write a person's 3D pose sequence as a BVH animation file.

    The file uses metres and degrees, has y up, and runs at the video's frame rate. BVH has no start
    time, so the animation begins at the person's first frame.

    Args:
        path: The file to create or replace.
        person: The person's estimated pose over time.

    Raises:
        InputError: One of the 14 body joints has no 3D position.
    """
    animation = animate(person, path)
    orders, channels = _compute_channels(animation)
    lines = [
        "HIERARCHY",
        *_format_hierarchy(animation, orders, "Hips"),
        "MOTION",
        f"Frames: {len(channels)}",
        f"Frame Time: {1 / measure_fps(person.header):.8f}",
        *(" ".join(f"{value:.6f}" for value in row) for row in channels),
    ]
    write_text(path, "\n".join(lines) + "\n")


def _compute_channels(
    animation: Animation,
) -> tuple[dict[str, str], Float[np.ndarray, "T channels"]]:
    """Compute each node's order of Euler angles, and the numbers of a BVH file's MOTION section.

    Each row is a frame. It has the root's position in m, and then each node's Euler angles in
    degrees, relative to its parent.
    """
    global_rotations = {"": Rotation.identity(), **animation.rotations}
    orders, channels = {}, [animation.root_trajectory]
    for node in animation.nodes:
        local_rotation = global_rotations[node.parent].inv() * global_rotations[node.name]
        orders[node.name] = order = _choose_order(local_rotation, node.order)
        angles = local_rotation.as_euler(order, degrees=True, suppress_warnings=True)
        channels.append(_unwrap_euler(angles))
    return orders, np.hstack(channels)


def _choose_order(rotations: Rotation, usual: str) -> str:
    """Choose the usual order of Euler angles, unless another one stays further from gimbal lock.

    No order suits every motion of a shoulder: "XYZ" locks if a hand lies on the belly.
    """

    def measure_excess(order: str) -> float:
        middle = rotations.as_euler(order, degrees=True, suppress_warnings=True)[:, 1]
        return float(np.maximum(np.abs(middle) - _MAX_MIDDLE_ANGLE_DEG, 0).sum())

    return min((usual, *_EULER_ORDERS), key=measure_excess)


def _unwrap_euler(angles: Vectors) -> Vectors:
    """Remove jumps from a sequence of Euler angles in degrees, without changing the rotations.

    Each frame gets the equivalent triple of angles that is closest to the previous frame's.
    """
    # Animation tools interpolate each angle separately. A rotation has two triples of Euler angles,
    # and multiples of 360 degrees can be added to each angle.
    unwrapped = angles.copy()
    for t in range(1, len(angles)):
        first, middle, last = angles[t]
        candidates = np.array([angles[t], [first + 180, 180 - middle, last + 180]])
        steps = (candidates - unwrapped[t - 1] + 180) % 360 - 180
        unwrapped[t] = unwrapped[t - 1] + steps[np.abs(steps).sum(1).argmin()]
    return unwrapped


def _format_hierarchy(animation: Animation, orders: Mapping[str, str], name: str) -> list[str]:
    """Format the named node and its descendants as lines of a BVH file's HIERARCHY section."""
    is_root = name == "Hips"
    channels = [f"{axis}position" for axis in "XYZ"] if is_root else []
    channels += [f"{axis}rotation" for axis in orders[name]]
    offset = animation.offsets[name]
    block = [_format_offset(offset), f"CHANNELS {len(channels)} {' '.join(channels)}"]

    children = [node.name for node in animation.nodes if node.parent == name]
    for child in children:
        block += _format_hierarchy(animation, orders, child)
    if not children:
        direction, ratio = END_SITES.get(name) or END_SITES[strip_side(name)]
        end_site = ratio * norm(offset) * np.array(direction)
        block += ["End Site", "{", f"  {_format_offset(end_site)}", "}"]
    keyword = "ROOT" if is_root else "JOINT"
    return [f"{keyword} {name}", "{", *(f"  {line}" for line in block), "}"]


def _format_offset(offset: Float[np.ndarray, "3"]) -> str:
    return "OFFSET " + " ".join(f"{value:.6f}" for value in offset)
