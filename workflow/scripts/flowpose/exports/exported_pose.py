"""The content of all pose exports: the pose before and after the method."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import numpy as np
from jaxtyping import Float
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import JointMask, Marks, Points2D, Points3D, VideoTimes
from flowpose.errors import check
from flowpose.exports.ground import on_ground
from flowpose.pose.camera import Camera
from flowpose.pose.gaps import at_times, smoothly_at_times
from flowpose.pose.joint_angles import joint_angles, without_jumps
from flowpose.pose.pose_file import Pose, read_pose
from flowpose.pose.skeletons import ANKLE_OF, HIPS, METRO_14, WITH_FEET, Skeleton
from flowpose.video.frames_file import FramesHeader, read_header

# A joint is seen if its confidence is at least this for most of the time around the frame, s. So a
# limb that passes behind another one leaves no gap.
_SURE, _AROUND_S = 0.5, 0.4
_HIPS_AND_ANKLES = ("r_hip", "l_hip", "r_ankle", "l_ankle")


@dataclass(frozen=True)
class PlacedPose:
    """A pose in space and in the image of the video. Its joints are METRO_14, or WITH_FEET."""

    joints_3d: Points3D  # m; x is right, y down, z away from the camera
    joints_2d: Points2D  # px of the video

    @classmethod
    def of(cls, pose: Pose, header: FramesHeader) -> "PlacedPose":
        """Add the feet of a pose to its joints, and convert px of the frames to px of the video."""
        joints, pixels = pose.in_space, pose.joints_2d.astype(np.float64)
        if pose.feet is not None:
            feet = joints[:, ANKLE_OF] + pose.feet
            joints = np.concatenate([joints, feet], axis=1)
            pixels = np.concatenate([pixels, Camera.of(header).project(feet)], axis=1)
        return cls(joints, header.view.to_video(pixels))


@dataclass(frozen=True)
class ExportedPose:
    """The pose of a sequence before and after the method."""

    header: FramesHeader
    before: PlacedPose
    after: PlacedPose
    estimated: Marks  # false for frames without an estimate, in which the pose is interpolated
    # Of the detector, 0 to 1; NaN for joints that it does not have. It is 0 outside of the image,
    # and in frames without an estimate.
    confidence: Float[np.ndarray, "T J"]

    @property
    def skeleton(self) -> Skeleton:
        """The J joints."""
        return WITH_FEET if self.confidence.shape[1] == len(WITH_FEET) else METRO_14

    @cached_property
    def inside(self) -> JointMask:
        """Which joints are in the image."""
        return np.isfinite(in_the_picture(self.after.joints_2d, self.header)[..., 0])

    @cached_property
    def seen(self) -> JointMask:
        """Which joints were seen. The others are guesses."""
        half = round(_AROUND_S * self.header.fps / 2)
        there = self.inside & self.estimated[:, None]
        unsure = np.pad(there & (self.confidence < _SURE), ((half, half), (0, 0)), "symmetric")
        return there & (sliding_window_view(unsure, 2 * half + 1, axis=0).sum(-1) <= half)

    def angles(self, placed: PlacedPose) -> dict[str, Float[np.ndarray, "T J"]]:
        """The `joint_angles` of `before` or `after`, degrees; NaN if they need a guessed joint."""
        known = self.seen.copy()
        # If the shoulders are seen, the trunk's direction is good enough for their angles.
        known[:, HIPS] = True
        angles = joint_angles(np.where(known[..., None], placed.joints_3d, np.nan))
        of_arms = [joint[2:] in ("shoulder", "elbow") for joint in self.skeleton.joints]
        counts = self.seen[:, HIPS].any(1, keepdims=True) | np.array(of_arms)
        return {
            name: np.apply_along_axis(without_jumps, 0, np.where(counts, values, np.nan))
            for name, values in angles.items()
        }

    def markers(self, path: Path | str) -> Float[np.ndarray, "F J 3"]:
        """The joints of `on_ground`, with NaN for those that were not seen."""
        joints, time = self.on_ground(path), self.header.time
        seen = at_times(self.seen.astype(float), time, even_times(self.header, path)) >= 0.5
        return np.where(seen[..., None], joints, np.nan)

    def on_ground(
        self, path: Path | str, needed: Sequence[str] = _HIPS_AND_ANKLES
    ) -> Float[np.ndarray, "F J 3"]:
        """The refined joints on the ground, m, y up, at `even_times`.

        Raises:
            InputError: a joint that the file `path` needs is not known, or there are no times.
        """
        joints, time = self.after.joints_3d.astype(np.float64), self.header.time
        known = np.isfinite(joints)
        lacking = [joint for joint in needed if not known[:, METRO_14.index[joint]].all()]
        check(
            not lacking,
            path,
            f"the 3D positions of {', '.join(lacking)} are not known, but needed",
            "export pose.csv, pose.npz, pose.coco.json or openpose",
        )
        wanted = even_times(self.header, path)
        return smoothly_at_times(on_ground(joints, time), time, wanted)


def read_exported_pose(before: Path | str, after: Path | str) -> ExportedPose:
    """Read pose_0.h5, which also has the frames' header, and the last pose_k.h5."""
    return exported_pose(read_pose(before), read_pose(after), read_header(before))


def exported_pose(estimate: Pose, refined: Pose, header: FramesHeader) -> ExportedPose:
    """The pose to export."""
    before, after = PlacedPose.of(estimate, header), PlacedPose.of(refined, header)
    there = np.isfinite(in_the_picture(after.joints_2d, header)[..., 0])
    confidence = np.nan if refined.confidence is None else refined.confidence
    confidence = np.where(there & estimate.estimated[:, None], confidence, 0)
    return ExportedPose(header, before, after, estimate.estimated, confidence)


def in_the_picture(points: Points2D, header: FramesHeader) -> Points2D:
    """Points in px of the video; NaN outside of the image."""
    inside = (points >= -0.5) & (points <= np.array(header.video.size) - 0.5)
    return np.where(inside.all(-1, keepdims=True), points, np.nan)


def video_rate(header: FramesHeader, path: Path | str) -> float:
    """The video's frames per second, from the first frame that is used to the last.

    Raises:
        InputError: the frames have no times.
    """
    check(header.fps > 0, path, "the video has no times", "export pose.npz or pose.csv")
    return float(np.ptp(header.index) / np.ptp(header.time))


def even_times(header: FramesHeader, path: Path | str) -> VideoTimes:
    """A time for each of these frames of the video, s, for formats that have only one rate.

    The true times may be uneven: phones film fewer frames in the dark.
    """
    return header.time[0] + np.arange(np.ptp(header.index) + 1) / video_rate(header, path)
