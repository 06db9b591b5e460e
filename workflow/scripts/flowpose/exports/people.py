"""The pose files of everybody in a video."""

import logging
from pathlib import Path

from flowpose.errors import InputError
from flowpose.exports.bvh import write_bvh
from flowpose.exports.pose_formats import write_coco
from flowpose.exports.writers import export_pose
from flowpose.kinematics.scene import Scene

_COCO = "pose.coco.json"


def export_people(folder: Path, scene: Scene, names: list[str]) -> None:
    """Write these files of each person into a new folder. If one fails, there is a warning."""
    folder.mkdir()
    if _COCO in names and scene.poses:
        write_coco(folder / _COCO, *scene.poses.values())
    for number, pose in scene.poses.items():
        for path in (folder / str(number) / name for name in names if name != _COCO):
            try:
                if path.suffix == ".bvh":
                    write_bvh(path, pose, start_s=float(scene.header.time[0]))
                else:
                    export_pose(path, pose)
            except InputError as error:
                logging.getLogger(__name__).warning("person %d: %s", number, error)
