"""Poses as BVH, for Blender and other animation tools, see docs/exports.md."""

import logging
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.exports.exported_pose import ExportedPose, video_rate
from flowpose.exports.rigid_body import RigidBody, fit_rigid_body
from flowpose.pose.skeletons import METRO_14
from flowpose.storage.whole_files import replacing

_log = logging.getLogger(__name__)
# Order of a node's rotations, the outermost first. Its gimbal lock is far from usual poses of the
# hips.
_ORDER = "ZXY"
_ROTATIONS = " ".join(f"{axis}rotation" for axis in _ORDER)
# BVH needs an end point for each chain. Hands, toes and head have length 0.
_END_SITE = "OFFSET 0 0 0"
# BVH has no gaps. Limbs that are in the image in a smaller part of the frames do not move.
_RARELY = 0.1


def write(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.bvh: the pose after the method, m and degrees, y up.

    Bones have constant lengths in BVH, so joints differ a little from the pose; the log says how
    much.

    Raises:
        InputError: the frames have no times, or a joint is not known.
    """
    rate = video_rate(pose.header, path)
    joints = pose.on_ground(path, METRO_14.joints)
    outside = np.array(pose.skeleton.joints)[pose.inside.mean(0) < _RARELY]
    body = fit_rigid_body(joints, unknown=outside.tolist())
    distances_mm = 1000 * body.distances(joints)
    _log.info(
        "%s: bones have a constant length, which moves joints by %.2f mm on average, at most "
        "%.2f mm",
        path,
        distances_mm.mean(),
        distances_mm.max(),
    )
    lines = [
        "HIERARCHY",
        *_hierarchy(body, "Hips"),
        "MOTION",
        f"Frames: {len(body.root)}",
        f"Frame Time: {1 / rate:.8f}",
        *(" ".join(f"{value:.6f}" for value in row) for row in _motion(body)),
    ]
    with replacing(path) as temporary:
        temporary.write_text("\n".join(lines) + "\n")


def _hierarchy(body: RigidBody, name: str, depth: int = 0) -> Iterator[str]:
    """The lines of a node and its descendants."""
    space, within = "  " * depth, "  " * (depth + 1)
    offset = " ".join(f"{value:.6f}" for value in body.offsets[name])
    yield f"{space}{'JOINT' if depth else 'ROOT'} {name}"
    yield space + "{"
    yield f"{within}OFFSET {offset}"
    positions = "" if depth else "Xposition Yposition Zposition "
    yield f"{within}CHANNELS {3 if depth else 6} {positions}{_ROTATIONS}"
    children = [bone.name for bone in body.bones if bone.parent == name]
    for child in children:
        yield from _hierarchy(body, child, depth + 1)
    if not children:
        yield from (f"{within}End Site", within + "{", f"{within}  {_END_SITE}", within + "}")
    yield space + "}"


def _motion(body: RigidBody) -> Float[np.ndarray, "T channels"]:
    """The values of all channels, in the order of the bones."""
    angles = [
        body.local_rotation(bone).as_euler(_ORDER, degrees=True, suppress_warnings=True)
        for bone in body.bones
    ]
    return np.column_stack([body.root, *map(_without_jumps, angles)])


def _without_jumps(angles: Float[np.ndarray, "T 3"]) -> Float[np.ndarray, "T 3"]:
    """The same rotations, each written as near as possible to the one before, degrees.

    Programs interpolate each angle by itself. There are two ways to write a rotation by three
    angles, and whole turns can be added to each.
    """
    near = angles.copy()
    for t in range(1, len(angles)):
        z, x, y = angles[t]
        ways = np.array([[z, x, y], [z + 180, 180 - x, y + 180]])
        changes = (ways - near[t - 1] + 180) % 360 - 180
        near[t] += changes[np.abs(changes).sum(1).argmin()] + near[t - 1] - near[t]
    return near
