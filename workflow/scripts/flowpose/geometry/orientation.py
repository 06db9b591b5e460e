"""Find the rotation between a 3D pose's axes and the camera's, by fitting the pose to 2D joints.

This is needed for poses that are given in world axes, such as those from motion capture.
"""

import numpy as np
from jaxtyping import Float
from scipy.optimize import least_squares
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Values
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.vectors import is_finite

# This many evenly spaced frames are enough to fit the rotation.
_ROTATION_FIT_FRAMES = 60
# The typical error of a keypoint, as a fraction of the standard deviation of all keypoints.
_KEYPOINT_SIGMA_FRACTION = 0.05


def solve_rotation(joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera) -> Rotation:
    """Find the rotation that maps a 3D pose sequence from unknown axes to the camera's axes.

    The rotation minimises a robust reprojection error against the 2D joints, in up to 60 evenly
    spaced frames. All frames share the rotation, so the camera's orientation must be constant. Each
    frame gets its own translation.

    Args:
        joints_3d: The pose in metres, in any fixed right-handed axes, shape (T, 14, 3).
        joints_2d: The 2D positions in pixels of the frames, shape (T, 14, 2); NaN where unknown.
        camera: The camera of the T frames.

    Returns:
        The rotation from the axes of the pose to those of the camera.
    """
    frames = np.unique(np.linspace(0, len(joints_3d) - 1, _ROTATION_FIT_FRAMES).astype(int))
    joints = joints_3d[frames]
    targets = joints_2d[frames]
    camera = camera.select_frames(frames)
    valid = is_finite(targets) & is_finite(joints)
    target_rays = camera.unproject(targets)

    def compute_residuals(rotvec: Float[np.ndarray, "3"], initial: Rotation) -> Values:
        """Compute the reprojection errors for the rotation `initial` followed by `rotvec`.

        The errors are in normalised image coordinates, and flattened into one vector.
        """
        rotated = joints @ (Rotation.from_rotvec(rotvec) * initial).as_matrix().T
        translation = solve_translation(rotated, targets, valid, camera)
        # A pose that fits only behind the camera gets no translation, and so large errors.
        rays = camera.unproject(camera.project(rotated + np.nan_to_num(translation)[:, None]))
        return np.where(valid[..., None], rays - target_rays, 0).ravel()

    def compute_median_error(rotation: Rotation) -> float:
        """Score a rotation of the pose by its reprojection error; lower is better.

        The absolute errors are summed over the joints of each frame, and the median of these sums
        is returned.
        """
        errors = np.abs(compute_residuals(np.zeros(3), rotation)).reshape(len(frames), -1).sum(1)
        return float(np.median(errors[valid.any(1)])) if valid.any() else 0.0

    # Start from the best of the 24 rotations that permute or invert axes: the octahedral group.
    initial = min(Rotation.create_group("O"), key=compute_median_error)
    # The robust loss ignores wrong frames, but not those that fit only behind the camera.
    translation = solve_translation(joints @ initial.as_matrix().T, targets, valid, camera)
    valid &= is_finite(translation)[:, None]
    sigma = _KEYPOINT_SIGMA_FRACTION * np.nanstd(target_rays)
    fit = least_squares(
        compute_residuals, np.zeros(3), loss="soft_l1", f_scale=sigma, args=[initial]
    )
    return Rotation.from_rotvec(fit.x) * initial
