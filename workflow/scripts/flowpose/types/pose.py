"""The pose and the keypoints of a person in a sequence."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Joints2D, Joints3D, Values, Vectors, Weights
from flowpose.geometry import skeletons
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import ANKLE_OF, LIMB_GROUPS, METRO_14
from flowpose.geometry.vectors import is_finite, mask_points, subtract_mean
from flowpose.geometry.weak_perspective import WeakCamera


@dataclass(frozen=True)
class Pose:
    """The pose of a person in a sequence."""

    joints_3d: Joints3D  # relative to `origin`; NaN for joints that are never known
    root_translation: Vectors  # a point near the hips, in front of the camera
    joints_2d: Joints2D  # the same joints in the image
    missing: tuple[int, ...] = ()  # frames without an estimate: interpolated, and not scored
    fused_2d: Joints2D | None = None  # see `with_detections`
    in_crop_camera: bool = False  # whether the estimator has seen only a crop (`turned_toward`)
    needs_lifting: bool = False  # whether the joints are MediaPipe's, or were detected only in 2D
    weak_camera: WeakCamera | None = None  # METRO's, which `mode: paper` refines
    # What it refines without a 3D pose: x, y and score of METRO_AND_NOSE; 0 where not detected.
    keypoints_with_confidence: Float[np.ndarray, "T 15 3"] | None = None
    feet: Float[np.ndarray, "T 4 3"] | None = None  # FEET, each relative to its ankle
    # Of the detected joints and feet, 0 to 1; NaN for those that the detector does not have.
    confidence: Float[np.ndarray, "T J"] | None = None

    @property
    def joints_camera(self) -> Joints3D:
        """The joints in front of the camera."""
        return self.joints_3d + self.root_translation[:, None]

    @property
    def estimated(self) -> FrameMask:
        """Which frames have an estimate."""
        return ~np.isin(np.arange(len(self.joints_3d)), self.missing)

    @property
    def px_per_m(self) -> Float[np.ndarray, "T"]:
        """The scale of the person in each frame."""
        across, seen = subtract_mean(self.joints_3d[..., :2], 1), subtract_mean(self.joints_2d, 1)
        return np.nansum(across * seen, axis=(1, 2)) / np.nansum(across**2, axis=(1, 2))

    def with_detections(self, detections: Joints2D, confidence: Weights) -> "Pose":
        """The same pose with `fused_2d`: from its joints at confidence 0 to the detections at 1."""
        away = np.nan_to_num(confidence[..., None] * (detections - self.joints_2d))
        return replace(self, fused_2d=self.joints_2d + away)

    def with_joints(self, joints: Joints3D, origin: Vectors, camera: PinholeCamera) -> "Pose":
        """The pose with other joints. Those that were never detected stay unknown."""
        joints = mask_points(joints, is_finite(self.joints_3d))
        pixels = camera.project(joints + origin[:, None])
        return replace(self, joints_3d=joints, root_translation=origin, joints_2d=pixels)


@dataclass(frozen=True)
class Repairs:
    """The errors that were found: in which PARTS left and right were exchanged, and jumps."""

    keypoints_swapped: Bool[np.ndarray, "T 3"]
    pose_swapped: Bool[np.ndarray, "T 3"]
    outliers: Bool[np.ndarray, "T 14"]  # detections that jumped; joints as after the exchange

    @property
    def repaired(self) -> FrameMask:
        """Frames in which sides of the detections or of the pose were exchanged."""
        return (self.keypoints_swapped | self.pose_swapped).any(1)

    def summary(self) -> list[str]:
        """A line for each kind of error, with its frames."""
        lines = []
        exchanges = {"detections": self.keypoints_swapped, "pose": self.pose_swapped}
        for what, exchanged in exchanges.items():
            for part, column in zip(LIMB_GROUPS, exchanged.T, strict=True):
                if frames := np.flatnonzero(column).tolist():
                    lines.append(f"{what}: left and right {part} exchanged in frames {frames}")
        for joint, column in zip(METRO_14.joints, self.outliers.T, strict=True):
            if frames := np.flatnonzero(column).tolist():
                lines.append(f"detections: {joint} jumps in frames {frames}, and is ignored there")
        return lines


@dataclass(frozen=True)
class Keypoints:
    """METRO_14 joints detected in the image."""

    joints_2d: Joints2D  # px of the frames; NaN where the detector has no such joint
    confidence: Weights  # 0 to 1; 0 where nothing was detected
    # x, y and confidence of FEET; None: the detector has found none.
    feet: Float[np.ndarray, "T 4 3"] | None = None

    def detected_joints(self) -> Joints2D:
        """The joints that were detected, px; NaN for the others."""
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """1 for joints that were detected, else 0."""
        return is_finite(self.detected_joints()).astype(np.float64)

    def apply_repairs(self, repairs: Repairs | None) -> "Keypoints":
        """With left and right exchanged back, and without the detections that jump."""
        if repairs is None:
            return self
        exchanged, feet = repairs.keypoints_swapped, self.feet
        if feet is not None:
            # A foot goes with its ankle.
            feet = np.where(exchanged[:, 1, None, None], np.roll(feet, 2, axis=1), feet)
            feet[repairs.outliers[:, ANKLE_OF], 2] = 0
        at = np.arange(len(exchanged))[:, None], skeletons.swap_permutations(exchanged)
        return Keypoints(self.joints_2d[at], self.confidence[at] * ~repairs.outliers, feet)


@dataclass(frozen=True)
class RefinedPose:
    """A refined pose, or the first estimate."""

    pose: Pose
    repairs: Repairs | None = None  # None: errors were not looked for
    loss: Values | None = None  # the energy at the start and after each step
