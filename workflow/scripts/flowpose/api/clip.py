"""The class `Clip`: one person's video frames and initial pose estimate, ready for refinement.

This module also has helper functions that load MediaPipe, track the people in a video and create
progress bars. The Python API and the command-line tool share them.
"""

import os
import sys
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
from numpy.typing import ArrayLike
from tqdm import tqdm

from flowpose._utils.loading import load_once
from flowpose._utils.streams import LazyStream, Stream
from flowpose.api.array_checks import (
    SkeletonLike,
    parse_frames,
    parse_keypoints,
    parse_skeleton,
    parse_source,
    to_floats,
)
from flowpose.api.networks import check_device, count_threads, locate_file
from flowpose.api.settings import EstimatorLike, Keys, parse_part, parse_video, select_video_keys
from flowpose.arrays import File, Frames, Points3D
from flowpose.doubts import Doubt, add_doubts, collect_doubts
from flowpose.errors import check
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.matching import match_poses
from flowpose.estimates.sources.configured import complete_estimates, read_estimates, run_models
from flowpose.estimates.sources.poses import convert_arrays
from flowpose.estimates.tracking.detectors import Detector
from flowpose.estimates.tracking.find_people import find_people
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.flow.networks.opening import Device
from flowpose.formats import PoseAxes
from flowpose.frames.extract_frames import extract_frames
from flowpose.frames.frame_selection import select_used
from flowpose.frames.video.image_array import VideoInput
from flowpose.frames.video.snapshot import Snapshot
from flowpose.io.joints.timeline import Timeline
from flowpose.people.retargeting import retarget_pose
from flowpose.settings import (
    DETECTOR,
    ESTIMATE_KINDS,
    LANDMARKS,
    EstimateSettings,
    FrameSettings,
    VideoSettings,
)
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.people import People
from flowpose.types.pose import Pose


class StudyLabels(NamedTuple):
    """What a study has scored a clip's results against, in pixels of the study's frames.

    Attributes:
        joints: The true joints.
        flows: The true dense flows, or None.
        person: The estimate from whose keypoints the person's mask is drawn, if not the clip's.
        joint_doubts: The doubts about the true joints.
        flow_doubts: The doubts about the true flows.
    """

    joints: GroundTruth
    flows: Stream[GroundTruthFlow] | None
    person: InitialEstimate | None
    joint_doubts: tuple[Doubt, ...]
    flow_doubts: tuple[Doubt, ...]


@dataclass(frozen=True, kw_only=True)
class Clip(InitialEstimate):
    """The frames of one person in a video, with the initial estimate of the person's pose.

    A clip is the input of `refine_pose`, `bootstrap`, `evaluate` and the functions in
    `flowpose.steps`. Create one with `Clip.from_video` or `Clip.from_arrays`. Its T frames are
    usually a subset of the video's frames, cropped around the person and scaled down, so pixels of
    the clip's frames differ from pixels of the original video.

    A clip from `load` is in pixels of the original video instead, and so are all poses and flows
    that go with it. Its frames are black outside the study's crop. The functions still compute on
    the study's cropped frames, so they give the study's numbers.

    Attributes:
        header: The frames' numbers in the video (`header.index`), their times in s (`header.time`),
            and the crop that maps between pixels of the video and of the frames (`header.crop`).
        pose: The initial estimate of the 3D pose, before any refinement.
        keypoints: The detected 2D joints in pixels of the clip's frames, with their confidences.
        video: The source of the frames: a video file, a folder of images, or images in memory.
        settings: The validated arguments that describe the video and the person, such as `height`.
        frames: The T RGB images, each of shape (H, W, 3). They are decoded when they are first
            needed, and then stay in memory.
        joints: The 3D joints as they were imported from arrays, files or your own model, in their
            original skeleton. None if no 3D joints were imported.
        error_mm: The typical mean per-joint position error (MPJPE) of the pose estimator in mm, or
            None if you have not stated it.

    Examples:
        >>> clip = flowpose.Clip.from_video(video, frames={"rate": 10, "end": 0.5})
        >>> len(clip.frames), clip.pose.joints_3d.shape
        (5, (5, 14, 3))
    """

    video: Snapshot
    settings: VideoSettings
    frames: Frames
    joints: People | None = field(default=None, repr=False)
    error_mm: float | None = None
    # Only `load` sets these: the clip as the study has processed it, and a reader of its labels.
    cropped: "Clip | None" = field(default=None, repr=False)
    read_labels: Callable[[], StudyLabels] | None = field(default=None, repr=False)

    @staticmethod
    def from_video(
        video: File | ArrayLike,
        *,
        height: float | None = None,
        person: int | Literal["largest"] = "largest",
        crop: Sequence[int] | Literal["person"] | None = "person",
        frames: FrameSettings | Keys | None = None,
        cuts: Sequence[int] | Literal["auto"] = "auto",
        fps: float | None = None,
        rotate: int = 0,
        focal_length: str | None = None,
        intrinsics: ArrayLike | None = None,
        detector: str | Keys | Detector = "mediapipe",
        landmarks: File | None = None,
        estimator: EstimatorLike = "mediapipe",
        interpolate_bad_poses: bool = True,
        trust_inputs: bool = False,
        device: Device = "auto",
    ) -> "Clip":
        """Find one person in a video, crop the frames around them, and estimate their initial pose.

        By default, MediaPipe finds the person and estimates the pose; its networks are downloaded
        on the first call. The clip then spans the frames from the person's entry to their exit. The
        result equals that of the first steps of the Snakemake workflow.

        Args:
            video: The path of a video file or of a folder of images, or the frames as an array or a
                tensor. Frames have the shape (T, H, W, 3) in RGB, or (T, H, W) if they are grey.
                Their values are from 0 to 255, or are floats from 0 to 1.
            height: The person's body height in m, to which `refine_pose` scales the pose. With
                None, the pose keeps the size of the initial estimate.
            person: The person to follow. "largest" chooses the most prominent person, judged by
                size, closeness to the image centre and motion. An integer (1, 2, ...) is a person's
                ID in the result of `video_poses`.
            crop: The region that the clip's frames show. "person" is a crop that follows the
                person, and None is the whole image. A fixed region is x, y, width and height in
                pixels of the video.
            frames: The keys of `video_poses`. In addition, `count` limits the number of frames, and
                `width` or `max_side` sets their size in pixels. By default, the longer side has at
                most 320 pixels. Scaling down makes a dense flow less accurate
                (docs/reference/config.md).
            cuts: The frame numbers of the video's scene cuts, counted from 0. "auto" detects them,
                and `[]` declares that there are none. A cut within the clip gives a warning.
            fps: The frame rate in Hz. A folder of images and an array of frames need this argument.
                For a video file, it overrides the rate stored in the file; use this to give the
                capture rate of a slow-motion video.
            rotate: Rotate the video clockwise by 90, 180 or 270 degrees, starting from how a player
                shows it. All pixel coordinates in the other arguments and in the results then refer
                to the rotated video.
            focal_length: The camera's focal length with its unit: "1500 px" in pixels of the video,
                or "26 mm" as the 35 mm equivalent. By default, it is read from a video file, or is
                assumed to be 0.85 times the longer side of the image.
            intrinsics: fx, fy, cx and cy of a calibrated camera, in pixels of the video. Give
                either these or `focal_length`.
            detector: The person detector: "mediapipe", the name of a model on Hugging Face, a
                function in a file such as "my.py:build", or a callable that maps an image to
                bounding boxes (docs/how-to/detectors.md). A function with weights is
                `{"model": "my.py:build", "weights": "my.pt"}`.
            landmarks: The model file of MediaPipe's pose landmark network, such as
                pose_landmark_heavy.tflite. The default is the network of medium size,
                pose_landmark_full.tflite.
            estimator: The source of the initial 2D keypoints and 3D poses. "mediapipe" runs
                MediaPipe Pose. A dictionary or `EstimateSettings` specifies the files of another
                tool (docs/how-to/own-estimates.md), or your own pose model
                (docs/how-to/own-model.md). An already loaded model can be passed as a callable
                under the key `model`.
            interpolate_bad_poses: Whether the filter and the paper's method first replace
                impossible poses by interpolation. The paper's authors do not.
            trust_inputs: Whether to use keypoints, poses and labels that a heuristic refuses
                (docs/reference/doubts.md). The results then have the doubt "overridden".
            device: Where flowpose runs a custom pose model or detector that it loads itself: "cpu",
                "cuda", or "auto" to use a GPU if available. MediaPipe always runs on the CPU.

        Returns:
            The person's frames, with the 3D pose, the 2D keypoints and the optical flow at the
            keypoints.

        Raises:
            InputError: A setting or a file is not valid, or the video does not show such a person.

        Examples:
            >>> flowpose.Clip.from_video(video, frames={"count": 3}).keypoints.joints_2d.shape
            (3, 14, 2)
        """
        settings = parse_video(**select_video_keys(locals()))
        source = parse_source(video, settings.fps, settings.rotate)
        sources = parse_part("estimator", estimator, EstimateSettings)
        return _make_clip(source, {}, sources, settings, device)

    @staticmethod
    def from_arrays(
        frames: ArrayLike,
        fps: float,
        joints_3d: ArrayLike | None = None,
        keypoints: ArrayLike | None = None,
        *,
        skeleton: SkeletonLike = "metro14",
        keypoint_skeleton: SkeletonLike | None = None,
        axes: PoseAxes | None = None,
        error_mm: float | None = None,
        height: float | None = None,
        person: int | Literal["largest"] = "largest",
        crop: Sequence[int] | Literal["person"] | None = None,
        max_side: int | None = None,
        rotate: int = 0,
        cuts: Sequence[int] | Literal["auto"] = "auto",
        focal_length: str | None = None,
        intrinsics: ArrayLike | None = None,
        estimator: EstimatorLike = "mediapipe",
        interpolate_bad_poses: bool = True,
        trust_inputs: bool = False,
    ) -> "Clip":
        """Create a clip from frames, 3D joints and 2D keypoints that are NumPy arrays or tensors.

        Use this function to refine the output of your own pose estimator. The arrays are checked
        for plausibility, such as their unit. All frames are used, and no result is written to disk.

        Args:
            frames: The T images, of shape (T, H, W, 3) in RGB, or (T, H, W) if they are grey. Their
                values are from 0 to 255, or are floats from 0 to 1.
            fps: The frame rate in Hz.
            joints_3d: The person's 3D joints in m, shape (T, J, 3), with any origin. Missing joints
                are NaN. With None, `estimator` provides the pose.
            keypoints: The person's 2D joints in pixels of `frames`, shape (T, K, 2). Missing joints
                are NaN. With the shape (T, K, 3), the last value is a confidence from 0 to 1. With
                None, `estimator` provides the keypoints.
            skeleton: The names and the order of the J joints: "coco17", "h36m17", "smpl24",
                "metro14" or "mediapipe33", or a list with the name of each joint, such as
                "left_hip".
            keypoint_skeleton: The names and the order of the K keypoints, in the same form as
                `skeleton`. With None, the keypoints have the same skeleton as the 3D joints.
            axes: The coordinate axes of `joints_3d`. "camera" has x right, y down and z forward.
                "crop" has the same axes, but for a virtual camera that is aimed at the person. Use
                it for an estimator that sees only a crop of the person, such as METRO. "world" is
                any fixed, right-handed system. The default is "camera", but "crop" for MediaPipe's
                skeleton.
            error_mm: The typical mean per-joint position error (MPJPE) of the estimator of
                `joints_3d`, in mm. The smaller it is, the less `refine_pose` changes the pose. The
                default is inferred from the bones' lengths, but is 110 for MediaPipe's pose.
            height: The person's body height in m, to which `refine_pose` scales the pose. With
                None, the pose keeps the size of the initial estimate.
            person: As in `from_video`. It matters only if `estimator` finds several people.
            crop: The region that the clip's frames show. "person" is a crop that follows the
                person, and None is the whole image. A fixed region is x, y, width and height in
                pixels of the video.
            max_side: Scale the frames down until their longer side has at most this many pixels,
                which makes a dense flow faster, but less accurate (docs/reference/config.md).
            rotate: Rotate the frames clockwise by 90, 180 or 270 degrees. The joints and the
                keypoints are not rotated, so they must already refer to the rotated frames.
            cuts: The frame numbers of the video's scene cuts, counted from 0. "auto" detects them,
                and `[]` declares that there are none. A cut within the clip gives a warning.
            focal_length: The camera's focal length with its unit: "1500 px" in pixels of the video,
                or "26 mm" as the 35 mm equivalent. By default, it is read from a video file, or is
                assumed to be 0.85 times the longer side of the image.
            intrinsics: fx, fy, cx and cy of a calibrated camera, in pixels of the video. Give
                either these or `focal_length`.
            estimator: The source of the 3D joints or the keypoints that you leave out, as in
                `from_video`.
            interpolate_bad_poses: Whether the filter and the paper's method first replace
                impossible poses by interpolation. The paper's authors do not.
            trust_inputs: Whether to use keypoints, poses and labels that a heuristic refuses
                (docs/reference/doubts.md). The results then have the doubt "overridden".

        Returns:
            The clip. Its pose is converted to flowpose's skeleton, the 14 joints of METRO.
            `to_skeleton` converts a refined pose back to your skeleton.

        Raises:
            InputError: A shape, a data type or a unit is wrong, or the arrays do not fit each
                other.

        Examples:
            >>> joints, keypoints = clip.pose.joints_3d, clip.keypoints.joints_2d
            >>> own = flowpose.Clip.from_arrays(list(clip.frames), 10, joints, keypoints)
            >>> own.to_skeleton(flowpose.refine_pose(own)).shape
            (5, 14, 3)
        """
        problem = f"expected camera, crop or world, found {axes!r}"
        check(axes in (None, *get_args(PoseAxes)), "axes", problem)
        sources = parse_part("estimator", estimator, EstimateSettings)
        if error_mm is not None:
            sources = EstimateSettings.parse(dict(sources) | {"error_mm": error_mm})
        all_frames = {"first": 0, "step": 1, "max_side": max_side}
        settings = parse_video(**select_video_keys(locals() | {"frames": all_frames}))
        video = Snapshot(parse_frames(frames, settings.fps, rotate), settings.fps, rotate)
        timeline, n_frames, given = Timeline(video.header), len(video.header.index), {}
        names = parse_skeleton(skeleton, "skeleton")
        if joints_3d is not None:
            arrays = {"joints_3d": to_floats(joints_3d, "joints_3d", n_frames, len(names), 3)}
            given["pose"] = convert_arrays("joints_3d", timeline, names, arrays, axes)
        if keypoints is not None:
            if keypoint_skeleton is not None:
                names = parse_skeleton(keypoint_skeleton, "keypoint_skeleton")
            arrays = parse_keypoints(keypoints, names, n_frames)
            given["keypoints"] = convert_arrays("keypoints", timeline, names, arrays, None)
        return _make_clip(video, given, sources, settings, "auto")

    def to_skeleton(self, pose: Pose) -> Points3D:
        """Convert a refined pose from flowpose's 14 joints back to your own skeleton.

        Your skeleton is the one of the 3D joints that this clip was created from. Its joints that
        flowpose does not refine are moved along with the nearest refined joints.

        Args:
            pose: A refined pose of this clip, such as the result of `refine_pose`.

        Returns:
            The J joints of your skeleton in m, shape (T, J, 3), in their original order. The
            midpoint of the hips stays where it was in your input, and the coordinate axes are the
            same as in your input. The exception is an input with `axes="crop"` (a virtual camera
            aimed at the person): `refine_pose` rotates it into the axes of the real camera.

        Raises:
            InputError: The pose belongs to another clip, or the clip has no 3D joints from you or
                from another tool.
        """
        self.check_owns(pose)
        joints = self.joints
        problem = "the clip has no 3D joints from another tool, so there is no skeleton to restore"
        check(joints, "clip", problem, "use pose.joints_camera")
        assert joints is not None
        given = np.full((len(self.frames), len(joints.skeleton), 3), np.nan)
        is_used = np.isin(joints.frames, self.header.index)
        given[np.isin(self.header.index, joints.frames)] = joints.joints_3d[is_used]
        return retarget_pose(given, joints.skeleton, self.pose, pose, self.header.time)


def _make_clip(
    snapshot: Snapshot,
    given: dict[str, People],
    estimator: EstimateSettings,
    settings: VideoSettings,
    device: Device,
) -> Clip:
    """Collect one person's keypoints and 3D pose, crop the frames, and build a `Clip` of them.

    The keypoints and the pose each come from the first source that has them: the user's arrays, the
    files or pose models specified in `estimator`, or flowpose's own tracker.
    """
    check_device(device)
    video, tracks = snapshot.source, None
    header = select_used(video, snapshot.header, settings.frames)
    missing = [kind for kind in ESTIMATE_KINDS if kind not in given]
    files = read_estimates(video, header, estimator, missing)
    if estimator.has_boxes or not all(getattr(estimator, kind) for kind in missing):
        tracks = find_tracks(video, settings, device)
    bar, chosen = make_progress_bar("Running the pose model"), [settings.person]
    outputs = run_models(
        video,
        header,
        estimator,
        settings,
        tracks=tracks,
        chosen=chosen,
        device=device,
        progress=bar,
    )
    keypoints, poses = complete_estimates(outputs | files | given, estimator, tracks)
    are_tracked = estimator.are_tracked and not given
    with collect_doubts() as of_frames:
        frames = extract_frames(video, keypoints, settings, only_with_person=are_tracked)
        # Only decoding shows how many frames there are. The images are discarded, because the
        # initial estimate does not need them.
        deque(frames, maxlen=0)
    initial = assemble_estimates(keypoints, poses, settings, header=frames.header, video=video)
    origin = snapshot.identify(initial.header)
    initial = replace(initial, pose=add_doubts(replace(initial.pose, origin=origin), *of_frames))
    joints = None
    if poses and (estimator.pose or "pose" in given):
        joints = match_poses(poses, keypoints, initial.track.person or 1)

    @cache
    def decode() -> Frames:
        snapshot.check_unchanged()
        # A copy, because a crop may be a view of the whole image.
        return [frame.copy() for frame in frames]

    return Clip(
        **vars(initial),
        video=snapshot,
        settings=settings,
        frames=LazyStream(lambda t: decode()[t], range(len(initial.header.index))),
        joints=joints,
        error_mm=estimator.error_mm,
    )


def locate_mediapipe() -> list[str]:
    """Return the file paths of MediaPipe's person detector and of its default landmark network.

    The first call downloads both files into the user's cache folder, unless they are already in
    resources/downloads.
    """
    return [str(locate_file(path)) for path in (DETECTOR, LANDMARKS)]


def load_mediapipe(landmarks: str | None) -> MediaPipe:
    """Load MediaPipe's person detector and a landmark network, which estimates the joints.

    Args:
        landmarks: The `.tflite` file of the landmark network, or None for the default one.

    Returns:
        Both networks, ready to run. When a data set is processed, each worker process loads them
        only once.

    Raises:
        InputError: The file is missing, or is not a landmark network of MediaPipe.
    """
    detector, default = locate_mediapipe()
    return load_once(MediaPipe, detector, landmarks or default, count_threads())


def find_tracks(
    video: VideoInput, settings: VideoSettings, device: Device, *, allow_nobody: bool = False
) -> People:
    """Detect and track all people in a video with MediaPipe, and show a progress bar.

    The first call downloads MediaPipe's networks.

    Args:
        video: A video file, a folder of images, or images in memory.
        settings: The video's settings: which frames and which image region to search, where the
            scene cuts are, and which networks to use.
        device: Where the person detector runs: "cpu", "cuda" or "auto". MediaPipe's own networks
            always run on the CPU.
        allow_nobody: Whether a video without people gives an empty result instead of an error.

    Returns:
        The 2D keypoints and the 3D joints of each person in each frame. People are numbered from 1,
        beginning with the most prominent one (large, central and moving).

    Raises:
        InputError: The video is damaged or shows nobody, or a network cannot be loaded.
    """
    networks, bar = load_mediapipe(settings.landmarks), make_progress_bar("Tracking")
    return find_people(
        video, networks, settings, allow_nobody=allow_nobody, device=device, progress=bar
    )


def make_progress_bar(stage: str, *, always: bool = False) -> Callable[..., Any]:
    """Return a `tqdm` constructor whose progress bar suits the place where the output goes.

    In a terminal, the bar disappears when it is complete. If the output is redirected to a file,
    the command `flowpose` updates the bar only every ten seconds, and the Python API shows none.
    The environment variable TQDM_DISABLE switches all bars off.

    Args:
        stage: The label of the bar, such as "Tracking".
        always: Whether the Python API behaves like the command, for a step that takes minutes.

    Returns:
        A function that is called like `tqdm`, for example with the iterable of a loop.
    """
    if os.environ.get("TQDM_DISABLE"):
        return partial(tqdm, disable=True)
    if (always or os.environ.get("FLOWPOSE_COMMAND")) and not sys.stderr.isatty():
        return partial(tqdm, desc=stage, delay=10, mininterval=10)
    return partial(tqdm, desc=stage, disable=None, leave=False)
