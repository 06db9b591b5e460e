"""Estimate the direction of gravity from a person's postures, in the axes of a static camera.

The up direction is the maximum of a posterior over all directions, whose logarithm is the weighted
sum of `TERMS`. The terms say that the person is in balance, that the ground is level, and that
cameras are usually held upright. Each term is broad or has heavy tails, so that the others can
overrule it, for example on stairs or under a steep camera. benchmarks/check_vertical.py leaves out
each term in turn.

Only a standing or hanging body shows the vertical clearly. In any other posture, an unknown object
such as a seat may support the person. If the person never stands, the estimate therefore usually
falls back to a level camera.
"""

from collections.abc import Callable

import numpy as np
from jaxtyping import Float
from scipy.special import expit

from flowpose.arrays import FrameMask, JointMask, Points3D
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import is_finite, left_to_right, normalize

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

# A keypoint with at most this confidence is only a guess.
MIN_CONFIDENCE = 0.5
# The lowest weight of the legs, which applies if they are not detected but only guessed.
_MIN_LEG_WEIGHT = 0.1
# A person stands if the thigh and the shank of a leg are within this angle of the trunk's line,
_MAX_STANDING_BEND_RAD = np.radians(35)
# and the trunk is within this angle of the image's vertical. A steep camera may add more pitch,
_MAX_STANDING_TILT_RAD = np.radians(40)
# but if both hands are this far in front of the chest, the person rather leans on them.
_PROPPING_REACH_M = 0.25
# The standing frames have their full weight if they are at least this fraction of all frames.
_ENOUGH_STANDING_FRACTION = 0.4

# The typical error of a joint's place relative to the floor, and to the centre of mass.
_JOINT_SIGMA_M = 0.06
# The centre of mass may also be off the middle of its supports by this fraction of their spread.
_SUPPORT_FRACTION = 0.7
# The number of joints that touch the ground in standing: both ankles, heels and toes.
_N_STANDING_CONTACTS = 6
# The typical lean of the trunk and of a shank of a person who stands or sits.
_TRUNK_SIGMA_RAD, _SHANK_SIGMA_RAD = np.radians([8, 15])
# The typical error of the line from a hanging body to its hands, and of that from left to right.
_LINE_SIGMA_RAD = np.radians(6)
# The probability that a standing body is not in balance at all, as in a leap.
_UNBALANCED_PROBABILITY = 0.01
# The probability that an unseen object, such as a seat, supports a person who does not stand.
_SUPPORTED_PROBABILITY = 0.2
# The odds that a body which would lean before a level camera really does, as on a wall.
_LEANING_ODDS = 0.5
# The probability that a person leans far to the side.
_SIDEWAYS_PROBABILITY = 0.1
# The typical slope of the trunk of a lying person, and the odds of lying on the side.
_LYING_SIGMA_RAD, _ON_THE_SIDE_ODDS = np.radians(20), 0.6
# The typical error of the height of the body's lowest point. All frames together count as this many
# measurements of that height.
_GROUND_SIGMA_M, _N_GROUND_MEASUREMENTS = 0.04, 8
# The probability that the ground is not level, as on stairs.
_UNEVEN_PROBABILITY = 0.02

# Cameras look down more often than up: their mean pitch, and the typical deviation from it.
_MEAN_PITCH_RAD, _TILT_SIGMA_RAD = np.radians([15, 30])
# Hardly any camera looks down more steeply than this angle.
_MAX_PITCH_RAD = np.radians(68)
# Most people keep the horizon level to within this angle, and many the camera's axis, too. So the
# prior has a narrow peak there, which is `_LEVEL_PEAK` times as high as its broad part.
_LEVEL_SIGMA_RAD, _LEVEL_PEAK = np.radians(4), 3
# The typical error of the camera's height, and the probability that the camera is below the
# person's lowest point, as in front of a stage.
_CAMERA_HEIGHT_SIGMA_M, _BELOW_GROUND_PROBABILITY = 0.2, 0.003

# The vertical is estimated from at most this many frames, so its cost does not grow with the video.
_MAX_FRAMES = 120
# The spacing of each grid of directions. The first is finer than the peaks of the posterior.
_GRID_STEPS_RAD = np.radians(6) / 3 ** np.arange(7)

Direction = Float[np.ndarray, "3"]
Directions = Float[np.ndarray, "K 3"]  # candidates for the vertical, as unit vectors
CandidateScores = Float[np.ndarray, "K"]  # one number for each candidate
FrameScores = Float[np.ndarray, "T K"]

# The up direction of a level camera.
LEVEL_UP = np.array([0.0, -1, 0])


class Body:
    """A sample of a person's postures, from which the vertical is estimated.

    Args:
        joints: The 14 body joints, optionally followed by foot joints, in camera coordinates in
            metres, shape (T, J, 3); NaN if unknown. At least one frame must have both hips.
        confidence: The detector's confidence in these joints from 0 to 1, shape (T, J). NaN or None
            counts as full confidence.
        contact: Which joints rest, as in `Pose.contact`, shape (T, J). None if that is unknown.

    Attributes:
        joints: The joints in the n frames of the sample, shape (n, J, 3).
        centre: The centre of mass of the known joints, shape (n, 3).
        trunk: The unit vector from the hips to the neck, shape (n, 3).
        shanks: The unit vectors from each ankle to its knee, shape (2, n, 3).
        right: The unit vector from the left to the right hip and shoulder, shape (n, 3).
        leg_weight: How far the legs can be trusted, from 0.1 to 1, shape (n, 1).
        may_hang: Whether both hands are above the neck while no foot rests, shape (n,).
        stands: Whether the person seems to stand upright or to hang, shape (n,).
        trust: The weight of the standing frames, which grows from 0 to 1 with their share.
    """

    def __init__(
        self,
        joints: Points3D,
        confidence: Float[np.ndarray, "T _"] | None = None,
        contact: JointMask | None = None,
    ) -> None:
        frames = np.flatnonzero(is_finite(joints[:, HIPS]).all(1))
        # Multiples of the golden ratio cover the video evenly, without aliasing with any periodic
        # motion.
        phases = np.arange(_MAX_FRAMES) * (1 + np.sqrt(5)) / 2 % 1
        sample = frames[np.unique((phases * len(frames)).astype(int))]
        self.joints = joints = joints[sample].astype(float)

        known = is_finite(joints)
        mass = known * _MASS[: joints.shape[1]]
        self.centre = np.einsum("tj,tji->ti", mass / mass.sum(1)[:, None], np.nan_to_num(joints))
        self.trunk = normalize(joints[:, NECK] - joints[:, HIPS].mean(1))
        self.shanks = normalize(joints[:, KNEES] - joints[:, ANKLES]).swapaxes(0, 1)
        shoulders = np.nan_to_num(left_to_right(joints, SHOULDERS))
        self.right = normalize(left_to_right(joints, HIPS) + shoulders)

        trusted = known if confidence is None else known * np.nan_to_num(confidence[sample], nan=1)
        self.leg_weight = trusted[:, ANKLES].max(1, keepdims=True).clip(_MIN_LEG_WEIGHT)
        hands = joints[:, _WRISTS] - joints[:, [NECK]]
        self.may_hang = (np.vecdot(hands, self.trunk[:, None]) > 0).all(1)
        if contact is not None:
            self.may_hang &= ~contact[sample].any(1)
        self.stands = self._find_standing(hands)
        self.trust = min(float(self.stands.mean()) / _ENOUGH_STANDING_FRACTION, 1)

    def _find_standing(self, hands: Float[np.ndarray, "n 2 3"]) -> FrameMask:
        """Mark the frames in which a leg is in line with the trunk, and the trunk is about upright.

        Gravity is not known yet, so upright means upright in the image. `hands` are the wrists
        relative to the neck.
        """
        trunk, bones = self.trunk, normalize(-np.diff(self.joints[:, LIMBS[0]], axis=1))
        is_aligned = np.vecdot(bones, trunk[:, None, None]) > np.cos(_MAX_STANDING_BEND_RAD)
        # A hanging person may bend the knees. Legs that are not visible are no evidence of sitting.
        is_aligned[:, 1] |= self.may_hang[:, None]
        is_straight = is_aligned.all(1).any(1) | (self.leg_weight[:, 0] < MIN_CONFIDENCE)
        reach = np.vecdot(hands, normalize(np.cross(trunk, self.right))[:, None]).min(1)
        max_tilt = np.where(reach > _PROPPING_REACH_M, _MAX_STANDING_TILT_RAD, _MAX_PITCH_RAD)
        is_upright = -trunk[:, 1] > np.cos(max_tilt)
        return is_straight & is_upright & (np.abs(trunk[:, 0]) < np.sin(_MAX_STANDING_TILT_RAD))


def estimate_up(body: Body) -> Direction:
    """Estimate the up direction, by a coarse-to-fine search over the camera's pitch and roll.

    Args:
        body: The person's postures. The camera must not be upside down.

    Returns:
        A unit vector in the camera's axes, shape (3,).
    """
    best, radius = np.zeros(2), round(np.pi / 2 / _GRID_STEPS_RAD[0])
    for step in _GRID_STEPS_RAD:
        grid = best + step * np.mgrid[-radius : radius + 1, -radius : radius + 1].reshape(2, -1).T
        pitch, roll = grid.T
        ups = np.stack([np.sin(roll), *(-np.cos(roll) * [np.cos(pitch), np.sin(pitch)])], -1)
        winner = np.argmax(sum(weight * term(ups, body) for term, weight in TERMS.items()))
        best, radius = grid[winner], 3
    return np.asarray(ups[winner])


def estimate_false_tilt(body: Body, up: Direction) -> Direction:
    """Estimate how far the vertical is wrong because the person leans on an unseen object.

    A man who leans on a wall before a level camera looks like an upright man before a tilted one.
    The terms that do not depend on the posture tell how probable the level camera is.

    Args:
        body: The person's postures.
        up: The estimated up direction, as a unit vector in the camera's axes, shape (3,).

    Returns:
        The vector from `up` to the up direction of a level camera, times that probability.
    """
    ups = np.array([LEVEL_UP, up])
    others = level_ground, camera_above_ground, upright_camera
    level, tilted = np.sum([TERMS[term] * term(ups, body) for term in others], axis=0)
    return np.asarray(expit(level - tilted + np.log(_LEANING_ODDS)) * (LEVEL_UP - up))


def measure_heights(joints: Points3D, up: Float[np.ndarray, "*K 3"]) -> Float[np.ndarray, "T J *K"]:
    """Measure the height of each joint's underside, with which the joint would touch a floor.

    For example, the underside of an ankle is 7 cm below the joint's centre.

    Args:
        joints: The 14 body joints, optionally followed by foot joints, in metres, shape (T, J, 3).
        up: The unit vector that points up, in the axes of the joints, shape (3,). Or K candidates
            for it, shape (K, 3).

    Returns:
        The heights above the origin of the coordinates in metres, shape (T, J) or (T, J, K). An
        unknown joint is infinitely high, so that it never touches the floor.
    """
    clearance = _CLEARANCE_M[: joints.shape[1]].astype(joints.dtype)
    clearance = np.where(is_finite(joints), clearance, -np.inf)
    return np.asarray(((np.nan_to_num(joints) @ up.T).T - clearance.T).T)


def standing_balance(ups: Directions, body: Body) -> CandidateScores:
    """A body that stands or hangs is in balance."""
    if not body.stands.any():
        return np.zeros(len(ups))
    logs = np.log(_score_balance(ups, body)[body.stands] + _UNBALANCED_PROBABILITY)
    return np.asarray(body.trust * logs.sum(0) / len(logs))


def other_balance(ups: Directions, body: Body) -> CandidateScores:
    """In any other posture, the body is in balance, or an unseen object supports it."""
    if body.stands.all():
        return np.zeros(len(ups))
    # Sitting upright counts twice, because it needs no floor under the lowest joints.
    balance = _score_balance(ups, body) + _score_upright(ups, body)
    logs = np.log(balance[~body.stands] + _SUPPORTED_PROBABILITY)
    return np.asarray(logs.sum(0) / len(body.stands))


def level_sides(ups: Directions, body: Body) -> CandidateScores:
    """The left and the right side are equally high, unless the person lies on one side."""
    slopes, trunk_slopes = (np.nan_to_num(line) @ ups.T for line in (body.right, body.trunk))
    is_level = _student((slopes / _LINE_SIGMA_RAD) ** 2) + _SIDEWAYS_PROBABILITY
    lies = np.exp(-0.5 * (trunk_slopes / _LYING_SIGMA_RAD) ** 2)
    return np.asarray(np.log(np.maximum(is_level, _ON_THE_SIDE_ODDS * lies)).mean(0))


def level_ground(ups: Directions, body: Body) -> CandidateScores:
    """The body's lowest point keeps its height. This counts less if the legs are not visible."""
    lowest = measure_heights(body.joints, ups).min(1)
    scatter = np.abs(lowest - np.median(lowest, axis=0)).mean(0) * body.leg_weight.mean()
    is_level = (1 + (scatter / _GROUND_SIGMA_M) ** 2) ** (-_N_GROUND_MEASUREMENTS / 2)
    return np.log(is_level + _UNEVEN_PROBABILITY + (1 - body.trust) * _SUPPORTED_PROBABILITY)


def camera_above_ground(ups: Directions, body: Body) -> CandidateScores:
    """The camera is higher than the lowest point that the body reaches."""
    height = -measure_heights(body.joints, ups).min((0, 1))
    return np.log((1 + np.tanh(height / _CAMERA_HEIGHT_SIGMA_M)) / 2 + _BELOW_GROUND_PROBABILITY)


def upright_camera(ups: Directions, body: Body) -> CandidateScores:
    """The camera has little roll, and is level or looks slightly down."""
    pitch, roll = np.arcsin([-ups[:, 2], ups[:, 0]])
    tilt = np.hypot(pitch - _MEAN_PITCH_RAD, roll) / _TILT_SIGMA_RAD
    is_level = np.exp(-0.5 * (np.hypot(pitch, roll) / _LEVEL_SIGMA_RAD) ** 2)
    # A standing body reveals a tilt of a few degrees, which the peak would hide.
    peak = np.log1p((1 - body.trust) * _LEVEL_PEAK * is_level)
    return np.asarray(peak - np.log1p((roll / _LEVEL_SIGMA_RAD) ** 2) - tilt**2 / 2)


# Each term is a log-likelihood of K candidates for the up direction. Its weight is the number of
# independent measurements that it stands for, which is small because a pose's errors persist.
TERMS: dict[Callable[[Directions, Body], CandidateScores], float] = {
    standing_balance: 4,
    other_balance: 1,
    level_sides: 2,
    level_ground: 1,
    camera_above_ground: 1,
    upright_camera: 1,
}


def _score_balance(ups: Directions, body: Body) -> FrameScores:
    """Add the likelihoods of three kinds of balance: over supports, upright, and hanging."""
    to_hands = normalize(body.joints[:, _WRISTS].mean(1) - body.centre)
    errors = (_measure_angles(to_hands, ups) / _LINE_SIGMA_RAD) ** 2
    hanging = body.may_hang[:, None] * np.nan_to_num(_student(errors, dimensions=2))
    # A standing body scores both as supported and as upright, so a hanging one counts twice, too.
    return _score_support(ups, body) + _score_upright(ups, body) + 2 * hanging


def _score_support(ups: Directions, body: Body) -> FrameScores:
    """Score whether many joints would touch the ground, with the centre of mass above them."""
    offsets = (body.joints - body.centre[:, None]).astype(np.float32)
    heights = measure_heights(offsets, ups.astype(np.float32))
    gaps = heights - heights.min(1, keepdims=True)
    contact = np.exp(-0.5 * np.minimum(gaps / _JOINT_SIGMA_M, 8) ** 2)
    # A wrist stands for the whole hand, which counts like the three joints of a foot.
    contact[:, _WRISTS] *= 3
    n_contacts = contact.sum(1)

    def mean(values: Float[np.ndarray, "T J K"]) -> FrameScores:
        return np.einsum("tjk,tjk->tk", contact, values) / n_contacts

    # The Mahalanobis distance of the centre of mass from the contacts, seen from above.
    x, z = (
        np.nan_to_num(offsets) @ axes.T.astype(np.float32) for axes in list_horizontal_axes(ups)
    )
    mean_x, mean_z = mean(x), mean(z)
    xx = _JOINT_SIGMA_M**2 + _SUPPORT_FRACTION**2 * (mean(x * x) - mean_x**2)
    zz = _JOINT_SIGMA_M**2 + _SUPPORT_FRACTION**2 * (mean(z * z) - mean_z**2)
    xz = _SUPPORT_FRACTION**2 * (mean(x * z) - mean_x * mean_z)
    errors = (zz * mean_x**2 - 2 * xz * mean_x * mean_z + xx * mean_z**2) / (xx * zz - xz**2)
    # Many contacts raise the score, because many joints are level only by coincidence in a
    # direction that is not up. But a standing body that faces the camera is flat, too. If a
    # side bend makes its balance poor, it would seem to lie under a camera at the ceiling. So a
    # standing body gets no score for such steep directions.
    n_contacts *= ~np.outer(body.stands, np.abs(ups[:, 2]) > np.sin(_MAX_PITCH_RAD))
    return body.leg_weight * n_contacts / _N_STANDING_CONTACTS * _student(errors, dimensions=2)


def _score_upright(ups: Directions, body: Body) -> FrameScores:
    """Score from 0 to 1 whether the trunk and a shank would be upright. The other leg may swing."""
    # Without the shank, the room would be tilted around a person who bends over.
    shank = np.nan_to_num(np.fmin(*_measure_angles(body.shanks, ups))) / _SHANK_SIGMA_RAD
    trunk = _measure_angles(body.trunk, ups) / _TRUNK_SIGMA_RAD
    return np.nan_to_num(_student(trunk**2 + body.leg_weight * shank**2, dimensions=2))


def _measure_angles(
    directions: Float[np.ndarray, "*n 3"], ups: Directions
) -> Float[np.ndarray, "*n K"]:
    """Measure the angle in radians between each unit vector and each candidate."""
    return np.arccos((directions @ ups.T).clip(-1, 1))


def _student(
    squared_errors: Float[np.ndarray, "*n"], dimensions: int = 1, degrees_of_freedom: int = 3
) -> Float[np.ndarray, "*n"]:
    """Evaluate the heavy-tailed density of Student's t distribution, scaled to a peak of 1."""
    return (1 + squared_errors / degrees_of_freedom) ** (-(degrees_of_freedom + dimensions) / 2)


def list_horizontal_axes(ups: Directions) -> tuple[Directions, Directions]:
    """Compute two orthogonal unit vectors that span the horizontal plane of each up direction."""
    first = normalize(np.cross(ups, np.eye(3)[np.abs(ups).argmin(1)]))
    return first, np.cross(ups, first)
