"""The ground truth of a sequence's joints, from the labels of a data set, and its file."""

import logging
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Joints2D, Joints3D, Size, Times, VideoTimes
from flowpose.errors import check
from flowpose.pose.estimates import check_rows, is_found
from flowpose.pose.gaps import at_times
from flowpose.pose.plausibility import check_size
from flowpose.pose.skeletons import METRO_14, Skeleton, convert
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.video.frames_file import FramesHeader

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Labels:
    """True positions of joints in every frame of a video, or at other times; NaN where unknown."""

    source: str  # the file, for messages
    joints_3d: Float[np.ndarray, "F J 3"]  # m, the camera's frame
    skeleton_3d: Skeleton
    joints_2d: Float[np.ndarray, "F K 2"]  # px of the video; (0, 0) also means unknown
    skeleton_2d: Skeleton
    video_size: Size | None = None  # width and height of the labelled video, px; None: not known
    may_end_early: bool = False  # whether the last frames of the video may have no labels
    remarks: tuple[str, ...] = ()  # remarks for the log
    # Increasing, s after the first frame of the video; None: one row for every frame.
    time: VideoTimes | None = None


@dataclass(frozen=True)
class Truth:
    """True positions of the joints; NaN where unknown."""

    joints_3d: Joints3D  # METRO_14 joints, m, camera frame
    joints_2d: Float[np.ndarray, "T K 2"]  # joints of any skeleton, px of the frames
    names_2d: tuple[str, ...]  # names of these K joints
    time: Times  # time of each frame, s after the first of the video

    def metro_joints_2d(self) -> Joints2D:
        """The 2D joints in the order of METRO_14, px; NaN where there is no such joint."""
        return convert(self.joints_2d.astype(float), Skeleton("truth", self.names_2d), METRO_14)


def write_truth(path: Path | str, truth: Truth, provenance: Provenance) -> None:
    """Write truth.h5, with masks of the known joints."""
    with stage_files.create(path, provenance) as h5:
        for name, axis, unit, joints in (
            ("joints_3d", "xyz", "m", METRO_14.joints),
            ("joints_2d", "xy", "px", truth.names_2d),
        ):
            points = getattr(truth, name)
            valid = np.isfinite(points).all(-1)
            stage_files.add(h5, name, points, axes=f"frame joint {axis}", unit=unit, joints=joints)
            stage_files.add(h5, f"valid_{name}", valid, axes="frame joint", joints=joints)
        stage_files.add(h5, "time", truth.time, axes="frame", unit="s")


def read_truth(path: Path | str) -> Truth:
    """Read truth.h5."""
    with stage_files.opened(path) as h5:
        joints_3d = stage_files.read(h5, "joints_3d", (None, 14, 3))
        joints_2d = stage_files.read(h5, "joints_2d", (len(joints_3d), None, 2))
        names = stage_files.joint_names(h5, "joints_2d")
        return Truth(joints_3d, joints_2d, names, stage_files.read(h5, "time", (len(joints_3d),)))


def assemble_truth(labels: Labels, header: FramesHeader) -> Truth:
    """The labels of the frames that are used; NaN in frames before the first and after the last.

    Raises:
        InputError: the labels are of another video, or the person has an impossible size.
    """
    if labels.time is None:
        n, n_frames = len(labels.joints_3d), header.video.n_frames
        check_rows(labels.source, n, n_frames, may_end_early=labels.may_end_early)
        if 0 < n <= header.index[-1]:
            _log.warning(
                "%s: labels of %d frames, but the video has %d: only frames with labels are scored",
                *(labels.source, n, n_frames),
            )
        used = partial(_of_frames, index=header.index)
    else:
        first, last = labels.time[[0, -1]]
        check(
            ((first <= header.time) & (header.time <= last)).any(),
            labels.source,
            f"labels from {first:.2f} to {last:.2f} s after the first frame of the video, but "
            f"frames are used from {header.time[0]:.2f} to {header.time[-1]:.2f} s",
            "is it of another video, or does the video start at another time?",
        )
        used = partial(at_times, known=labels.time, wanted=header.time, beyond=np.nan)
    check(
        labels.video_size in (None, header.video.size),
        labels.source,
        f"2D labels for a video of {labels.video_size} px, but it has {header.video.size}",
        "use the data set's own video, and frames.width to make its frames smaller",
    )
    known_2d = np.where(is_found(labels.joints_2d)[..., None], labels.joints_2d, np.nan)
    joints_3d = convert(used(labels.joints_3d), labels.skeleton_3d, METRO_14)
    check_size(joints_3d, labels.source)
    joints_2d = header.view.to_frame(used(known_2d))
    return Truth(joints_3d, joints_2d, labels.skeleton_2d.joints, header.time)


def _of_frames(
    points: Float[np.ndarray, "F joint dim"], index: Int[np.ndarray, "T"]
) -> Float[np.ndarray, "T joint dim"]:
    """Points of some frames; NaN in frames after the last label."""
    out = np.full((len(index), *points.shape[1:]), np.nan, points.dtype)
    known = index < len(points)
    out[known] = points[index[known]]
    return out
