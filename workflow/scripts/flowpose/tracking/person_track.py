"""What the tracker remembers of one person: their box, pose, colours and motion."""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size
from flowpose.geometry.vectors import is_finite, norm
from flowpose.tracking.association import MAX_LOST_S, BoxTrack
from flowpose.tracking.boxes import BoundingBox, box_iou, box_size, clip_boxes
from flowpose.tracking.colours import MAX_COLOUR_DIFFERENCE, compare_colours
from flowpose.tracking.observation import Observation
from flowpose.tracking.prominence import measure_motion, measure_prominence
from flowpose.tracking.scores import BEST_FRACTION, BODY_JOINTS, MIN_SCORE, TRACK_SCORE

# A pose's fit is the intersection over union with its box, plus its score with this weight.
_SCORE_WEIGHT = 0.5
# Below the first fit, the pose is not of this person. Below the second, a better one is sought.
MIN_FIT = 0.45
GOOD_FIT = 0.85
# Less is enough if a detector vouches for the person. A better model can then use the box.
MIN_DETECTED_FIT = 0.3
# Between poses that fit, the colours decide with this weight.
_COLOUR_WEIGHT = 0.3
# A lost track must not take the pose of the person behind whom it is hidden.
_LOST_PENALTY = 0.25
# The box follows the poses with this time constant, so that one wrong pose does not take it away.
_BOX_TIME_CONSTANT_S = 0.08
# The same for the colours and the motion.
_MEMORY_S = 0.5
# The same for the size, if the box gets smaller.
_SHRINKING_S = 4
# A track ends if no pose has confirmed it for this long. It may have slid onto a thing.
_MAX_UNCONFIRMED_S = 2.0
# Somebody who has had no pose for this long is hidden.
_HIDDEN_S = 0.15
# With fewer joints, the flow does not show how the person moves.
_MIN_FLOW_JOINTS = 4
# Frames are skipped only while the joints are slower than this on average. Twice as much costs up
# to 3 mm of accuracy.
_SLOW_SPEED_RADII_PER_S = 0.8


def measure_fit(pose: Observation, box: BoundingBox) -> float:
    """Rate how well a pose fills a box, and how confident the network is of it."""
    return box_iou(pose.box, box) + _SCORE_WEIGHT * pose.score


class PersonTrack(BoxTrack):
    """A box with the pose in it.

    Attributes:
        size: The size of the box, px. It shrinks only slowly, as the person may just crouch.
        prominence: The result of `measure_prominence`. It falls as slowly.
        pose: The latest pose, moved along with the box.
        pose_age_s: The time since the network has estimated it.
        age_s: The time since the start.
        motion: A moving average of `measure_motion`.
        is_seen: Whether the latest frame has a pose, even a doubtful one.
        is_slow: Whether the person moved so little that the next frame may be skipped.
        is_detected: Whether the latest run of a user's detector has found them, and they are large.
    """

    def __init__(self, box: BoundingBox, pose: Observation) -> None:
        super().__init__(box)
        self.size = float(box_size(box))
        self.pose = self._estimated = pose
        self.pose_age_s = self.age_s = self.motion = self.prominence = 0.0
        self.is_seen, self.is_slow, self.is_detected = True, False, False
        self._n_poses, self._n_sure_poses = 1, int(pose.is_sure)
        self._detection_age_s = np.inf
        self._unconfirmed_s = 0.0
        self._colours = pose.colours

    @property
    def is_sure(self) -> bool:
        """Whether enough of the poses so far were sure, or a user's detector has found them."""
        has_sure_poses = self._n_sure_poses >= BEST_FRACTION * self._n_poses
        return has_sure_poses or self._detection_age_s < np.inf

    @property
    def has_ended(self) -> bool:
        """Whether the person has been lost, or has had only low scores, for too long."""
        return self.lost_s > MAX_LOST_S or self._unconfirmed_s > _MAX_UNCONFIRMED_S

    @property
    def is_hidden(self) -> bool:
        """Whether the person has had neither a pose nor a detection for some time."""
        return not self.is_seen and min(self.pose_age_s, self._detection_age_s) > _HIDDEN_S

    def follow_flow(self, flow: Float[np.ndarray, "14 2"], elapsed_s: float, size: Size) -> None:
        """Move on to the next frame, with the flow at the joints (px) unless it is NaN.

        Args:
            size: The width and height of the image, px.
        """
        self.age_s += elapsed_s
        self._detection_age_s += elapsed_s
        self._unconfirmed_s += elapsed_s
        self.pose_age_s += elapsed_s
        shift = self.velocity * elapsed_s
        if is_finite(flow).sum() >= _MIN_FLOW_JOINTS:
            shift = np.median(flow[is_finite(flow)], axis=0)
            weight = min(1, elapsed_s / min(self.age_s, _MEMORY_S))
            measured = float(measure_motion(flow / elapsed_s, self.box))
            self.motion += weight * (measured - self.motion)
        self.predict(elapsed_s, shift)
        self.box, self.pose = clip_boxes(self.box, size), self.pose.shift(shift)
        decay = float(np.exp(-elapsed_s / _SHRINKING_S))
        self.size = max(float(box_size(self.box)), decay * self.size)
        prominence = float(measure_prominence(self.box, self.motion, size))
        self.prominence = max(prominence, decay * self.prominence)

    def rate_pose(self, pose: Observation) -> float:
        """Rate how likely a pose is this person's; -inf if it cannot be."""
        if self.is_hidden and not self._is_confirmed_by(pose):
            return -np.inf
        fit = measure_fit(pose, self.box)
        difference = np.nan_to_num(compare_colours(pose.colours, self._colours), posinf=0)
        # The network is also doubtful of a pillar behind which the person has gone.
        is_visible = not self.lost_s or (self.is_seen and difference < MAX_COLOUR_DIFFERENCE)
        min_fit = MIN_DETECTED_FIT if self.is_detected and is_visible else MIN_FIT
        fit -= 0 if self.is_seen else _LOST_PENALTY
        if fit < min_fit or not (pose.is_confident or is_visible):
            return -np.inf
        return float(fit - _COLOUR_WEIGHT * difference / MAX_COLOUR_DIFFERENCE)

    def update_pose(self, pose: Observation, *, is_occluded: bool) -> None:
        """Take the pose of the present frame. If it is confident, it corrects the box."""
        # Hidden joints jitter, like the legs of a close-up. That is no motion.
        distances = norm(pose.joints_2d - self._estimated.joints_2d)[BODY_JOINTS]
        moved = np.average(distances, weights=pose.confidence[BODY_JOINTS] + 1e-6) / pose.radius
        self.is_slow = pose.is_confident and bool(moved < _SLOW_SPEED_RADII_PER_S * self.pose_age_s)
        if pose.is_confident and (not self.is_detected or measure_fit(pose, self.box) >= MIN_FIT):
            self.correct(self._blend(self.box, pose.box, _BOX_TIME_CONSTANT_S))
        if pose.is_confident and not is_occluded:
            self._colours = self._blend(self._colours, pose.colours, _MEMORY_S)
        self.pose = self._estimated = pose
        self.pose_age_s, self.is_seen = 0.0, True
        self._n_poses += 1
        self._n_sure_poses += pose.is_sure
        if self._is_confirmed_by(pose):
            self._unconfirmed_s = 0.0

    def replace_pose(self, pose: Observation) -> None:
        """Take a better pose for the present frame, and start again from its box."""
        self.update_pose(pose, is_occluded=False)
        self.correct(pose.box)

    def reuse_pose(self) -> None:
        """Let the latest pose count for the present frame, too."""
        if self.pose.is_confident:
            self.correct(self.box)
        if self._is_confirmed_by(self.pose):
            self._unconfirmed_s = 0.0

    def update_detection(self, box: BoundingBox) -> None:
        """Take the box of a user's detector. It shows that this is a person, whatever the score."""
        self.correct(box)
        self._unconfirmed_s = self._detection_age_s = 0.0

    def to_observation(self) -> Observation:
        """Give the present pose, in a box that has both the pose and the track's own box."""
        boxes = np.array([self.box, self.pose.box])
        box = np.concatenate([boxes.min(0)[:2], boxes.max(0)[2:]])
        return replace(
            self.pose,
            box=box,
            is_confirmed=not self._unconfirmed_s,
            is_detected=self._detection_age_s < np.inf,
        )

    def _is_confirmed_by(self, pose: Observation) -> bool:
        """Tell whether a pose shows the person. Less is enough soon after a user's detection."""
        return pose.score >= (MIN_SCORE if self._detection_age_s < MAX_LOST_S else TRACK_SCORE)

    def _blend(self, old: np.ndarray, new: np.ndarray, time_constant_s: float) -> np.ndarray:
        """Update a moving average. Where one of the two is NaN, the other counts."""
        mean = new + np.exp(-self.pose_age_s / time_constant_s) * (old - new)
        return np.where(np.isnan(mean), np.fmax(old, new), mean)
