"""The function that writes each format of a pose. Snakemake reads this while it plans."""

from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from flowpose.errors import check

# Each takes a path and a `PoseComparison`. They are given as `module:name`, so that no format waits
# for the imports of another.
POSE_WRITERS = {
    "pose.npz": "flowpose.exports.pose_formats:write_npz",
    "pose.csv": "flowpose.exports.pose_formats:write_csv",
    "pose.trc": "flowpose.exports.markers:write_trc",
    "pose.c3d": "flowpose.exports.markers:write_c3d",
    "pose.bvh": "flowpose.exports.bvh:write_bvh",
    "pose.coco.json": "flowpose.exports.pose_formats:write_coco",
    "openpose": "flowpose.exports.pose_formats:write_openpose",
}


def export_pose(path: Path, pose: Any) -> None:
    """Write a pose for other tools (docs/exports.md).

    Args:
        path: Its end selects the format: a suffix, or `openpose` for a folder.
        pose: A `PoseComparison`.

    Raises:
        InputError: The format is unknown, or needs unknown joints.
    """
    writers = {name.removeprefix("pose"): writer for name, writer in POSE_WRITERS.items()}
    endings = [ending for ending in writers if path.name.endswith(ending)]
    check(endings, path, "unknown format", f"end the name with one of {', '.join(writers)}")
    resolve_name(writers[endings[0]])(path, pose)
