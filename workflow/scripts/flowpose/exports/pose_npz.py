"""Poses as NumPy arrays, see docs/exports.md."""

from pathlib import Path

import numpy as np

from flowpose.exports.exported_pose import ExportedPose
from flowpose.pose.camera import video_focal
from flowpose.storage.whole_files import replacing


def write(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.npz: `PlacedPose` and `joint_angles` as plain arrays."""
    header = pose.header
    arrays = {
        "joints": np.array(pose.skeleton.joints),
        "frame": header.index,
        "time_s": header.time,
        "fps": np.array(header.fps),
        "video_size_px": np.array(header.video.size),
        "focal_length_px": np.array(video_focal(header.video)),
        "estimated": pose.estimated,
        "confidence": pose.confidence,
        "seen": pose.seen,
    }
    for when, placed in (("before", pose.before), ("after", pose.after)):
        arrays |= {f"joints_3d_{when}": placed.joints_3d, f"joints_2d_{when}": placed.joints_2d}
        angles = pose.angles(placed)
        arrays |= {f"{name}_deg_{when}": values for name, values in angles.items()}
    with replacing(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, allow_pickle=False, **arrays)
