"""The result of several views: the pose in the frames of the first, and how each view fits it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Bool

from flowpose.geometry.skeletons import swap_permutations
from flowpose.geometry.vectors import norm, normalize, transform_points
from flowpose.pose.ground import add_world_frame
from flowpose.pose.refinement.preparation import add_evidence
from flowpose.types.camera import CameraEstimate
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.pose import Pose, RefinedPose, Repairs
from flowpose.types.views import FittedView
from flowpose.views.refinement import Fusion
from flowpose.views.view_pose import ViewPose

# The reprojection error leaves out guessed keypoints: those below this part of the top confidence.
_MIN_CONFIDENCE = 0.5


@dataclass(frozen=True)
class FusedPose:
    """One pose from several views.

    Attributes:
        refined: The pose in the frames and the axes of the first view, with that view's repairs.
        views: The cameras, beginning with that of the first view.
    """

    refined: RefinedPose
    views: tuple[FittedView, ...]


def make_refined_pose(
    fusion: Fusion,
    first: FirstEstimate,
    own: RefinedPose,
    swapped: Bool[np.ndarray, "T 3"],
    height: float | None,
    warnings: Sequence[str],
) -> RefinedPose:
    """Put the fused joints in place of the first view's own.

    Args:
        own: That view's own refined pose.
        swapped: In which LIMB_GROUPS the other views have swapped its sides, shape (T, 3).
        height: The height of the person, m, if it was given or measured.
        warnings: Why the views may not fit, in sentences for the summary.

    Returns:
        The pose with its world frame. A joint has the confidence and the residual of its best view.
    """
    views, pose = fusion.views, own.pose
    camera = views[0].calibration
    in_views = [_move_to_view(fusion, view) for view in views]
    confidence = pose.confidence
    if confidence is not None:
        best = np.max([view.confidence * view.estimated[:, None] for view in views], axis=0)
        confidence = np.where(np.isnan(confidence), np.nan, best[:, : confidence.shape[1]])
    # The model of the steps knows the flow of one camera. The others only fill its gaps.
    flows = np.array([each.ankle_flow for each in in_views])
    ankle_flow = np.take_along_axis(flows, np.isfinite(flows).argmax(0)[None], axis=0)[0]
    pose = replace(
        pose,
        joints_3d=fusion.joints,
        root_translation=fusion.root,
        joints_2d=first.header.crop.to_frame(camera.project(in_views[0].joints_camera)),
        missing=tuple(np.flatnonzero(~np.any([view.estimated for view in views], 0)).tolist()),
        feet=None if pose.feet is None else fusion.feet,
        confidence=confidence,
        camera_estimate=CameraEstimate(focal_length_px=float(camera.matrix.diagonal()[:2].max())),
        height=height,
        residual=np.fmin.reduce(np.array([each.residual for each in in_views])),
        ankle_flow=ankle_flow,
        warnings=tuple(warnings),
    )
    repairs = _add_swaps(own.repairs, swapped)
    keypoints = first.keypoints.apply_repairs(repairs)
    pose = pose.with_detections(keypoints.detected_joints(), views[0].observations.confidence)
    return RefinedPose(add_world_frame(pose).round(), repairs, fusion.energy)


def measure_fit(
    fusion: Fusion,
    index: int,
    name: str,
    offset: float,
    offset_source: str,
    swapped: Bool[np.ndarray, "n 3"],
) -> FittedView:
    """Measure how well the fused pose fits a view.

    Args:
        index: The number of the view, from 0.
        offset: The time in the first video at which it begins, s.
        swapped: In which LIMB_GROUPS the other views have swapped its sides, in its own frames.
    """
    view = fusion.views[index]
    pose, seen = _move_to_view(fusion, view), view.estimated
    errors = pose.joints_2d - view.observations.keypoints
    confidence = np.where(np.isfinite(norm(errors)), view.observations.confidence, 0)
    is_detected = confidence >= _MIN_CONFIDENCE * confidence.max()
    is_detected &= confidence > 0
    errors_px = norm(errors * view.calibration.matrix.diagonal()[:2])
    errors_m = norm(errors) * pose.root_translation[:, 2:]
    root = fusion.root[seen]
    cosines = np.vecdot(normalize(root), normalize(root - view.calibration.position))
    return FittedView(
        name=name,
        calibration=view.calibration,
        offset=offset,
        offset_source=offset_source,
        start=float(view.time[seen][0]),
        end=float(view.time[seen][-1]),
        angle=float(np.degrees(np.arccos(np.median(cosines).clip(-1, 1)))) if index else 0.0,
        reprojection_error_px=float(errors_px[is_detected].mean()),
        reprojection_error_m=float(errors_m[is_detected].mean()),
        swapped_fraction=float(swapped.any(1).mean()),
        person=view.person,
    )


def _move_to_view(fusion: Fusion, view: ViewPose) -> Pose:
    """Return the fused pose in a camera's axes and normalized coordinates, with its evidence."""
    extrinsics = view.calibration.extrinsics
    joints, root = fusion.joints @ extrinsics[:3, :3].T, transform_points(fusion.root, extrinsics)
    pose = Pose(joints, root, view.camera.project(joints + root[:, None]))
    return add_evidence(pose, view.observations, view.camera, None)


def _add_swaps(repairs: Repairs | None, swapped: Bool[np.ndarray, "T 3"]) -> Repairs:
    """Add further swaps to the repairs of a view."""
    if repairs is None:
        return Repairs(swapped, swapped, np.zeros(swap_permutations(swapped).shape, bool))
    outliers = np.take_along_axis(repairs.outliers, swap_permutations(swapped), axis=1)
    return Repairs(repairs.keypoints_swapped ^ swapped, repairs.pose_swapped ^ swapped, outliers)
