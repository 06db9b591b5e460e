"""Looking for people in one frame, so that nobody is found twice."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np

from flowpose.arrays import RgbImage
from flowpose.tracking.boxes import BoundingBox, box_iou, box_size
from flowpose.tracking.colours import compare_colours
from flowpose.tracking.mediapipe_pose import MediaPipe, Roi
from flowpose.tracking.observation import Observation, is_on_body
from flowpose.tracking.person_track import GOOD_FIT, PersonTrack, measure_fit
from flowpose.tracking.prominence import SMALL
from flowpose.tracking.roi_crop import enclose_roi, list_rois, observe_person
from flowpose.tracking.scores import TRACK_SCORE

# MediaPipe's detections are coarse. The landmark network refines one in these steps, after each of
# which it must have at least this score.
_SCORE_STEPS = 0.005, 0.2, TRACK_SCORE
# A pose with this fit explains why a region moves.
_EXPLAINING_FIT = 0.7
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

    def select_sure(self) -> "FrameSearch":
        """Make a search that knows only the sure poses, so that the others can hide nobody."""
        return replace(self, people={i: pose for i, pose in self.people.items() if pose.is_sure})

    def is_known(self, pose: Observation, track: PersonTrack | None = None) -> bool:
        """Tell whether a pose lies on somebody who has been found.

        Args:
            track: If the pose fits it well, its person may be in front.
        """
        fits = track is not None and track.rate_pose(pose) >= GOOD_FIT
        for other in self.people.values():
            difference = compare_colours(pose.colours, other.colours) if fits else 0.0
            if is_on_body(pose.main_joints, other.main_joints, difference):
                return True
        return False

    def list_occluders(self, box: BoundingBox) -> list[Observation]:
        """List the people who may be in front of a box. Smaller ones are probably behind it."""
        min_size = SMALL * box_size(box)
        large = [pose for pose in self.people.values() if box_size(pose.box) > min_size]
        return [pose for pose in large if pose.is_confident and box_iou(pose.box, box)]

    def observe_box(self, box: BoundingBox, rois: list[Roi]) -> Iterator[Observation]:
        """Yield the poses in ROIs of a box until one is good. Only the first may be doubtful."""
        for n, roi in enumerate(rois):
            # Only performers get further ROIs, and the people around them may well be behind.
            pose = self._observe(roi, [] if n else self.list_occluders(box))
            if pose and (n == 0 or pose.is_confident):
                yield pose
                if measure_fit(pose, box) >= GOOD_FIT:
                    return

    def verify_detection(self, roi: Roi) -> Observation | None:
        """Find the pose of one of MediaPipe's detections; None if it is false or a known person."""
        if any(other.has_roi(roi) for other in self.people.values()):
            return None
        for min_score in _SCORE_STEPS:
            occluders = self.list_occluders(enclose_roi(roi))
            pose = self._observe(roi, occluders, flip_test=min_score == _SCORE_STEPS[-1])
            if pose is None or pose.score < min_score:
                return None
            roi = pose.roi
        return pose

    def search_centre(self) -> Observation | None:
        """Look for somebody who fills the image, unless anybody has been found.

        The network would also stretch a smaller person until they fill it.
        """
        if self.people:
            return None
        height, width = self.image.shape[:2]
        return self.verify_detection(np.array([[width / 2, height * y] for y in _CENTRAL_ROI]))

    def verify_region(self, box: BoundingBox) -> Observation | None:
        """Find a new person who fills a moving region. Nobody is masked, as they are in front."""
        fit = partial(measure_fit, box=box)
        if any(fit(pose) > _EXPLAINING_FIT for pose in self.people.values()):
            return None
        poses = filter(None, (self._observe(roi, []) for roi in list_rois(box)))
        best = max(poses, key=fit, default=None)
        if best is None or best.score < _SCORE_STEPS[1]:
            return None
        pose = self._observe(best.roi, [], flip_test=True)
        is_verified = pose and pose.score >= TRACK_SCORE and fit(pose) > _EXPLAINING_FIT
        return pose if is_verified else None

    def _observe(
        self, roi: Roi, occluders: list[Observation], *, flip_test: bool = False
    ) -> Observation | None:
        pose = observe_person(self.networks, self.image, roi, occluders, flip_test=flip_test)
        return pose if pose and not self.is_known(pose) else None
