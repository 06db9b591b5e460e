"""Writing the results of several views: fused_pose.h5, views.csv and calibration.toml."""

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pandas as pd

from flowpose.arrays import File, Transform
from flowpose.storage.hdf5 import add, create, write_text_attribute
from flowpose.storage.pose_file import add_pose
from flowpose.storage.provenance import Provenance
from flowpose.storage.tables import write_csv
from flowpose.storage.views_file import VIEW_ATTRIBUTES
from flowpose.types.views import FittedView
from flowpose.views.calibration_formats import write_calibration
from flowpose.views.fused_pose import FusedPose

# Pose2Sim's world has z up, and ours y. With these axes, its marker files have the axes of ours.
_Z_UP_TO_WORLD = np.array([[0, 1, 0, 0], [0, 0, 1, 0], [1, 0, 0, 0], [0, 0, 0, 1]])


def write_fused_pose(path: File, fused: FusedPose, provenance: Provenance) -> None:
    """Write fused_pose.h5. `read_pose` reads its pose, and `read_views` the rest."""
    with create(path, provenance) as h5:
        add_pose(h5, fused.refined)
        for number, view in enumerate(fused.views):
            group, camera = h5.create_group(f"views/{number}"), view.calibration
            add(group, "size", camera.size, axes="width_height", unit="px")
            add(group, "matrix", camera.matrix, axes="row column", unit="px")
            add(group, "distortion", camera.distortion, axes="coefficient")
            add(group, "extrinsics", camera.extrinsics, axes="row column", unit="1, m")
            group.attrs["fisheye"] = camera.fisheye
            for name, kind in VIEW_ATTRIBUTES.items():
                if kind is str:
                    write_text_attribute(group, name, getattr(view, name))
                else:
                    group.attrs[name] = getattr(view, name)


def write_views_table(path: File, views: Sequence[FittedView]) -> None:
    """Write views.csv, with a row for each view. docs/views.md explains the columns."""
    rows = [
        {
            "view": view.name,
            "person": view.person or None,
            "offset_s": view.offset,
            "offset_source": view.offset_source,
            "start_s": view.start,
            "end_s": view.end,
            "angle_deg": view.angle,
            "focal_length_px": view.calibration.matrix[0, 0],
            "reprojection_error_px": view.reprojection_error_px,
            "reprojection_error_mm": 1000 * view.reprojection_error_m,
            "swapped_percent": 100 * view.swapped_fraction,
        }
        for view in views
    ]
    write_csv(pd.DataFrame(rows), path)


def export_calibration(path: File, views: Sequence[FittedView], camera_to_world: Transform) -> None:
    """Write calibration.toml for Anipose and Pose2Sim: in m, with z up and the ground at z = 0.

    Pose2Sim ignores the names of the cameras, so they have the order of its folders.
    """
    views = sorted(views, key=_rank_like_pose2sim)
    to_first = np.linalg.inv(camera_to_world) @ _Z_UP_TO_WORLD
    cameras = {
        view.name: replace(view.calibration, extrinsics=view.calibration.extrinsics @ to_first)
        for view in views
    }
    write_calibration(
        path,
        cameras,
        adjusted=True,
        error=float(np.mean([view.reprojection_error_px for view in views])),
        offsets_s=[view.offset for view in views],
    )


def _rank_like_pose2sim(view: FittedView) -> tuple[float, str]:
    """Make the key by which Pose2Sim sorts the folder of a view: its last number, or else its name.

    Pose2Sim leaves folders with the same last number in the order of the file system.
    """
    numbers = re.findall(r"\d+", view.name)
    return int(numbers[-1]) if numbers else np.inf, f"{view.name}_json"
