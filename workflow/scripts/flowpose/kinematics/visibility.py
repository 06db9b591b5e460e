"""Which joints are seen, and how far their angles are expected to be off (docs/exports.md).

A detector is often sure of a wrong keypoint, and unsure of a right one. But the refined pose cannot
follow a wrong one, because it has to move like a body. So the residual between the two says most.

We chose the constants of the expected error on real video: the development half of LAAS Parkour,
the six clips of docs/method.md, and one recording of Human3.6M.
"""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, maximum_filter1d, uniform_filter1d

from flowpose.arrays import JointMask, Points3D, Times, Weights
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMBS, NECK, WITH_FEET
from flowpose.geometry.vectors import normalize
from flowpose.guided.refinement.flips import find_flipped_frames
from flowpose.lifting.foreshortening import find_ambiguous_flexions

# An angle is uncertain if its expected error is larger.
MAX_CERTAIN_ERROR_DEG = 10
# A joint is detected if the detector's confidence is at least this in most frames of a window.
# MediaPipe's is often only 0.3 for a runner's far knee in plain view.
MIN_CONFIDENCE = 0.2
# The window is so long that a limb that passes behind another one leaves no gap.
_WINDOW_S = 0.4
# In most frames of that window, a seen joint is nearer than this to its keypoint.
_MAX_RESIDUAL_M = 0.13
# A hidden joint can have a confidence of 0.3, too. But it seldom has a peak like the far knee's.
# So the confidence must also reach this value within this time before or after.
_MIN_PEAK_CONFIDENCE, _PEAK_S = 0.4, 1.0
# A joint that is not seen counts as if it had this residual.
_UNSEEN_RESIDUAL_M = 0.2
# A wrong keypoint also pulls the frames around it. So the residuals are smoothed by this much.
_RESIDUAL_SIGMA_S = 0.08
# The expected error is a constant, and grows with the mean residual of the angle's joints.
_LEAST_ERROR_DEG, _ERROR_DEG_PER_M = 6, 150
# For a lifted pose, it grows by this much if a bone of a leg, or of an arm, points at the camera.
# In between, it follows these powers of the sine of the bone's tilt.
_TILT_ERROR_DEG, _TILT_POWERS = np.array([[4], [22]]), np.array([[2], [4]])
# It grows by this much if the limb would look the same with another flexion.
_AMBIGUITY_ERROR_DEG = 5

JointValues = Float[np.ndarray, "T J"]


def find_visible_joints(
    joints: Points3D,
    time: Times,
    observable: JointMask,
    confidence: JointValues,
    residual: Weights | None,
) -> JointMask:
    """Find the joints that are detected, and are near their keypoints. The others are only guessed.

    Nor is any joint seen while the body flips between front and back.

    Args:
        joints: METRO_14 or WITH_FEET in the axes of the camera in m, shape (T, J, 3).
        time: The time of each frame in s, shape (T,).
        observable: Which joints are inside the image, in frames with an estimate, shape (T, J).
        confidence: The detector's confidence from 0 to 1, shape (T, J); NaN counts as sure.
        residual: The distance of each joint from its keypoint in m, shape (T, 14); NaN or None
            where unknown.

    Returns:
        A mask of shape (T, J).
    """
    is_wrong = (confidence < MIN_CONFIDENCE) | (_fill(residual, joints) > _MAX_RESIDUAL_M)
    rate = 1 / frame_interval(time)
    window = 2 * round(_WINDOW_S * rate / 2) + 1
    is_wrong = uniform_filter1d((observable & is_wrong).astype(np.float32), window, axis=0) > 0.5
    peak_window = 2 * round(_PEAK_S * rate) + 1
    peaks = maximum_filter1d(np.nan_to_num(confidence, nan=1), peak_window, axis=0)
    is_wrong |= peaks < _MIN_PEAK_CONFIDENCE
    is_flipped = find_flipped_frames(joints, time, np.any(observable[:, HIPS], axis=1))
    return observable & ~is_wrong & ~is_flipped[:, None]


def estimate_angle_errors(
    joints: Points3D, time: Times, seen: JointMask, residual: Weights | None, *, is_lifted: bool
) -> JointValues:
    """Estimate the mean absolute error of the angles at each joint.

    Args:
        joints: See `find_visible_joints`, as for `time` and `residual`.
        seen: The result of that function.
        is_lifted: Whether the depth is from MediaPipe or our network alone. The error of a knee
            or an elbow then depends on the view.

    Returns:
        Degrees, shape (T, J). Joints without angles have NaN.
    """
    sigma = _RESIDUAL_SIGMA_S / frame_interval(time)
    distances = gaussian_filter1d(_fill(residual, joints), sigma, axis=0)
    distances = np.where(seen, distances, np.maximum(distances, _UNSEEN_RESIDUAL_M))
    # One hip tells where the other is.
    distances[:, HIPS] = np.where(seen[:, HIPS], distances[:, HIPS], distances[:, HIPS[::-1]])

    errors = np.full(seen.shape, np.nan, np.float32)
    for joint, needed in _list_needed_joints(joints.shape[1]).items():
        errors[:, joint] = _LEAST_ERROR_DEG + _ERROR_DEG_PER_M * distances[:, needed].mean(1)
    if is_lifted:
        bones, middles = np.diff(joints[:, LIMBS], axis=2), joints[:, LIMBS[:, 1:2]]
        sines_of_tilt = np.nan_to_num(np.vecdot(normalize(bones), normalize(middles)))
        errors[:, LIMBS[:, 1]] += _TILT_ERROR_DEG * np.abs(sines_of_tilt).max(2) ** _TILT_POWERS
        errors += _AMBIGUITY_ERROR_DEG * find_ambiguous_flexions(joints, time, seen)
    return errors


def _list_needed_joints(n_joints: int) -> dict[int, list[int]]:
    """For each joint that has angles, list the joints on which these depend most."""
    needed = {NECK: [NECK, *HIPS]}
    for side in 0, 1:
        (hip, knee, ankle), (shoulder, elbow, wrist) = LIMBS[..., side].tolist()
        foot = [WITH_FEET.sides(name)[side] for name in ("heel", "toe")]
        needed[hip], needed[shoulder] = [NECK, hip, knee], [NECK, shoulder, elbow]
        needed[knee], needed[elbow] = [hip, knee, ankle], [shoulder, elbow, wrist]
        needed[ankle] = [knee, ankle, *(joint for joint in foot if joint < n_joints)]
    return needed


def _fill(residual: Weights | None, joints: Points3D) -> JointValues:
    """Give each joint a residual, m. A foot has that of its ankle, and an unknown one is 0."""
    if residual is None:
        return np.zeros(joints.shape[:2], np.float32)
    return np.nan_to_num(np.hstack([residual, residual[:, ANKLE_OF]])[:, : joints.shape[1]])
