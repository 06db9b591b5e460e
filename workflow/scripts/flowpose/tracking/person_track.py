"""What the tracker remembers of one person: their box, pose, colours and motion."""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size
from flowpose.geometry.vectors import is_finite, norm
from flowpose.tracking.association import BoxTrack
from flowpose.tracking.boxes import BoundingBox, box_iou, box_size, clip_boxes
from flowpose.tracking.colours import MAX_COLOUR_DIFFERENCE, compare_colours
from flowpose.tracking.observation import Observation
from flowpose.tracking.prominence import measure_motion, measure_prominence

# A pose's score is the intersection over union with its box, plus its presence with this weight.
_PRESENCE_WEIGHT = 0.3
# Below the first score, the pose is not of this person. Below the second, a better one is sought.
MIN_SCORE = 0.45
GOOD_SCORE = 0.85
# Less is enough if a detector vouches for the person. A better model can then use the box.
MIN_DETECTED_SCORE = 0.3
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
# With fewer joints, the flow does not show how the person moves.
_MIN_FLOW_JOINTS = 4
# Frames are skipped only while the joints are slower than this on average. Twice as much costs up
# to 3 mm of accuracy.
_SLOW_SPEED_RADII_PER_S = 0.8


def score_pose(pose: Observation, box: BoundingBox) -> float:
    """Rate how well a pose fills a box, and how confident the network is of it."""
    return box_iou(pose.box, box) + _PRESENCE_WEIGHT * pose.presence


class PersonTrack(BoxTrack):
    """A box with the pose in it.

    Attributes:
        shot: The shot of the video in which it has started.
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

    def __init__(self, box: BoundingBox, pose: Observation, shot: int) -> None:
        super().__init__(box)
        self.shot, self.size = shot, float(box_size(box))
        self.pose = self._estimated = pose
        self.pose_age_s = self.age_s = self.motion = self.prominence = 0.0
        self.is_seen, self.is_slow, self.is_detected = True, False, False
        self._colours = pose.colours

    def follow_flow(self, flow: Float[np.ndarray, "14 2"], elapsed_s: float, size: Size) -> None:
        """Move on to the next frame, with the flow at the joints (px) unless it is NaN.

        Args:
            size: The width and height of the image, px.
        """
        self.age_s += elapsed_s
        self.pose_age_s += elapsed_s
        shift = self.velocity * elapsed_s
        if is_finite(flow).sum() >= _MIN_FLOW_JOINTS:
            shift = np.median(flow[is_finite(flow)], axis=0)
            weight = min(1, elapsed_s / min(self.age_s, _MEMORY_S))
            self.motion += weight * (
                float(measure_motion(flow / elapsed_s, self.box)) - self.motion
            )
        self.predict(elapsed_s, shift)
        self.box, self.pose = clip_boxes(self.box, size), self.pose.shift(shift)
        decay = float(np.exp(-elapsed_s / _SHRINKING_S))
        self.size = max(float(box_size(self.box)), decay * self.size)
        prominence = float(measure_prominence(self.box, self.motion, size))
        self.prominence = max(prominence, decay * self.prominence)

    def rate(self, pose: Observation) -> float:
        """Rate how likely a pose is this person's; -inf if it cannot be."""
        score = score_pose(pose, self.box)
        difference = np.nan_to_num(compare_colours(pose.colours, self._colours), posinf=0)
        # The network is also doubtful of a pillar behind which the person has gone.
        is_visible = not self.lost_s or (self.is_seen and difference < MAX_COLOUR_DIFFERENCE)
        least = MIN_DETECTED_SCORE if self.is_detected and is_visible else MIN_SCORE
        score -= 0 if self.is_seen else _LOST_PENALTY
        if score < least or not (pose.is_confident or is_visible):
            return -np.inf
        return float(score - _COLOUR_WEIGHT * difference / MAX_COLOUR_DIFFERENCE)

    def take(self, pose: Observation, *, is_occluded: bool) -> None:
        """Take the pose of the present frame. If it is confident, it corrects the box."""
        way = norm(pose.main_joints - self._estimated.main_joints).mean() / pose.radius
        self.is_slow = pose.is_confident and bool(way < _SLOW_SPEED_RADII_PER_S * self.pose_age_s)
        if pose.is_confident and (not self.is_detected or score_pose(pose, self.box) >= MIN_SCORE):
            self.correct(self._blend(self.box, pose.box, _BOX_TIME_CONSTANT_S))
        if pose.is_confident and not is_occluded:
            self._colours = self._blend(self._colours, pose.colours, _MEMORY_S)
        self.pose = self._estimated = pose
        self.pose_age_s, self.is_seen = 0.0, True

    def report(self) -> Observation:
        """Give the present pose, in a box that has both the pose and the track's own box."""
        boxes = np.array([self.box, self.pose.box])
        box = np.concatenate([boxes.min(0)[:2], boxes.max(0)[2:]])
        return replace(self.pose, box=box, shot=self.shot, is_confirmed=not self.lost_s)

    def _blend(self, old: np.ndarray, new: np.ndarray, time_constant_s: float) -> np.ndarray:
        """Update a moving average. Where one of the two is NaN, the other counts."""
        mean = new + np.exp(-self.pose_age_s / time_constant_s) * (old - new)
        return np.where(np.isnan(mean), np.fmax(old, new), mean)
