"""The ground truth of a sequence's joints, from the labels of a data set, and its file."""

import logging
from dataclasses import dataclass
from functools import partial

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Joints2D, Joints3D, Size, Times, VideoTimes
from flowpose.errors import check
from flowpose.pose.estimates import check_rows, is_found
from flowpose.pose.gaps import at_times
from flowpose.pose.geometry import is_known, only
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
        return convert(self.joints_2d.astype(float), Skeleton(self.names_2d), METRO_14)


def write_truth(path: File, truth: Truth, provenance: Provenance) -> None:
    """Write truth.h5, with masks of the known joints."""
    with stage_files.create(path, provenance) as h5:
        for name, joints in (("joints_3d", METRO_14.joints), ("joints_2d", truth.names_2d)):
            stage_files.add_joints(h5, name, getattr(truth, name), joints)
            stage_files.add_joints(h5, f"valid_{name}", is_known(getattr(truth, name)), joints)
        stage_files.add(h5, "time", truth.time, axes="frame", unit="s")


def read_truth(path: File) -> Truth:
    """Read truth.h5."""
    with stage_files.opened(path) as h5:
        return stage_files.read_fields(h5, Truth, names_2d=stage_files.joint_names(h5, "joints_2d"))


def assemble_truth(labels: Labels, header: FramesHeader) -> Truth:
    """The labels of the frames that are used; NaN in frames before the first and after the last.

    Raises an InputError if the labels are of another video, or the person has an impossible size.
    """
    if labels.time is None:
        n, n_frames = len(labels.joints_3d), header.video.n_frames
        check_rows(labels.source, n, n_frames, may_end_early=labels.may_end_early)
        if 0 < n <= header.index[-1]:
            problem = f"labels of {n} frames, but the video has {n_frames}"
            _log.warning("%s: %s: only frames with labels are scored", labels.source, problem)
        known, wanted = np.arange(n, dtype=float), header.index.astype(float)
    else:
        first, last = labels.time[[0, -1]]
        check(
            ((first <= header.time) & (header.time <= last)).any(),
            labels.source,
            f"labels from {first:.2f} to {last:.2f} s after the first frame of the video, but "
            f"frames are used from {header.time[0]:.2f} to {header.time[-1]:.2f} s",
            "is it of another video, or does the video start at another time?",
        )
        known, wanted = labels.time, header.time
    used = partial(at_times, known=known, wanted=wanted, beyond=np.nan)
    problem = f"2D labels for a video of {labels.video_size} px, but it has {header.video.size}"
    remedy = "use the data set's own video, and frames.width to make its frames smaller"
    check(labels.video_size in (None, header.video.size), labels.source, problem, remedy)
    known_2d = only(labels.joints_2d, is_found(labels.joints_2d))
    joints_3d = convert(used(labels.joints_3d), labels.skeleton_3d, METRO_14)
    check_size(joints_3d, labels.source)
    joints_2d = header.view.to_frame(used(known_2d))
    return Truth(joints_3d, joints_2d, labels.skeleton_2d.joints, header.time)
