"""Turn a pose from the axes of a crop into those of the camera, once it has been placed.

The paper's method and the filter work in the estimator's own axes, as the paper's authors do. Their
pose is placed in front of the camera and projected as if those were the camera's axes. So turning
the joints is not enough: the position and the projection have to follow.
"""

import numpy as np

from flowpose._utils.batches import in_batches
from flowpose.arrays import Joints2D, Joints3D
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera, solve_translation
from flowpose.geometry.skeletons import HIPS
from flowpose.geometry.vectors import is_finite, norm

# After this many rounds, the position of an upright person changes by less than a millimetre.
_N_ROUNDS = 4
# A body that lies along its line of sight hardly shows its distance, and the rounds may diverge.
_MAX_DEPTH_RATIO = 2
# Several times the step to which 2D joints are rounded.
_PROJECTION_TOLERANCE_PX = 0.05


@in_batches
def turn_placed_joints(placed: Joints3D) -> Joints3D:
    """Turn placed joints from a crop's axes into the camera's, and correct their position.

    Beside the image's centre, a pose with a crop's axes fits its keypoints at a wrong distance. The
    right position is the one whose image would have led to that fit, so no keypoints are needed.

    Args:
        placed: The joints in the axes of the crop, plus the translation that `solve_translation`
            has found for them, m, shape (T, 14, 3).

    Returns:
        The joints in camera coordinates, m, shape (T, 14, 3).
    """
    fitted = placed[:, HIPS].mean(1, dtype=float)
    joints, hips = placed - fitted[:, None], fitted
    camera = _make_normalised_camera(len(placed))
    for _ in range(_N_ROUNDS):
        image = camera.project(rotate_from_crop_camera(joints, hips) + hips[:, None])
        found = solve_translation(joints, image, is_finite(joints), camera)
        found = np.where(np.isfinite(found), found, fitted)
        ray = hips / hips[:, 2:] + fitted / fitted[:, 2:] - found / found[:, 2:]
        ratio = np.clip(hips[:, 2:] / found[:, 2:], 1 / _MAX_DEPTH_RATIO, _MAX_DEPTH_RATIO)
        hips = ray * ratio * fitted[:, 2:]
    return np.asarray(rotate_from_crop_camera(joints, hips) + hips[:, None], placed.dtype)


@in_batches
def project_again(pixels: Joints2D, old: Joints3D, new: Joints3D) -> Joints2D:
    """Replace the projection of some joints by that of others, with the camera that it reveals.

    Args:
        pixels: A pose's 2D joints, shape (T, 14, 2).
        old: The 3D joints of that pose in camera coordinates, shape (T, 14, 3).
        new: The 3D joints that replace them.

    Returns:
        The projection of `new`, shape (T, 14, 2). A frame whose `pixels` are not a pinhole
        projection of `old` keeps them. The weak perspective of METRO and of the paper's method is
        such a case, and already suits the axes of a crop.
    """
    camera = _make_normalised_camera(len(pixels))
    old_rays, new_rays = camera.project(old), camera.project(new)
    mean_ray, mean_px = old_rays.mean(1, keepdims=True), pixels.mean(1, keepdims=True, dtype=float)
    rays, offsets = old_rays - mean_ray, pixels - mean_px
    with np.errstate(invalid="ignore"):
        focal = (rays * offsets).sum(1, keepdims=True) / (rays**2).sum(1, keepdims=True)
    is_projection = norm(focal * rays - offsets).max(1) < _PROJECTION_TOLERANCE_PX
    projected = mean_px + focal * (new_rays - mean_ray)
    return np.where(is_projection[:, None, None], projected, pixels).astype(pixels.dtype)


def _make_normalised_camera(n_frames: int) -> PinholeCamera:
    """Make the camera that projects a point to (x / z, y / z)."""
    return PinholeCamera(np.ones((n_frames, 2)), np.zeros((n_frames, 2)))
