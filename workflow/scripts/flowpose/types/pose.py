"""The 3D pose and the 2D keypoints of one person in a sequence."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

import numpy as np
from jaxtyping import Bool, Float

from flowpose._utils.rounding import round_joints
from flowpose.arrays import FrameMask, Joints2D, Joints3D, Transform, Values, Vectors, Weights
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import ANKLE_OF, LIMB_GROUPS, METRO_14, swap_permutations
from flowpose.geometry.vectors import is_finite, mask_points, subtract_mean, transform_points
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.types.camera import CameraEstimate, Rotations

_LEGS = list(LIMB_GROUPS).index("legs")
# For each term of an energy: its value at the first step, and at the last step.
TermValues = Mapping[str, tuple[float, float]]


@dataclass(frozen=True)
class EstimateTraits:
    """What the guided method has to mend in an estimate.

    Attributes:
        in_crop_camera: Whether the joints are in the axes of a virtual camera that looks at the
            person, because the estimator saw only a crop. See `rotate_from_crop_camera`.
        needs_lifting: Whether the lifting network must supply the depth. This is so for
            MediaPipe's joints, and for joints that were detected only in 2D.
        bad_frames: The frames in which another tool's estimate is impossible. They are among the
            pose's `missing`, but keep their joints until `bridge_bad_frames` interpolates them.
    """

    in_crop_camera: bool = False
    needs_lifting: bool = False
    bad_frames: tuple[int, ...] = ()


@dataclass(frozen=True)
class PaperVariables:
    """What the paper's energy optimises, apart from the 3D joints.

    Attributes:
        weak_camera: METRO's weak-perspective camera. It projects to px of the video.
        keypoints: If there is no 3D pose: x, y and confidence of METRO_AND_NOSE, in px of the
            frames, shape (T, 15, 3). Undetected keypoints are 0.
    """

    weak_camera: WeakCamera | None = None
    keypoints: Float[np.ndarray, "T 15 3"] | None = None


@dataclass(frozen=True)
class Repairs:
    """What the refinement has repaired in its inputs.

    Attributes:
        keypoints_swapped: In which LIMB_GROUPS the keypoints are swapped, shape (T, 3).
        pose_swapped: In which LIMB_GROUPS the 3D estimate is swapped, shape (T, 3).
        outliers: Which keypoints are outliers, shape (T, 14). The joints are in their order after
            the swaps are undone.
        carried: Likewise, which were lost, and have been carried to their limb by the flow.
        depth_mirrored: The frames in which the depth of the 3D estimate is mirrored, shape (T,).
    """

    keypoints_swapped: Bool[np.ndarray, "T 3"]
    pose_swapped: Bool[np.ndarray, "T 3"]
    outliers: Bool[np.ndarray, "T 14"]
    carried: Bool[np.ndarray, "T 14"]
    depth_mirrored: FrameMask | None = None

    @property
    def repaired(self) -> FrameMask:
        """The mask of the frames with a left/right swap in the keypoints or in the pose."""
        return (self.keypoints_swapped | self.pose_swapped).any(1)

    def summary(self) -> list[str]:
        """Describe each swapped limb group and each repaired joint in a line of the log."""
        lines = []
        swaps = {"keypoints": self.keypoints_swapped, "pose": self.pose_swapped}
        for source, swapped in swaps.items():
            for group, mask in zip(LIMB_GROUPS, swapped.T, strict=True):
                if frames := np.flatnonzero(mask).tolist():
                    lines.append(f"{source}: left and right {group} swapped in frames {frames}")
        for repair, masks in ("ignored as an outlier", self.outliers), ("carried", self.carried):
            for joint, mask in zip(METRO_14.joints, masks.T, strict=True):
                if frames := np.flatnonzero(mask).tolist():
                    lines.append(f"keypoints: {joint} is {repair} in frames {frames}")
        return lines


@dataclass(frozen=True)
class Pose:
    """The 3D pose of one person in T frames.

    Attributes:
        joints_3d: The METRO_14 joints relative to the root in m, shape (T, 14, 3). Joints that
            were never estimated are NaN.
        root_translation: The root, a point near the hips, in camera coordinates, shape (T, 3).
        joints_2d: The projected joints in px of the frames, shape (T, 14, 2).
        missing: The frames without a usable estimate. They are interpolated, but see `bad_frames`.
        fused_2d: `joints_2d` blended with the detected keypoints; see `with_detections`.
        feet: The FEET, each relative to its ankle in m, shape (T, 4, 3).
        confidence: The detector's confidence in the joints and feet, from 0 to 1, shape (T, J).
            It is NaN for joints that the detector does not have.
        camera_to_world: The rigid transform from `joints_camera` to the world, shape (4, 4). There
            y is up, the ground is at y = 0, and the person mostly faces +x. The refinement finds
            it; an initial estimate has none.
        camera_estimate: How the camera turns, and its estimated focal length. The 3D joints are in
            the axes of the first frame's camera, and the 2D joints in the moving frames. An
            estimate has no rotation, and is in the axes of each frame's camera.
        residual: How far each refined joint is from its keypoint, in m at the person, shape
            (T, 14). It is NaN without a keypoint. An initial estimate has none.
        repairs: What the refinement has repaired. None if it has not searched for faults.
        traits: What is still to be mended, if this is an estimate.
        paper: What only the paper's method needs.
        loss: The energy at the start of the refinement, and after each of its iterations.
        terms: The weighted value of each term of the energy, at the first and at the last step, by
            the name of the term. The values add up to the first and the last `loss`.
    """

    joints_3d: Joints3D
    root_translation: Vectors
    joints_2d: Joints2D
    missing: tuple[int, ...] = ()
    fused_2d: Joints2D | None = None
    feet: Float[np.ndarray, "T 4 3"] | None = None
    confidence: Float[np.ndarray, "T J"] | None = None
    camera_to_world: Transform | None = None
    camera_estimate: CameraEstimate = field(default_factory=CameraEstimate)
    residual: Weights | None = None
    repairs: Repairs | None = None
    traits: EstimateTraits = field(default_factory=EstimateTraits)
    paper: PaperVariables = field(default_factory=PaperVariables)
    loss: Values | None = None
    terms: TermValues | None = None

    def __repr__(self) -> str:
        lines = [f"Pose of {len(self.joints_3d)} frames, of which {len(self.missing)} are missing"]
        for name, unit in ("joints_3d", "m"), ("root_translation", "m"), ("joints_2d", "px"):
            lines.append(f"  {name}: shape {getattr(self, name).shape}, in {unit}")
        return "\n".join([*lines, "  flowpose.Person(clip, pose) has its angles, and saves it."])

    @property
    def joints_camera(self) -> Joints3D:
        """The joints in camera coordinates in m, shape (T, 14, 3)."""
        return self.joints_3d + self.root_translation[:, None]

    @property
    def joints_and_feet(self) -> Float[np.ndarray, "T _ 3"]:
        """`joints_camera`, followed by the FEET if there are any, shape (T, 14 or 18, 3)."""
        joints = self.joints_camera
        if self.feet is None:
            return joints
        return np.concatenate([joints, joints[:, ANKLE_OF] + self.feet], axis=1)

    @property
    def joints_world(self) -> Joints3D | None:
        """The joints in the world in m, shape (T, 14, 3). None without `camera_to_world`."""
        if self.camera_to_world is None:
            return None
        return transform_points(self.joints_camera, self.camera_to_world)

    @property
    def estimated(self) -> FrameMask:
        """The mask of the frames that have a usable estimate."""
        return ~np.isin(np.arange(len(self.joints_3d)), self.missing)

    @property
    def px_per_m(self) -> Float[np.ndarray, "T"]:
        """The scale of the person in each frame: the least-squares fit of 3D to 2D joints."""
        centred_m = subtract_mean(self.in_moving_camera().joints_3d[..., :2], axis=1)
        centred_px = subtract_mean(self.joints_2d, axis=1)
        return np.nansum(centred_m * centred_px, axis=(1, 2)) / np.nansum(centred_m**2, axis=(1, 2))

    def round(self) -> "Pose":
        """Round the joints far below their errors, to save disk and memory.

        Returns:
            A copy in multiples of 0.015 mm and 0.008 px, in single precision.
        """

        def round_optional(values: np.ndarray | None, unit: str) -> np.ndarray | None:
            return None if values is None else round_joints(values, unit)

        return replace(
            self,
            joints_3d=round_joints(self.joints_3d, "m"),
            joints_2d=round_joints(self.joints_2d, "px"),
            feet=round_optional(self.feet, "m"),
            fused_2d=round_optional(self.fused_2d, "px"),
            confidence=round_optional(self.confidence, ""),
            residual=round_optional(self.residual, ""),
        )

    def in_first_camera(self, camera: CameraEstimate) -> "Pose":
        """Convert a pose from the axes of each frame's camera to those of the first frame's.

        Returns:
            A copy with this `camera_estimate`.
        """
        pose = self if camera.rotation is None else self._rotate(camera.rotation)
        return replace(pose, camera_estimate=camera)

    def in_moving_camera(self) -> "Pose":
        """Convert the pose to the axes of each frame's camera, in which it projects to `joints_2d`.

        Returns:
            A copy without a rotation and `camera_to_world`, or the pose if its camera rests.
        """
        camera = self.camera_estimate
        if camera.rotation is None:
            return self
        pose, resting = self._rotate(camera.rotation.mT), replace(camera, rotation=None)
        return replace(pose, camera_estimate=resting, camera_to_world=None)

    def _rotate(self, rotation: Rotations) -> "Pose":
        """Rotate the 3D joints and the feet of each frame about the camera."""
        return replace(
            self,
            joints_3d=self.joints_3d @ rotation.mT,
            root_translation=np.einsum("tij,tj->ti", rotation, self.root_translation),
            feet=None if self.feet is None else self.feet @ rotation.mT,
        )

    def with_detections(self, detections: Joints2D, confidence: Weights) -> "Pose":
        """Blend the projected joints with detected keypoints.

        Args:
            detections: The keypoints in px of the frames, shape (T, 14, 2); NaN if undetected.
            confidence: Their weights, shape (T, 14). 0 gives the projected joint, 1 the keypoint.

        Returns:
            A copy with the result in `fused_2d`.
        """
        offset = np.nan_to_num(confidence[..., None] * (detections - self.joints_2d))
        return replace(self, fused_2d=self.joints_2d + offset)

    def with_joints(
        self, joints: Joints3D, root_translation: Vectors, camera: PinholeCamera
    ) -> "Pose":
        """Replace the 3D joints, and project them.

        Args:
            joints: The new joints relative to the root in m, shape (T, 14, 3).
            root_translation: The new root in camera coordinates in m, shape (T, 3).
            camera: The camera of the frames.

        Returns:
            A copy with the new joints in 3D and 2D, without `loss` and `terms`. Joints that were
            NaN stay NaN.
        """
        joints = mask_points(joints, is_finite(self.joints_3d))
        joints_2d = camera.project(joints + root_translation[:, None])
        return replace(
            self,
            joints_3d=joints,
            root_translation=root_translation,
            joints_2d=joints_2d,
            loss=None,
            terms=None,
        )


@dataclass(frozen=True)
class Keypoints:
    """The METRO_14 joints of one person, as a 2D detector has found them in T frames.

    Attributes:
        joints_2d: Positions in px of the frames, shape (T, 14, 2). Joints that the detector does
            not have are NaN.
        confidence: From 0 to 1, shape (T, 14). It is 0 where nothing was detected.
        feet: x, y and confidence of the FEET, shape (T, 4, 3). None if none were detected.
        raw_confidence: The confidence before bad frames and keypoints at the edge of the video
            were removed. None if there are none.
    """

    joints_2d: Joints2D
    confidence: Weights
    feet: Float[np.ndarray, "T 4 3"] | None = None
    raw_confidence: Weights | None = None

    def detected_joints(self) -> Joints2D:
        """Return `joints_2d`, with NaN where the confidence is 0."""
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """Return 1 for detected keypoints and 0 for the others, shape (T, 14)."""
        return is_finite(self.detected_joints()).astype(np.float64)

    def pose_confidence(self) -> Float[np.ndarray, "T J"]:
        """Give the confidence as a `Pose` has it: from 0 to 1, with the feet last.

        It is NaN for joints that the detector does not have.
        """
        rows = np.dstack([self.joints_2d, self.confidence])
        if self.feet is not None:
            rows = np.concatenate([rows, self.feet], axis=1)
        return np.where(np.isfinite(rows[..., 0]).any(0), rows[..., 2].clip(0, 1), np.nan)

    def without_frames(self, frames: FrameMask) -> "Keypoints":
        """Give all keypoints of some frames the confidence 0. The mask has the shape (T,)."""
        feet = self.feet
        if feet is not None:
            feet = feet.copy()
            feet[frames, :, 2] = 0
        confidence = np.where(frames[:, None], 0, self.confidence)
        raw = self.confidence if self.raw_confidence is None else self.raw_confidence
        return Keypoints(self.joints_2d, confidence, feet, raw)

    def apply_repairs(self, repairs: Repairs | None) -> "Keypoints":
        """Undo swaps, and drop outliers and the feet of lost ankles. None changes nothing."""
        if repairs is None:
            return self
        swapped = repairs.keypoints_swapped
        feet = self.feet
        if feet is not None:
            feet = np.where(swapped[:, _LEGS, None, None], np.roll(feet, 2, axis=1), feet)
            feet[(repairs.outliers | repairs.carried)[:, ANKLE_OF], 2] = 0
        frames = np.arange(len(swapped))[:, None]
        order = swap_permutations(swapped)
        confidence = np.where(repairs.outliers, 0, self.confidence[frames, order])
        return Keypoints(self.joints_2d[frames, order], confidence, feet)
