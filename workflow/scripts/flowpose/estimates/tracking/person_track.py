"""The state of one person's track in the online tracker: box, pose, appearance and motion.

`Tracker` holds one `PersonTrack` per person. This module also defines how well a pose fits a track,
which decides the association of poses with tracks.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size
from flowpose.estimates.identities.association import MAX_LOST_S, BoxTrack
from flowpose.estimates.identities.prominence import measure_motion, measure_prominence
from flowpose.estimates.scores import BEST_FRACTION, TRACK_SCORE
from flowpose.estimates.tracking.colours import MAX_COLOUR_DIFFERENCE, compare_colours
from flowpose.estimates.tracking.observation import Observation
from flowpose.estimates.tracking.pose_score import BODY_JOINTS, MIN_SCORE
from flowpose.geometry.boxes import BoundingBox, box_iou, box_size, clip_boxes
from flowpose.geometry.vectors import is_finite, norm

# A pose's fit is the intersection over union with its box, plus its score with this weight.
_SCORE_WEIGHT = 0.5
# Below MIN_FIT, a pose cannot belong to the track. Below GOOD_FIT, a better pose is sought.
MIN_FIT = 0.45
GOOD_FIT = 0.85
# The minimum is lower if a user's detector has confirmed the person. Even if MediaPipe's pose is
# poor, a better pose model can then use the box.
MIN_DETECTED_FIT = 0.3
# The weight of the colour distance in the association score.
_COLOUR_WEIGHT = 0.3
# This penalty keeps the track of an occluded person from taking the occluder's pose.
_LOST_PENALTY = 0.25
# The box follows the poses with this time constant, so that one wrong pose does not take it away.
_BOX_TIME_CONSTANT_S = 0.08
# The time constant of the moving averages of the colours and the motion.
_MEMORY_S = 0.5
# The time constant with which the size and the prominence decay.
_SHRINKING_S = 4
# A track ends if no pose has confirmed it for this long. It may have drifted onto an object.
_MAX_UNCONFIRMED_S = 2.0
# A person who has had no pose for this long counts as occluded.
_HIDDEN_S = 0.15
# With fewer joints, the flow does not show how the person moves.
_MIN_FLOW_JOINTS = 4
# Frames are skipped only while the joints are slower than this on average. Twice as much costs up
# to 3 mm of accuracy.
_SLOW_SPEED_RADII_PER_S = 0.8


def measure_fit(pose: Observation, box: BoundingBox) -> float:
    """Score how well an estimated pose matches a bounding box.

    Args:
        pose: The pose, with its own bounding box and its confidence score.
        box: The box of a track or of a detection: left, top, right and bottom in px.

    Returns:
        The intersection over union of the two boxes plus half of the pose's score, from 0 to 1.5.
    """
    return box_iou(pose.box, box) + _SCORE_WEIGHT * pose.score


class PersonTrack(BoxTrack):
    """The state of one tracked person: a bounding box with the latest pose, colours and motion.

    Args:
        box: The initial bounding box as left, top, right and bottom, px.
        pose: The person's first pose.

    Attributes:
        size: The longer side of the box, px. When the box shrinks, this value follows only slowly,
            because the person may just be crouching.
        prominence: A score for ranking people by importance: the box's size in px, reduced if the
            person stands still or is near the image's edge. It is smoothed over time when it falls.
        pose: The latest pose, translated along with the box.
        pose_age_s: The time since the pose network estimated that pose, s.
        age_s: The time since the track started, s.
        motion: A moving average of the joints' speed relative to each other, in box sizes per
            second.
        is_seen: Whether the pose network found this person the last time it looked for them, even
            with a low confidence.
        is_slow: Whether the person moves so slowly that the tracker may skip the next frame.
        is_detected: Whether the optional person detector, which the user supplies, found this
            person when it last ran. Always False for people who are much smaller than the most
            prominent person.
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
        """Whether the track very likely shows a real person, and is not a false positive.

        That is the case if at least a quarter of its poses had a high score, or if a user's
        detector has ever matched it.
        """
        has_sure_poses = self._n_sure_poses >= BEST_FRACTION * self._n_poses
        return has_sure_poses or self._detection_age_s < np.inf

    @property
    def has_ended(self) -> bool:
        """Whether the tracker should delete this track, because its person seems to be gone.

        That is the case if the track has been lost for over 1 s. It is also the case after 2 s with
        neither a high-scoring pose nor a box from a user's person detector.
        """
        return self.lost_s > MAX_LOST_S or self._unconfirmed_s > _MAX_UNCONFIRMED_S

    @property
    def is_hidden(self) -> bool:
        """Whether the person counts as occluded: no pose and no detection for more than 0.15 s."""
        return not self.is_seen and min(self.pose_age_s, self._detection_age_s) > _HIDDEN_S

    def follow_flow(self, flow: Float[np.ndarray, "14 2"], elapsed_s: float, size: Size) -> None:
        """Predict the track in the next frame, by moving its box and pose with the optical flow.

        The shift is the median flow of the joints. With fewer than four valid joints, the box's
        velocity is used instead. The track's age, size and other running statistics are updated,
        too.

        Args:
            flow: The optical flow at the 14 main joints, px, shape (14, 2); NaN where unreliable.
            elapsed_s: The time since the previous frame, s.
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
        """Compute the association score between this track and a candidate pose.

        The score combines the overlap of the boxes, the pose's confidence, and the similarity of
        the clothes' colours.

        Returns:
            The score, where higher is better; or -inf if the pose cannot belong to this track.
        """
        if self.is_hidden and not self._is_confirmed_by(pose):
            return -np.inf
        fit = measure_fit(pose, self.box)
        difference = np.nan_to_num(compare_colours(pose.colours, self._colours), posinf=0)
        # A pose with a low score may lie on a pillar behind which the person has gone.
        is_visible = not self.lost_s or (self.is_seen and difference < MAX_COLOUR_DIFFERENCE)
        min_fit = MIN_DETECTED_FIT if self.is_detected and is_visible else MIN_FIT
        fit -= 0 if self.is_seen else _LOST_PENALTY
        if fit < min_fit or not (pose.is_confident or is_visible):
            return -np.inf
        return float(fit - _COLOUR_WEIGHT * difference / MAX_COLOUR_DIFFERENCE)

    def update_pose(self, pose: Observation, *, is_occluded: bool) -> None:
        """Update the track with the pose that was associated with it in the current frame.

        The pose is always stored. The track's bounding box and its clothing colours, which serve to
        recognise the person, are updated only if the pose has a high confidence.

        Args:
            pose: The newly estimated pose.
            is_occluded: Whether another person may be in front. If so, the track's colours are not
                updated.
        """
        # Hidden joints, such as the legs in a close-up, jitter. So the confidence weights them.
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
        """Replace the track's pose in this frame by a higher-scoring pose of the same person.

        The track's bounding box is set to the box of the new pose.
        """
        self.update_pose(pose, is_occluded=False)
        self.correct(pose.box)

    def reuse_pose(self) -> None:
        """Update the track in a frame for which its previous pose is reused to save time.

        The tracker skips the pose network for a person who has hardly moved. If the previous pose
        had a high enough score, it counts as evidence that the person is still there, so the track
        does not end.
        """
        if self.pose.is_confident:
            self.correct(self.box)
        if self._is_confirmed_by(self.pose):
            self._unconfirmed_s = 0.0

    def update_detection(self, box: BoundingBox) -> None:
        """Update the track's position with a bounding box (px) from a user's person detector.

        The detection also counts as evidence that the person is still there, which keeps the track
        alive.
        """
        self.correct(box)
        self._unconfirmed_s = self._detection_age_s = 0.0

    def to_observation(self) -> Observation:
        """Return the tracked person's pose and bounding box in the current frame.

        The returned box is the smallest one that contains both the pose's own box and the track's
        smoothed box. The result's flag `is_confirmed` is true if the person was found in this
        frame, either as a high-scoring pose or by a person detector.
        """
        boxes = np.array([self.box, self.pose.box])
        box = np.concatenate([boxes.min(0)[:2], boxes.max(0)[2:]])
        return replace(
            self.pose,
            box=box,
            is_confirmed=not self._unconfirmed_s,
            is_detected=self._detection_age_s < np.inf,
        )

    def _is_confirmed_by(self, pose: Observation) -> bool:
        """Check whether a pose's confidence score is high enough to keep this track alive.

        The score must be at least 0.43. If a user's person detector has found the person within the
        last second, 0.22 is enough.
        """
        return pose.score >= (MIN_SCORE if self._detection_age_s < MAX_LOST_S else TRACK_SCORE)

    def _blend(self, old: np.ndarray, new: np.ndarray, time_constant_s: float) -> np.ndarray:
        """Return the exponential moving average `old`, updated with the measurement `new`.

        The weight of `old` is exp(-dt / time_constant_s), where dt is the time since this track's
        last pose was estimated. Where one of the two arrays is NaN, the value of the other is used.
        """
        mean = new + np.exp(-self.pose_age_s / time_constant_s) * (old - new)
        return np.where(np.isnan(mean), np.fmax(old, new), mean)
