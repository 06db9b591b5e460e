"""A pose before and after the refinement, as exports and pictures need it."""

from dataclasses import dataclass, field, replace
from functools import cached_property

import numpy as np
from jaxtyping import Float

from flowpose.arrays import (
    File,
    FrameMask,
    Indices,
    JointMask,
    Points2D,
    Points3D,
    Transform,
    Weights,
)
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, is_in_image
from flowpose.geometry.joint_angles import ANGLES, joint_angles, unwrap_degrees
from flowpose.geometry.skeletons import HIPS, METRO_14, WITH_FEET, Skeleton
from flowpose.geometry.vectors import mask_points, transform_points
from flowpose.guided.world.ground import add_world_frame
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_pose, read_track
from flowpose.kinematics.visibility import find_detected_joints, find_visible_joints
from flowpose.lifting.foreshortening import find_uncertain_flexions
from flowpose.types.camera import CameraEstimate
from flowpose.types.initial_estimate import TrackInfo
from flowpose.types.pose import Pose

# Angles are computed for this many frames at a time, so that a long video needs little memory.
_BLOCK_FRAMES = 2000


@dataclass(frozen=True)
class VideoPose:
    """A pose in the coordinates of the video. Its J joints are METRO_14 or WITH_FEET.

    Attributes:
        joints_3d: In the axes of the first frame's camera in m, shape (T, J, 3).
        joints_2d: Positions in px of the video, shape (T, J, 2).
    """

    joints_3d: Points3D
    joints_2d: Points2D

    @classmethod
    def from_pose(cls, pose: Pose, header: FramesHeader) -> "VideoPose":
        """Convert a pose from the frames to the video. Its feet, if any, follow its joints."""
        joints_3d = pose.joints_and_feet
        joints_2d = np.empty_like(joints_3d[..., :2])
        joints_2d[:, : len(METRO_14)] = header.crop.to_video(pose.joints_2d)
        if pose.feet is not None:
            feet = pose.in_moving_camera().joints_and_feet[:, len(METRO_14) :]
            header = pose.camera_estimate.apply_focal_length(header)
            feet_2d = PinholeCamera.from_header(header).project(feet)
            joints_2d[:, len(METRO_14) :] = header.crop.to_video(feet_2d)
        return cls(joints_3d, joints_2d)


@dataclass(frozen=True)
class PoseComparison:
    """The pose of a sequence before and after the refinement.

    Attributes:
        estimated: False for frames without an estimate, in which the pose is interpolated.
        confidence: The detector's confidence from 0 to 1, shape (T, J). It is NaN for joints that
            the detector does not have, and 0 outside the image and in frames without an estimate.
        camera_to_world: The world frame of the refined pose; see `Pose`.
        camera: How the camera turns, and the focal length if it was estimated.
        residual: The distance of each refined joint from its keypoint; see `Pose`.
        track: Who this is among the people whom flowpose has tracked.
        is_lifted: Whether the refined pose has its depth from MediaPipe or our network alone.
    """

    header: FramesHeader
    before: VideoPose
    after: VideoPose
    estimated: FrameMask
    confidence: Float[np.ndarray, "T J"]
    camera_to_world: Transform
    camera: CameraEstimate = field(default_factory=CameraEstimate)
    residual: Weights | None = None
    track: TrackInfo = field(default_factory=TrackInfo)
    is_lifted: bool = False

    @property
    def skeleton(self) -> Skeleton:
        """The J joints: METRO_14 or WITH_FEET."""
        return WITH_FEET if self.confidence.shape[1] == len(WITH_FEET) else METRO_14

    @property
    def shot(self) -> int:
        """The number of the first frame's shot, from 1."""
        return int(self.header.shot[0])

    @property
    def is_refined(self) -> bool:
        """False if the initial estimate is also the last pose."""
        return self.before is not self.after

    @property
    def scores(self) -> Float[np.ndarray, "T"]:
        """The scores of the track; NaN if another tool has found the person."""
        scores = self.track.scores
        return np.full(len(self.estimated), np.nan, np.float32) if scores is None else scores

    @property
    def joints_world(self) -> Points3D:
        """The refined joints in m, with y up and the ground at y = 0, shape (T, J, 3)."""
        return transform_points(self.after.joints_3d, self.camera_to_world)

    @property
    def up(self) -> Float[np.ndarray, "3"]:
        """The vertical in the axes of the camera."""
        return self.camera_to_world[1, :3]

    @cached_property
    def in_image(self) -> JointMask:
        """The mask of the refined joints that are inside the image."""
        return is_in_image(self.after.joints_2d, self.header.video.size)

    @property
    def observable(self) -> JointMask:
        """The mask of the joints that are inside the image, in frames with an estimate."""
        return self.in_image & self.estimated[:, None]

    @cached_property
    def visible(self) -> JointMask:
        """The mask of the joints that are detected and possible. The others are only guessed."""
        joints, time = self.after.joints_3d, self.header.time
        return find_visible_joints(joints, time, self.observable, self.confidence, self.residual)

    @property
    def video_fps(self) -> float:
        """The video's frame rate in Hz, from the first frame that is used to the last."""
        return float(np.ptp(self.header.index) / np.ptp(self.header.time))

    @property
    def uniform_frames(self) -> Indices:
        """The numbers of the frames that the pose spans, if frame k were at k / `video_fps` s.

        They are those of the video, unless its rate varies: phones film slower in the dark.
        """
        first = round(self.header.time[0] * self.video_fps)
        return first + np.arange(np.ptp(self.header.index) + 1)

    def angles(self, pose: VideoPose) -> dict[str, Float[np.ndarray, "T J"]]:
        """Compute the angles of all detected joints in `before` or `after`; see `uncertain`.

        Returns:
            The result of `joint_angles` in degrees, unwrapped over time. An angle is NaN if its
            joint is not detected, or if it needs another joint that is never detected.
        """
        detected = find_detected_joints(self.observable, self.confidence, self.header.time)
        angles = self._compute_angles(pose, np.broadcast_to(detected.any(0), detected.shape))
        # One hip tells where the other is.
        detected[:, HIPS] = detected[:, HIPS].any(1, keepdims=True)
        for name, values in angles.items():
            values[~detected] = np.nan
            for joint in np.flatnonzero(np.isfinite(values).any(0)):
                # A guessed limb may swing round. That must not add a turn to the certain values.
                for part in (self._certain[name][:, joint], ~self._certain[name][:, joint]):
                    unwrapped = unwrap_degrees(np.where(part, values[:, joint], np.nan))
                    values[part, joint] = unwrapped[part]
        return angles

    @cached_property
    def uncertain(self) -> dict[str, JointMask]:
        """For each of the `ANGLES`, the mask of the refined values that may be far off.

        They need a joint that is not visible, or they are a flexion that this view does not show.
        """
        angles = self.angles(self.after)
        return {name: np.isfinite(angles[name]) & ~self._certain[name] for name in ANGLES}

    @cached_property
    def _certain(self) -> dict[str, JointMask]:
        angles = self._compute_angles(self.after, self.visible)
        certain = {name: np.isfinite(values) for name, values in angles.items()}
        if self.is_lifted:
            joints, time = self.after.joints_3d, self.header.time
            certain["flexion"] &= ~find_uncertain_flexions(joints, time, self.visible)
        return certain

    def _compute_angles(
        self, pose: VideoPose, seen: JointMask
    ) -> dict[str, Float[np.ndarray, "T J"]]:
        """Compute the angles that need only these joints, in degrees. The others are NaN."""
        # The arms need only the rough direction of the trunk, for which inferred hips will do.
        usable = seen.copy()
        usable[:, HIPS] = True
        is_arm = np.array([joint[2:] in ("shoulder", "elbow") for joint in self.skeleton.joints])
        valid = seen[:, HIPS].any(1, keepdims=True) | is_arm
        angles = {name: np.empty(valid.shape, pose.joints_3d.dtype) for name in ANGLES}
        for start in range(0, len(valid), _BLOCK_FRAMES):
            block = slice(start, start + _BLOCK_FRAMES)
            joints = mask_points(pose.joints_3d[block], usable[block])
            for name, values in joint_angles(joints, self.up).items():
                angles[name][block] = np.where(valid[block], values, np.nan)
        return angles


def compare_poses(
    estimate: Pose, refined: Pose, header: FramesHeader, track: TrackInfo | None = None
) -> PoseComparison:
    """Combine the initial and the refined pose of a sequence, in the coordinates of the video.

    Args:
        refined: The refined pose. If it has no world frame yet, that is found here.
        track: Who this is. None if another tool has found the keypoints.
    """
    after = VideoPose.from_pose(refined, header)
    before = after if estimate is refined else VideoPose.from_pose(estimate, header)
    camera = refined.camera_estimate
    if camera.rotation is not None and estimate.camera_estimate.rotation is None:
        before = replace(before, joints_3d=estimate.in_first_camera(camera).joints_and_feet)
    estimated = estimate.estimated
    observable = is_in_image(after.joints_2d, header.video.size) & estimated[:, None]
    confidence = np.nan if refined.confidence is None else refined.confidence
    confidence = np.where(observable, confidence, 0)
    if refined.camera_to_world is None:
        refined = add_world_frame(refined)
    assert refined.camera_to_world is not None
    return PoseComparison(
        header,
        before,
        after,
        estimated,
        confidence,
        refined.camera_to_world,
        camera,
        refined.residual,
        track or TrackInfo(),
        is_lifted=estimate.traits.needs_lifting,
    )


def to_single_precision(pose: Pose) -> Pose:
    """Copy a pose with the arrays that a comparison needs in float32: exact to a micrometre."""
    names = ("joints_3d", "root_translation", "joints_2d", "feet", "confidence")
    arrays = {name: getattr(pose, name) for name in names if getattr(pose, name) is not None}
    single = {name: array.astype(np.float32) for name, array in arrays.items()}
    return replace(pose, fused_2d=None, **single)


def read_pose_comparison(before: File, after: File) -> PoseComparison:
    """Read the initial and the refined pose of a sequence, for exports and pages.

    Both have single precision, which is exact to a micrometre and halves the memory.

    Args:
        before: pose_0.h5, which also has the header of the frames.
        after: The last pose_k.h5.

    Raises:
        InputError: A file is missing or damaged.
    """
    estimate = to_single_precision(read_pose(before))
    refined = estimate if after == before else to_single_precision(read_pose(after))
    return compare_poses(estimate, refined, read_header(before), read_track(before))
