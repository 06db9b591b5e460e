"""The stage that takes the ground truth of a sequence from the labels of a dataset."""

import logging
from functools import partial

import numpy as np

from flowpose.arrays import Frames
from flowpose.errors import check
from flowpose.evaluation.truth_check import check_truth
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.conventions import check_row_count, is_detected
from flowpose.people.plausibility import check_size
from flowpose.types.ground_truth import GroundTruth, Labels

_log = logging.getLogger(__name__)


def assemble_truth(
    labels: Labels, header: FramesHeader, frames: Frames | None = None
) -> GroundTruth:
    """Resample the labels of a dataset to the frames that are used, and check them.

    Args:
        labels: The true joints, for each frame of the video or at their own times.
        frames: The T RGB frames. Labels that do not move with them get a warning.

    Returns:
        The METRO_14 joints in m, and the 2D labels in px of the frames. Both are NaN in frames
        before the first label and after the last.

    Raises:
        InputError: The labels are of another video, or the person has an impossible size.
    """
    for remark in labels.remarks:
        _log.info(remark)
    if labels.time is None:
        n_labels = len(labels.joints_3d)
        n_frames = header.video.n_frames
        check_row_count(labels.source, n_labels, n_frames, may_end_early=labels.may_end_early)
        if 0 < n_labels <= header.index[-1]:
            problem = f"labels of {n_labels} frames, but the video has {n_frames}"
            _log.warning("%s: %s: only frames with labels are scored", labels.source, problem)
        # Without times, the frame numbers serve as the time axis.
        label_times = np.arange(n_labels, dtype=float)
        frame_times = header.index.astype(float)
    else:
        first, last = labels.time[[0, -1]]
        check(
            ((first <= header.time) & (header.time <= last)).any(),
            labels.source,
            f"labels from {first:.2f} to {last:.2f} s after the first frame of the video, but "
            f"frames are used from {header.time[0]:.2f} to {header.time[-1]:.2f} s",
            "is it from another video, or does the video start at another time?",
        )
        label_times = labels.time
        frame_times = header.time
    resample = partial(
        resample_linear, sample_times=label_times, query_times=frame_times, fill_value=np.nan
    )
    problem = f"the 2D labels are for {labels.video_size} px, but the video has {header.video.size}"
    remedy = "use the dataset's own video, and frames.width to make its frames smaller"
    check(labels.video_size in (None, header.video.size), labels.source, problem, remedy)
    labels_2d = mask_points(labels.joints_2d, is_detected(labels.joints_2d))
    joints_3d = convert_joints(resample(labels.joints_3d), labels.skeleton_3d, METRO_14)
    check_size(joints_3d, labels.source)
    joints_2d = header.crop.to_frame(resample(labels_2d))
    names_2d = labels.skeleton_2d.joints
    truth = GroundTruth(joints_3d, joints_2d, names_2d, header.time)
    check_truth(truth, header, frames, labels.source)
    return truth
