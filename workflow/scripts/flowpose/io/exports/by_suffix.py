"""Exporting a pose in the format that the name of the file asks for."""

from pathlib import Path

from flowpose.errors import check
from flowpose.io.exports import pose_formats
from flowpose.kinematics.comparison import PoseComparison


def _write_bvh(path: Path, pose: PoseComparison) -> None:
    """Write BVH. The other formats should not wait for the import of SciPy."""
    from flowpose.io.exports import pose_bvh

    pose_bvh.write_bvh(path, pose)


_WRITERS = {
    ".npz": pose_formats.write_npz,
    ".csv": pose_formats.write_csv,
    ".trc": pose_formats.write_trc,
    ".c3d": pose_formats.write_c3d,
    ".bvh": _write_bvh,
    ".coco.json": pose_formats.write_coco,
    "openpose": pose_formats.write_openpose,
}


def export_pose(path: Path, pose: PoseComparison) -> None:
    """Write a pose for other tools (docs/exports.md).

    Args:
        path: Its end selects the format: a suffix, or `openpose` for a folder.
        pose: The pose before and after the refinement.

    Raises:
        InputError: The format is unknown, or needs joints that are not known.
    """
    endings = [ending for ending in _WRITERS if path.name.endswith(ending)]
    check(endings, path, "unknown format", f"end the name with one of {', '.join(_WRITERS)}")
    _WRITERS[endings[0]](path, pose)
