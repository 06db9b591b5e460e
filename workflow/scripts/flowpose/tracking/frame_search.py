"""Looking for people in one frame, so that nobody is found twice."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial

import numpy as np

from flowpose.arrays import RgbImage
from flowpose.tracking.boxes import BoundingBox, box_iou, box_size
from flowpose.tracking.colours import compare_colours
from flowpose.tracking.mediapipe_pose import MediaPipe, Roi
from flowpose.tracking.observation import Observation, is_on_body
from flowpose.tracking.person_track import GOOD_SCORE, PersonTrack, score_pose
from flowpose.tracking.prominence import SMALL
from flowpose.tracking.roi_crop import enclose_roi, list_rois, observe_person

# MediaPipe's detections are coarse. The landmark network refines one in these steps, after each of
# which it must be at least this confident.
_PRESENCE_STEPS = 0.02, 0.3, 0.9
# That detector cannot see people below this fraction of the image's longer side, so they are false.
_MIN_SIZE = 0.08
# A pose with this score explains why a region moves.
_EXPLAINING_SCORE = 0.7
# The ROI of somebody who fills the image: the heights of its points, as fractions of the image.
_CENTRAL_ROI = 0.55, 0.05


@dataclass
class FrameSearch:
    """The landmark network on an RGB frame.

    Attributes:
        people: Those who have been found so far, by their track IDs. The caller adds them.
    """

    networks: MediaPipe
    image: RgbImage
    people: dict[int, Observation] = field(default_factory=dict)

    def is_taken(self, pose: Observation, track: PersonTrack | None = None) -> bool:
        """Tell whether a pose lies on somebody who has been found.

        Args:
            track: If the pose fits it well, its person may be in front.
        """
        fits = track is not None and track.rate(pose) >= GOOD_SCORE
        for other in self.people.values():
            difference = compare_colours(pose.colours, other.colours) if fits else 0.0
            if is_on_body(pose.main_joints, other.main_joints, difference):
                return True
        return False

    def list_occluders(self, box: BoundingBox) -> list[Observation]:
        """List the people who may be in front of a box. Smaller ones are probably behind it."""
        near = [
            pose for pose in self.people.values() if pose.is_confident and box_iou(pose.box, box)
        ]
        return [pose for pose in near if box_size(pose.box) > SMALL * box_size(box)]

    def observe_box(self, box: BoundingBox, rois: list[Roi]) -> Iterator[Observation]:
        """Yield the poses in ROIs of a box until one is good. Only the first may be doubtful."""
        for n, roi in enumerate(rois):
            # Only performers get further ROIs, and the people around them may well be behind.
            pose = self._observe(roi, [] if n else self.list_occluders(box))
            if pose and (n == 0 or pose.is_confident):
                yield pose
                if score_pose(pose, box) >= GOOD_SCORE:
                    return

    def verify_detection(self, roi: Roi) -> Observation | None:
        """Find the pose of one of MediaPipe's detections; None if it is false or a known person."""
        if any(other.has_roi(roi) for other in self.people.values()):
            return None
        for least in _PRESENCE_STEPS:
            occluders = self.list_occluders(enclose_roi(roi))
            pose = self._observe(roi, occluders, flip_test=least == _PRESENCE_STEPS[-1])
            if pose is None or pose.presence < least:
                return None
            roi = pose.roi
        return pose if pose and box_size(pose.box) >= _MIN_SIZE * max(self.image.shape) else None

    def guess_middle(self) -> Observation | None:
        """Look for somebody who fills the image, unless anybody has been found.

        The network would also stretch a smaller person until they fill it.
        """
        if any(pose.is_confident for pose in self.people.values()):
            return None
        height, width = self.image.shape[:2]
        return self.verify_detection(np.array([[width / 2, height * y] for y in _CENTRAL_ROI]))

    def verify_region(self, box: BoundingBox) -> Observation | None:
        """Find a new person who fills a moving region. Nobody is masked, as they are in front."""
        score = partial(score_pose, box=box)
        if any(score(pose) > _EXPLAINING_SCORE for pose in self.people.values()):
            return None
        poses = filter(None, (self._observe(roi, []) for roi in list_rois(box)))
        best = max(poses, key=score, default=None)
        pose = best and self._observe(best.roi, [], flip_test=True)
        is_found = pose and pose.presence >= _PRESENCE_STEPS[-1] and score(pose) > _EXPLAINING_SCORE
        return pose if is_found else None

    def _observe(
        self, roi: Roi, occluders: list[Observation], *, flip_test: bool = False
    ) -> Observation | None:
        pose = observe_person(self.networks, self.image, roi, occluders, flip_test=flip_test)
        return pose if pose and not self.is_taken(pose) else None
