"""Estimating the world frame of a pose: the direction of gravity, the ground and the heading.

The vertical is the maximum of a posterior over all directions. Its factors say that the person is
in balance, that the ground is level, and that cameras are usually held upright. The factors are
broad or have heavy tails, so that the others overrule one on stairs, or under a steep camera.

Only a standing or hanging body shows the vertical clearly. Any other may rest on a seat or a
bench that we do not see. So it counts little, and a level camera wins if the person never stands.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Points3D, Transform, Vectors
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import is_finite, left_to_right, normalize
from flowpose.types.pose import Pose

# For each kind of joint: its height above a floor on which it rests (m), and its share of the
# body's mass. The segments' masses (de Leva, J. Biomech. 1996) are divided between their ends.
_CLEARANCE_M_AND_MASS = {
    "ankle": (0.07, 0.033),
    "knee": (0.06, 0.082),
    "hip": (0.10, 0.190),
    "wrist": (0.04, 0.013),
    "elbow": (0.05, 0.024),
    "shoulder": (0.08, 0.070),
    "neck": (0.10, 0.106),
    "head": (0.10, 0.070),
    "heel": (0.0, 0.0),
    "toe": (0.0, 0.0),
}
_CLEARANCE_M, _MASS = np.array(
    [_CLEARANCE_M_AND_MASS[joint.split("_")[-1]] for joint in WITH_FEET.joints]
).T
_WRISTS = WITH_FEET.sides("wrist")

# A joint that is this far above the lowest one may still touch the ground, given the pose's errors.
_CONTACT_SIGMA_M = 0.06
# The typical distance of the centre of mass from the vertical through a single point of support.
_BALANCE_SIGMA_M = 0.06
# On a wide support, this fraction of the standard deviation of its points is added.
_SUPPORT_FRACTION = 0.7
# So many joints touch the ground in standing: ankles, heels and toes.
_N_STANDING_CONTACTS = 6
# A wrist stands for the whole hand, which counts like the three joints of a foot.
_CONTACTS_PER_HAND = 3
# The typical lean of the trunk of somebody who stands or sits.
_TRUNK_SIGMA_RAD = np.radians(8)
# The same for a shank.
_SHANK_SIGMA_RAD = np.radians(15)
# The typical angle between the vertical and the line from a hanging body to its hands.
_HANGING_SIGMA_RAD = np.radians(6)
# Hanging is the only explanation of its posture, while standing is both supported and upright.
_HANGING_WEIGHT = 2
# The typical slope of the line from the left to the right side of the body.
_SIDEWAYS_SIGMA_RAD = np.radians(6)
# How likely somebody leans far to the side.
_SIDEWAYS_PROBABILITY = 0.1
# The typical slope of the trunk of somebody who lies, also on an elbow.
_LYING_SIGMA_RAD = np.radians(20)
# How likely they lie on the side, compared with the back or the belly.
_ON_THE_SIDE_PROBABILITY = 0.6
# How likely a posture is in no kind of balance, as in a leap.
_UNBALANCED_PROBABILITY = 0.01
# How likely something unseen carries somebody who does not stand, compared with a good balance.
_SEAT_PROBABILITY = 0.2
# A person stands if the thigh and the shank of a leg are within this angle of the trunk's line,
_MAX_STANDING_BEND_RAD = np.radians(35)
# and the trunk is within this angle of the image's vertical. A steep camera may add more pitch,
_MAX_STANDING_TILT_RAD = np.radians(40)
# but if both hands are this far in front of the chest, the person rather leans on them.
_PROPPING_REACH_M = 0.25
# Standing has its full weight if it is seen in this fraction of the frames.
_ENOUGH_STANDING_FRACTION = 0.4
# Then the other postures agree with it if they move the vertical by less than this.
_MAX_DISAGREEMENT_RAD = np.radians(10)
# The weight of the support if the legs are only guessed.
_MIN_LEG_WEIGHT = 0.1
# Legs with a lower weight than this are not seen.
_MIN_SEEN_LEG_WEIGHT = 0.5
# The errors of a pose persist over time. So all standing frames together count as this many
# postures, and all others as one.
_INDEPENDENT_POSTURES = 4
# The hips and the shoulders each show the sideways slope.
_INDEPENDENT_SIDEWAYS_SLOPES = 2
# The typical error of the height of the body's lowest point.
_GROUND_SIGMA_M = 0.04
# All frames together count as this many measurements of the ground.
_INDEPENDENT_CONTACTS = 8
# How likely the ground is not level, as on stairs.
_UNEVEN_PROBABILITY = 0.02
# Cameras look down more often than up.
_MEAN_PITCH_RAD = np.radians(15)
# The typical angle by which a camera is tilted from there, in any direction.
_TILT_SIGMA_RAD = np.radians(30)
# Many cameras are level to within this angle. This peak is so many times the broad prior.
_LEVEL_SIGMA_RAD = np.radians(5)
_LEVEL_PEAK = 3
# Hardly any camera looks down more steeply than about this,
_MAX_PITCH_RAD = np.radians(68)
_MAX_PITCH_SIGMA_RAD = np.radians(5)
# and so a person's motion must show it clearly.
_OVERHEAD_PROBABILITY = 0.02
# Most people also keep the horizon level, to within this angle.
_ROLL_SIGMA_RAD = np.radians(4)
# The typical error of the camera's height above the ground.
_CAMERA_HEIGHT_SIGMA_M = 0.2
# How likely the camera is below the person's lowest point, as in front of a stage.
_BELOW_GROUND_PROBABILITY = 0.003
# The degrees of freedom of Student's t distributions. Few give heavy tails.
_DEGREES_OF_FREEDOM = 3

# The vertical is estimated from at most this many frames, so its cost does not grow with the video.
_MAX_FRAMES = 120
# The spacing of the first grid of directions. It is finer than the peaks of the posterior.
_GRID_STEP_RAD = np.radians(6)
# Each further grid has a third of the spacing. The last one has 0.01 degrees.
_N_REFINEMENTS = 6
# This fraction of the frames may be under the ground by an error of the pose.
_OUTLIER_FRACTION = 0.02
# Lowest points within this height are on the same level. A stair is higher.
_LEVEL_RANGE_M = 0.12


Direction = Float[np.ndarray, "3"]
Directions = Float[np.ndarray, "K 3"]  # candidates for the vertical, as unit vectors
CandidateScores = Float[np.ndarray, "K"]  # one number for each candidate
FrameScores = Float[np.ndarray, "T K"]


def add_world_frame(pose: Pose) -> Pose:
    """Return a copy of a pose with its world frame, `camera_to_world`."""
    frames = pose.estimated if pose.estimated.any() else slice(None)
    confidence = None if pose.confidence is None else pose.confidence[frames]
    transform = estimate_camera_to_world(pose.joints_and_feet[frames], confidence)
    return replace(pose, camera_to_world=transform)


def estimate_camera_to_world(
    joints: Points3D,
    confidence: Float[np.ndarray, "T _"] | None = None,
) -> Transform:
    """Estimate the rigid transform from the axes of a fixed camera to those of the world.

    In the world, y is up and the ground is at y = 0. On stairs, that is the lowest step. The hips
    start above the origin. The person mostly faces +x, with the right side toward +z.

    Args:
        joints: METRO_14 or WITH_FEET in camera coordinates in m, shape (T, J, 3); NaN if unknown.
        confidence: The detector's confidence in these joints, from 0 to 1. Legs count less where
            it is low. If None, all joints count as seen.

    Returns:
        The matrix for homogeneous column vectors, shape (4, 4). If the hips are never known, it
        only turns the axes of the camera so that y is up.
    """
    frames = np.flatnonzero(is_finite(joints[:, HIPS]).all(1))
    if not len(frames):
        return np.diag([1.0, -1, -1, 1])
    # Multiples of the golden ratio cover the video evenly, and are in step with no periodic motion.
    phases = np.arange(_MAX_FRAMES) * (1 + np.sqrt(5)) / 2 % 1
    sample = frames[np.unique((phases * len(frames)).astype(int))]
    leg_weight = np.ones(len(sample))
    if confidence is not None:
        leg_weight = np.nan_to_num(confidence[sample][:, ANKLES], nan=1).max(1)
    body = _Body(joints[sample].astype(float), leg_weight.clip(_MIN_LEG_WEIGHT, 1))

    up = _find_up(body)
    right = _find_right(joints[sample].astype(float), up)
    transform = np.eye(4)
    transform[:3, :3] = np.cross(up, right), up, right
    transform[:3, 3] = -transform[:3, :3] @ joints[frames[0], HIPS].mean(0)
    transform[1, 3] = -_find_lowest_level(measure_lowest_points(joints[frames], up))
    return transform


def measure_lowest_points(joints: Points3D, up: Direction) -> Float[np.ndarray, "T"]:
    """Measure the height of the body's underside above the origin in each frame, m."""
    return np.asarray(np.nanmin(joints @ up - _CLEARANCE_M[: joints.shape[1]], axis=1))


class _Body:
    """A person's postures in T frames, and how well they agree with K candidates for up."""

    def __init__(self, joints: Points3D, leg_weight: Float[np.ndarray, "T"]) -> None:
        known = is_finite(joints)
        mass = known * _MASS[: joints.shape[1]]
        mass /= mass.sum(1, keepdims=True)
        self.centre = np.einsum("tj,tji->ti", mass, np.nan_to_num(joints))
        self.offsets = np.nan_to_num(joints - self.centre[:, None]).astype(np.float32)
        # An unknown joint never touches the ground.
        clearance = _CLEARANCE_M[: joints.shape[1]].astype(np.float32)
        self.clearance = np.where(known, clearance, -np.inf)
        self.leg_weight = np.where(known[:, ANKLES].any(1), leg_weight, _MIN_LEG_WEIGHT)[:, None]
        self.trunk = joints[:, NECK] - joints[:, HIPS].mean(1)
        self.shanks = (joints[:, KNEES] - joints[:, ANKLES]).swapaxes(0, 1)
        self.right = left_to_right(joints, HIPS) + np.nan_to_num(left_to_right(joints, SHOULDERS))
        self.to_hands = joints[:, _WRISTS].mean(1) - self.centre
        above_neck = np.einsum("tsi,ti->ts", joints[:, _WRISTS] - joints[:, [NECK]], self.trunk)
        self.hands_are_up = (above_neck > 0).all(1, keepdims=True)
        self.stands = self._find_standing(joints)

    def _find_standing(self, joints: Points3D) -> FrameMask:
        """Return when the body is straight, and upright for some usual way to hold a camera."""
        trunk = normalize(self.trunk)
        bones = normalize(-np.diff(joints[:, LIMBS[0]], axis=1))
        is_aligned = np.vecdot(bones, trunk[:, None, None]) > np.cos(_MAX_STANDING_BEND_RAD)
        # Who hangs may bend the knees. Guessed legs do not show that the person sits.
        is_aligned[:, 1] |= self.hands_are_up
        is_straight = is_aligned.all(1).any(1) | (self.leg_weight[:, 0] < _MIN_SEEN_LEG_WEIGHT)
        forward = normalize(np.cross(trunk, self.right))
        reach = np.vecdot(joints[:, _WRISTS] - joints[:, [NECK]], forward[:, None]).min(1)
        max_tilt = np.where(reach > _PROPPING_REACH_M, _MAX_STANDING_TILT_RAD, _MAX_PITCH_RAD)
        is_upright = -trunk[:, 1] > np.cos(max_tilt)
        return is_straight & is_upright & (np.abs(trunk[:, 0]) < np.sin(_MAX_STANDING_TILT_RAD))

    def heights(self, ups: Directions) -> Float[np.ndarray, "T J K"]:
        """Return the height of the body's surface under each joint, m from the centre of mass."""
        return self.offsets @ ups.T.astype(np.float32) - self.clearance[..., None]

    def score_support(self, ups: Directions, heights: Float[np.ndarray, "T J K"]) -> FrameScores:
        """Return the likelihood that the lowest joints carry the body: feet, hands or back."""
        gaps = heights - heights.min(1, keepdims=True)
        contact = np.exp(-0.5 * np.minimum(gaps / _CONTACT_SIGMA_M, 8) ** 2)
        contact[:, _WRISTS] *= _CONTACTS_PER_HAND
        n_contacts = contact.sum(1)

        def mean(values: Float[np.ndarray, "T J K"]) -> FrameScores:
            return np.einsum("tjk,tjk->tk", contact, values) / n_contacts

        # The Mahalanobis distance of the centre of mass from the contacts, seen from above.
        x, z = (self.offsets @ axes.T.astype(np.float32) for axes in _horizontal_axes(ups))
        mean_x, mean_z = mean(x), mean(z)
        xx = _BALANCE_SIGMA_M**2 + _SUPPORT_FRACTION**2 * (mean(x * x) - mean_x**2)
        zz = _BALANCE_SIGMA_M**2 + _SUPPORT_FRACTION**2 * (mean(z * z) - mean_z**2)
        xz = _SUPPORT_FRACTION**2 * (mean(x * z) - mean_x * mean_z)
        errors = (zz * mean_x**2 - 2 * xz * mean_x * mean_z + xx * mean_z**2) / (xx * zz - xz**2)
        # It would be a coincidence if many joints were level in a direction that is not up.
        # But a body that stands and faces the camera is flat, too. A side bend makes its balance
        # poor, and it would then seem to lie under a camera at the ceiling.
        n_contacts *= ~np.outer(self.stands, np.abs(ups[:, 2]) > np.sin(_MAX_PITCH_RAD))
        return self.leg_weight * n_contacts / _N_STANDING_CONTACTS * _student(errors, dimensions=2)

    def score_upright(self, ups: Directions) -> FrameScores:
        """Return the likelihood that the person stands or sits with an upright trunk and shank."""
        trunk = _squared_angles(self.trunk, ups) / _TRUNK_SIGMA_RAD**2
        # The other leg may swing, or be crossed.
        shank = np.fmin(*(_squared_angles(shank, ups) for shank in self.shanks))
        shank = np.nan_to_num(shank) / _SHANK_SIGMA_RAD**2
        return np.nan_to_num(_student(trunk + self.leg_weight * shank, dimensions=2))

    def score_hanging(self, ups: Directions) -> FrameScores:
        """Return the likelihood that the centre of mass hangs under the hands."""
        errors = _squared_angles(self.to_hands, ups) / _HANGING_SIGMA_RAD**2
        return _HANGING_WEIGHT * self.hands_are_up * np.nan_to_num(_student(errors, dimensions=2))

    def score_level_sides(self, ups: Directions) -> FrameScores:
        """Return the likelihood that the left and the right side are at the same height."""
        slopes = np.nan_to_num(normalize(self.right)) @ ups.T
        is_level = _student((slopes / _SIDEWAYS_SIGMA_RAD) ** 2) + _SIDEWAYS_PROBABILITY
        # Who lies may as well lie on the side. Then this shows nothing, and the camera decides.
        lies = np.exp(-0.5 * (np.nan_to_num(normalize(self.trunk)) @ ups.T / _LYING_SIGMA_RAD) ** 2)
        return np.maximum(is_level, _ON_THE_SIDE_PROBABILITY * lies)


def _find_up(body: _Body) -> Direction:
    """Find the vertical. All postures count fully only if they agree with the standing ones."""
    cautious = _maximise_over_directions(lambda ups: _log_posterior(ups, body, body.stands))
    if body.stands.all() or not body.stands.any():
        return cautious
    from_all = _maximise_over_directions(lambda ups: _log_posterior(ups, body, body.stands | True))
    agrees = cautious @ from_all > np.cos(_weigh_standing(body.stands) * _MAX_DISAGREEMENT_RAD)
    return from_all if agrees else cautious


def _weigh_standing(stands: FrameMask) -> float:
    """Return the weight of the frames in which the person stands, from 0 to 1."""
    return min(float(stands.mean()) / _ENOUGH_STANDING_FRACTION, 1)


def _log_posterior(ups: Directions, body: _Body, is_clear: FrameMask) -> CandidateScores:
    """Return the log probability that each direction is up, apart from a constant.

    Outside the frames `is_clear`, something unseen may carry the person.
    """
    heights = body.heights(ups)
    is_upright = body.score_upright(ups)
    balance = body.score_support(ups, heights) + is_upright + body.score_hanging(ups)
    # Sitting upright counts twice, because it needs no floor under the lowest joints.
    score = np.log(balance + is_upright + _SEAT_PROBABILITY)[~is_clear].sum(0) / len(balance)
    if trust := _weigh_standing(is_clear):
        log_balance = np.log(balance[is_clear] + _UNBALANCED_PROBABILITY).mean(0)
        score += trust * _INDEPENDENT_POSTURES * log_balance
    score += _INDEPENDENT_SIDEWAYS_SLOPES * np.log(body.score_level_sides(ups)).mean(0)

    # The lowest point of the body stays on a level ground. Guessed legs show this less well.
    lowest = heights.min(1) + body.centre @ ups.T
    scatter = np.abs(lowest - np.median(lowest, axis=0)).mean(0) * body.leg_weight.mean()
    is_level = (1 + (scatter / _GROUND_SIGMA_M) ** 2) ** (-_INDEPENDENT_CONTACTS / 2)
    score += np.log(is_level + _UNEVEN_PROBABILITY + (1 - trust) * _SEAT_PROBABILITY)

    # A standing body is exact enough to show a tilt of a few degrees, which this would hide.
    is_camera_level = np.exp(-0.5 * (np.arccos(-ups[:, 1]) / _LEVEL_SIGMA_RAD) ** 2)
    score += np.log1p((1 - trust) * _LEVEL_PEAK * is_camera_level)
    return np.asarray(score + _log_camera_prior(ups, camera_height=-lowest.min(0)))


def _log_camera_prior(ups: Directions, camera_height: CandidateScores) -> CandidateScores:
    """Return the log probability that a camera is held like this, at this height in m."""
    pitch, roll = np.arcsin([-ups[:, 2], ups[:, 0]])
    tilt = np.hypot(pitch - _MEAN_PITCH_RAD, roll) / _TILT_SIGMA_RAD
    is_level = _student((roll / _ROLL_SIGMA_RAD) ** 2, degrees_of_freedom=1)
    is_above_ground = (1 + np.tanh(camera_height / _CAMERA_HEIGHT_SIGMA_M)) / 2
    # From straight above, every body that faces the camera seems to lie on a flat floor.
    is_oblique = (1 - np.tanh((np.abs(pitch) - _MAX_PITCH_RAD) / _MAX_PITCH_SIGMA_RAD)) / 2
    plausibility = is_above_ground + _BELOW_GROUND_PROBABILITY
    plausibility *= is_oblique + _OVERHEAD_PROBABILITY
    return np.log(is_level * plausibility) - tilt**2 / 2


def _student(
    squared_errors: Float[np.ndarray, "*n"],
    dimensions: int = 1,
    degrees_of_freedom: int = _DEGREES_OF_FREEDOM,
) -> Float[np.ndarray, "*n"]:
    """Return the density of Student's t distribution relative to its peak, for errors in sigmas."""
    return (1 + squared_errors / degrees_of_freedom) ** (-(degrees_of_freedom + dimensions) / 2)


def _squared_angles(vectors: Vectors, ups: Directions) -> FrameScores:
    """Return the squared angle in rad between each vector and each direction."""
    return np.arccos((normalize(vectors) @ ups.T).clip(-1, 1)) ** 2


def _maximise_over_directions(score: Callable[[Directions], CandidateScores]) -> Direction:
    """Find the best direction on finer and finer grids, for a camera that is not upside down."""
    step = _GRID_STEP_RAD
    radius = round(np.pi / 2 / step)
    best = np.zeros(2)
    for _ in range(1 + _N_REFINEMENTS):
        grid = best + step * np.mgrid[-radius : radius + 1, -radius : radius + 1].reshape(2, -1).T
        pitch, roll = grid.T
        ups = np.stack([np.sin(roll), *(-np.cos(roll) * [np.cos(pitch), np.sin(pitch)])], -1)
        winner = score(ups).argmax()
        best, step, radius = grid[winner], step / 3, 3
    return np.asarray(ups[winner])


def _horizontal_axes(ups: Directions) -> tuple[Directions, Directions]:
    """Return two unit vectors that are at right angles to each direction and to each other."""
    first = normalize(np.cross(ups, np.eye(3)[np.abs(ups).argmin(1)]))
    return first, np.cross(ups, first)


def _find_right(joints: Points3D, up: Direction) -> Direction:
    """Return the horizontal direction in which the person's right side mostly points."""
    horizontal_axes = np.concatenate(_horizontal_axes(up[None]))
    hip_axes = left_to_right(joints, HIPS) @ horizontal_axes.T
    # Unlike the mean, the principal axis does not cancel in a walk there and back.
    axis = np.linalg.eigh(hip_axes.T @ hip_axes)[1][:, -1]
    return np.asarray(np.copysign(1, hip_axes.sum(0) @ axis) * axis @ horizontal_axes)


def _find_lowest_level(heights: Float[np.ndarray, "n"]) -> float:
    """Return the height of the ground, from that of the body's lowest point in each frame, m."""
    bottom = np.quantile(heights, _OUTLIER_FRACTION, method="lower")
    return float(np.median(heights[heights < bottom + _LEVEL_RANGE_M]))
