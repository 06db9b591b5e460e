"""The miniature of Human3.6M, as a user has it who has saved the authors' estimates by hand."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from flowpose.geometry.skeletons import HIPS, MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.settings.downloads import DEMO_VIDEO
from tools.h36m_demo import ESTIMATED_FRAMES, Recording, write_miniature


def write_users_files(folder: Path, downloads, recordings: Sequence[Recording]) -> None:
    """Write the videos and the labels, with the folders of the estimates beside them."""
    videos = [downloads(DEMO_VIDEO.replace("cam01", item.view)) for item in recordings]
    write_miniature(folder, videos[0].parent, recordings)
    for estimates in (folder / "stand-ins").iterdir():
        estimates.rename(folder / estimates.name)


def compute_mpjpe(recording: Recording, interpolated: int | None = None) -> float:
    """Compute the error of the stand-ins from the demo's own files, mm.

    Args:
        interpolated: A frame whose estimate is replaced by the mean of its neighbours.
    """
    joints = convert_joints(recording.read_mediapipe("world_m"), MEDIAPIPE_33, METRO_14)
    if interpolated:
        joints[interpolated] = (joints[interpolated - 1] + joints[interpolated + 1]) / 2
    errors = joints - recording.read_truth()[ESTIMATED_FRAMES]
    errors -= errors[:, list(HIPS)].mean(1, keepdims=True)
    return 1000 * float(np.linalg.norm(errors, axis=-1).mean())
