"""Exporting a pose in the format that the name of the file asks for."""

from importlib.util import find_spec
from pathlib import Path

from flowpose.errors import check
from flowpose.exports import pose_formats
from flowpose.pose.comparison import PoseComparison


def _write_bvh(path: Path, pose: PoseComparison) -> None:
    """Write BVH. The other formats should not wait for the import of SciPy."""
    from flowpose.motion.exports import bvh as pose_bvh

    pose_bvh.write_bvh(path, pose)


def _write_mot(path: Path, pose: PoseComparison) -> None:
    """Write an OpenSim motion and its model. The package for this is optional."""
    remedy = "type pip install opensim; it exists for Python 3.11 to 3.13"
    check(find_spec("opensim"), path, "needs the package opensim", remedy)
    from flowpose.motion.exports import opensim_motion as pose_opensim

    pose_opensim.write_mot(path, pose)


def _write_toml(path: Path, pose: PoseComparison) -> None:
    """Write the cameras. The other formats should not wait for the import of pandas."""
    check(pose.views, path, "only a pose from several views has a calibration")
    from flowpose.views.report import export_calibration

    export_calibration(path, pose.views, pose.camera_to_world)


_WRITERS = {
    ".npz": pose_formats.write_npz,
    ".csv": pose_formats.write_csv,
    ".trc": pose_formats.write_trc,
    ".c3d": pose_formats.write_c3d,
    ".bvh": _write_bvh,
    ".mot": _write_mot,
    ".coco.json": pose_formats.write_coco,
    ".toml": _write_toml,
    "openpose": pose_formats.write_openpose,
}


def export_pose(path: Path, pose: PoseComparison) -> None:
    """Write a pose for other tools (docs/exports.md).

    Args:
        path: Its end selects the format: a suffix, or `openpose` for a folder.
        pose: The pose before and after the refinement.

    Raises:
        InputError: The format is unknown, or needs a missing package or unknown joints.
    """
    endings = [ending for ending in _WRITERS if path.name.endswith(ending)]
    check(endings, path, "unknown format", f"end the name with one of {', '.join(_WRITERS)}")
    _WRITERS[endings[0]](path, pose)
