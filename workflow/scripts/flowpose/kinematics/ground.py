"""Estimating the world frame of a pose: the direction of gravity, the ground and the heading.

The vertical is the maximum of a posterior over all directions. Its factors say that the person is
in balance, that the ground is level, and that cameras are usually held upright. Each factor has
heavy tails, so that the others overrule it on stairs, or if the camera is steep or rolled.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points3D, Transform, Vectors
from flowpose.geometry.skeletons import ANKLES, HEAD, HIPS, KNEES, NECK, SHOULDERS, WITH_FEET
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
# On a wide support, this fraction of its extent is added.
_SUPPORT_FRACTION = 0.5
# The typical lean of the trunk of somebody who stands or sits.
_TRUNK_SIGMA_RAD = np.radians(8)
# The same for the shanks.
_SHANK_SIGMA_RAD = np.radians(15)
# The typical angle between the vertical and the line from a hanging body to its hands.
_HANGING_SIGMA_RAD = np.radians(4)
# The typical slope of the line from the left to the right side of the body.
_SIDEWAYS_SIGMA_RAD = np.radians(6)
# How likely somebody lies on the side, or leans far to it.
_SIDEWAYS_PROBABILITY = 0.1
# How likely a posture is in no kind of balance, as in a leap.
_UNBALANCED_PROBABILITY = 0.01
# The weight of the support if the legs are only guessed.
_MIN_LEG_WEIGHT = 0.1
# The errors of a pose persist over time. So all frames together count as this many postures.
_INDEPENDENT_POSTURES = 3
# The typical error of the height of the body's lowest point.
_GROUND_SIGMA_M = 0.04
# All frames together count as this many measurements of the ground.
_INDEPENDENT_CONTACTS = 8
# How likely the ground is not level, as on stairs.
_UNEVEN_PROBABILITY = 0.02
# The typical angle by which a camera looks up or down.
_PITCH_SIGMA_RAD = np.radians(20)
# People keep the horizon level much more carefully.
_ROLL_SIGMA_RAD = np.radians(4)
# A camera is hardly ever farther than this below the lowest point of the person.
_BELOW_GROUND_SIGMA_M = 0.3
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
Scores = Float[np.ndarray, "K"]  # one number for each candidate
FrameScores = Float[np.ndarray, "T K"]


def add_world_frame(pose: Pose, measured_up: tuple[Direction, float] | None = None) -> Pose:
    """Find the world frame of a pose.

    Args:
        pose: The pose, with its feet and its confidence if it has any.
        measured_up: See `estimate_camera_to_world`.

    Returns:
        A copy of the pose with `camera_to_world`.
    """
    frames = pose.estimated if pose.estimated.any() else slice(None)
    confidence = None if pose.confidence is None else pose.confidence[frames]
    transform = estimate_camera_to_world(pose.joints_and_feet[frames], confidence, measured_up)
    return replace(pose, camera_to_world=transform)


def estimate_camera_to_world(
    joints: Points3D,
    confidence: Float[np.ndarray, "T _"] | None = None,
    measured_up: tuple[Direction, float] | None = None,
) -> Transform:
    """Estimate the rigid transform from the axes of a fixed camera to those of the world.

    In the world, y is up and the ground is at y = 0. On stairs, that is the lowest step. The hips
    start above the origin. The person mostly faces +x, with the right side toward +z.

    Args:
        joints: METRO_14 or WITH_FEET in camera coordinates in m, shape (T, J, 3); NaN if unknown.
        confidence: The detector's confidence in these joints, from 0 to 1. Legs count less where
            it is low. If None, all joints count as seen.
        measured_up: Another measurement of the vertical: a vector that points up, in the camera's
            axes, and its standard deviation about each axis in rad.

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

    up = _maximise_over_directions(lambda ups: _log_posterior(ups, body, measured_up))
    right = _find_right(joints[sample].astype(float), up)
    transform = np.eye(4)
    transform[:3, :3] = np.cross(up, right), up, right
    transform[:3, 3] = -transform[:3, :3] @ joints[frames[0], HIPS].mean(0)
    heights = (joints @ up)[frames] - _CLEARANCE_M[: joints.shape[1]]
    transform[1, 3] = -_find_lowest_level(np.nanmin(heights, axis=1))
    return transform


class _Body:
    """A person's postures in T frames, and how well they agree with K candidates for up."""

    def __init__(self, joints: Points3D, leg_weight: Float[np.ndarray, "T"]) -> None:
        known = is_finite(joints)
        mass = known * _MASS[: joints.shape[1]]
        self.centre = np.einsum("tj,tji->ti", mass / mass.sum(1)[:, None], np.nan_to_num(joints))
        self.offsets = np.nan_to_num(joints - self.centre[:, None]).astype(np.float32)
        # An unknown joint never touches the ground.
        self.clearance = np.where(known, _CLEARANCE_M[: joints.shape[1]], -np.inf)
        self.leg_weight = np.where(known[:, ANKLES].any(1), leg_weight, _MIN_LEG_WEIGHT)[:, None]
        self.trunk = joints[:, NECK] - joints[:, HIPS].mean(1)
        self.shanks = (joints[:, KNEES] - joints[:, ANKLES]).mean(1)
        self.right = left_to_right(joints, HIPS) + np.nan_to_num(left_to_right(joints, SHOULDERS))
        self.to_hands = joints[:, _WRISTS].mean(1) - self.centre
        above_head = np.einsum("tsi,ti->ts", joints[:, _WRISTS] - joints[:, [HEAD]], self.trunk)
        self.hands_are_up = (above_head > 0).all(1, keepdims=True)

    def heights(self, ups: Directions) -> Float[np.ndarray, "T J K"]:
        """Return the height of the body's surface under each joint, m from the centre of mass."""
        return self.offsets @ ups.T.astype(np.float32) - np.float32(self.clearance[..., None])

    def stands(self, ups: Directions, heights: Float[np.ndarray, "T J K"]) -> FrameScores:
        """Return the likelihood that the lowest joints carry the body: feet, hands or back."""
        gaps = heights - heights.min(1, keepdims=True)
        pressure = np.exp(-0.5 * np.minimum(gaps / _CONTACT_SIGMA_M, 8) ** 2)
        pressure /= pressure.sum(1, keepdims=True)
        # The horizontal vector from the centre of mass to the centre of pressure, shape (T, 3, K).
        centres = self.offsets.mT @ pressure
        centres -= (centres * ups.T).sum(1, keepdims=True) * ups.T
        distance = np.linalg.norm(centres, axis=1, keepdims=True)
        along = self.offsets @ (centres / np.maximum(distance, 1e-6))
        extent_squared = (pressure * (along - distance) ** 2).sum(1)
        variance = _BALANCE_SIGMA_M**2 + _SUPPORT_FRACTION**2 * extent_squared
        return self.leg_weight * _student(distance[:, 0] ** 2 / variance, dimensions=2)

    def is_upright(self, ups: Directions) -> FrameScores:
        """Return the likelihood that trunk and shanks are upright, as on the feet or on a seat."""
        trunk = _squared_angles(self.trunk, ups) / _TRUNK_SIGMA_RAD**2
        shanks = np.nan_to_num(_squared_angles(self.shanks, ups)) / _SHANK_SIGMA_RAD**2
        return np.nan_to_num(_student(trunk + self.leg_weight * shanks, dimensions=2))

    def hangs(self, ups: Directions) -> FrameScores:
        """Return the likelihood that the centre of mass hangs under the hands."""
        errors = _squared_angles(self.to_hands, ups) / _HANGING_SIGMA_RAD**2
        return self.hands_are_up * np.nan_to_num(_student(errors, dimensions=2))

    def is_level_sideways(self, ups: Directions) -> FrameScores:
        """Return the likelihood that the left and the right side are at the same height."""
        slopes = np.nan_to_num(normalize(self.right)) @ ups.T
        return _student((slopes / _SIDEWAYS_SIGMA_RAD) ** 2) + _SIDEWAYS_PROBABILITY


def _log_posterior(
    ups: Directions, body: _Body, measured_up: tuple[Direction, float] | None
) -> Scores:
    """Return the log probability that each direction is up, apart from a constant."""
    heights = body.heights(ups)
    balance = body.stands(ups, heights) + body.is_upright(ups) + body.hangs(ups)
    score = _INDEPENDENT_POSTURES * np.log(balance + _UNBALANCED_PROBABILITY).mean(0)
    score += np.log(body.is_level_sideways(ups)).mean(0)

    # The lowest point of the body stays on a level ground, and the camera is above that.
    lowest = heights.min(1) + body.centre @ ups.T
    scatter = np.abs(lowest - np.median(lowest, axis=0)).mean(0) * body.leg_weight.mean()
    is_level = (1 + (scatter / _GROUND_SIGMA_M) ** 2) ** (-_INDEPENDENT_CONTACTS / 2)
    score += np.log(is_level + _UNEVEN_PROBABILITY)
    score += np.log(_student((lowest.min(0).clip(0) / _BELOW_GROUND_SIGMA_M) ** 2))

    pitch, roll = np.arcsin(ups[:, [2, 0]].clip(-1, 1)).T
    score += np.log(_student((pitch / _PITCH_SIGMA_RAD) ** 2))
    score += np.log(_student((roll / _ROLL_SIGMA_RAD) ** 2, degrees_of_freedom=1))
    if measured_up is not None:
        direction, sigma = measured_up
        score += np.log(_student(_squared_angles(direction[None], ups)[0] / sigma**2, dimensions=2))
    return score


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


def _maximise_over_directions(score: Callable[[Directions], Scores]) -> Direction:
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


def _find_right(joints: Points3D, up: Direction) -> Direction:
    """Return the horizontal direction in which the person's right side mostly points."""
    horizontal_axes = np.linalg.svd(up[None])[2][1:]
    hip_axes = left_to_right(joints, HIPS) @ horizontal_axes.T
    # Unlike the mean, the principal axis does not cancel in a walk there and back.
    axis = np.linalg.eigh(hip_axes.T @ hip_axes)[1][:, -1]
    return np.asarray(np.copysign(1, hip_axes.sum(0) @ axis) * axis @ horizontal_axes)


def _find_lowest_level(heights: Float[np.ndarray, "n"]) -> float:
    """Return the height of the ground, from that of the body's lowest point in each frame, m."""
    bottom = np.quantile(heights, _OUTLIER_FRACTION, method="lower")
    return float(np.median(heights[heights < bottom + _LEVEL_RANGE_M]))
