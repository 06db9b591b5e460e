"""Estimate poses at possible locations of people in one frame, without finding anybody twice.

The tracker creates a `FrameSearch` for each frame in which it runs the pose network. The object
remembers the poses found so far. It masks these people out when it crops another person, and it
rejects new poses that duplicate them.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np

from flowpose.arrays import RgbImage
from flowpose.estimates.identities.prominence import SMALL
from flowpose.estimates.scores import TRACK_SCORE
from flowpose.estimates.tracking.colours import compare_colours
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe, Roi
from flowpose.estimates.tracking.observation import Observation, is_on_body
from flowpose.estimates.tracking.person_track import GOOD_FIT, PersonTrack, measure_fit
from flowpose.estimates.tracking.roi_crop import enclose_roi, list_rois, observe_person
from flowpose.geometry.boxes import BoundingBox, box_iou, box_size

# MediaPipe's detections are coarse, so the landmark network refines each one three times. These are
# the minimum pose scores after the three runs.
_SCORE_STEPS = 0.005, 0.2, TRACK_SCORE
# A pose accounts for a moving region if its `measure_fit` with the region's box exceeds this.
_EXPLAINING_FIT = 0.7
# The region of interest of a person who fills the image: the y of the hips and of the point above
# the head, as fractions of the image's height.
_CENTRAL_ROI = 0.55, 0.05


@dataclass
class FrameSearch:
    """Estimates poses in candidate regions of one video frame, and rejects duplicate people.

    Attributes:
        networks: MediaPipe's networks, of which only the pose (landmark) network is used.
        image: The RGB frame, shape (H, W, 3).
        people: The poses found in this frame so far, by track ID. New poses are compared with these
            to detect duplicates. The caller must add each pose that it keeps.
    """

    networks: MediaPipe
    image: RgbImage
    people: dict[int, Observation] = field(default_factory=dict)

    def select_sure(self) -> "FrameSearch":
        """Return a copy of this object whose `people` has only the poses with a high score.

        A pose with a low score may be a false positive. Dropping it keeps it from hiding a real
        person, who would otherwise be masked out or rejected as its duplicate.
        """
        return replace(self, people={i: pose for i, pose in self.people.items() if pose.is_sure})

    def is_known(self, pose: Observation, track: PersonTrack | None = None) -> bool:
        """Check whether a new pose duplicates a person who has already been found in this frame.

        Args:
            pose: The new pose.
            track: The track that the new pose is meant to continue, or None. If the pose fits this
                track well, clothing colours are compared as well as joint positions. This keeps two
                overlapping people in different clothes from counting as duplicates.

        Returns:
            True if the pose should be rejected as a duplicate.
        """
        fits = track is not None and track.rate_pose(pose) >= GOOD_FIT
        for other in self.people.values():
            difference = compare_colours(pose.colours, other.colours) if fits else 0.0
            if is_on_body(pose.main_joints, other.main_joints, difference):
                return True
        return False

    def list_occluders(self, box: BoundingBox) -> list[Observation]:
        """List the people found so far who may occlude the person in a bounding box (px).

        An occluder has a confident pose and overlaps the box. People who are clearly smaller than
        the box are left out, because they are probably further from the camera.
        """
        min_size = SMALL * box_size(box)
        large = [pose for pose in self.people.values() if box_size(pose.box) > min_size]
        return [pose for pose in large if pose.is_confident and box_iou(pose.box, box)]

    def observe_box(self, box: BoundingBox, rois: list[Roi]) -> Iterator[Observation]:
        """Estimate the pose of the person in a bounding box, trying several crops until one fits.

        Args:
            box: Left, top, right and bottom of the person, px.
            rois: The regions of interest to crop, in the order to try them, such as upright and
                then upside down. In the first crop, other people who overlap the box are masked
                out.

        Yields:
            The pose from each crop in turn. The iteration stops after a pose that fits the box
            well. A crop yields nothing if its pose duplicates a person already found in this frame.
            From the second crop on, poses with a low confidence are skipped, too.
        """
        for n, roi in enumerate(rois):
            # Only large people get further regions, and the people around them are probably behind.
            pose = self._observe(roi, [] if n else self.list_occluders(box))
            if pose and (n == 0 or pose.is_confident):
                yield pose
                if measure_fit(pose, box) >= GOOD_FIT:
                    return

    def verify_detection(self, roi: Roi) -> Observation | None:
        """Confirm a coarse person detection by estimating a pose in it.

        MediaPipe's pose network runs up to three times, each time on the region of interest that
        the previous run has predicted. The pose's score must pass a threshold after each run, and
        the threshold rises from run to run.

        Args:
            roi: The region of interest from the person detector, defined by two points in px: the
                midpoint of the hips, and a point above the head.

        Returns:
            The pose, or None if the detection is a false positive or shows a person who has already
            been found.
        """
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
        """Look for the pose of a person who fills the image, in case the detector missed them.

        The pose network is run on a fixed, large region in the centre of the image. The search is
        skipped if somebody has already been found in this frame, because it could find that person
        again with a wrong, enlarged pose.

        Returns:
            The pose, or None if there is no such person or the search was skipped.
        """
        if self.people:
            return None
        height, width = self.image.shape[:2]
        return self.verify_detection(np.array([[width / 2, height * y] for y in _CENTRAL_ROI]))

    def verify_region(self, box: BoundingBox) -> Observation | None:
        """Check whether a moving image region shows a new person, and estimate that person's pose.

        MediaPipe's pose network runs on the region in four rotations. The pose that fits the box
        best is then refined by another run of the network.

        Args:
            box: Left, top, right and bottom of the moving region, px.

        Returns:
            The pose, or None if the region shows no new person. None is returned if the pose has a
            low score, if it fits the box poorly, or if the box shows a person who has already been
            found.
        """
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
        """Estimate the pose in a region of interest, with the people in `occluders` masked out.

        The result is None if no pose is found, or if it duplicates a person already found in this
        frame. With `flip_test`, the network also runs on the mirrored crop, for a more accurate
        pose.
        """
        pose = observe_person(self.networks, self.image, roi, occluders, flip_test=flip_test)
        return pose if pose and not self.is_known(pose) else None
