"""Estimating a world frame from a 3D pose: the direction of gravity, the ground and the heading.

This step runs after the pose has been refined. It needs no images, only the person's postures in
the axes of a static camera.

The up direction is the maximum of a posterior over all directions. The posterior's factors say that
the person is in balance, that the ground is level, and that cameras are usually held upright. Each
factor is broad or has heavy tails, so that the others can overrule it, for example on stairs or
under a steep camera.

Only a standing or hanging body shows the vertical clearly. In any other posture, the person may be
supported by an unknown object such as a seat. Frames with such postures therefore get a low weight.
If the person never stands, the estimate usually falls back to a level camera.
"""

import logging
from collections.abc import Callable
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.ndimage import grey_opening

from flowpose.arrays import FrameMask, JointMask, Points3D, Times, Transform, Values, Vectors
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import is_finite, left_to_right, norm, normalize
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
# If the points of support are spread out, this fraction of their standard deviation is added to
# that distance.
_SUPPORT_FRACTION = 0.7
# The number of joints that touch the ground in standing: both ankles, heels and toes.
_N_STANDING_CONTACTS = 6
# A wrist stands for the whole hand, which counts like the three joints of a foot.
_CONTACTS_PER_HAND = 3
# The typical lean of the trunk of a person who stands or sits.
_TRUNK_SIGMA_RAD = np.radians(8)
# The typical lean of that person's shank.
_SHANK_SIGMA_RAD = np.radians(15)
# The typical angle between the vertical and the line from a hanging body to its hands.
_HANGING_SIGMA_RAD = np.radians(6)
# A standing posture scores twice, as supported and as upright. A hanging posture has only one
# score, which is therefore doubled.
_HANGING_WEIGHT = 2
# The typical slope of the line from the left to the right side of the body.
_SIDEWAYS_SIGMA_RAD = np.radians(6)
# The probability that a person leans far to the side.
_SIDEWAYS_PROBABILITY = 0.1
# The typical slope of the trunk of a lying person, who may be propped on an elbow.
_LYING_SIGMA_RAD = np.radians(20)
# The probability of lying on the side, relative to lying on the back or the belly.
_ON_THE_SIDE_PROBABILITY = 0.6
# The probability that a posture is not in balance at all, as in a leap.
_UNBALANCED_PROBABILITY = 0.01
# The probability that an unseen object, such as a seat, supports a person who does not stand. It is
# relative to the probability of a good balance.
_SEAT_PROBABILITY = 0.2
# A person stands if the thigh and the shank of a leg are within this angle of the trunk's line,
_MAX_STANDING_BEND_RAD = np.radians(35)
# and the trunk is within this angle of the image's vertical. A steep camera may add more pitch,
_MAX_STANDING_TILT_RAD = np.radians(40)
# but if both hands are this far in front of the chest, the person rather leans on them.
_PROPPING_REACH_M = 0.25
# The standing frames have their full weight if they are at least this fraction of all frames.
_ENOUGH_STANDING_FRACTION = 0.4
# At that weight, the other postures are accepted if they move the vertical by less than this angle.
_MAX_DISAGREEMENT_RAD = np.radians(10)
# The lowest weight of the legs, which applies if they are not detected but only guessed.
_MIN_LEG_WEIGHT = 0.1
# Legs with a lower weight than this count as not visible.
_MIN_SEEN_LEG_WEIGHT = 0.5
# The errors of a pose persist over time, so frames are not independent measurements. All standing
# frames together count as this many postures, and all other frames as one.
_INDEPENDENT_POSTURES = 4
# The sideways slope counts as two measurements, one from the hips and one from the shoulders.
_INDEPENDENT_SIDEWAYS_SLOPES = 2
# The typical error of the height of the body's lowest point.
_GROUND_SIGMA_M = 0.04
# All frames together count as this many measurements of the ground.
_INDEPENDENT_CONTACTS = 8
# The probability that the ground is not level, as on stairs.
_UNEVEN_PROBABILITY = 0.02
# The mean downward pitch of a camera. Cameras look down more often than up.
_MEAN_PITCH_RAD = np.radians(15)
# The typical angle by which a camera deviates from that mean, in any direction.
_TILT_SIGMA_RAD = np.radians(30)
# Many cameras are level to within this angle. So the prior has a narrow peak there, which is
# `_LEVEL_PEAK` times as high as its broad part.
_LEVEL_SIGMA_RAD = np.radians(5)
_LEVEL_PEAK = 3
# Hardly any camera looks down more steeply than this angle.
_MAX_PITCH_RAD = np.radians(68)
# Most people also keep the horizon level, to within this angle.
_ROLL_SIGMA_RAD = np.radians(4)
# The typical error of the camera's height above the ground.
_CAMERA_HEIGHT_SIGMA_M = 0.2
# The probability that the camera is below the person's lowest point, as in front of a theatre
# stage.
_BELOW_GROUND_PROBABILITY = 0.003
# The degrees of freedom of Student's t distributions. Few give heavy tails.
_DEGREES_OF_FREEDOM = 3

# The vertical is estimated from at most this many frames, so its cost does not grow with the video.
_MAX_FRAMES = 120
# The spacing of the first grid of directions. It is finer than the peaks of the posterior.
_GRID_STEP_RAD = np.radians(6)
# Each further grid has a third of the spacing. The last one has 0.01 degrees.
_N_REFINEMENTS = 6
# In this fraction of the frames, errors of the pose may put the body below the ground.
_OUTLIER_FRACTION = 0.02
# Lowest points within this range of heights are on the same level. The step of a stair is higher.
_LEVEL_RANGE_M = 0.12
# A slope gets a warning if it rises by more than this, but by less per metre of path than stairs.
_MIN_SLOPE_RISE_M, _MAX_SLOPE = 0.25, 0.35
# For that warning, the ground's range of heights is measured between these quantiles, and without
# jumps up to this duration.
_GROUND_QUANTILES, _MAX_JUMP_S = (0.02, 0.98), 1.0

_log = logging.getLogger(__name__)


Direction = Float[np.ndarray, "3"]
Directions = Float[np.ndarray, "K 3"]  # candidates for the vertical, as unit vectors
CandidateScores = Float[np.ndarray, "K"]  # one number for each candidate
FrameScores = Float[np.ndarray, "T K"]


def add_world_frame(pose: Pose) -> Pose:
    """Estimate the direction of gravity and the ground plane from a person's 3D pose sequence.

    Frames whose pose is only interpolated are not used, unless all frames are interpolated.

    Args:
        pose: The 3D poses over time, in the coordinates of a camera that does not move. If the real
            camera moves, its motion must have been removed.

    Returns:
        A copy of `pose` whose field `camera_to_world` holds the rigid transform to world
        coordinates. In the world, y is up, the ground is at y = 0, and the person mostly faces +x.
    """
    frames = pose.estimated if pose.estimated.any() else slice(None)
    confidence = None if pose.confidence is None else pose.confidence[frames]
    contact = None if pose.contact is None else pose.contact[frames]
    transform = estimate_camera_to_world(pose.joints_and_feet[frames], confidence, contact)
    return replace(pose, camera_to_world=transform)


def warn_of_slope(pose: Pose, time: Times) -> None:
    """Log a warning if a person seems to walk up or down a slope that is less steep than stairs.

    An error of a few degrees in the vertical looks just like such a slope, and is more common.

    Args:
        pose: A pose in T frames with its `camera_to_world`.
        time: The time of each frame in seconds, shape (T,).
    """
    assert pose.camera_to_world is not None
    # A travelling camera has a warning of its own.
    frames = pose.estimated & _has_confident_foot(pose.confidence, len(time))
    if not frames.any() or pose.camera_estimate.travels is not None:
        return
    joints = pose.joints_and_feet[frames]
    lowest = np.nanmin(measure_heights(joints, pose.camera_to_world[1, :3]), axis=1)
    ground = grey_opening(lowest, 1 + 2 * round(_MAX_JUMP_S / 2 / frame_interval(time)))
    low, high = np.argsort(ground)[[round(q * (len(ground) - 1)) for q in _GROUND_QUANTILES]]
    rise = ground[high] - ground[low]
    distance = norm((joints[high, HIPS] - joints[low, HIPS]).mean(0))
    if _MIN_SLOPE_RISE_M < rise < _MAX_SLOPE * distance:
        _log.warning(
            "the ground under the person seems to be %.1f m higher at %.1f s than at %.1f s of "
            "their track. If the ground is level, the vertical is wrong by about %.0f degrees, and "
            "so are heights and leans (give the focal length, and film the feet from above knee "
            "height)",
            rise,
            *time[frames][[high, low]],
            np.degrees(np.arcsin(rise / distance)),
        )


def estimate_camera_to_world(
    joints: Points3D,
    confidence: Float[np.ndarray, "T _"] | None = None,
    contact: JointMask | None = None,
) -> Transform:
    """Estimate the rigid transform from a static camera to the world, from a person's postures.

    In the world, y is up, and y = 0 is the lowest level that the body touches. The hips start above
    the origin, and the person mostly faces +x, with their right side toward +z.

    A video does not record gravity, so the up direction is estimated. A direction is likely if it
    puts the body's centre of mass above the points of support, and if it is near the camera's own
    up direction.

    Args:
        joints: The 3D joints (the 14 body joints, optionally followed by foot joints) in camera
            coordinates, in metres, shape (T, J, 3); NaN if unknown.
        confidence: The detector's confidence in these joints from 0 to 1, shape (T, J). The legs
            count less in frames where both ankles have a low confidence. If None, all joints count
            as visible.
        contact: Which joints rest, as in `Pose.contact`, shape (T, J). Only the frames with a
            confident contact show the ground, unless there are none.

    Returns:
        The matrix for homogeneous column vectors, shape (4, 4). If no frame has both hips, the
        matrix only turns the camera's axes so that y is up.
    """
    frames = np.flatnonzero(is_finite(joints[:, HIPS]).all(1))
    if not len(frames):
        return np.diag([1.0, -1, -1, 1])
    # Multiples of the golden ratio cover the video evenly, without aliasing with any periodic
    # motion.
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

    contact = np.zeros(joints.shape[:2], bool) if contact is None else contact
    is_confident = _has_confident_foot(confidence, len(joints))
    candidates = contact.any(1) & is_confident, is_confident, np.ones(len(joints), bool)
    grounded = next(frames[mask[frames]] for mask in candidates if mask[frames].any())
    levels = measure_ground_levels(joints[grounded], up, contact[grounded])
    transform[1, 3] = -_find_lowest_level(levels)
    return transform


def measure_heights(joints: Points3D, up: Direction) -> Float[np.ndarray, "T J"]:
    """Measure the height of each joint's underside, with which the joint would touch a floor.

    For example, the underside of an ankle is 7 cm below the joint's centre.

    Args:
        joints: The 14 body joints, optionally followed by foot joints, in metres, shape (T, J, 3).
        up: The unit vector that points up, in the axes of the joints, shape (3,).

    Returns:
        The heights above the origin of the coordinates in metres, shape (T, J).
    """
    return np.asarray(joints @ up - _CLEARANCE_M[: joints.shape[1]])


def measure_ground_levels(joints: Points3D, up: Direction, contact: JointMask) -> Values:
    """Measure the height of the surface that supports a person, in each frame.

    That is the mean height of the resting heels and toes. If no foot rests, or if another part of
    the body is lower than the feet, it is the height of the body's lowest point.

    Args:
        joints: The joints in metres as for `measure_heights`, shape (T, J, 3); NaN if unknown.
        up: The unit vector that points up, in the axes of the joints, shape (3,).
        contact: Which joints rest, as in `Pose.contact`, shape (T, J).

    Returns:
        The heights above the origin of the coordinates in metres, shape (T,).
    """
    heights = measure_heights(joints, up)
    lowest = np.nanmin(heights, axis=1)
    supports = contact & (heights < lowest[:, None] + _LEVEL_RANGE_M)
    mean = np.where(supports, heights, 0).sum(1) / supports.sum(1).clip(1)
    return np.where(supports.any(1), mean, lowest)


def _has_confident_foot(confidence: Float[np.ndarray, "T _"] | None, n_frames: int) -> FrameMask:
    """Mark the frames in which the detector is sure of an ankle, or states no confidence."""
    if confidence is None:
        return np.ones(n_frames, bool)
    return np.asarray(~(confidence[:, ANKLES] < _MIN_SEEN_LEG_WEIGHT).all(1))


class _Body:
    """Scores candidates for the up direction by how physically plausible they make a person's pose.

    Each `score_` method takes K candidate unit vectors in the camera's axes, and returns an
    unnormalised likelihood for each of the T frames and each candidate.

    Attributes:
        centre: The centre of mass of the known joints, shape (T, 3).
        offsets: The joints relative to the centre of mass, shape (T, J, 3).
        clearance: The distance from each joint's centre to the floor when that body part rests on
            the floor, such as 0.07 m for an ankle, shape (T, J).
        leg_weight: The argument `leg_weight`, set to 0.1 in frames where both ankles are unknown,
            shape (T, 1).
        trunk: The vector from the midpoint of the hips to the neck, shape (T, 3).
        shanks: The vectors from the right and the left ankle to their knees, shape (2, T, 3).
        right: The sum of the left-to-right vectors of the hips and the shoulders, shape (T, 3).
        to_hands: The vector from the centre of mass to the midpoint of the wrists, shape (T, 3).
        hands_are_up: Whether both wrists are above the neck, measured along the trunk's axis, shape
            (T, 1).
        stands: Whether the person stands, or hangs from their hands, shape (T,).
    """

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
        """Mark the frames in which the person seems to stand upright or to hang from their hands.

        The direction of gravity is not known yet, so two simple conditions are used. First, at
        least one leg must be in line with the trunk; this is not required if the legs are not
        visible. Second, the trunk must be roughly upright as seen from the camera.
        """
        trunk = normalize(self.trunk)
        bones = normalize(-np.diff(joints[:, LIMBS[0]], axis=1))
        is_aligned = np.vecdot(bones, trunk[:, None, None]) > np.cos(_MAX_STANDING_BEND_RAD)
        # A hanging person may bend the knees. Legs that are not visible are no evidence of sitting.
        is_aligned[:, 1] |= self.hands_are_up
        is_straight = is_aligned.all(1).any(1) | (self.leg_weight[:, 0] < _MIN_SEEN_LEG_WEIGHT)
        forward = normalize(np.cross(trunk, self.right))
        reach = np.vecdot(joints[:, _WRISTS] - joints[:, [NECK]], forward[:, None]).min(1)
        max_tilt = np.where(reach > _PROPPING_REACH_M, _MAX_STANDING_TILT_RAD, _MAX_PITCH_RAD)
        is_upright = -trunk[:, 1] > np.cos(max_tilt)
        return is_straight & is_upright & (np.abs(trunk[:, 0]) < np.sin(_MAX_STANDING_TILT_RAD))

    def heights(self, ups: Directions) -> Float[np.ndarray, "T J K"]:
        """Compute how high each joint's underside is, for each candidate up direction.

        The underside is the point at which the body part would touch a floor. It is taken to be a
        fixed distance below the joint's centre, such as 7 cm for an ankle.

        Args:
            ups: K candidates for the up direction, as unit vectors in the camera's axes, shape (K,
                3).

        Returns:
            The heights above the centre of mass in metres, shape (T, J, K). Unknown joints get an
            infinite height, so that they never count as touching the ground.
        """
        return self.offsets @ ups.T.astype(np.float32) - self.clearance[..., None]

    def score_support(self, ups: Directions, heights: Float[np.ndarray, "T J K"]) -> FrameScores:
        """Score candidate up directions by how well the body is balanced over its lowest joints.

        The lowest joints, such as the feet, the hands or the back, are taken to touch the ground.
        The score is high if there are many such contacts, and if the centre of mass is above them.

        Args:
            ups: K candidates for the up direction, as unit vectors in the camera's axes, shape (K,
                3).
            heights: The height of each joint's underside (where it would touch a floor) above the
                centre of mass, for each frame, joint and candidate, in metres, shape (T, J, K).

        Returns:
            An unnormalised likelihood for each frame and candidate, shape (T, K).
        """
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
        # Many contacts raise the score, because many joints are level only by coincidence in a
        # direction that is not up. But a standing body that faces the camera is flat, too. If a
        # side bend makes its balance poor, it would seem to lie under a camera at the ceiling. So a
        # standing body gets no score for such steep directions.
        n_contacts *= ~np.outer(self.stands, np.abs(ups[:, 2]) > np.sin(_MAX_PITCH_RAD))
        return self.leg_weight * n_contacts / _N_STANDING_CONTACTS * _student(errors, dimensions=2)

    def score_upright(self, ups: Directions) -> FrameScores:
        """Score candidate up directions by how upright the trunk and at least one shank would be.

        Both are about vertical when a person stands or sits.

        Args:
            ups: K candidates for the up direction, as unit vectors in the camera's axes, shape (K,
                3).

        Returns:
            An unnormalised likelihood from 0 to 1 for each frame and candidate, shape (T, K).
        """
        trunk = _squared_angles(self.trunk, ups) / _TRUNK_SIGMA_RAD**2
        # The other leg may swing, or be crossed.
        shank = np.fmin(*(_squared_angles(shank, ups) for shank in self.shanks))
        shank = np.nan_to_num(shank) / _SHANK_SIGMA_RAD**2
        return np.nan_to_num(_student(trunk + self.leg_weight * shank, dimensions=2))

    def score_hanging(self, ups: Directions) -> FrameScores:
        """Score candidate up directions by how well they fit a person who hangs from their hands.

        The score is highest if the centre of mass is vertically below the hands.

        Args:
            ups: K candidates for the up direction, as unit vectors in the camera's axes, shape (K,
                3).

        Returns:
            An unnormalised likelihood for each frame and candidate, shape (T, K). It is 0 in frames
            in which the person does not hold both hands above the neck, as measured along the
            trunk.
        """
        errors = _squared_angles(self.to_hands, ups) / _HANGING_SIGMA_RAD**2
        return _HANGING_WEIGHT * self.hands_are_up * np.nan_to_num(_student(errors, dimensions=2))

    def score_level_sides(self, ups: Directions) -> FrameScores:
        """Score candidate up directions by whether the body's left and right side would be level.

        The score is highest if the left-to-right axis of the hips and the shoulders is horizontal.
        If a candidate implies that the person is lying down, a tilt of this line is hardly
        penalised, because people may lie on their side.

        Args:
            ups: K candidates for the up direction, as unit vectors in the camera's axes, shape (K,
                3).

        Returns:
            An unnormalised likelihood for each frame and candidate, shape (T, K).
        """
        slopes = np.nan_to_num(normalize(self.right)) @ ups.T
        is_level = _student((slopes / _SIDEWAYS_SIGMA_RAD) ** 2) + _SIDEWAYS_PROBABILITY
        # A lying person may lie on one side. Then the slope shows nothing, and the camera's prior
        # decides.
        lies = np.exp(-0.5 * (np.nan_to_num(normalize(self.trunk)) @ ups.T / _LYING_SIGMA_RAD) ** 2)
        return np.maximum(is_level, _ON_THE_SIDE_PROBABILITY * lies)


def _find_up(body: _Body) -> Direction:
    """Estimate the up direction (opposite to gravity) from a person's 3D poses.

    A robust estimate is made mainly from the frames in which the person stands. A second estimate
    uses all frames with equal weight. If the two agree to within a few degrees, the all-frames
    estimate is returned. If they disagree, the robust one is returned. The result is a unit vector
    in the camera's axes.
    """
    cautious = _maximise_over_directions(lambda ups: _log_posterior(ups, body, body.stands))
    if body.stands.all() or not body.stands.any():
        return cautious
    from_all = _maximise_over_directions(lambda ups: _log_posterior(ups, body, body.stands | True))
    agrees = cautious @ from_all > np.cos(_weigh_standing(body.stands) * _MAX_DISAGREEMENT_RAD)
    return from_all if agrees else cautious


def _weigh_standing(stands: FrameMask) -> float:
    """Compute how much weight the frames with a standing person get in estimating the vertical.

    `stands` marks these frames. The weight grows linearly with their share of all frames, from 0 at
    a share of 0 % to the maximum of 1 at 40 %.
    """
    return min(float(stands.mean()) / _ENOUGH_STANDING_FRACTION, 1)


def _log_posterior(ups: Directions, body: _Body, is_clear: FrameMask) -> CandidateScores:
    """Compute the unnormalised log posterior probability that each candidate direction is up.

    A direction is probable if, with it as the vertical, the person is in balance, their left and
    right sides are equally high, and the height of the ground is constant. A prior favours the
    usual orientations of a camera.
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

    # On level ground, the body's lowest point has a constant height. This counts less if the legs
    # are not visible.
    lowest = heights.min(1) + body.centre @ ups.T
    scatter = np.abs(lowest - np.median(lowest, axis=0)).mean(0) * body.leg_weight.mean()
    is_level = (1 + (scatter / _GROUND_SIGMA_M) ** 2) ** (-_INDEPENDENT_CONTACTS / 2)
    score += np.log(is_level + _UNEVEN_PROBABILITY + (1 - trust) * _SEAT_PROBABILITY)

    # Favour an exactly level camera only if the person seldom stands. A standing body is accurate
    # enough to reveal a tilt of a few degrees, which this peak of the prior would hide.
    is_camera_level = np.exp(-0.5 * (np.arccos(-ups[:, 1]) / _LEVEL_SIGMA_RAD) ** 2)
    score += np.log1p((1 - trust) * _LEVEL_PEAK * is_camera_level)
    return np.asarray(score + _log_camera_prior(ups, camera_height=-lowest.min(0)))


def _log_camera_prior(ups: Directions, camera_height: CandidateScores) -> CandidateScores:
    """Compute the log prior of the camera pose that each candidate up direction implies.

    The prior favours a camera that has little roll, looks slightly down, and is above the ground.
    """
    pitch, roll = np.arcsin([-ups[:, 2], ups[:, 0]])
    tilt = np.hypot(pitch - _MEAN_PITCH_RAD, roll) / _TILT_SIGMA_RAD
    is_level = _student((roll / _ROLL_SIGMA_RAD) ** 2, degrees_of_freedom=1)
    is_above_ground = (1 + np.tanh(camera_height / _CAMERA_HEIGHT_SIGMA_M)) / 2
    plausibility = is_above_ground + _BELOW_GROUND_PROBABILITY
    return np.log(is_level * plausibility) - tilt**2 / 2


def _student(
    squared_errors: Float[np.ndarray, "*n"],
    dimensions: int = 1,
    degrees_of_freedom: int = _DEGREES_OF_FREEDOM,
) -> Float[np.ndarray, "*n"]:
    """Evaluate the density of Student's t distribution, scaled so that its peak is 1."""
    return (1 + squared_errors / degrees_of_freedom) ** (-(degrees_of_freedom + dimensions) / 2)


def _squared_angles(vectors: Vectors, ups: Directions) -> FrameScores:
    """Compute the squared angle in radians between each of T vectors and each of K unit vectors."""
    return np.arccos((normalize(vectors) @ ups.T).clip(-1, 1)) ** 2


def _maximise_over_directions(score: Callable[[Directions], CandidateScores]) -> Direction:
    """Find the up direction with the highest score, by a coarse-to-fine grid search.

    The first grid covers all pitch and roll angles of a camera that is not upside down. `score`
    maps K unit vectors in the camera's axes, shape (K, 3), to K numbers.
    """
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
    """Compute two orthogonal unit vectors that span the horizontal plane of each up direction."""
    first = normalize(np.cross(ups, np.eye(3)[np.abs(ups).argmin(1)]))
    return first, np.cross(ups, first)


def _find_right(joints: Points3D, up: Direction) -> Direction:
    """Find the horizontal unit vector toward which the person's right side points most of the time.

    The vector from the left to the right hip is projected onto the plane perpendicular to `up` in
    each frame. The result is the principal axis of these vectors, and becomes the z axis of the
    world coordinates.
    """
    horizontal_axes = np.concatenate(_horizontal_axes(up[None]))
    hip_axes = left_to_right(joints, HIPS) @ horizontal_axes.T
    # Unlike the mean, the principal axis does not cancel in a walk there and back.
    axis = np.linalg.eigh(hip_axes.T @ hip_axes)[1][:, -1]
    return np.asarray(np.copysign(1, hip_axes.sum(0) @ axis) * axis @ horizontal_axes)


def _find_lowest_level(heights: Float[np.ndarray, "n"]) -> float:
    """Estimate the height of the ground from the height of the body's lowest point in each frame.

    Only the heights within 12 cm of the minimum are used, so that jumps and higher steps of a
    staircase do not count. The result is their median. To ignore outliers, the 2nd percentile
    serves as the minimum. All heights are in metres.
    """
    bottom = np.quantile(heights, _OUTLIER_FRACTION, method="lower")
    return float(np.median(heights[heights < bottom + _LEVEL_RANGE_M]))
