"""The pair of frames that figure.png and cycles.png show, with each method's results in it."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from flowpose.arrays import File, Flow, Frame, Pixels
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.storage.flow_file import open_flows, read_pairs
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.pose_file import read_keypoints, read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.labels.head import match_head
from flowpose.paper.supervision import Supervision
from flowpose.settings import FinetuningSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Pose
from flowpose.viz.panels import Joints

# The example is faster than this fraction of the pairs. The fastest is often an error of the pose.
_MOTION_QUANTILE = 0.75


@dataclass(frozen=True)
class Estimate:
    """The pose and the flow of one method, or of the ground truth, in one pair of frames.

    Attributes:
        joints_2d: The joints in the pair's first frame, in pixels of that frame, shape (14, 2); NaN
            where unknown.
        joints_3d: The joints in the first frame in camera coordinates, m, shape (14, 3).
        flow: The optical flow to the second frame, shape (H, W, 2), or None if it is unknown. The
            vectors are in pixels of the original video. If the frames are a moving crop of the
            video, the apparent motion that the crop causes has been removed.
    """

    joints_2d: Pixels
    joints_3d: Joints
    flow: Flow | None


@dataclass(frozen=True)
class Example:
    """One pair of frames with the results of several methods, to be shown in a figure.

    Attributes:
        pair: The index of the pair's first frame among the sequence's frames.
        time: The timestamp of the pair's first frame, s.
        image: The first frame as an RGB image, shape (H, W, 3).
        truth: The ground-truth pose and flow, as far as the dataset has them.
        methods: The results by method name: first the initial estimate, and then up to three
            methods. Each of them has a flow.
    """

    pair: int
    time: float
    image: Frame
    truth: Estimate
    methods: Mapping[str, Estimate]


def choose_pair(pose: Pose, truth: GroundTruth, header: FramesHeader) -> int:
    """Choose the pair of frames to show: the one at the upper quartile of the joints' speed.

    The choice favours no method, because it reads only the initial pose. If possible, the pair lies
    within one shot, has an estimate in both frames, and has labels in its first frame.

    Args:
        pose: The initial pose in T frames.
        truth: The labels of these frames, which may all be missing.
        header: The frames' times, crops and cuts.

    Returns:
        The index of the pair's first frame, from 0 to T-2.
    """
    shifts = norm(np.diff(header.crop.to_video(pose.joints_2d), axis=0))
    speed = np.nan_to_num(shifts).mean(1) / np.diff(header.time)
    is_labelled = np.hstack([is_finite(truth.joints_2d), is_finite(truth.joints_3d)])[:-1].any(1)
    is_candidate = np.ones(len(speed), bool)
    for is_good in ~header.is_cut, pose.estimated[:-1] & pose.estimated[1:], is_labelled:
        if (is_candidate & is_good).any():
            is_candidate &= is_good
    pairs = np.flatnonzero(is_candidate)
    by_speed = pairs[np.argsort(speed[pairs], kind="stable")]
    return int(by_speed[int(_MOTION_QUANTILE * len(pairs))])


def read_example(
    frames: File, truth: File, true_flow: File | None, methods: Mapping[str, tuple[File, File]]
) -> Example:
    """Read the pair of frames that `choose_pair` chooses, with each method's pose and flow.

    Args:
        frames: The HDF5 file of the sequence's frames.
        truth: The HDF5 file of its ground-truth joints.
        true_flow: The HDF5 file of its ground-truth flow, or None.
        methods: The pose file and the flow file of each method, by the method's name. The first
            is the initial estimate.

    Returns:
        The pair's first frame, with the ground truth and the result of each method.
    """
    header, true = read_header(frames), read_truth(truth)
    poses = {name: read_pose(file).in_moving_camera() for name, (file, _) in methods.items()}
    true = match_head(true, initial := next(iter(poses.values())))
    t = choose_pair(initial, true, header)
    scale, estimates, field = header.scales[t + 1], {}, None
    for name, (_, flow_file) in methods.items():
        flow = _convert_flow(read_pairs(flow_file, [t])[t], header, t)
        estimates[name] = Estimate(poses[name].joints_2d[t], poses[name].joints_3d[t], flow)
    if true_flow:
        with open_true_flow(true_flow) as fields:
            field = fields[t].flow / scale if np.isfinite(fields[t].flow).any() else None
    with open_frames(frames) as images:
        labels = Estimate(true.metro_joints_2d()[t], true.joints_3d[t], field)
        return Example(t, float(header.time[t]), images[t], labels, estimates)


def read_target(
    frames: File, pose: File, flow: File, keypoints: File, pair: int, settings: FinetuningSettings
) -> Flow:
    """Make the target of the first finetuning again, for one pair of frames.

    Args:
        frames: The HDF5 file of the sequence's frames.
        pose: The HDF5 file of the initial pose.
        flow: The HDF5 file of the initial flow.
        keypoints: The HDF5 file of the detected keypoints.
        pair: The index of the pair's first frame.
        settings: The finetuning's settings.

    Returns:
        The target, shape (H, W, 2), in the units of `Estimate.flow`.
    """
    header, confidence = read_header(frames), read_keypoints(keypoints).confidence
    start, name = choose_starting_pose(read_pose(pose), header.time), Path(frames).parent.name
    with open_frames(frames) as images, open_flows(flow) as flows:
        supervision = Supervision(images, start, flows, settings, header, confidence, name)
        if own := settings.functions.get("target"):
            # Only a user's target needs PyTorch.
            from flowpose.paper.user_functions import UserTarget

            target = UserTarget(own.function).compute(supervision, pair)
        else:
            target = supervision.get_built_in_target(pair)
    return _convert_flow(target, header, pair)


def _convert_flow(flow: Flow, header: FramesHeader, t: int) -> Flow:
    """Convert a flow's vectors to px of the original video, without a moving crop's own motion."""
    return np.asarray(compensate_crop_motion(flow, header.crop, t) / header.scales[t + 1])
