"""The first step: finding the person in a video, and the initial estimate of their pose."""

import os
import sys
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any, Literal, get_args

import numpy as np
from numpy.typing import ArrayLike
from tqdm import tqdm

from flowpose._utils.loading import load_once
from flowpose._utils.streams import LazyStream
from flowpose.api.arrays import (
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
from flowpose.errors import check
from flowpose.flow.networks.opening import Device
from flowpose.formats import PoseAxes
from flowpose.io.video.frame_selection import select_used
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.snapshot import Snapshot
from flowpose.people.extract_frames import extract_frames
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import match_poses
from flowpose.people.retargeting import retarget_pose
from flowpose.people.sources.estimator import complete_estimates, read_estimates, run_models
from flowpose.people.sources.poses import convert_arrays
from flowpose.people.sources.timeline import Timeline
from flowpose.people.sources.tracker import find_people
from flowpose.settings import (
    DETECTOR,
    ESTIMATE_KINDS,
    LANDMARKS,
    EstimateSettings,
    FrameSettings,
    VideoSettings,
)
from flowpose.tracking.detectors import Detector
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.people import People
from flowpose.types.pose import Pose


@dataclass(frozen=True, kw_only=True)
class Clip(InitialEstimate):
    """One person in a video, with the initial estimate of their pose.

    Attributes:
        header: The numbers and times of the T frames that are used, and where they are.
        pose: The estimated 3D pose.
        keypoints: The detected 2D joints, in px of the frames.
        video: The video file, the folder of images, or the images in memory.
        settings: The keys of the video, such as `height`.
        frames: T images (H, W, 3) in RGB. They are decoded when they are first needed.
        joints: The 3D joints as another tool has given them. None if they are MediaPipe's.
        error_mm: The usual MPJPE of the estimator, if it was stated.
    """

    video: Snapshot
    settings: VideoSettings
    frames: Frames
    joints: People | None = field(default=None, repr=False)
    error_mm: float | None = None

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
        detector: str | Detector = "mediapipe",
        landmarks: File | None = None,
        estimator: EstimatorLike = "mediapipe",
        device: Device = "auto",
    ) -> "Clip":
        """Make the initial estimate of one person, as a study does.

        `video_poses` explains the other arguments.

        Args:
            height: The person's height in m. `refine_pose` scales the pose to it.
            person: The main person, or the number of another one.
            crop: x, y, width and height in px of the video. "person" follows the person, and None
                is the whole image.
            frames: Which are used, and their size. The default is about 30 Hz and at most 320 px.

        Returns:
            The frames around the person, with the 3D pose, the 2D keypoints and the flow at these.

        Raises:
            InputError: A setting or a file is not valid, or the video has no such person.

        Examples:
            >>> short = flowpose.Clip.from_video(video, frames={"rate": 10, "end": 0.3})
            >>> short.keypoints.joints_2d.shape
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
    ) -> "Clip":
        """Make the initial estimate from NumPy arrays or tensors. Nothing is written to disk.

        They pass the same checks as files. `from_video` explains the keywords that it has, too.

        Args:
            frames: RGB or grey images; see `video_poses`.
            fps: Their rate, Hz.
            joints_3d: The pose in m with any origin, shape (T, J, 3); NaN where it is missing.
            keypoints: Positions in px, shape (T, K, 2); NaN where they are missing. With the shape
                (T, K, 3), the last value is the confidence from 0 to 1.
            skeleton: "coco17", "h36m17", "smpl24", "metro14" or "mediapipe33", or the names of the
                J joints, such as "left_hip".
            keypoint_skeleton: The same for the K keypoints, if they have another skeleton.
            axes: Those of `joints_3d`. "camera" has x right, y down and z forward. "crop" is the
                same for an estimator that saw only a crop of the person, as METRO does. "world"
                is any fixed, right-handed axes. The default is "camera", and "crop" for MediaPipe.
            error_mm: The usual MPJPE of their estimator. The smaller it is, the less `refine_pose`
                changes them. The default is 60, and 110 for MediaPipe.
            max_side: Scale the frames down to this, px, which makes a dense flow faster.
            rotate: Rotates only the frames. The joints and keypoints must be of the rotated frames.
            estimator: It provides the joints or the keypoints that are left out.

        Returns:
            The clip, whose pose has the 14 joints of METRO. See `to_skeleton` for the way back.

        Raises:
            InputError: A shape, dtype or unit is wrong, or the arrays do not fit each other.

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
        """Convert a refined pose to the skeleton and the order in which the joints were given.

        Only 14 joints are refined. The others move with their nearest neighbours among these.

        Args:
            pose: The result of `refine_pose` for this clip.

        Returns:
            The joints in m, shape (T, J, 3). The middle of the hips is where it was given, and the
            axes are the given ones. But the guided method turns those of a crop into the camera's.

        Raises:
            InputError: The pose is of another clip, or no 3D joints were given.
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

    def check_owns(self, pose: Pose) -> None:
        """Check that a pose can be of this clip.

        Raises:
            InputError: It is no `Pose`, or has another number of frames.
        """
        problem = f"expected a Pose, found {type(pose).__name__}"
        check(isinstance(pose, Pose), "pose", problem, "use the result of refine_pose")
        problem = f"the pose has {len(pose.joints_2d)} frames, but the clip has {len(self.frames)}"
        check(len(pose.joints_2d) == len(self.frames), "pose", problem, "use a pose of this clip")


def _make_clip(
    snapshot: Snapshot,
    given: dict[str, People],
    estimator: EstimateSettings,
    settings: VideoSettings,
    device: Device,
) -> Clip:
    """Make the initial estimate from arrays, or else with an estimator, or else with MediaPipe."""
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
    frames = extract_frames(video, keypoints, settings, only_with_person=are_tracked)
    # Only decoding shows how many frames there are. They are not kept, as the pose needs none.
    deque(frames, maxlen=0)
    initial = assemble_estimates(keypoints, poses, settings, header=frames.header, video=video)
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
    """Find the files of its two networks. The first call downloads them."""
    return [str(locate_file(path)) for path in (DETECTOR, LANDMARKS)]


def load_mediapipe(landmarks: str | None) -> MediaPipe:
    """Load its detector, and a landmark network. None is the default one.

    Raises:
        InputError: The file is missing, or is not such a network.
    """
    detector, default = locate_mediapipe()
    return load_once(MediaPipe, detector, landmarks or default, count_threads())


def find_tracks(
    video: VideoInput, settings: VideoSettings, device: Device, *, allow_nobody: bool = False
) -> People:
    """Run `find_people` with its options. The first call downloads MediaPipe."""
    networks, bar = load_mediapipe(settings.landmarks), make_progress_bar("Tracking")
    return find_people(
        video, networks, settings, allow_nobody=allow_nobody, device=device, progress=bar
    )


def make_progress_bar(stage: str) -> Callable[..., Any]:
    """Make a progress bar. If the output is a file, only the command shows it, and seldom."""
    if os.environ.get("TQDM_DISABLE"):
        return partial(tqdm, disable=True)
    if os.environ.get("FLOWPOSE_COMMAND") and not sys.stderr.isatty():
        return partial(tqdm, desc=stage, delay=10, mininterval=10)
    return partial(tqdm, desc=stage, disable=None, leave=False)
