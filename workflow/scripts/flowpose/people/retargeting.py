"""Transfer a refined pose back to the skeleton of the estimator that gave the initial pose.

flowpose refines only the 14 joints of METRO_14. With this module, a user gets all of their
estimator's joints back, for example the 17 of Human3.6M.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points3D, Times
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.skeletons import HIPS, LIMB_GROUPS, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import fit_similarity, mask_points, norm, root_relative
from flowpose.types.pose import Pose, Repairs

# A joint is shifted by a weighted mean of the shifts of the METRO_14 joints. Each weight falls with
# this power of the distance, so that only the nearest joints count.
_DISTANCE_POWER = 4
# A joint within this distance of a METRO_14 joint counts as that joint.
_MIN_DISTANCE_M = 1e-6


def retarget_pose(
    given: Points3D, skeleton: Skeleton, estimate: Pose, refined: Pose, time: Times
) -> Points3D:
    """Transfer the refinement of a 14-joint pose to the pose estimator's original, full skeleton.

    flowpose refines only 14 joints (METRO_14), whereas an estimator may give more, such as 17 or
    33. First, the left/right swaps and depth flips that the refinement has found are undone in the
    full skeleton. The skeleton is then rotated and scaled onto the refined pose. Finally, each
    joint is shifted like the nearest of the 14 joints. Frames without an estimate are interpolated.

    Args:
        given: The estimator's original joints in m, shape (T, J, 3); NaN where they are missing.
        skeleton: The names of these J joints.
        estimate: The initial 14-joint pose that was made from `given`.
        refined: The refinement of that pose.
        time: The time of each frame in s, shape (T,).

    Returns:
        The corrected joints in m, shape (T, J, 3), with the same axes and the same midpoint of the
        hips as `given`.
    """
    estimate, refined = estimate.in_estimator_axes(), refined.in_estimator_axes()
    is_used = estimate.estimated & refined.estimated
    given = mask_points(given, is_used[:, None])
    hips = convert_joints(given, skeleton, METRO_14)[:, HIPS].mean(1, keepdims=True)
    main = convert_joints(given - hips, skeleton, METRO_14)[is_used]
    # If the skeleton has no head, the estimate's head is a guess. Leave it out of the fit.
    has_joint = np.isfinite(main).all((0, 2))
    initial = root_relative(estimate.joints_3d.astype(float))[is_used]
    to_camera = fit_similarity(*(joints[:, has_joint].reshape(-1, 3) for joints in (main, initial)))

    joints = (given - hips) @ to_camera
    distances = _measure_distances(joints, skeleton)
    if refined.repairs:
        joints = _repair(joints, skeleton, refined.repairs, distances)
    joints = fill_gaps(joints, time)
    main = convert_joints(joints, skeleton, METRO_14)[:, has_joint]
    target = root_relative(refined.in_moving_camera().joints_3d.astype(float))[:, has_joint]
    body = fit_similarity(main, target)
    weights = np.maximum(distances[:, has_joint], _MIN_DISTANCE_M) ** -_DISTANCE_POWER
    # A joint that is never given has no neighbours, and stays NaN.
    weights /= np.where(weights.any(1), weights.sum(1), 1)[:, None]
    moved = joints @ body + weights @ (target - main @ body)
    return np.asarray(fill_gaps(hips, time) + moved @ np.linalg.inv(to_camera))


def _measure_distances(joints: Points3D, skeleton: Skeleton) -> Float[np.ndarray, "J 14"]:
    """Measure the distance from each joint of a skeleton to each of flowpose's 14 standard joints.

    `joints` is first converted to the 14 standard joints (METRO_14), so both sets describe the same
    pose. The result is the median distance over the frames in metres, shape (J, 14). It is infinite
    for a pair of joints that has no frame in which both are known.
    """
    distances = norm(joints[:, :, None] - convert_joints(joints, skeleton, METRO_14)[:, None])
    return np.asarray(np.ma.median(np.ma.masked_invalid(distances), axis=0).filled(np.inf))


def _repair(
    joints: Points3D, skeleton: Skeleton, repairs: Repairs, distances: Float[np.ndarray, "J 14"]
) -> Points3D:
    """Correct left/right swaps and depth flips in a pose estimator's full skeleton of J joints.

    The pose refinement finds these errors on a reduced skeleton of 14 joints, and `repairs` lists
    them by frame and body part (hips, legs or arms). To transfer them, each of the J joints is
    assigned to the body part of its nearest joint among the 14. `distances` holds the distances
    between the two sets of joints in m, shape (J, 14).
    """
    repaired, mirror, nearest = joints.copy(), skeleton.mirror_permutation(), distances.argmin(1)
    for members, swapped in zip(LIMB_GROUPS.values(), repairs.pose_swapped.T, strict=True):
        is_member = np.isin(nearest, members)
        is_swapped = swapped[:, None] & (is_member | is_member[mirror])
        repaired[is_swapped] = joints[:, mirror][is_swapped]
    if repairs.depth_mirrored is not None:
        repaired[repairs.depth_mirrored, :, 2] *= -1
    return repaired
