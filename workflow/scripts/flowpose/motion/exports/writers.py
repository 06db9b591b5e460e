"""The formats that this application adds to those of `flowpose.exports.writers`."""

from importlib.util import find_spec
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from flowpose.errors import check
from flowpose.exports.writers import POSE_WRITERS

MOTION_WRITERS = {
    "pose.trc": "flowpose.motion.exports.markers:write_trc",
    "pose.c3d": "flowpose.motion.exports.markers:write_c3d",
    "pose.bvh": "flowpose.motion.exports.bvh:write_bvh",
    "pose.mot": "flowpose.motion.exports.opensim_motion:write_mot",
    "pose.osim": "flowpose.motion.exports.opensim_motion:write_osim",
}


def check_opensim(path: Path | str) -> None:
    """Raise an InputError that names this export, unless the optional package opensim is there."""
    remedy = "type pip install opensim; it exists for Python 3.11 to 3.13"
    check(find_spec("opensim"), path, "needs the package opensim", remedy)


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
    if path.suffix in (".mot", ".osim"):
        check_opensim(path)
    resolve_name(writers[endings[0]])(path, pose)
    if path.suffix == ".mot":
        export_pose(path.with_suffix(".osim"), pose)
