"""The formats that this application adds to those of `flowpose.exports.writers`."""

from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from flowpose.errors import check
from flowpose.exports.writers import POSE_WRITERS, Writer

MOTION_WRITERS = {
    "pose.trc": Writer("flowpose.motion.exports.markers:write_trc"),
    "pose.c3d": Writer("flowpose.motion.exports.markers:write_c3d"),
    "pose.bvh": Writer("flowpose.motion.exports.bvh:write_bvh"),
    "pose.osim": Writer("flowpose.motion.exports.opensim_motion:write_osim", "opensim"),
    "pose.mot": Writer("flowpose.motion.exports.opensim_motion:write_mot", "opensim", "pose.osim"),
}


def export_pose(path: Path, pose: Any) -> None:
    """Write a pose for other tools (docs/exports.md).

    Args:
        path: Its end selects the format: a suffix, or `openpose` for a folder. A motion of OpenSim
            gets its model beside it.
        pose: A `PoseComparison`.

    Raises:
        InputError: The format is unknown, or needs a missing package or unknown joints.
    """
    writers = {
        name.removeprefix("pose"): writer
        for name, writer in (POSE_WRITERS | MOTION_WRITERS).items()
    }
    endings = [ending for ending in writers if path.name.endswith(ending)]
    check(endings, path, "unknown format", f"end the name with one of {', '.join(writers)}")
    writer = writers[endings[0]]
    writer.check_package(path)
    resolve_name(writer.function)(path, pose)
    if writer.companion:
        export_pose(path.with_suffix(Path(writer.companion).suffix), pose)
