"""Placing estimated joints in front of the camera: their axes and their root translation."""

import logging

import numpy as np
from jaxtyping import Float

from flowpose.arrays import (
    Joints2D,
    Joints3D,
    Values,
    Vectors,
    Weights,
)
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite
from flowpose.geometry.weak_perspective import Crop, WeakCamera

# With at least this many keypoints in a frame, it is an error if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# Poses in camera coordinates may be rotated by up to 20 degrees against their keypoints. A larger
# rotation than this means that they have other axes.
_MAX_CAMERA_ROTATION_DEG = 30
# This many evenly spaced frames are enough to fit that rotation.
_ROTATION_FIT_FRAMES = 60
# The typical error of a keypoint, as a fraction of the standard deviation of all keypoints.
_KEYPOINT_SIGMA_FRACTION = 0.05

_log = logging.getLogger(__name__)


def rotate_to_camera_axes(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, where: str
) -> Joints3D:
    """Rotate joints (m) with other axes, such as z up, so that they project to `joints_2d` (px)."""
    # This import takes longer than all the rest for MediaPipe's poses, which do not need it.
    from scipy.optimize import least_squares
    from scipy.spatial.transform import Rotation

    frames = np.unique(np.linspace(0, len(joints_3d) - 1, _ROTATION_FIT_FRAMES).astype(int))
    joints = joints_3d[frames]
    targets = joints_2d[frames]
    camera = camera.select_frames(frames)
    valid = is_finite(targets) & is_finite(joints)
    target_rays = camera.unproject(targets)

    def compute_residuals(rotvec: Float[np.ndarray, "3"], initial: Rotation) -> Values:
        """Compute the reprojection errors, in normalised image coordinates."""
        rotated = joints @ (Rotation.from_rotvec(rotvec) * initial).as_matrix().T
        translation = solve_translation(rotated, targets, valid, camera)
        # A pose that fits only behind the camera gets no translation, and so large errors.
        rays = camera.unproject(camera.project(rotated + np.nan_to_num(translation)[:, None]))
        return np.where(valid[..., None], rays - target_rays, 0).ravel()

    # Start from the best of the 24 rotations that permute or invert axes: the octahedral group.
    initial = min(
        Rotation.create_group("O"),
        key=lambda rotation: np.abs(compute_residuals(np.zeros(3), rotation)).sum(),
    )
    # The robust loss ignores single wrong frames.
    sigma = _KEYPOINT_SIGMA_FRACTION * np.nanstd(target_rays)
    fit = least_squares(
        compute_residuals, np.zeros(3), loss="soft_l1", f_scale=sigma, args=[initial]
    )
    rotation = Rotation.from_rotvec(fit.x) * initial
    angle = np.degrees(rotation.magnitude())
    if angle < _MAX_CAMERA_ROTATION_DEG:
        return joints_3d
    _log.warning("%s: the axes differ from the camera's, rotated by %.0f degrees", where, angle)
    return joints_3d @ rotation.as_matrix().T


def fit_root_translation(
    joints_3d: Joints3D,
    joints_2d: Joints2D,
    weights: Weights,
    camera: PinholeCamera,
    header: FramesHeader,
    *,
    where: str,
    strict: bool,
) -> Vectors:
    """Solve for the root translation. It is interpolated where it fails, unless `strict`."""
    translation = solve_translation(joints_3d, joints_2d, weights, camera)
    solved = np.isfinite(translation).all(1)
    failed = header.index[~solved & ((weights > 0).sum(1) >= _MIN_KEYPOINTS_FOR_TRANSLATION)]
    problem = "no position in front of the camera projects the pose onto its keypoints"
    if len(failed):
        problem += f" in frame {failed[0]}"
    check(
        solved.any() and not (strict and len(failed)),
        where,
        problem,
        "are they of the same person?",
    )
    if not solved.all():
        _log.warning("%s: too few joints, position interpolated: %s", where, header.index[~solved])
    return resample_linear(translation[solved], header.time[solved], header.time)


def convert_weak_camera(camera: WeakCamera, transform: CropTransform | TrackingCrop) -> WeakCamera:
    """Convert a weak-perspective camera from px of the video to px of the frames."""
    crop = camera.crop
    transforms = [transform.at(t) for t in range(len(crop.scale))]
    # The scale in x is used for y, too. The error is below half a pixel.
    scale = np.array([transform.scale[0] for transform in transforms])
    # Where the video's pixel (0, 0) is in each frame.
    offset = (0.5 - np.array([transform.box[:2] for transform in transforms])) * scale[
        :, None
    ] - 0.5
    crop_scale = crop.scale / scale
    crop = Crop(crop_scale, crop.start + offset * crop_scale[:, None], crop.size)
    return WeakCamera(camera.parameters, crop)
