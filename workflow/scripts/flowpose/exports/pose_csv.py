"""Poses as a table with a row for each frame and joint, see docs/exports.md."""

from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.exports.exported_pose import ExportedPose
from flowpose.storage.whole_files import replacing

# Values are rounded to 1e-6 m, px, s and degrees.
_FORMAT = "%.6f"


def write(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.csv: `PlacedPose` and `joint_angles`, with units in the column names."""
    n_frames, n_joints = len(pose.header.index), len(pose.skeleton)
    columns: dict[str, np.ndarray] = {
        "frame": np.repeat(pose.header.index, n_joints),
        "time_s": np.repeat(pose.header.time, n_joints),
        "joint": np.tile(pose.skeleton.joints, n_frames),
        "estimated": np.repeat(pose.estimated.astype(int), n_joints),
        "confidence": pose.confidence.ravel(),
        "seen": pose.seen.astype(int).ravel(),
    }
    for when, placed in (("before", pose.before), ("after", pose.after)):
        for i, axis in enumerate("xyz"):
            columns[f"{axis}_{when}_m"] = placed.joints_3d[..., i].ravel()
        for i, axis in enumerate("xy"):
            columns[f"{axis}_{when}_px"] = placed.joints_2d[..., i].ravel()
        for name, angles in pose.angles(placed).items():
            columns[f"{name}_{when}_deg"] = angles.ravel()
    with replacing(path) as temporary:
        pd.DataFrame(columns).to_csv(temporary, index=False, float_format=_FORMAT)
