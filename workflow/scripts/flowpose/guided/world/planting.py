"""Hold a person's resting feet in place, by a small correction of the refined pose.

The correction is a least-squares problem. Its unknowns in each frame are a few *shifts* in m:

    the whole body
    each foot, which takes its knee half the way along
    each knee alone, which changes the knee's flexion
    each heel and each toe alone, which turn the foot

Its residuals ask that

    a resting heel or toe does not move, and lies on the ground if it is near the ground
    the bones of the legs and the feet have constant lengths, the same on both sides
    the joints keep their places and their velocities in the image, which were fitted to the flow
    the shifts are small and smooth, so that no knee pops when a contact begins

The picture outranks all of these: a joint may move far along the line of sight, but across that
line only within the noise of the keypoints. Each Gauss-Newton step raises the weight of the joints
that have moved farther, until a wrong contact or a wrong floor gives way.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float, Int
from scipy import sparse
from scipy.linalg import solveh_banded

from flowpose.arrays import JointMask, Points3D, Times, Values
from flowpose.estimates.lifting.feet import FOOT_KEYPOINT_SIGMA_M
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMBS, METRO_14, WITH_FEET
from flowpose.geometry.vectors import bone_lengths, norm, normalize
from flowpose.guided.refinement.solver import list_windows
from flowpose.guided.world.ground import HEIGHT_NOISE_M, measure_contact_heights
from flowpose.guided.world.vertical import measure_heights
from flowpose.settings import PoseSettings
from flowpose.types.pose import Pose

# The standard deviations of the residuals. Those of the legs are fractions of `sigma_prior_m`, so
# that a good pose changes less than a poor one.
_SIGMA_SLIDING_M_S = 0.005
_SIGMA_GROUND_M = 0.01
_SIGMA_BONE_M = 0.001
_SIGMA_IMAGE_M, _SIGMA_IMAGE_M_S = 0.025, 0.15
_SIGMA_BODY_M, _SIGMA_SOLE_M = 0.035, 0.03
_FOOT_PER_PRIOR, _KNEE_PER_PRIOR = 0.25, 0.1
_SIGMA_BODY_M_S2, _SIGMA_LEGS_M_S2 = 1, 5
_N_ITERATIONS = 6

_LEG_BONES = [("hip", "knee"), ("knee", "ankle")]
_FOOT_BONES = [("ankle", "heel"), ("ankle", "toe"), ("heel", "toe")]

_Bones = Int[np.ndarray, "bone 2"]  # the two joints of each bone
# A linear residual is `matrix @ shifts - target`, already divided by its standard deviation.
_Residual = tuple[sparse.csr_array, Values]


def plant_feet(pose: Pose, time: Times, settings: PoseSettings) -> Pose:
    """Correct the legs and the path of a 3D pose, so that its resting feet do not slide.

    Args:
        pose: A refined pose in T frames with its `contact` and `camera_to_world`, in the axes of
            the first frame's camera.
        time: The time of each frame in seconds, shape (T,).
        settings: Its `sigma_prior_m` limits the change of the legs, and its `sigma_keypoint_m` the
            change of the picture.

    Returns:
        A copy with new 3D joints, feet and root translation. The 2D joints are still the old ones.
        If no foot ever rests, or a joint of the legs is unknown, the result is `pose` itself.
    """
    assert pose.contact is not None and pose.camera_to_world is not None
    if not pose.contact.any() or np.isnan(pose.joints_3d[:, LIMBS[0]]).any():
        return pose
    joints, (up, ground) = pose.joints_and_feet, np.split(pose.camera_to_world[1], [3])
    bones, lengths, hip_width = _measure_bones(joints[pose.contact.any(1)])
    held, on_ground = _find_supports(measure_heights(joints, up) + ground, pose.contact)

    shifts = np.zeros(joints.shape, pose.joints_3d.dtype)
    for window, weight in list_windows(len(time)):
        start = joints[window].astype(float)
        # The pelvis becomes rigid, too, or the legs of an exported skeleton would start elsewhere.
        middle = start[:, HIPS].mean(1, keepdims=True)
        start[:, HIPS] = middle + hip_width / 2 * np.nan_to_num(normalize(start[:, HIPS] - middle))
        problem = _Planting(start, time[window], settings)
        problem.hold(held[window])
        problem.put_on_ground(on_ground[window], measure_heights(start, up) + ground, up)
        shifts[window] += weight[:, None, None] * (problem.solve(bones, lengths) - joints[window])

    body, soles = np.split(shifts, [len(METRO_14)], axis=1)
    root = body[:, HIPS].mean(1)
    return replace(
        pose,
        joints_3d=pose.joints_3d + (body - root[:, None]),
        root_translation=pose.root_translation + root,
        feet=None if pose.feet is None else pose.feet + (soles - body[:, ANKLE_OF]),
    )


def _find_supports(
    heights: Float[np.ndarray, "T J"], contact: JointMask
) -> tuple[JointMask, JointMask]:
    """Mark the contacts that are held, and those of them that are on the ground, not on a stair."""
    heights = measure_contact_heights(heights, contact)
    # A heel that stays above its resting toe, as at the top of a heel raise, touches nothing.
    soles, held = heights[:, len(METRO_14) :].reshape(len(heights), -1, 2), contact.copy()
    is_raised = soles > soles[..., ::-1] + _SIGMA_SOLE_M
    held[:, len(METRO_14) :] &= ~is_raised.reshape(len(soles), -1)
    return held, held & (heights < HEIGHT_NOISE_M)


def _measure_bones(joints: Points3D) -> tuple[_Bones, Values, float]:
    """List the bones of the legs and feet, their lengths in m, and the distance between the hips.

    A bone gets its median length, averaged over both sides.
    """
    kinds = _LEG_BONES + (_FOOT_BONES if joints.shape[1] == len(WITH_FEET) else [])
    pairs = [np.column_stack([WITH_FEET.sides(end) for end in kind]) for kind in kinds]
    lengths = [np.median(bone_lengths(joints, pair.tolist()), axis=0).mean() for pair in pairs]
    hip_width = float(np.median(bone_lengths(joints, [HIPS])))
    return np.concatenate(pairs), np.repeat(lengths, 2), hip_width


def _list_shifts(n_joints: int, sigma_prior_m: float) -> tuple[Float[np.ndarray, "J n"], Values]:
    """List how far each of the n unknown shifts moves each joint, and each shift's sigma in m."""
    knee, ankle, heel, toe = (
        np.eye(len(WITH_FEET))[WITH_FEET.sides(name), :n_joints]
        for name in ("knee", "ankle", "heel", "toe")
    )
    shifts = [
        (np.ones(n_joints), _SIGMA_BODY_M),
        *((foot, _FOOT_PER_PRIOR * sigma_prior_m) for foot in knee / 2 + ankle + heel + toe),
        *((joint, _KNEE_PER_PRIOR * sigma_prior_m) for joint in knee),
        *((joint, _SIGMA_SOLE_M) for joint in [*heel, *toe] if joint.any()),
    ]
    moves, sigmas = map(np.array, zip(*shifts, strict=True))
    return moves.T, sigmas


class _Planting:
    """The least-squares problem of the module's docstring, for one window of frames."""

    def __init__(self, joints: Points3D, time: Times, settings: PoseSettings) -> None:
        self._joints = joints
        self._moves, sigmas = _list_shifts(joints.shape[1], settings.sigma_prior_m)
        self._same = same = sparse.eye_array(len(time), format="csr")
        interval = np.diff(time)
        self._velocity = sparse.diags_array(1 / interval) @ (same[1:] - same[:-1])
        acceleration = sparse.diags_array(2 / (interval[1:] + interval[:-1])) @ (
            self._velocity[1:] - self._velocity[:-1]
        )
        acceleration_sigmas = np.where(np.arange(len(sigmas)), _SIGMA_LEGS_M_S2, _SIGMA_BODY_M_S2)

        self._to_joints = _combine(same, self._moves)
        rays = np.nan_to_num(normalize(joints))
        across = np.eye(3) - rays[..., None] * rays[..., None, :]
        # A foot was fitted to the shape of its keypoints, and not to their place. So the picture
        # binds a heel or a toe relative to its ankle.
        relative, noise = self._moves.copy(), np.full(joints.shape[:2], settings.sigma_keypoint_m)
        if joints.shape[1] == len(WITH_FEET):
            relative[len(METRO_14) :] -= self._moves[ANKLE_OF]
            noise[:, len(METRO_14) :] = FOOT_KEYPOINT_SIGMA_M
        self._across, self._noise = _apply_to_each(across) @ _combine(same, relative), noise.ravel()
        matrices = [
            _apply_to_each(across[1:]) @ _combine(self._velocity, self._moves) / _SIGMA_IMAGE_M_S,
            _combine(same, np.diag(1 / sigmas)),
            _combine(acceleration, np.diag(1 / acceleration_sigmas)),
        ]
        self._residuals: list[_Residual] = [(m, np.zeros(m.shape[0])) for m in matrices]

    def hold(self, contact: JointMask) -> None:
        """Ask that the joints do not move where `contact` is True."""
        rows = np.repeat(contact[:-1].ravel(), 3)
        sliding = (self._velocity @ self._joints.reshape(len(contact), -1)).ravel()[rows]
        matrix = _combine(self._velocity, self._moves)[rows]
        self._residuals.append((matrix / _SIGMA_SLIDING_M_S, -sliding / _SIGMA_SLIDING_M_S))

    def put_on_ground(self, mask: JointMask, heights: Float[np.ndarray, "T J"], up: Values) -> None:
        """Ask that the joints in `mask` lose their present `heights` along the unit vector `up`."""
        matrix = (_apply_to_each(np.tile(up, (mask.size, 1, 1))) @ self._to_joints)[mask.ravel()]
        self._residuals.append((matrix / _SIGMA_GROUND_M, -heights[mask] / _SIGMA_GROUND_M))

    def solve(self, bones: _Bones, lengths: Values) -> Points3D:
        """Return the corrected joints, in which the bones have the given lengths in m."""
        hessian = sum(matrix.T @ matrix for matrix, _ in self._residuals)
        gradient = sum(matrix.T @ target for matrix, target in self._residuals)
        first, second = bones.T
        to_bones = _combine(self._same, self._moves[first] - self._moves[second])
        joints, vectors = self._joints, self._joints[:, first] - self._joints[:, second]
        weights = np.full(len(self._noise), 1 / _SIGMA_IMAGE_M)
        for _ in range(_N_ITERATIONS):
            directions = np.nan_to_num(normalize(joints[:, first] - joints[:, second]))
            matrix = _apply_to_each(directions[..., None, :]) @ to_bones / _SIGMA_BONE_M
            target = (lengths - np.vecdot(directions, vectors)).ravel() / _SIGMA_BONE_M
            image = sparse.diags_array(weights.repeat(3)) @ self._across
            normal_matrix = hessian + matrix.T @ matrix + image.T @ image
            shifts = _solve_banded(normal_matrix, gradient + matrix.T @ target)
            excess = norm((self._across @ shifts).reshape(-1, 3)) / self._noise
            weights *= excess.clip(1) ** 2
            joints = self._joints + (self._to_joints @ shifts).reshape(joints.shape)
        return joints


def _combine(over_time: sparse.sparray, over_shifts: Float[np.ndarray, "m n"]) -> sparse.csr_array:
    """Build the matrix that combines the frames and the shifts, alike for x, y and z."""
    return sparse.kron(over_time, sparse.csr_array(np.kron(over_shifts, np.eye(3))), format="csr")


def _apply_to_each(matrices: Float[np.ndarray, "*n m 3"]) -> sparse.csr_array:
    """Build a block-diagonal matrix, which multiplies each 3D vector by a matrix of its own."""
    blocks = matrices.reshape(-1, *matrices.shape[-2:])
    return sparse.bsr_array((blocks, np.arange(len(blocks)), np.arange(len(blocks) + 1))).tocsr()


def _solve_banded(matrix: sparse.sparray, vector: Values) -> Values:
    """Solve a positive definite system whose nonzero elements are near the diagonal."""
    lower = sparse.tril(matrix, format="coo")
    bands = np.zeros(((lower.row - lower.col).max() + 1, len(vector)))
    bands[lower.row - lower.col, lower.col] = lower.data
    return np.asarray(solveh_banded(bands, vector, lower=True))
