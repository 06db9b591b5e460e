"""Rule pose_export: the pose before and after the method in a format of other tools."""

from pathlib import Path

from jobs import job
from flowpose.io.exports import pose_formats
from flowpose.io.pose_file import read_exported_pose


def write_bvh(*arguments) -> None:
    """Write pose.bvh. The other formats should not wait for the import of SciPy."""
    from flowpose.io.exports import pose_bvh

    pose_bvh.write_bvh(*arguments)


WRITERS = {
    "pose.npz": pose_formats.write_npz,
    "pose.csv": pose_formats.write_csv,
    "pose.bvh": write_bvh,
    "pose.trc": pose_formats.write_trc,
    "pose.c3d": pose_formats.write_c3d,
    "pose.coco.json": pose_formats.write_coco,
    "openpose": pose_formats.write_openpose,
}

with job(snakemake):
    path = Path(snakemake.output[0])
    WRITERS[path.name](path, read_exported_pose(snakemake.input.before, snakemake.input.after))
