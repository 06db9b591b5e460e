"""Compute the 3D pose from which the least-squares pose refinement starts.

The refinement also uses this pose as its prior, and penalises deviations from it. `initialise_pose`
takes a pose estimator's output, corrects the joints' depths with a 2D-to-3D lifting network,
rotates the pose into the camera's axes, and scales it to the person's height.
"""

import numpy as np

from flowpose.arrays import File, FrameMask, Joints3D, Times, Vectors
from flowpose.estimates.lifting.lifter import WEIGHTS_FILE, lift_pose
from flowpose.geometry.camera import (
    PinholeCamera,
    look_at_rotation,
    rotate_from_crop_camera,
    solve_translation,
)
from flowpose.geometry.skeletons import HEAD, LIMBS, NECK, SHOULDERS
from flowpose.geometry.vectors import fit_similarity, norm, normalize, root_relative, subtract_mean
from flowpose.guided.refinement.energy import Observations
from flowpose.types.pose import Pose

# Thigh, shin and trunk (from the middle of the hips to the neck) as a fraction of the body height.
# This is the mean of men and women (de Leva, J. Biomech. 1996).
_LEG_AND_TRUNK_PER_HEIGHT = 0.768
# The fraction of the lifting network's correction that is applied to another tool's pose, as a
# piecewise linear function of that tool's error. The network has errors of its own, so an accurate
# pose gets no correction, and no pose gets all of it.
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
    """Compute the 3D pose sequence from which the pose refinement starts.

    The steps are:

    1. Correct the joints' depths with a lifting network, which predicts 3D joints from 2D
       keypoints. A pose from MediaPipe is replaced by the network's prediction, and its bone
       lengths are made constant. The same is done if there are only 2D keypoints. A pose from any
       other estimator is moved only part of the way to the prediction: the larger `error_mm`, the
       further.
    2. If the pose was estimated in a crop around the person, rotate it into the real camera's axes.
    3. Scale the pose to the person's height.
    4. Fit the root translation to the 2D keypoints.

    Args:
        estimate: The estimated pose in T frames, with its root at the midpoint of the hips. Errors
            such as left-right swaps must already be repaired.
        observations: The 2D keypoints with their confidence, and the times of the frames.
        camera: The intrinsics of each frame.
        height: The person's body height in metres. If None, the estimate keeps its size.
        network: True to use the lifting network with its built-in weights, or the path of a file
            with other weights. False skips the network, unless there are only 2D keypoints.
        error_mm: The typical mean joint position error (MPJPE) of the pose estimator, in mm.

    Returns:
        The joints relative to the root, shape (T, 14, 3), and the root translation, shape (T, 3),
        both in metres and in the axes of each frame's camera.

    Raises:
        InputError: The file `network` does not hold weights of the lifting network.
    """
    keypoints, confidence, time = observations.keypoints, observations.confidence, observations.time
    joints, root, traits = estimate.joints_3d, estimate.root_translation, estimate.traits
    is_2d_only = estimate.paper.keypoints is not None
    weights_file = WEIGHTS_FILE if isinstance(network, bool) else network

    def fit_root(joints: Joints3D, fallback: Vectors) -> Vectors:
        """Fit the pose's 3D translation to the 2D keypoints, or use `fallback` if that fails."""
        translation = solve_translation(joints, keypoints, confidence, camera)
        return np.where(np.isfinite(translation), translation, fallback)

    # From keypoints alone, there is no 3D pose without the network.
    if traits.needs_lifting and (network or is_2d_only):
        rough_joints = None if is_2d_only else joints
        joints = lift_pose(keypoints, confidence, camera, time, rough_joints, weights_file)
    # The lifting network's result is also in the axes of a camera that looks straight at the
    # person.
    if traits.in_crop_camera or is_2d_only:
        root = fit_root(joints, fallback=root)
        joints = rotate_from_crop_camera(joints, root).astype(joints.dtype)
    # Bones shrink where a long gap is interpolated, so only estimated frames give their lengths.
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
    """Compute a correction of estimated 3D joints with flowpose's 2D-to-3D lifting network.

    The joints are projected into the image, and the network lifts them back to 3D. The lifted pose
    is rotated and scaled to match the original pose, and the correction is the difference between
    the two. So it changes the posture, but not the body's orientation or size.

    Returns:
        The vector to add to each joint, in metres and in the camera's axes, shape (T, 14, 3).
    """
    to_virtual = look_at_rotation(root + joints.mean(1))
    pixels, confidence = camera.project(joints + root[:, None]), np.ones(joints.shape[:2])
    lifted = lift_pose(pixels, confidence, camera, time, joints @ to_virtual.mT, weights_file)
    correction = _align_pose(lifted @ to_virtual, joints) - root_relative(joints)
    # The network would put the neck between the shoulders, where few tools have it. So neck and
    # head only follow the shoulders.
    correction[:, [NECK, HEAD]] = correction[:, SHOULDERS].mean(1, keepdims=True)
    return np.asarray(correction)


def _align_pose(joints: Joints3D, target: Joints3D) -> Joints3D:
    """Rotate and scale a 3D pose sequence so that it best matches `target` (Procrustes alignment).

    Each frame gets its own rotation, but all frames share one scale factor. The fit uses all joints
    except neck and head. The result is centred on the midpoint of the hips.
    """
    limbs, target_limbs = (subtract_mean(pose[:, :NECK], 1) for pose in (joints, target))
    rotation = normalize(fit_similarity(limbs, target_limbs))
    scale = np.linalg.norm(target_limbs) / np.linalg.norm(limbs)
    return root_relative(scale * joints @ rotation)


def compute_height_scale(joints: Joints3D, height: float) -> float:
    """Compute the factor that scales a 3D pose to a given body height.

    The size of the pose is measured as the summed length of thigh, shin and trunk, with the median
    over the frames. Unlike the distance from head to foot, this sum does not depend on the posture.
    In an average adult, it is 76.8 % of the body height.

    Args:
        joints: The 3D joints in metres, shape (T, 14, 3).
        height: The person's real body height in metres.

    Returns:
        The factor by which to multiply the joints. It is NaN if any joint of the legs, the hips or
        the shoulders is NaN.
    """
    legs = joints[:, LIMBS[0]]  # frame; hip, knee and ankle; right and left; xyz
    leg_length = norm(np.diff(legs, axis=1)).sum(1).mean(1)
    trunk_length = norm(root_relative(joints)[:, SHOULDERS].mean(1))
    return _LEG_AND_TRUNK_PER_HEIGHT * height / float(np.median(leg_length + trunk_length))


def equalise_bone_lengths(joints: Joints3D, estimated: FrameMask) -> Joints3D:
    """Make the limb lengths and the widths of hips and shoulders constant over a pose sequence.

    Pose estimators tend to shrink a person who sits down. The later fit to the 2D keypoints would
    misread this as a change in the distance from the camera. To prevent that, each bone is set to
    its median length, and keeps its direction. The median is taken over the frames and over both
    sides of the body. Neck and head do not move.

    Args:
        joints: The 3D joints in metres, shape (T, 14, 3).
        estimated: The mask of the frames from which the median lengths are taken, shape (T,).

    Returns:
        The joints with constant bone lengths, shape (T, 14, 3).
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
