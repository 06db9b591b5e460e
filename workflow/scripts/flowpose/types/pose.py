"""The data classes for one person in a sequence of frames: the 3D pose and the 2D keypoints.

`Pose` holds both initial and refined poses, and `Keypoints` holds the output of a 2D detector. The
other classes are attributes of a `Pose`.
"""

import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose._utils.rounding import round_joints
from flowpose.arrays import FrameMask, Joints2D, Joints3D, Transform, Values, Vectors, Weights
from flowpose.doubts import Doubt
from flowpose.errors import format_count
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.crop_axes import project_again, turn_placed_joints
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMB_GROUPS, METRO_14, swap_permutations
from flowpose.geometry.vectors import is_finite, mask_points, subtract_mean, transform_points
from flowpose.geometry.weak_perspective import WeakCamera

_LEGS = list(LIMB_GROUPS).index("legs")
# For each term of an energy: its value at the first and at the last optimiser step.
TermValues = Mapping[str, tuple[float, float]]
Rotations = Float[np.ndarray, "T 3 3"]


@dataclass(frozen=True)
class CameraEstimate:
    """The camera's rotation in T frames and its focal length, estimated from the background.

    Attributes:
        rotation: The rotation of each frame's camera, shape (T, 3, 3). A point p in the camera
            coordinates of frame t is `rotation[t] @ p` in those of the first frame. None if no
            camera motion was detected.
        focal_length_px: The focal length in pixels of the original video. None if the user has
            given the focal length, or if the camera does not pan enough to reveal it.
        travels: The frames in which the camera translates or zooms, shape (T,). In these frames,
            the pose is relative to the camera and not to the ground. None if there are none.
    """

    rotation: Rotations | None = None
    focal_length_px: float | None = None
    travels: FrameMask | None = None

    def apply_focal_length(self, header: FramesHeader) -> FramesHeader:
        """Return a copy of a video's frame metadata that contains the estimated focal length.

        Args:
            header: The frame numbers, timestamps, crop and video properties of the processed
                frames.

        Returns:
            The updated copy, or `header` itself if no focal length was estimated.
        """
        if self.focal_length_px is None:
            return header
        video = replace(header.video, focal_length=f"{self.focal_length_px} px")
        return replace(header, video=video)


@dataclass(frozen=True)
class EstimateTraits:
    """The known shortcomings of an initial 3D pose estimate, which the refinement must correct.

    Attributes:
        in_crop_camera: Whether the joints are in the axes of a virtual camera that looks straight
            at the person, because the estimator saw only a crop. Such a pose exists only within a
            step, between `Pose.in_estimator_axes` and `Pose.in_camera_axes`.
        has_unstated_axes: Whether the camera's axes are only assumed, as the user has named none.
        needs_lifting: Whether the depth of the joints must be predicted from the 2D keypoints by a
            2D-to-3D lifting network. This is the case for MediaPipe's joints, and for joints that
            were detected only in 2D.
        bad_frames: The indices of the frames in which a pose from an external estimator is
            physically impossible. These frames are also listed in `Pose.missing`. Their wrong joint
            positions stay in the pose until `bridge_bad_frames` replaces them by interpolation.
        keeps_bad_frames: Whether the filter and the paper's method take these poses as they are.
        steady_frames: Those of `bad_frames` in which only the pose's position is wrong, because it
            was fitted to wrong 2D joints. `bridge_bad_frames` keeps their 3D joints.
        n_after_end: The number of frames after the last record of METRO's file. They repeat the
            last pose, and are neither trained on nor scored.
    """

    in_crop_camera: bool = False
    needs_lifting: bool = False
    bad_frames: tuple[int, ...] = ()
    keeps_bad_frames: bool = False
    steady_frames: tuple[int, ...] = ()
    n_after_end: int = 0
    has_unstated_axes: bool = False


class PlacedJoints(NamedTuple):
    """The three arrays of a `Pose` that depend on its axes."""

    joints_3d: Joints3D
    root_translation: Vectors
    joints_2d: Joints2D


@dataclass(frozen=True)
class PaperVariables:
    """The extra variables that the paper's pose refinement stores with a pose.

    For a 3D pose, that refinement optimises a camera together with the joints. If there is no 3D
    pose, it optimises the 2D keypoints instead.

    Attributes:
        weak_camera: The weak-perspective camera of each frame, as in the pose estimator METRO. It
            projects the 3D joints to pixels of the original video.
        keypoints: The 2D keypoints, shape (T, 15, 3): x and y in pixels of the cropped and scaled
            frames, and the confidence. The 15 keypoints are the 14 joints of a `Pose`, and the
            nose. All three values are 0 for an undetected keypoint.
    """

    weak_camera: WeakCamera | None = None
    keypoints: Float[np.ndarray, "T 15 3"] | None = None


@dataclass(frozen=True)
class Repairs:
    """The errors that the pose refinement has corrected in the 2D keypoints and initial 3D pose.

    All attributes are boolean masks over the T frames. Left/right swaps are recorded for three
    groups of joints: the hips, the legs and the arms.

    Attributes:
        keypoints_swapped: Where left and right were swapped in the 2D keypoints, shape (T, 3).
        pose_swapped: Where left and right were swapped in the 3D estimate, shape (T, 3).
        outliers: Which keypoints were ignored as outliers, shape (T, 14). Left and right refer to
            the corrected keypoints.
        carried: Which keypoints were detected away from their limb, and were replaced by positions
            tracked from neighbouring frames with optical flow, shape (T, 14). Left and right refer
            to the corrected keypoints.
        depth_mirrored: The frames in which the 3D estimate was flipped in depth (near and far
            exchanged), shape (T,). May be None if no frame was flipped.
    """

    keypoints_swapped: Bool[np.ndarray, "T 3"]
    pose_swapped: Bool[np.ndarray, "T 3"]
    outliers: Bool[np.ndarray, "T 14"]
    carried: Bool[np.ndarray, "T 14"]
    depth_mirrored: FrameMask | None = None

    @property
    def repaired(self) -> FrameMask:
        """Whether a mix-up of left and right was found and corrected in each frame, shape (T,)."""
        return (self.keypoints_swapped | self.pose_swapped).any(1)

    def summary(self) -> list[str]:
        """Describe the repairs in words, for the log.

        Returns:
            One line for each group of joints with left/right swaps, and for each joint with
            outliers or with keypoints moved by optical flow. Each line lists the indices of the
            frames.
        """
        lines = []
        swaps = {"keypoints": self.keypoints_swapped, "pose": self.pose_swapped}
        for source, swapped in swaps.items():
            for group, mask in zip(LIMB_GROUPS, swapped.T, strict=True):
                if frames := np.flatnonzero(mask).tolist():
                    lines.append(f"{source}: left and right {group} swapped in frames {frames}")
        repairs = {"ignored as an outlier": self.outliers, "moved by optical flow": self.carried}
        for repair, masks in repairs.items():
            for joint, mask in zip(METRO_14.joints, masks.T, strict=True):
                if frames := np.flatnonzero(mask).tolist():
                    lines.append(f"keypoints: {joint} is {repair} in frames {frames}")
        return lines


@dataclass(frozen=True)
class Pose:
    """The 3D pose of one person in T frames, either as initially estimated or after refinement.

    The 14 joints are those of the METRO skeleton, in this order: right ankle, knee and hip; left
    hip, knee and ankle; right wrist, elbow and shoulder; left shoulder, elbow and wrist; neck;
    head. Camera coordinates have x to the right, y down and z forward. Pixels are those of the
    cropped and scaled frames. For joint angles and exports, use `flowpose.Person(clip, pose)`.

    Attributes:
        joints_3d: The joints relative to the root in metres, shape (T, 14, 3), in the camera's
            axes. Joints that were never estimated are NaN.
        root_translation: The position of the root, a point near the hips, in camera coordinates in
            metres, shape (T, 3).
        joints_2d: The 3D joints projected into the frames, in pixels, shape (T, 14, 2).
        missing: The indices of the frames without a usable estimate. Their joints are interpolated,
            except in the frames listed in `traits.bad_frames`, which still hold the implausible
            estimate.
        fused_2d: The projected joints blended with the detected keypoints, in pixels, shape (T, 14,
            2), or None.
        feet: The right heel and toe and the left heel and toe, each relative to its ankle in
            metres, shape (T, 4, 3). None if the pose has no feet.
        confidence: The detector's confidence in each joint, from 0 to 1, shape (T, 14), or (T, 18)
            with the feet. It is NaN for joints that the detector does not provide.
        contact: Which heels and toes rest from each frame to the next, shape (T, 18). In a pose
            without feet, the ankles take their place, and the shape is (T, 14). All other joints
            are False. The value is None unless the guided method has refined the pose.
        camera_to_world: The rigid transform from camera to world coordinates, shape (4, 4). In the
            world, y points up, the ground is at y = 0, and the person mostly faces +x. The
            refinement finds this transform, so it is None in an initial estimate.
        camera_estimate: The camera's estimated focal length, and its rotation in each frame. The
            rotation is set only by the refinement, and only if the camera pans or tilts. If it is
            set, the 3D joints of all frames are in the camera axes of the first frame.
        residual: The distance in the image between each refined joint and its keypoint, converted
            to metres at the person's depth, shape (T, 14). It is measured before the feet are
            planted. It is NaN where there is no keypoint, and None in an initial estimate.
        repairs: The left/right swaps and bad keypoints that the refinement has corrected. None if
            the refinement has not looked for such errors.
        traits: The shortcomings of an initial estimate that the refinement has yet to correct.
        paper: Extra variables for the paper's method.
        loss: The energy that the refinement minimises, at the start and after each iteration. None
            in an initial estimate.
        terms: For each term of that energy, by name, its weighted value at the first and at the
            last iteration. The values add up to the first and the last `loss`.
        has_given_height: Whether the pose is scaled to a height that the user has given.
        has_doubtful_slope: Whether the ground seems to slope, so that the vertical may be wrong.
        origin: A hash of the video, the frames and the crop that the pose belongs to. It is empty
            for a pose that you have built or read yourself.
        doubts: The known reasons why the pose may be wrong (docs/reference/doubts.md), with those
            of the estimate and of the flow.

    Examples:
        >>> import numpy as np
        >>> import flowpose
        >>> # A pose usually comes from refine_pose. This one has 3 frames, 4 m from the camera.
        >>> root = np.tile([0.0, 0.0, 4.0], (3, 1))
        >>> pose = flowpose.Pose(np.zeros((3, 14, 3)), root, np.zeros((3, 14, 2)), missing=(1,))
        >>> pose.joints_camera[0, 0].tolist()
        [0.0, 0.0, 4.0]
        >>> pose.estimated.tolist()
        [True, False, True]
    """

    joints_3d: Joints3D
    root_translation: Vectors
    joints_2d: Joints2D
    missing: tuple[int, ...] = ()
    fused_2d: Joints2D | None = None
    feet: Float[np.ndarray, "T 4 3"] | None = None
    confidence: Float[np.ndarray, "T J"] | None = None
    contact: Bool[np.ndarray, "T _"] | None = None
    camera_to_world: Transform | None = None
    camera_estimate: CameraEstimate = field(default_factory=CameraEstimate)
    residual: Weights | None = None
    repairs: Repairs | None = None
    traits: EstimateTraits = field(default_factory=EstimateTraits)
    paper: PaperVariables = field(default_factory=PaperVariables)
    loss: Values | None = None
    terms: TermValues | None = None
    has_given_height: bool = False
    has_doubtful_slope: bool = False
    origin: str = ""
    doubts: tuple[Doubt, ...] = ()
    # The arrays in a crop's axes, and the checksums of those that they were turned into. The
    # checksums reveal that a user has replaced or edited an array since.
    _unturned: tuple[PlacedJoints, list[int]] | None = None

    def __repr__(self) -> str:
        lines = [
            f"Pose of {format_count(len(self.joints_3d), 'frame')} ({len(self.missing)} missing)"
        ]
        for name, unit in ("joints_3d", "m"), ("root_translation", "m"), ("joints_2d", "px"):
            lines.append(f"  {name}: shape {getattr(self, name).shape}, in {unit}")
        return "\n".join([*lines, "  For joint angles and exports: flowpose.Person(clip, pose)"])

    @property
    def joints_camera(self) -> Joints3D:
        """The absolute joint positions in camera coordinates, in metres, shape (T, 14, 3)."""
        placed = self.joints_3d + self.root_translation[:, None]
        return turn_placed_joints(placed) if self.traits.in_crop_camera else placed

    @property
    def crop_axes(self) -> PlacedJoints | None:
        """`joints_3d`, `root_translation` and `joints_2d` before they were turned, or None.

        MediaPipe and METRO estimate a pose in the axes of a crop, and the filter and the paper's
        method work in these axes. `pose.crop_axes.joints_3d` is what such a network should learn.
        """
        own = self.in_estimator_axes()
        return own._placed if own.traits.in_crop_camera else None

    @property
    def _placed(self) -> PlacedJoints:
        return PlacedJoints(self.joints_3d, self.root_translation, self.joints_2d)

    @property
    def joints_and_feet(self) -> Float[np.ndarray, "T _ 3"]:
        """The positions of the joints, heels and toes in camera coordinates, in metres.

        The shape is (T, 18, 3), with the right heel and toe and the left heel and toe last. For a
        pose without feet, it is (T, 14, 3).
        """
        joints = self.joints_camera
        if self.feet is None:
            return joints
        return np.concatenate([joints, joints[:, ANKLE_OF] + self.feet], axis=1)

    @property
    def joints_world(self) -> Joints3D | None:
        """The joint positions in world coordinates, in metres, shape (T, 14, 3).

        The value is None without `camera_to_world`.
        """
        if self.camera_to_world is None:
            return None
        return transform_points(self.joints_camera, self.camera_to_world)

    @property
    def estimated(self) -> FrameMask:
        """A mask of the frames that are not `missing`, shape (T,)."""
        return ~np.isin(np.arange(len(self.joints_3d)), self.missing)

    @property
    def px_per_m(self) -> Float[np.ndarray, "T"]:
        """The image scale at the person's distance in each frame, in pixels per metre, shape (T,).

        Pixels are those of the cropped and scaled frames. The value is the least-squares scale from
        the x and y of the 3D joints to the 2D joints.
        """
        centred_m = subtract_mean(self.in_moving_camera().joints_3d[..., :2], axis=1)
        centred_px = subtract_mean(self.joints_2d, axis=1)
        return np.nansum(centred_m * centred_px, axis=(1, 2)) / np.nansum(centred_m**2, axis=(1, 2))

    def round(self) -> "Pose":
        """Round the pose to a precision far finer than its errors, so that its files compress well.

        Returns:
            A copy with rounded float32 arrays. The rounding step is about 0.015 mm for the 3D
            joints and feet, 0.008 pixels for the 2D joints, and 0.001 for the confidences and the
            reprojection errors (`residual`). The root translation is not rounded.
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

    def in_camera_axes(self) -> "Pose":
        """Turn a pose that has the axes of a crop into the axes of the camera.

        Each step returns its pose in this form.

        Returns:
            A copy with the turned `joints_3d`, and with the `root_translation` and the `joints_2d`
            that suit them. A pose that has the camera's axes already is returned itself.
        """
        if not self.traits.in_crop_camera:
            return self
        placed, turned = self.joints_3d + self.root_translation[:, None], self.joints_camera
        root = self.root_translation + (turned - placed)[:, HIPS].mean(1)
        # The feet stay, because they are fitted to `joints_camera`.
        pose = replace(
            self,
            joints_3d=(turned - root[:, None]).astype(self.joints_3d.dtype),
            root_translation=root,
            joints_2d=project_again(self.joints_2d, placed, turned),
            traits=replace(self.traits, in_crop_camera=False),
        )
        return pose._keep_unturned(self._placed)

    def in_estimator_axes(self) -> "Pose":
        """Undo `in_camera_axes`, for a step that continues from the estimator's own numbers.

        A pose that was never turned, or whose 3D joints have changed since, keeps its axes.
        """
        if self._unturned is None:
            return self
        own, checksums = self._unturned
        *is_same_3d, is_same_2d = np.equal(checksums, self._compute_checksums())
        if not all(is_same_3d):
            return replace(self, paper=replace(self.paper, weak_camera=None), _unturned=None)
        return replace(
            self,
            joints_3d=own.joints_3d,
            root_translation=own.root_translation,
            joints_2d=own.joints_2d if is_same_2d else self.joints_2d,
            traits=replace(self.traits, in_crop_camera=True),
            _unturned=None,
        )

    def convert_joints_2d(self, convert: Callable[[Joints2D], Joints2D]) -> "Pose":
        """Copy the pose with `joints_2d` in other pixels, also in its `crop_axes`."""
        own = self.crop_axes if self._unturned else None
        pose = replace(self, joints_2d=convert(self.joints_2d))
        return pose._keep_unturned(own._replace(joints_2d=convert(own.joints_2d))) if own else pose

    def _keep_unturned(self, unturned: PlacedJoints) -> "Pose":
        """Copy the pose, and note that its arrays were turned from these."""
        return replace(self, _unturned=(unturned, self._compute_checksums()))

    def _compute_checksums(self) -> list[int]:
        return [zlib.crc32(np.ascontiguousarray(array).data) for array in self._placed]

    def in_first_camera(self, camera: CameraEstimate) -> "Pose":
        """Express the 3D joints of all frames in the camera axes of the first frame.

        This compensates for a camera that pans or tilts. Before the call, each frame's joints must
        be in that frame's own camera axes. The 2D joints do not change.

        Args:
            camera: The estimated rotation of the camera in each frame. If its `rotation` is None,
                the joints stay as they are.

        Returns:
            A copy with the rotated 3D joints, root and feet, and with `camera` as its
            `camera_estimate`.
        """
        pose = self if camera.rotation is None else self._rotate(camera.rotation)
        return replace(pose, camera_estimate=camera)

    def in_moving_camera(self) -> "Pose":
        """Express each frame's 3D joints in the camera axes of that same frame.

        If the camera pans or tilts, a refined pose stores the joints of all frames in the axes that
        the camera had in the first frame. This method undoes that, so that each frame's 3D joints
        project onto `joints_2d`. It is the inverse of `in_first_camera`.

        Returns:
            A rotated copy, in which `camera_estimate.rotation` and `camera_to_world` are None. If
            the camera is static, the pose itself.
        """
        camera = self.camera_estimate
        if camera.rotation is None:
            return self
        pose, resting = self._rotate(camera.rotation.mT), replace(camera, rotation=None)
        return replace(pose, camera_estimate=resting, camera_to_world=None)

    def _rotate(self, rotation: Rotations) -> "Pose":
        """Rotate the joints, root and feet about the camera's centre, by one matrix per frame."""
        return replace(
            self,
            joints_3d=self.joints_3d @ rotation.mT,
            root_translation=np.einsum("tij,tj->ti", rotation, self.root_translation),
            feet=None if self.feet is None else self.feet @ rotation.mT,
        )

    def with_detections(self, detections: Joints2D, confidence: Weights) -> "Pose":
        """Blend the projected 3D joints with detected 2D keypoints, by a weighted average.

        Args:
            detections: The keypoints in pixels of the cropped and scaled frames, shape (T, 14, 2).
                Where they are NaN, the projected joint is used.
            confidence: The weight of each keypoint, shape (T, 14). 0 gives the projected joint, and
                1 gives the keypoint.

        Returns:
            A copy of the pose that has the blended positions in its attribute `fused_2d`.
        """
        offset = np.nan_to_num(confidence[..., None] * (detections - self.joints_2d))
        return replace(self, fused_2d=self.joints_2d + offset)

    def with_joints(
        self, joints: Joints3D, root_translation: Vectors, camera: PinholeCamera
    ) -> "Pose":
        """Copy the pose with new 3D joints, and project them to get its new 2D joints.

        Args:
            joints: The new joints relative to the root in metres, shape (T, 14, 3), in the axes of
                this pose's `joints_3d`.
            root_translation: The new root in camera coordinates in metres, shape (T, 3).
            camera: The camera that projects to pixels of the cropped and scaled frames.

        Returns:
            The new pose. The attributes `loss` and `terms` are reset to None, because they describe
            the optimisation of the old joints. Joints that were NaN in the old pose stay NaN.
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
    """The 2D keypoints of one person in T frames, as a detector has found them.

    The 14 joints are those of the skeleton `METRO_14`.

    Attributes:
        joints_2d: Positions in pixels of the cropped and scaled frames, shape (T, 14, 2). Joints
            that the detector does not provide are NaN.
        confidence: The detector's confidence from 0 to 1, shape (T, 14). It is 0 where a joint was
            not detected.
        feet: x, y and the confidence of the right heel and toe and the left heel and toe, shape (T,
            4, 3). None if no feet were detected.
        raw_confidence: The detector's original confidence, shape (T, 14). It differs from
            `confidence` where flowpose has discarded keypoints, such as those at the image border.
            None if no keypoint was discarded.
    """

    joints_2d: Joints2D
    confidence: Weights
    feet: Float[np.ndarray, "T 4 3"] | None = None
    raw_confidence: Weights | None = None

    def detected_joints(self) -> Joints2D:
        """Return the keypoint positions in pixels, shape (T, 14, 2), with NaN where undetected.

        A joint is undetected if its confidence is 0.
        """
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """Return a weight of 1 for each detected keypoint and 0 for the others, shape (T, 14)."""
        return is_finite(self.detected_joints()).astype(np.float64)

    def pose_confidence(self) -> Float[np.ndarray, "T J"]:
        """Return the detector's confidences of the 14 joints and of the feet in one array.

        Returns:
            Confidences from 0 to 1, shape (T, 14), or (T, 18) with the heels and toes last. The
            value is NaN for a joint that has no position in any frame, such as one that the
            detector does not provide.
        """
        rows = np.dstack([self.joints_2d, self.confidence])
        if self.feet is not None:
            rows = np.concatenate([rows, self.feet], axis=1)
        return np.where(np.isfinite(rows[..., 0]).any(0), rows[..., 2].clip(0, 1), np.nan)

    def without_frames(self, frames: FrameMask) -> "Keypoints":
        """Mark all keypoints of some frames as undetected, by setting their confidence to 0.

        Args:
            frames: True for the frames to discard, shape (T,).

        Returns:
            A copy with the same positions. The original confidence is retained in `raw_confidence`.
        """
        feet = self.feet
        if feet is not None:
            feet = feet.copy()
            feet[frames, :, 2] = 0
        confidence = np.where(frames[:, None], 0, self.confidence)
        raw = self.confidence if self.raw_confidence is None else self.raw_confidence
        return Keypoints(self.joints_2d, confidence, feet, raw)

    def apply_repairs(self, repairs: Repairs | None) -> "Keypoints":
        """Undo the left/right swaps and discard the outliers that were found in these 2D keypoints.

        Swapped joints are swapped back, and outliers get the confidence 0. If an ankle keypoint was
        wrong (an outlier, or replaced by optical flow tracking), the heel and toe of that foot get
        the confidence 0, too.

        Args:
            repairs: The errors that the pose refinement has found. With None, the keypoints are
                returned unchanged.

        Returns:
            A corrected copy of the keypoints. Its attribute `raw_confidence` is reset to None.
        """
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
