"""The refined pose of one view with its observations, in a form that other views can use."""

from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Joints2D, Joints3D, Times, Values, Vectors, Weights
from flowpose.geometry.calibration import Calibration
from flowpose.geometry.camera import PinholeCamera, look_at_rotation, solve_translation
from flowpose.geometry.interpolation import fill_gaps, low_pass, resample_linear
from flowpose.geometry.skeletons import (
    HIPS,
    LIMB_GROUPS,
    LIMBS,
    METRO_14,
    WITH_FEET,
    swap_permutations,
)
from flowpose.geometry.vectors import is_finite, norm, normalize, root_relative
from flowpose.pose.refinement.energy import Observations
from flowpose.pose.refinement.flow_weights import compute_flow_weights
from flowpose.pose.refinement.initialisation import compute_height_scale
from flowpose.pose.refinement.preparation import add_foot_contact, collect_observations
from flowpose.types.camera import CameraEstimate
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.pose import RefinedPose

# The weight of a joint that is not detected: the pose still has a guess for it.
_MIN_WEIGHT = 0.15
# Takes the jitter out of keypoints, and keeps motion of up to 5 Hz.
_SMOOTHING_SIGMA_S = 0.03
# The first and the last frame also stand for this time before and after them.
_END_TOLERANCE_S = 0.01

_N_JOINTS = len(METRO_14)
_HIPS, _LEGS = map(list(LIMB_GROUPS).index, ("hips", "legs"))


@dataclass(frozen=True)
class ViewPose:
    """One person as one camera sees them.

    Attributes:
        joints: WITH_FEET relative to the middle of the hips, in the axes of the camera, m, shape
            (T, 18, 3). Joints that the detector does not have are NaN.
        root: The middle of the hips, m, shape (T, 3).
        confidence: The detector's confidence in these joints from 0 to 1, shape (T, 18).
        estimated: The frames in which the person is seen.
        observations: The repaired keypoints and their flow, in normalized image coordinates.
        calibration: The camera behind these coordinates.
        bone_noise: The result of `measure_bone_noise` for the first estimate, m.
        is_calibrated: Whether that camera comes from a calibration file.
        is_focal_length_known: Whether its focal length was given, in any way.
        person: The person's number in people.png; 0 with the estimates of another tool.
    """

    joints: Float[np.ndarray, "T 18 3"]
    root: Vectors
    confidence: Float[np.ndarray, "T 18"]
    estimated: FrameMask
    observations: Observations
    calibration: Calibration
    bone_noise: float
    is_calibrated: bool = False
    is_focal_length_known: bool = False
    person: int = 0

    @classmethod
    def from_refined(
        cls, first: FirstEstimate, refined: RefinedPose, given: Calibration | None = None
    ) -> "ViewPose":
        """Convert the results of a view's own stages.

        Args:
            given: The calibrated camera. None keeps the one with which the pose was refined.

        Returns:
            The pose as this camera sees it, also if it was refined with another focal length.
        """
        video = first.header.video
        is_focal_length_known = bool(given or video.focal_length or video.intrinsics)
        own = (refined.pose.camera_estimate or CameraEstimate()).apply_focal_length(first.header)
        calibration = given or Calibration.from_video(own.video)
        observations = _normalise_observations(first, refined, calibration)
        pose = refined.pose.in_moving_camera()
        n_missing = len(WITH_FEET) - pose.joints_and_feet.shape[1]
        joints = root_relative(pose.joints_and_feet.astype(float))
        joints = np.pad(joints, ((0, 0), (0, n_missing), (0, 0)), constant_values=np.nan)
        confidence = first.keypoints.apply_repairs(refined.repairs).pose_confidence()
        confidence = np.pad(confidence, ((0, 0), (0, len(WITH_FEET) - confidence.shape[1])))
        root = pose.joints_camera[:, HIPS].mean(1).astype(float)
        depths = (root_relative(first.pose.joints_3d) + root[:, None])[..., 2]
        view = cls(
            joints,
            root,
            np.nan_to_num(confidence),
            pose.estimated,
            observations,
            calibration,
            measure_bone_noise(observations.keypoints[pose.estimated], depths[pose.estimated]),
            is_calibrated=given is not None,
            is_focal_length_known=is_focal_length_known,
        )

        rays = calibration.unproject(first.header.crop.to_video(pose.joints_2d))
        root = solve_translation(joints[:, :_N_JOINTS], rays, np.ones(rays.shape[:2]), view.camera)
        view = view._move_root(fill_gaps(root[:, None], view.time)[:, 0])
        contact = add_foot_contact(observations, view.body, view.root, view.camera, None)
        return replace(view, observations=contact)

    @property
    def time(self) -> Times:
        """The time of each frame, s."""
        return self.observations.time

    @property
    def body(self) -> Float[np.ndarray, "T 14 3"]:
        """The `joints` without the feet."""
        return self.joints[:, :_N_JOINTS]

    @property
    def frame_interval(self) -> float:
        """The median time between two frames, s."""
        return float(np.median(np.diff(self.time)))

    @cached_property
    def height(self) -> float:
        """The height of a person with these bones, m; NaN if the legs or the trunk are unknown."""
        return 1 / compute_height_scale(self.body[self.estimated], 1.0)

    @cached_property
    def weights(self) -> Weights:
        """The relative inverse variance of each joint, 0 to 1. It is 0 without the person."""
        confidence = self.confidence[:, :_N_JOINTS]
        return self.estimated[:, None] * np.maximum(confidence**2, _MIN_WEIGHT)

    @cached_property
    def keypoints_3d(self) -> Joints3D:
        """The smoothed keypoints, at the depths of their joints. Joints replace missing ones."""
        joints = self.body + self.root[:, None]
        rays = np.pad(self.observations.keypoints, ((0, 0), (0, 0), (0, 1)), constant_values=1)
        points = np.where(is_finite(rays)[..., None], rays * joints[..., 2:], joints)
        return low_pass(points, _SMOOTHING_SIGMA_S, self.time)

    @property
    def camera(self) -> PinholeCamera:
        """The camera whose px are normalized image coordinates."""
        return PinholeCamera(np.ones((len(self.root), 2)), np.zeros((len(self.root), 2)))

    def sees_person(self, time: Values) -> Bool[np.ndarray, "n"]:
        """Tell whether the person is seen at some times on the clock of this view, s."""
        return np.interp(self._snap_to_ends(time), self.time, self.estimated, left=0, right=0) > 0.5

    def scale(self, factor: float) -> "ViewPose":
        """Make the person larger and move them away, so that the image stays the same."""
        return replace(self, joints=factor * self.joints, root=factor * self.root)

    def scale_to(self, other: "ViewPose") -> "ViewPose":
        """Give the person the height of another pose, if both have one."""
        return self.scale(float(np.nan_to_num(other.height / self.height, nan=1)))

    def zoom(self, factor: float) -> "ViewPose":
        """Explain the same image with the focal length multiplied by a factor.

        The pose moves to its new distance, and the observations get the new normalized coordinates.
        """
        old = self.observations
        new = replace(old, keypoints=old.keypoints / factor, joint_flow=old.joint_flow / factor)
        camera = replace(self.calibration, matrix=self.calibration.matrix * [factor, factor, 1])
        moved = self._move_root(self.root * [1, 1, factor])
        return replace(moved, observations=new, calibration=camera)

    def resample(self, time: Values) -> "ViewPose":
        """Interpolate the pose and the observations at increasing times of this view, s.

        Outside of its own times, nothing is estimated or observed.
        """
        old, snapped = self.observations, self._snap_to_ends(time)
        confidence = resample_linear(self.confidence, old.time, snapped, fill_value=0)
        keypoints = resample_linear(old.keypoints, old.time, snapped, fill_value=np.nan)
        weights = resample_linear(old.confidence, old.time, snapped, fill_value=0)

        def resample_pairs(values: np.ndarray) -> np.ndarray:
            """Average values that hold from frame to frame over the new intervals."""
            integral = np.cumsum(np.insert((values.T * np.diff(old.time)).T, 0, 0, axis=0), axis=0)
            return (np.diff(resample_linear(integral, old.time, time), axis=0).T / np.diff(time)).T

        velocity = old.joint_flow / np.diff(old.time)[:, None, None]
        # If the flow is unknown in a part of an interval, its sum is too short.
        is_known = np.isclose(resample_pairs((old.flow_weights > 0).astype(float)), 1)
        observations = Observations(
            time=time,
            keypoints=keypoints,
            confidence=np.where(np.isnan(keypoints[..., 0]), 0, weights),
            joint_flow=resample_pairs(velocity) * np.diff(time)[:, None, None],
            flow_weights=np.where(is_known, resample_pairs(old.flow_weights), 0),
            foot_contact=resample_pairs(old.foot_contact),
        )
        return replace(
            self,
            joints=resample_linear(self.joints, old.time, time),
            root=resample_linear(self.root, old.time, time),
            confidence=confidence,
            estimated=self.sees_person(time),
            observations=observations,
        )

    def swap_sides(self, swapped: Bool[np.ndarray, "T 3"]) -> "ViewPose":
        """Exchange left and right in the pose and the observations.

        An estimator that swaps the hips or the shoulders takes the back for the front. So these
        joints are also mirrored in depth, and so are legs that are swapped with their hips.

        Args:
            swapped: In which LIMB_GROUPS of each frame, shape (T, 3).
        """
        old, frames = self.observations, np.arange(len(swapped))[:, None]
        order = swap_permutations(swapped)
        feet = np.arange(_N_JOINTS, len(WITH_FEET))
        all_order = np.hstack([order, np.where(swapped[:, [_LEGS]], np.roll(feet, 2), feet)])
        observations = Observations(
            time=old.time,
            keypoints=old.keypoints[frames, order],
            confidence=old.confidence[frames, order],
            joint_flow=old.joint_flow[frames[:-1], order[:-1]],
            flow_weights=old.flow_weights[frames[:-1], order[:-1]],
            foot_contact=np.where(
                swapped[:-1, [_LEGS]], old.foot_contact[:, ::-1], old.foot_contact
            ),
        )
        joints, confidence = self.joints[frames, all_order], self.confidence[frames, all_order]
        is_mirrored = all_order != np.arange(len(WITH_FEET))
        is_mirrored[:, [*LIMB_GROUPS["legs"], *feet]] &= swapped[:, [_HIPS]]
        ray = normalize(self.root)[:, None]
        joints = joints - 2 * (is_mirrored * np.vecdot(joints, ray))[..., None] * ray
        return replace(self, joints=joints, confidence=confidence, observations=observations)

    def mirror(self) -> "ViewPose":
        """Return the pose that an estimator would find in the mirror image of the video."""
        old, flip = self.observations, np.array([-1, 1, 1])
        new = replace(old, keypoints=old.keypoints * flip[:2], joint_flow=old.joint_flow * flip[:2])
        flipped = replace(self, joints=self.joints * flip, root=self.root * flip, observations=new)
        swapped = flipped.swap_sides(np.ones((len(self.time), len(LIMB_GROUPS)), bool))
        # Unlike in a swap, the depths stay.
        return replace(swapped, joints=flipped.joints[:, WITH_FEET.mirror_permutation()])

    def _snap_to_ends(self, time: Values) -> Values:
        """Move the times that just miss the first or the last frame onto it."""
        inside = time.clip(self.time[0], self.time[-1])
        return np.where(np.abs(time - inside) <= _END_TOLERANCE_S, inside, time)

    def _move_root(self, root: Vectors) -> "ViewPose":
        """Put the person elsewhere, and turn them so that the camera sees the same side."""
        turn = look_at_rotation(self.root).mT @ look_at_rotation(root)
        return replace(self, joints=self.joints @ turn, root=root)


def measure_bone_noise(keypoints: Joints2D, depths: Float[np.ndarray, "T 14"]) -> float:
    """Measure how much the lengths of the limbs vary, which shows how exact an estimator is.

    Args:
        keypoints: In normalized image coordinates, shape (T, 14, 2); NaN where not detected.
        depths: Their estimated depths, m, shape (T, 14).

    Returns:
        The mean distance of a bone's length from its median, m. It is NaN without any bone.
    """
    points = np.pad(keypoints, ((0, 0), (0, 0), (0, 1)), constant_values=1) * depths[..., None]
    lengths = np.ma.masked_invalid(norm(np.diff(points[:, LIMBS], axis=2)))
    return float(np.ma.filled(np.abs(lengths - np.ma.median(lengths, axis=0)).mean(), np.nan))


def _normalise_observations(
    first: FirstEstimate, refined: RefinedPose, calibration: Calibration
) -> Observations:
    """Collect the repaired keypoints and their flow, in normalized image coordinates."""
    assert first.joint_flow is not None, "the estimates are those of mode: paper"
    header, flow = first.header, first.joint_flow
    flow_weights = compute_flow_weights(flow, first.pose.px_per_m)
    in_px = collect_observations(first.keypoints, flow, flow_weights, refined.repairs, header.time)
    # The flow ends in the next frame, whose crop may be another one.
    ends = np.concatenate([in_px.keypoints[:1], in_px.keypoints[:-1] + in_px.joint_flow])
    keypoints, ends = (
        calibration.unproject(header.crop.to_video(points)) for points in (in_px.keypoints, ends)
    )
    joint_flow = np.where(in_px.flow_weights[..., None] > 0, ends[1:] - keypoints[:-1], 0)
    return replace(in_px, keypoints=keypoints, joint_flow=np.nan_to_num(joint_flow))
