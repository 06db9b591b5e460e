"""The first step: finding the person in a video, and the first estimate of their pose."""

from collections import deque
from dataclasses import dataclass, field, replace
from functools import cache, partial
from pathlib import Path
from typing import Any, Literal

import numpy as np
from tqdm import tqdm

from flowpose._utils.streams import LazyStream
from flowpose.api.arrays import (
    ArrayLike,
    SkeletonLike,
    parse_frames,
    parse_keypoints,
    parse_skeleton,
    to_floats,
)
from flowpose.api.networks import count_threads, locate_file
from flowpose.api.settings import PARTS, Settings
from flowpose.arrays import File, Frames, Points3D, Progress
from flowpose.errors import check
from flowpose.geometry.interpolation import fill_gaps
from flowpose.pose.assembly.numbering import index_in_used_frames
from flowpose.pose.assembly.sources import Sources, read_sources
from flowpose.pose.kinematics.retargeting import retarget_pose
from flowpose.pose.refinement.smoothing import bridge_bad_frames
from flowpose.settings import DETECTOR, LANDMARKS, VideoSettings
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.extract_frames import extract_frames
from flowpose.stages.find_people import find_people
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.types.estimates import Joints, make_joints
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.people import Tracks
from flowpose.types.pose import Pose
from flowpose.video.frame_extraction import FrameExtraction
from flowpose.video.image_array import VideoInput

# The keys that a clip cannot change, because they have decided its first estimate.
FIXED_KEYS = {*VideoSettings.model_fields, "estimator"} - {"height"}


@dataclass(frozen=True, kw_only=True)
class Clip(FirstEstimate):
    """One person in a video, with the first estimate of their pose.

    Attributes:
        header: The numbers and times of the T frames that are used, and where they are.
        pose: The estimated 3D pose.
        keypoints: The detected 2D joints, in px of the frames.
        video: The video file, the folder of images, or the images in memory.
        settings: The settings of all steps.
        frames: T images (H, W, 3) in RGB. They are decoded when they are first needed.
        tracks: Everybody whom MediaPipe has found. None if `estimator` has another source.
        joints: The 3D joints as another tool has given them. None if they are MediaPipe's.
    """

    video: VideoInput
    settings: Settings
    frames: Frames
    tracks: Tracks | None = None
    joints: Joints | None = field(default=None, repr=False)
    # The settings as they were given, without their defaults.
    _keys: dict[str, Any] = field(default_factory=dict, repr=False)

    @staticmethod
    def from_arrays(
        frames: ArrayLike,
        fps: float,
        joints_3d: ArrayLike | None = None,
        keypoints: ArrayLike | None = None,
        *,
        skeleton: SkeletonLike = "metro14",
        keypoint_skeleton: SkeletonLike | None = None,
        axes: Literal["camera", "crop"] = "camera",
        max_side: int | None = None,
        **settings: Any,
    ) -> "Clip":
        """Make the first estimate from NumPy arrays or tensors. Nothing is written to disk.

        They pass the same checks as files. MediaPipe provides what is left out.

        Args:
            frames: RGB as uint8, shape (T, H, W, 3).
            fps: Their rate, Hz.
            joints_3d: The pose in m with any origin, shape (T, J, 3); NaN where it is missing.
            keypoints: Positions in px, shape (T, K, 2); NaN where they are missing. With the shape
                (T, K, 3), the last value is the confidence from 0 to 1.
            skeleton: "coco17", "h36m17", "smpl24", "metro14" or "mediapipe33", or the names of the
                J joints, such as "left_hip".
            keypoint_skeleton: The same for the K keypoints, if they have another skeleton.
            axes: "crop" if the pose's estimator saw only a crop of the person, as METRO does.
            max_side: Scale the frames down to this, px, which makes a dense flow faster.
            **settings: Other keys of `Settings`, such as `height`. By default, there is no `crop`.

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
        check(axes in ("camera", "crop"), "axes", f"expected camera or crop, found {axes!r}")
        every_frame = {"first": 0, "step": 1, "max_side": max_side}
        keys = {"crop": None, **settings, "fps": fps, "frames": every_frame}
        video = parse_frames(frames, Settings.parse(keys).fps)
        n_frames, joints, detections = video.info.n_frames, None, None
        if joints_3d is not None:
            names = parse_skeleton(skeleton, "skeleton")
            points = to_floats(joints_3d, "joints_3d", n_frames, len(names), 3)
            joints = replace(make_joints(points, names, "joints_3d"), in_crop_camera=axes == "crop")
        if keypoints is not None:
            if keypoint_skeleton is None:
                names = parse_skeleton(skeleton, "skeleton")
            else:
                names = parse_skeleton(keypoint_skeleton, "keypoint_skeleton")
            detections = parse_keypoints(keypoints, names, n_frames)
        return _make_clip(video, Sources(joints, detections), keys)

    def to_skeleton(self, pose: Pose) -> Points3D:
        """Convert a refined pose to the skeleton and the order in which the joints were given.

        Only 14 joints are refined. The others move with their nearest neighbours among these.

        Args:
            pose: The result of `refine_pose` for this clip.

        Returns:
            The joints in m, shape (T, J, 3). The middle of the hips is where it was given, and the
            axes are the given ones. But the guided method turns those of a crop into the camera's.

        Raises:
            InputError: The pose is of another clip, or no joints in m were given.
        """
        self.check_pose(pose)
        joints = self.joints
        problem, remedy = "its pose was not given in m for each frame", "use pose.joints_camera"
        check(joints, "clip", problem, remedy)
        assert joints is not None
        given = np.full((len(self.frames), len(joints.skeleton), 3), np.nan)
        rows = index_in_used_frames(joints.frames, joints, self.header)
        given[rows[rows >= 0]] = joints.points[rows >= 0]
        given[~self.pose.estimated] = np.nan
        refined = pose.in_moving_camera().joints_3d.astype(float)
        first = bridge_bad_frames(self.pose, self.header.time).joints_3d
        return retarget_pose(fill_gaps(given, self.header.time), joints.skeleton, first, refined)

    def check_pose(self, pose: Pose) -> None:
        """Check that a pose can be of this clip.

        Raises:
            InputError: It is no `Pose`, or has another number of frames.
        """
        problem = f"expected a Pose, found {type(pose).__name__}"
        check(isinstance(pose, Pose), "pose", problem, "use the result of refine_pose")
        check(len(pose.joints_2d) == len(self.frames), "pose", "it does not belong to this clip")

    def with_settings(self, **changes: Any) -> "Clip":
        """Change the settings of the steps that follow.

        Args:
            **changes: `height`, `device`, or keys of the method. Each part is replaced as a whole.
                Another `algorithm` starts from its own default parts.

        Returns:
            A copy with these settings.

        Raises:
            InputError: A key is not valid, or would change the first estimate.

        Examples:
            >>> clip.with_settings(refinement={"repair": False}).settings.refinement.repair
            False
        """
        for name in sorted(FIXED_KEYS & changes.keys()):
            check(False, name, "it affects the first estimate", "pass it to estimate_pose")
        is_same = changes.get("algorithm", self.settings.algorithm) == self.settings.algorithm
        kept = {name: value for name, value in self._keys.items() if is_same or name not in PARTS}
        return replace(self, settings=Settings.parse(kept | changes), _keys=kept | changes)


def estimate_pose(video: File | ArrayLike, **settings: Any) -> Clip:
    """Make the first estimate: with MediaPipe, or from the files that `estimator` names.

    The first call with MediaPipe downloads its networks.

    Args:
        video: A video file, a folder of images, or RGB frames with the shape (T, H, W, 3).
        **settings: The keys of `Settings`. The clip keeps them for later steps.

    Returns:
        The frames around the person, with the 3D pose, the 2D keypoints and the flow at these.

    Raises:
        InputError: A setting is not valid, a file is missing or damaged, or the video has no such
            person.

    Examples:
        >>> short = flowpose.estimate_pose(video, frames={"rate": 10, "end": 0.3})
        >>> short.keypoints.joints_2d.shape
        (3, 14, 2)
    """
    if not isinstance(video, str | Path):
        video = parse_frames(video, Settings.parse(settings).fps)
    return _make_clip(video, Sources(), settings)


def _make_clip(video: VideoInput, arrays: Sources, keys: dict[str, Any]) -> Clip:
    """Make the first estimate from arrays, or else from the files of `keys`, or else MediaPipe."""
    settings = Settings.parse(keys)
    estimator = settings.estimator
    files = read_sources(estimator.pose, estimator.keypoints)
    pose, keypoints = arrays.pose or files.pose, arrays.keypoints or files.keypoints
    # The format `none` gives no pose, but MediaPipe's must not take its place.
    needs_pose, tracks = not (pose or estimator.pose), None
    if needs_pose or not keypoints:
        networks = MediaPipe(locate_file(DETECTOR), locate_file(LANDMARKS), count_threads())
        people = find_people(video, networks, settings, progress=make_progress_bar("find_people"))
        tracks = Tracks(people, str(video))
    sources = Sources(tracks if needs_pose else pose, keypoints or tracks)
    are_tracked = estimator.are_tracked and not (arrays.pose or arrays.keypoints)

    @cache
    def choose_frames() -> FrameExtraction:
        return extract_frames(video, sources, settings, only_with_person=are_tracked)

    header = None
    if not are_tracked:
        # Only decoding shows how many frames there are. They are not kept, as the pose needs none.
        deque(choose_frames(), maxlen=0)
        header = choose_frames().header
    is_searched = are_tracked and not keypoints
    first = assemble_estimates(
        sources, settings, video=None if is_searched else video, header=header
    )
    # A copy, because a crop may be a view of the whole image.
    decode = cache(lambda: [frame.copy() for frame in choose_frames()])
    return Clip(
        **vars(first),
        video=video,
        settings=settings,
        frames=LazyStream(lambda t: decode()[t], range(len(first.header.index))),
        tracks=tracks if needs_pose and not keypoints else None,
        joints=pose if isinstance(pose, Joints) and pose.is_in_metres else None,
        _keys=keys,
    )


def make_progress_bar(stage: str) -> Progress:
    """Make a progress bar that is left out if the output is a file."""
    return partial(tqdm, desc=stage, disable=None, leave=False)
