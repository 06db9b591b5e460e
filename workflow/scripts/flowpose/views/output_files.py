"""Writing the cameras of a sequence with several views: views.csv and calibration.toml."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pandas as pd

from flowpose.arrays import File, Transform
from flowpose.storage.tables import write_csv
from flowpose.types.views import FittedView
from flowpose.views.calibration_file import write_calibration

# Pose2Sim's world has z up, and ours y. With these axes, its marker files have the axes of ours.
_Z_UP_TO_WORLD = np.array([[0, 1, 0, 0], [0, 0, 1, 0], [1, 0, 0, 0], [0, 0, 0, 1]])


def write_views_table(path: File, views: Sequence[FittedView]) -> None:
    """Write views.csv, with a row for each view. docs/views.md explains the columns.

    Args:
        path: The file to write.
        views: Those of a fused pose.
    """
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

    Args:
        path: The file to write.
        views: Those of a fused pose.
        camera_to_world: The world frame of that pose.
    """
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
