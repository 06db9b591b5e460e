"""The pose at which the solver starts: lifted, rotated into the camera's axes, and scaled."""

import numpy as np

from flowpose.arrays import File, FrameMask, Joints3D, Times, Vectors
from flowpose.geometry.camera import (
    PinholeCamera,
    look_at_rotation,
    rotate_from_crop_camera,
    solve_translation,
)
from flowpose.geometry.skeletons import HEAD, LIMBS, NECK, SHOULDERS
from flowpose.geometry.vectors import fit_similarity, norm, normalize, root_relative, subtract_mean
from flowpose.guided.lifting.network import WEIGHTS_FILE, lift_pose
from flowpose.guided.refinement.energy import Observations
from flowpose.types.pose import Pose

# Thigh, shin and trunk (from the middle of the hips to the neck) as a fraction of the body height.
# This is the mean of men and women (de Leva, J. Biomech. 1996).
_LEG_AND_TRUNK_PER_HEIGHT = 0.768
# The weight of the lifting network's correction rises with the error of another tool's pose. The
# network has errors of its own, which would harm a better pose, and which limit the weight.
_ERRORS_MM, _CORRECTION_WEIGHTS = (30, 90, 110), (0, 0.36, 0.6)
# Avoids a division by 0 for bones without length.
_MIN_BONE_LENGTH_M = 1e-9


def initialise_pose(
    estimate: Pose,
    observations: Observations,
    camera: PinholeCamera,
    *,
    height: float | None,
    network: bool | File,
    error_mm: float,
) -> tuple[Joints3D, Vectors]:
    """Compute the pose at which the solver starts.

    The estimate is corrected by the lifting network, rotated into the camera's axes if its
    estimator has seen only a crop, and scaled to the person's height.

    Args:
        estimate: The repaired estimate, with its root in the middle of the hips.
        observations: The repaired keypoints, and the times of the frames.
        height: The height of the person, m. If None, the estimate keeps its size.
        network: Whether the lifting network corrects the depth, or a file with other weights.
        error_mm: The usual MPJPE of the estimator.

    Returns:
        The joints relative to the root, and the root translation, m.

    Raises:
        InputError: The file `network` does not have the network's weights.
    """
    keypoints, confidence, time = observations.keypoints, observations.confidence, observations.time
    joints, root, traits = estimate.joints_3d, estimate.root_translation, estimate.traits
    is_2d_only = estimate.paper.keypoints is not None
    weights_file = WEIGHTS_FILE if isinstance(network, bool) else network

    def fit_root(joints: Joints3D, fallback: Vectors) -> Vectors:
        translation = solve_translation(joints, keypoints, confidence, camera)
        return np.where(np.isfinite(translation), translation, fallback)

    # From keypoints alone, there is no 3D pose without the network.
    if traits.needs_lifting and (network or is_2d_only):
        rough_joints = None if is_2d_only else joints
        joints = lift_pose(keypoints, confidence, camera, time, rough_joints, weights_file)
    # The lifting network has the axes of a crop, too.
    if traits.in_crop_camera or is_2d_only:
        root = fit_root(joints, fallback=root)
        joints = rotate_from_crop_camera(joints, root).astype(joints.dtype)
    # In a long gap, the interpolated bones shrink. So only the other frames tell their lengths.
    if traits.needs_lifting:
        joints = equalise_bone_lengths(joints, estimate.estimated)
    elif network and (weight := np.interp(error_mm, _ERRORS_MM, _CORRECTION_WEIGHTS)):
        root = fit_root(joints, fallback=root)
        joints = joints + weight * _compute_correction(joints, root, camera, time, weights_file)
    if height is not None:
        joints = joints * compute_height_scale(joints[estimate.estimated], height)
    return joints, fit_root(joints, fallback=root)


def _compute_correction(
    joints: Joints3D, root: Vectors, camera: PinholeCamera, time: Times, weights_file: File
) -> Joints3D:
    """Compute how the lifting network moves the joints of another tool, m.

    It sees the pose's own projection. The keypoints may define the joints differently. Only
    the shape changes, because the tool knows the body's orientation and size better.
    """
    to_virtual = look_at_rotation(root + joints.mean(1))
    pixels, confidence = camera.project(joints + root[:, None]), np.ones(joints.shape[:2])
    lifted = lift_pose(pixels, confidence, camera, time, joints @ to_virtual.mT, weights_file)
    correction = _align_pose(lifted @ to_virtual, joints) - root_relative(joints)
    # The network would put the neck between the shoulders, where few tools have it.
    correction[:, [NECK, HEAD]] = correction[:, SHOULDERS].mean(1, keepdims=True)
    return np.asarray(correction)


def _align_pose(joints: Joints3D, target: Joints3D) -> Joints3D:
    """Fit a pose to the limbs of another: by a rotation for each frame, and by one scale."""
    limbs, target_limbs = (subtract_mean(pose[:, :NECK], 1) for pose in (joints, target))
    rotation = normalize(fit_similarity(limbs, target_limbs))
    scale = np.linalg.norm(target_limbs) / np.linalg.norm(limbs)
    return root_relative(scale * joints @ rotation)


def compute_height_scale(joints: Joints3D, height: float) -> float:
    """Compute the factor that gives joints (m, shape (T, 14, 3)) a person's height (m).

    The size of the pose is the median length of thigh, shin and trunk together. Unlike the distance
    from head to foot, it does not depend on the posture. The factor is NaN if a joint of the legs
    or of the trunk is.
    """
    legs = joints[:, LIMBS[0]]  # frame; hip, knee and ankle; right and left; xyz
    leg_length = norm(np.diff(legs, axis=1)).sum(1).mean(1)
    trunk_length = norm(root_relative(joints)[:, SHOULDERS].mean(1))
    return _LEG_AND_TRUNK_PER_HEIGHT * height / float(np.median(leg_length + trunk_length))


def equalise_bone_lengths(joints: Joints3D, estimated: FrameMask) -> Joints3D:
    """Give the limbs constant lengths, and the hips and the shoulders constant widths.

    Estimators make people smaller when they sit, which would look like a change of distance.

    Args:
        joints: The pose, m, shape (T, 14, 3).
        estimated: The frames that tell the lengths, shape (T,).

    Returns:
        The joints. Each bone has its old direction, and its median length over both sides in the
        frames that are `estimated`.
    """
    equalised = joints.copy()
    for limb in LIMBS:
        # Go outward from the middle of the hips or shoulders, on both sides at once.
        old_parents = new_parents = joints[:, limb[0]].mean(1, keepdims=True)
        for right_and_left in limb:
            bones = joints[:, right_and_left] - old_parents
            lengths = np.maximum(np.linalg.norm(bones, axis=-1, keepdims=True), _MIN_BONE_LENGTH_M)
            old_parents = joints[:, right_and_left]
            new_parents = new_parents + bones * np.median(lengths[estimated]) / lengths
            equalised[:, right_and_left] = new_parents
    return equalised
