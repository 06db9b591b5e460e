"""The content of all pose exports: the pose before and after the method."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from jaxtyping import Bool, Float
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import File, FrameMask, JointMask, Points2D, Points3D, Times, Values
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, METRO_14, NECK, WITH_FEET, Skeleton
from flowpose.geometry.vectors import is_finite, mask_points, norm, normalize, orthonormal_axes
from flowpose.kinematics.joint_angles import joint_angles, unwrap_degrees
from flowpose.types.pose import Pose

# A joint is seen if its confidence is at least this for most of the time around the frame, s. So a
# limb that passes behind another one leaves no gap.
_SURE, _AROUND_S = 0.5, 0.4
# Height of the ankle joint above the ground, m.
_ANKLE_M = 0.08
# A foot stands if its ankle is slower than this, m/s, and at most this much above the other, m.
_SLOW, _ABOVE_M = 0.3, 0.08
# Feet in the same square of this size, m, are at the same place.
_PLACE_M = 0.3
# The usual errors of an ankle's height, m, and of the camera's tilt, as a slope.
_ERROR_M, _SLOPE = 0.05, 0.1
_STEEPEST = 2.5 * _SLOPE
# A body is straight if the cosine between legs and trunk is above this. It stands if it leans by
# less than these slopes in the image, and toward the camera.
_STRAIGHT, _ASIDE, _TOWARD = 0.94, 0.2, 0.8


@dataclass(frozen=True)
class VideoPose:
    """A pose in space and in the image of the video. Its joints are METRO_14, or WITH_FEET."""

    joints_3d: Points3D  # m; x is right, y down, z away from the camera
    joints_2d: Points2D  # px of the video

    @classmethod
    def from_pose(cls, pose: Pose, header: FramesHeader) -> "VideoPose":
        """Add the feet of a pose to its joints, and convert px of the frames to px of the video."""
        joints, pixels = pose.joints_camera, pose.joints_2d.astype(np.float64)
        if pose.feet is not None:
            feet = joints[:, ANKLE_OF] + pose.feet
            joints = np.concatenate([joints, feet], axis=1)
            pixels = np.concatenate([pixels, PinholeCamera.from_header(header).project(feet)], axis=1)
        return cls(joints, header.view.to_video(pixels))


@dataclass(frozen=True)
class PoseComparison:
    """The pose of a sequence before and after the method."""

    header: FramesHeader
    before: VideoPose
    after: VideoPose
    estimated: FrameMask  # false for frames without an estimate, in which the pose is interpolated
    # Of the detector, 0 to 1; NaN for joints that it does not have. It is 0 outside of the image,
    # and in frames without an estimate.
    confidence: Float[np.ndarray, "T J"]

    @property
    def skeleton(self) -> Skeleton:
        """The J joints."""
        return WITH_FEET if self.confidence.shape[1] == len(WITH_FEET) else METRO_14

    @cached_property
    def in_image(self) -> JointMask:
        """Which joints are in the image."""
        return np.isfinite(mask_outside_image(self.after.joints_2d, self.header)[..., 0])

    @cached_property
    def visible(self) -> JointMask:
        """Which joints were seen. The others are guesses."""
        half = round(_AROUND_S * self.header.fps / 2)
        there = self.in_image & self.estimated[:, None]
        unsure = np.pad(there & (self.confidence < _SURE), ((half, half), (0, 0)), "symmetric")
        return there & (sliding_window_view(unsure, 2 * half + 1, axis=0).sum(-1) <= half)

    def angles(self, placed: VideoPose) -> dict[str, Float[np.ndarray, "T J"]]:
        """The `joint_angles` of `before` or `after`, degrees; NaN if they need a guessed joint."""
        known = self.visible.copy()
        # If the shoulders are seen, the trunk's direction is good enough for their angles.
        known[:, HIPS] = True
        angles = joint_angles(mask_points(placed.joints_3d, known))
        of_arms = [joint[2:] in ("shoulder", "elbow") for joint in self.skeleton.joints]
        counts = self.visible[:, HIPS].any(1, keepdims=True) | np.array(of_arms)
        return {
            name: np.apply_along_axis(unwrap_degrees, 0, np.where(counts, values, np.nan))
            for name, values in angles.items()
        }

    def markers(self, path: File) -> Points3D:
        """The joints of `align_to_ground` that were seen."""
        seen = resample_linear(self.visible.astype(float), self.header.time, self.uniform_times) >= 0.5
        return mask_points(self.ground_aligned_joints(path), seen)

    def ground_aligned_joints(self, path: File, needed: Sequence[int] = (*HIPS, *ANKLES)) -> Points3D:
        """The refined joints at `uniform_times`, y up; an InputError if `needed` ones are NaN."""
        joints, time = self.after.joints_3d.astype(np.float64), self.header.time
        lacking = ", ".join(METRO_14.joints[j] for j in needed if not is_finite(joints[:, j]).all())
        remedy = "export pose.csv, pose.npz, pose.coco.json or openpose"
        check(not lacking, path, f"the 3D positions of {lacking} are not known, but needed", remedy)
        return resample_cubic(align_to_ground(joints, time), time, self.uniform_times)

    @property
    def video_fps(self) -> float:
        """The video's frames per second, from the first frame that is used to the last."""
        return float(np.ptp(self.header.index) / np.ptp(self.header.time))

    @property
    def uniform_times(self) -> Values:
        """Times at this rate, s. The true ones may be uneven: phones film slower in the dark."""
        return self.header.time[0] + np.arange(np.ptp(self.header.index) + 1) / self.video_fps


def compare_poses(estimate: Pose, refined: Pose, header: FramesHeader) -> PoseComparison:
    """The pose to export."""
    before, after = VideoPose.from_pose(estimate, header), VideoPose.from_pose(refined, header)
    there = np.isfinite(mask_outside_image(after.joints_2d, header)[..., 0])
    confidence = np.nan if refined.confidence is None else refined.confidence
    confidence = np.where(there & estimate.estimated[:, None], confidence, 0)
    return PoseComparison(header, before, after, estimate.estimated, confidence)


def mask_outside_image(points: Points2D, header: FramesHeader) -> Points2D:
    """Points in px of the video; NaN outside of the image."""
    inside = (points >= -0.5) & (points <= np.array(header.video.size) - 0.5)
    return np.where(inside.all(-1, keepdims=True), points, np.nan)


def align_to_ground(joints: Points3D, time: Times) -> Points3D:
    """Joints with y up, on a level ground at y = 0, m.

    The ground is the plane on which the feet stand. A person who stays in place shows only its
    height. Then the camera is assumed to be tilted so that the person stands upright.

    x is right as the camera sees it, and z toward the camera. The person starts at x = z = 0.
    """
    ankles = joints[:, ANKLES]
    speed = norm(np.gradient(ankles, time, axis=0))
    stands = (speed < _SLOW) & (ankles[..., 1] > ankles[..., 1].max(1, keepdims=True) - _ABOVE_M)
    feet = ankles[stands] if stands.any() else ankles[range(len(ankles)), ankles[..., 1].argmax(1)]
    # A foot that stands has the same error in all frames, for example because its heel is up. So
    # each place counts once.
    _, place = np.unique((feet[:, [0, 2]] / _PLACE_M).round(), axis=0, return_inverse=True)
    weights = 1 / np.bincount(place)[place]
    # The plane y = a x + b z + c, by ridge regression of the slopes a and b. With the median, jumps
    # and single errors do not matter for c.
    off = feet - np.average(feet, axis=0, weights=weights)
    across, ridge = off[:, [0, 2]], (_ERROR_M / _SLOPE) ** 2 * np.eye(2)
    weighted = weights * across.T
    upright = np.array([0, _tilt(joints, stands)])
    slopes = np.linalg.solve(weighted @ across + ridge, weighted @ off[:, 1] + ridge @ upright)
    # A steeper plane is a staircase or a hill.
    if np.linalg.norm(slopes - upright) > _STEEPEST:
        slopes = upright
    up, right, away = orthonormal_axes(np.array([[slopes[0], -1, slopes[1]]]), np.eye(1, 3))[0]
    level = joints @ np.column_stack([right, up, -away])
    level[..., 1] += _ANKLE_M - np.median(feet @ up)
    level[..., [0, 2]] -= level[0, HIPS].mean(0)[[0, 2]]
    return level


def _tilt(joints: Points3D, stands: Bool[np.ndarray, "T 2"]) -> float:
    """How far the person leans away from the camera when they stand, as a slope; 0: not known."""
    ankles, hips = joints[:, ANKLES].mean(1), joints[:, HIPS].mean(1)
    neck = joints[:, NECK]
    straight = (normalize(hips - ankles) * normalize(neck - hips)).sum(-1) > _STRAIGHT
    x, y, z = (neck - ankles).T
    upright = straight & stands.any(1) & (np.abs(x) < _ASIDE * -y) & (np.abs(z) < _TOWARD * -y)
    return float(np.median(z[upright] / -y[upright])) if upright.any() else 0.0
