"""Convert a dataset's annotated joints into the ground truth for the pose metrics.

Datasets differ in their skeletons, sampling rates and image sizes. This module converts the 3D
joints to a common skeleton, and resamples all joints to the video frames that are processed.
"""

import logging
from functools import partial

import numpy as np

from flowpose.arrays import Frames, Points3D
from flowpose.doubts import VerdictError, report_doubt
from flowpose.errors import check
from flowpose.formats import FORMATS, SourceKeys, read_source
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.joint_names import find_head_top
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.io.joints.conventions import check_first_image, check_row_count, is_detected
from flowpose.io.joints.plausibility import check_size
from flowpose.io.joints.timeline import Timeline
from flowpose.labels.datasets.joint_labels import read_no_labels
from flowpose.labels.truth_check import check_truth
from flowpose.types.ground_truth import GroundTruth, Labels

# No joint is this far from the middle of its body, even with raised arms.
_MAX_REACH_M = 2.0

_log = logging.getLogger(__name__)


def read_labels(source: SourceKeys, header: FramesHeader) -> Labels:
    """Read the ground-truth joints of a video with the reader of the configured format.

    Args:
        source: The config's entry, such as `{"format": "coco", "file": "labels.json"}`.
        header: The video's metadata, for the formats that number or name their frames.

    Raises:
        InputError: A file is missing, is not of this format, or does not fit the video.
    """
    keys = dict(source)
    if "frames" in FORMATS["truth"][keys["format"]].optional:
        keys["timeline"] = Timeline(header, keys.pop("frames", None))
    return read_source("truth", keys)


def assemble_truth(
    labels: Labels, header: FramesHeader, frames: Frames | None = None
) -> GroundTruth:
    """Resample a dataset's ground-truth joints to the video frames selected for processing.

    The joint positions are interpolated linearly in time.

    Args:
        labels: The ground-truth 3D and 2D joints of the whole video. They are given either for
            every video frame or at timestamps of their own.
        header: The frame numbers, timestamps and crop of the T selected frames.
        frames: The T RGB images. If given, the labels must move together with the image content.

    Returns:
        The 3D and 2D joints in the T frames. The 3D joints are the 14 of the skeleton METRO_14, in
        metres in the camera's axes. The 2D joints are those of the dataset, in pixels of the
        frames. Frames outside the annotated time span are NaN.

    Raises:
        InputError: The length, time span or image size of the labels does not match the video, or
            the labelled person has an impossible size.
        VerdictError: The labels look wrong, for example because left and right are swapped.
    """
    for remark in labels.remarks:
        _log.info(remark)
    if labels.time is None:
        n_labels = len(labels.joints_3d)
        n_frames = header.video.n_frames
        check_row_count(labels.source, n_labels, n_frames, may_end_early=labels.may_end_early)
        check_first_image(labels.source, n_labels, header.video.filenames)
        if 0 < n_labels <= header.index[-1]:
            problem = f"the labels cover only {n_labels} of the video's {n_frames} frames"
            _log.warning("%s: %s, so the later frames are not scored", labels.source, problem)
        # The labels have no timestamps, so the frame numbers serve as the time axis.
        label_times = np.arange(n_labels, dtype=float)
        frame_times = header.index.astype(float)
    else:
        first, last = labels.time[[0, -1]]
        check(
            ((first <= header.time) & (header.time <= last)).any(),
            labels.source,
            f"the labels cover {first:.2f} to {last:.2f} s of the video, but the selected "
            f"frames cover {header.time[0]:.2f} to {header.time[-1]:.2f} s",
            "check that the labels belong to this video, and count time from its first frame",
        )
        label_times = labels.time
        frame_times = header.time
    resample = partial(
        resample_linear, sample_times=label_times, query_times=frame_times, fill_value=np.nan
    )
    problem = f"the 2D labels are for {labels.video_size} px, but the video has {header.video.size}"
    remedy = "use the dataset's original video; to process smaller frames, set frames.width"
    check(labels.video_size in (None, header.video.size), labels.source, problem, remedy)
    labels_2d = mask_points(labels.joints_2d, is_detected(labels.joints_2d))
    labels_3d, top = resample(_mask_placeholders(labels)), find_head_top(labels.skeleton_3d.joints)
    joints_3d = convert_joints(labels_3d, labels.skeleton_3d, METRO_14)
    check_size(joints_3d, labels.source)
    joints_2d = header.crop.to_frame(resample(labels_2d))
    names_2d = labels.skeleton_2d.joints
    head_top = None if top is None else labels_3d[:, top]
    truth = GroundTruth(joints_3d, joints_2d, names_2d, header.time, head_top)
    check_truth(truth, header, frames, labels.source)
    return truth


def _mask_placeholders(labels: Labels) -> Points3D:
    """Return the 3D labels (F, J, 3), with NaN for each joint that is far from its body.

    For example, a missing joint was (0, 0, 0) until someone subtracted the hips from all joints.
    """
    joints, is_known = labels.joints_3d, is_finite(labels.joints_3d)
    is_far, used = np.zeros_like(is_known), is_known.any(1)
    is_far[used] = norm(joints[used] - np.nanmedian(joints[used], 1, keepdims=True)) > _MAX_REACH_M
    # If most joints are far, the unit is wrong, which `check_size` explains.
    is_far &= 2 * is_far.sum(1, keepdims=True) < is_known.sum(1, keepdims=True)
    if is_far.any():
        row, joint = np.argwhere(is_far)[0]
        message = "%s: %d labels are too far from their body to be scored, such as %s in row %d"
        _log.warning(message, labels.source, is_far.sum(), labels.skeleton_3d.joints[joint], row)
    return mask_points(joints, ~is_far)


def assemble_scored_truth(labels: Labels, header: FramesHeader, frames: Frames) -> GroundTruth:
    """Call `assemble_truth` for a study, in which wrong labels must not cost the whole table.

    Returns:
        The ground truth. If a heuristic refuses the labels, the ground truth has no joints, and the
        doubt "unscored" is reported.
    """
    try:
        return assemble_truth(labels, header, frames)
    except VerdictError as error:
        report_doubt("unscored", "the labels are not scored. %s", error)
        return assemble_truth(read_no_labels(), header)
