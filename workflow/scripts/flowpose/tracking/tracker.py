"""The online multi-person tracker, which combines a detector with MediaPipe's landmark network.

A track is a bounding box that persists from frame to frame (association.py). A confident pose or a
detection corrects it, so the slow detector is needed only a few times per second. In each frame,
`Tracker.update`

1. predicts the boxes and their poses with the optical flow,
2. corrects the boxes with the detections of a user's detector, if there is one,
3. runs the landmark network where each pose is expected, but only rarely for spectators (small
   people who hardly move),
4. retries from the track's box if the pose does not fit the box or belongs to another person,
5. and starts tracks for people who are newly detected, or who fill a moving region.

A pose's score (scores.py) starts a track and keeps it alive. Tracks with high scores, called sure,
get their poses first, and only sure poses are masked for the detector. So a false positive cannot
hide a real person.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import count, product

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.flow.sparse.lucas_kanade import Pyramid, build_image_pyramid, track_points
from flowpose.geometry.vectors import mask_points, norm
from flowpose.tracking.association import MAX_LOST_S, match_boxes
from flowpose.tracking.boxes import BoundingBox, box_iou, box_size
from flowpose.tracking.detection import TiledDetector
from flowpose.tracking.detectors import Detector, detect_people
from flowpose.tracking.frame_search import FrameSearch
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.moving_region import find_moving_region
from flowpose.tracking.observation import Observation, is_on_body
from flowpose.tracking.person_track import (
    GOOD_FIT,
    MIN_DETECTED_FIT,
    MIN_FIT,
    PersonTrack,
    measure_fit,
)
from flowpose.tracking.prominence import MAX_FB_ERROR, MIN_MOTION, SMALL
from flowpose.tracking.roi_crop import enclose_roi, list_rois, observe_person

# A user's detector runs at this interval.
_DETECTION_INTERVAL_S = 0.5
# At this interval, people whom the detector misses are sought in the centre and in moving regions.
_FALLBACK_INTERVAL_S = 0.3
# Moving regions are not searched if more than this fraction of the high-confidence tracks move.
_MAX_MOVING_FRACTION = 0.45
# The pose of an occluded person is sought only at this interval.
_RETRY_INTERVAL_S = 0.1
# A detection and a pose are of the same person if their boxes have this intersection over union.
_SAME_PERSON_IOU = 0.4
# A detection replaces a pose if its score is higher by this much.
_MIN_SCORE_GAIN = 0.05
# A spectator's pose is estimated again if their joints have moved by this fraction of their size.
_SPECTATOR_DISPLACEMENT = 0.03
# Other people who hardly move, except the main person, reuse a pose for less than this time.
_REUSE_POSE_S = 0.095
# No further track is started for a small person once there are this many spectators, or this many
# tracks. Only high-confidence tracks count.
_MAX_SPECTATORS = 3
_MAX_TRACKS = 16


class Tracker:
    """Detects and tracks all people in a sequence of frames, and estimates their poses online.

    Each track is predicted with optical flow and corrected by MediaPipe's landmark network. A
    person detector runs a few times per second to start new tracks. Call `update` with the frames
    of one shot in order. A few frames may be skipped while `needs_next_frame` is false.

    Args:
        networks: MediaPipe's person detector and landmark network.
        rate: The frame rate in Hz, counting the skipped frames, too.
        detector: A person detector that replaces MediaPipe's, or None.
        only: The pose of one person in the first frame. If given, only this person is tracked, and
            MediaPipe's detector is not run.
    """

    def __init__(
        self,
        networks: MediaPipe,
        rate: float,
        detector: Detector | None = None,
        only: Observation | None = None,
    ) -> None:
        self._networks, self._rate, self._detector, self._only = networks, rate, detector, only
        self._tiles, self._ids = TiledDetector(networks, rate), count()
        self._tracks: dict[int, PersonTrack] = {}
        # These describe the present frame.
        self._frame = -1
        self._search = FrameSearch(networks, np.empty((0, 0, 3), np.uint8))
        self._pyramid: Pyramid = []
        self._previous: Pyramid = []
        self._main: PersonTrack | None = None

    def update(
        self, image: RgbImage, elapsed_frames: int = 1, pyramid: Pyramid | None = None
    ) -> dict[int, Observation]:
        """Advance all tracks to the next frame, start tracks for new people, and return the poses.

        Args:
            image: The RGB frame with square pixels, shape (H, W, 3).
            elapsed_frames: The number of frames since the previous call: 1, or more if frames were
                skipped.
            pyramid: The result of `build_image_pyramid` for this image. If None, it is computed.

        Returns:
            The poses in this frame by track ID, in px of the image. IDs count from 0 and are never
            reused, so a person who returns after their track has ended gets a new ID.

        Raises:
            InputError: The user's detector has failed.
        """
        self._frame += elapsed_frames
        self._search = FrameSearch(self._networks, image)
        self._move_tracks(pyramid or build_image_pyramid(image), elapsed_frames / self._rate)
        new_boxes = self._correct_by_detector(elapsed_frames)
        may_retry = self._is_due(_RETRY_INTERVAL_S, elapsed_frames)
        sought = {i: t for i, t in self._tracks.items() if may_retry or not t.is_hidden}
        sure = {i: track for i, track in sought.items() if track.is_sure}
        self._estimate_poses(sure)
        self._estimate_poses({i: track for i, track in sought.items() if i not in sure})
        is_fallback_due = not self._only and self._is_due(_FALLBACK_INTERVAL_S, elapsed_frames)
        if self._detector:
            for box in filter(self._is_worth_tracking, new_boxes):
                self._start_from_box(box)
        elif not self._only:
            self._search_with_mediapipe()
            if is_fallback_due and (pose := self._search.select_sure().search_centre()):
                self._add_pose(pose)
        elif self._frame == 0:
            self._start_track(self._only.box, self._only)
        # If a user's detector finds no person at all, moving regions are not searched either.
        if is_fallback_due and (self._tracks or not self._detector):
            self._search_moving_region()
        people = {i: self._tracks[i].to_observation() for i in self._search.people}
        self._tracks = {i: t for i, t in self._tracks.items() if not t.has_ended}
        return people

    @property
    def needs_next_frame(self) -> bool:
        """Whether the next frame must not be skipped, because a track could otherwise be lost.

        That is the case while a person moves fast or has only just disappeared. Spectators (small
        people who hardly move) do not count.
        """
        subjects = (track for track in self._tracks.values() if not self._is_spectator(track))
        return not all(track.is_hidden or (track.is_seen and track.is_slow) for track in subjects)

    def observe(self, image: RgbImage, expected: Observation) -> Observation | None:
        """Estimate one person's pose in a frame that was skipped, without changing any track.

        Args:
            image: The skipped RGB frame, shape (H, W, 3).
            expected: The pose interpolated for this frame, which says where to search.

        Returns:
            The estimated pose, or None if no confident pose fits the expected bounding box.
        """
        pose = observe_person(self._networks, image, expected.roi, [], prediction=expected)
        if pose and pose.is_confident and measure_fit(pose, expected.box) > MIN_FIT:
            return replace(pose, is_confirmed=expected.is_confirmed)
        return None

    # --- Moving the boxes ---

    def _move_tracks(self, pyramid: Pyramid, elapsed_s: float) -> None:
        """Predict all tracks in the current frame by optical flow, and update the main person.

        The main person is the most prominent of the high-confidence tracks.
        """
        size = self._search.image.shape[1], self._search.image.shape[0]
        for track in self._tracks.values():
            track.follow_flow(self._measure_flow(track, pyramid), elapsed_s, size)
        self._previous, self._pyramid = self._pyramid, pyramid
        sure = (track for track in self._tracks.values() if track.is_sure)
        self._main = max(sure, key=lambda track: track.prominence, default=None)

    def _measure_flow(self, track: PersonTrack, pyramid: Pyramid) -> Float[np.ndarray, "14 2"]:
        """Measure the optical flow at a track's joints from the previous frame to the current one.

        Returns displacements in px. A joint is NaN if it fails the forward-backward check or may be
        hidden behind the main person. All joints are NaN for a lost track.
        """
        joints, size = track.pose.main_joints, float(box_size(track.box))
        if not track.is_seen:
            return np.full_like(joints, np.nan)
        if self._main and self._is_small(track.size):
            is_hidden = np.all((joints > self._main.box[:2]) & (joints < self._main.box[2:]), 1)
            joints = mask_points(joints, ~is_hidden)
        moved = track_points(self._pyramid, pyramid, joints, size)
        returned = track_points(pyramid, self._pyramid, moved, size)
        return mask_points(moved - joints, norm(returned - joints) < MAX_FB_ERROR * size)

    def _correct_by_detector(self, elapsed_frames: int) -> list[BoundingBox]:
        """Correct the tracks with a user's detector, which runs twice per second.

        Returns the detected boxes that match no track, or an empty list if no detector ran.
        """
        if self._detector is None or not self._is_due(_DETECTION_INTERVAL_S, elapsed_frames):
            return []
        boxes = detect_people(self._detector, self._search.image)
        matches = match_boxes(self._tracks, boxes)
        for n, track_id in matches.items():
            self._tracks[track_id].update_detection(boxes[n])
        for track in self._tracks.values():
            track.is_detected = not track.lost_s and not self._is_small(track.size)
        return [box for n, box in enumerate(boxes) if n not in matches]

    def _is_due(self, interval_s: float, elapsed_frames: int) -> bool:
        """Check whether a task that repeats every `interval_s` seconds should run in this frame.

        A task that fell on one of the frames skipped since the last update is due now.
        """
        return self._frame % max(1, round(interval_s * self._rate)) < elapsed_frames

    def _is_small(self, size: float | Float[np.ndarray, ""]) -> bool:
        """Check whether a box size (px) is below 80 % of the main person's size."""
        return self._main is not None and bool(size < SMALL * self._main.size)

    def _is_spectator(self, track: PersonTrack) -> bool:
        """Check whether a tracked person is smaller than the main person, and hardly moves."""
        return self._is_small(track.size) and track.motion < MIN_MOTION

    # --- The poses in the boxes ---

    def _estimate_poses(self, tracks: dict[int, PersonTrack]) -> None:
        """Find the pose of each given track in the current frame.

        People who have hardly moved reuse their previous pose, and the network runs for the others.
        The poses are stored in `self._search.people`.
        """
        resting = {i: track for i, track in tracks.items() if self._may_reuse_pose(track)}
        active = {i: track for i, track in tracks.items() if i not in resting}
        # Small people come last, so that they can neither take nor hide a large person's pose.
        small = {i: track for i, track in active.items() if self._is_small(track.size)}
        self._associate_poses({i: track for i, track in active.items() if i not in small})
        self._associate_poses(small)
        for i, track in resting.items():
            if track.is_seen and not self._search.is_known(track.pose):
                self._search.people[i] = track.pose
                track.reuse_pose()

    def _may_reuse_pose(self, track: PersonTrack) -> bool:
        """Check whether the network can be skipped for a track in this frame, to save time.

        It can if the person has hardly moved since their last estimated pose, or is a lost
        spectator (a small person who hardly moves).
        """
        if not self._is_spectator(track):
            is_still = track.is_seen and track.is_slow and track.motion < MIN_MOTION
            return is_still and track is not self._main and track.pose_age_s < _REUSE_POSE_S
        if not track.is_seen:
            # Only a detection brings a lost spectator back.
            return track.lost_s > 0
        # Without texture, the flow measures no motion at all. So 0 is no sign of stillness.
        moved = track.pose_age_s * track.motion
        return track.pose_age_s < MAX_LOST_S and 0 < moved < _SPECTATOR_DISPLACEMENT

    def _associate_poses(self, tracks: dict[int, PersonTrack]) -> None:
        """Estimate a pose at each track's predicted position, and match poses to tracks greedily.

        A track without a well-fitting pose gets a second attempt from its bounding box. Each track
        is then updated with its best pose, or is marked as not seen.
        """
        # Where people overlap, the network may find the wrong one. So any track may get any pose.
        pairs = product(tracks, filter(None, map(self._observe_expected, tracks.values())))
        rated = [(tracks[i].rate_pose(pose), i, pose) for i, pose in pairs]
        for rating, i, pose in sorted(rated, key=lambda item: -item[0]):
            is_candidate = rating > -np.inf and i not in self._search.people
            if is_candidate and not self._search.is_known(pose, tracks[i]):
                self._search.people[i] = pose
        for i, track in tracks.items():
            if best := self._retry_from_box(track, self._search.people.pop(i, None)):
                track.update_pose(best, is_occluded=bool(self._search.list_occluders(best.box)))
                self._search.people[i] = best
            track.is_seen = i in self._search.people

    def _observe_expected(self, track: PersonTrack) -> Observation | None:
        """Estimate a pose in a track's predicted region of interest; None if no person is there."""
        flip_test = track.is_seen and not self._is_small(track.size)
        observe = partial(observe_person, self._networks, self._search.image, track.pose.roi)
        pose = observe([], flip_test=flip_test, prediction=track.pose)
        if pose is None or self._is_small(track.size):
            return pose
        # A small person may be in front after all, and attract the pose. So they are masked.
        small = (t for t in self._tracks.values() if t.is_seen and self._is_small(t.size))
        in_front = [t.pose for t in small if t.pose.is_sure and pose.has_same_head(t.pose)]
        masked = observe(in_front, flip_test=flip_test, prediction=track.pose) if in_front else None
        return max(pose, masked or pose, key=track.rate_pose)

    def _retry_from_box(self, track: PersonTrack, pose: Observation | None) -> Observation | None:
        """Choose a track's best pose, estimating more poses in its box if `pose` fits badly.

        `pose` is the pose matched to the track so far, if any. The result is None if no candidate
        can belong to the track.
        """
        pose = None if pose and self._search.is_known(pose, track) else pose
        if pose and measure_fit(pose, track.box) >= GOOD_FIT:
            return pose
        poses = filter(None, [pose, *self._observe_box(track.box, may_rotate=track is self._main)])
        candidates = (candidate for candidate in poses if track.rate_pose(candidate) > -np.inf)
        return max(candidates, key=track.rate_pose, default=None)

    def _observe_box(self, box: BoundingBox, *, may_rotate: bool) -> Iterator[Observation]:
        """Yield candidate poses for the person in a bounding box.

        Only the upright orientation is tried, unless `may_rotate` is set. Each further orientation
        costs a run of the network.
        """
        rois = list_rois(box, may_lack_legs=self._detector is not None)
        return self._search.observe_box(box, rois if may_rotate else rois[:1])

    # --- New tracks ---

    def _is_worth_tracking(self, box: BoundingBox) -> bool:
        """Decide whether to start a track for a detection, so that crowds do not slow the tracker.

        A detection is skipped only if it is smaller than the main person, and there are already
        many tracks or enough spectators.
        """
        tracks = [track for track in self._tracks.values() if track.is_sure]
        main = self._main
        # While the main person stands still, the real subject of the video may have no track yet.
        is_open = self._detector or (main and main.age_s and main.motion < MIN_MOTION)
        has_audience = not is_open and sum(map(self._is_spectator, tracks)) >= _MAX_SPECTATORS
        return not (self._is_small(box_size(box)) and (has_audience or len(tracks) >= _MAX_TRACKS))

    def _start_from_box(self, box: BoundingBox) -> None:
        """Start a track for an unmatched box of a user's detector, if a pose is found in the box.

        For a person who is smaller than the main person, the pose must overlap the box more
        closely.
        """
        is_large = not self._is_small(box_size(box))
        poses = self._observe_box(box, may_rotate=is_large)
        pose = max(poses, key=lambda pose: measure_fit(pose, box), default=None)
        if pose is None or measure_fit(pose, box) < MIN_DETECTED_FIT:
            return
        if is_large or box_iou(pose.box, box) > _SAME_PERSON_IOU:
            track = self._start_track(box, pose)
            track.update_detection(box)
            track.is_detected = is_large

    def _search_with_mediapipe(self) -> None:
        """Run MediaPipe's detector if it is due, to recover lost tracks and to start new ones."""
        is_urgent = any(t.lost_s and not self._is_small(t.size) for t in self._tracks.values())
        known = list(self._search.select_sure().people.values())
        for roi in self._tiles.detect(self._search.image, self._frame, known, is_urgent=is_urgent):
            if not self._is_worth_tracking(enclose_roi(roi)):
                continue
            if pose := self._search.select_sure().verify_detection(roi):
                self._add_pose(pose)

    def _search_moving_region(self) -> None:
        """Look for a person whom the detector has missed, in the largest moving image region."""
        # If the moving subject has a track, another large region is more likely a horse or a car.
        # A motion of exactly 0 means that it has not been measured yet.
        moves = [t.motion > MIN_MOTION for t in self._tracks.values() if t.motion and t.is_sure]
        if moves and np.mean(moves) > _MAX_MOVING_FRACTION:
            return
        box = find_moving_region(self._pyramid, self._previous)
        if box is None or self._is_small(box_size(box)):
            return
        if pose := self._search.select_sure().verify_region(box):
            self._add_pose(pose)

    def _add_pose(self, pose: Observation) -> None:
        """Assign a newly detected pose to an existing track, or start a new track with it.

        If the pose shows a person who already has a pose in this frame, it replaces that pose only
        if its score is clearly higher. Otherwise, it continues a nearby lost track if there is one.
        """
        for i, known in self._search.people.items():
            is_covered = is_on_body(pose.main_joints, known.main_joints)
            has_same_body = is_covered and box_iou(pose.box, known.box) > _SAME_PERSON_IOU
            if has_same_body or pose.has_same_head(known):
                if pose.score >= known.score + _MIN_SCORE_GAIN:
                    self._tracks[i].replace_pose(pose)
                    self._search.people[i] = pose
                return
            # The pose is a part of that person, or is behind them.
            if is_covered and (self._tracks[i].is_sure or not pose.is_sure):
                return
        lost = {i: track for i, track in self._tracks.items() if track.lost_s}
        if matches := match_boxes(lost, [pose.box]):
            lost[matches[0]].update_pose(pose, is_occluded=True)
            self._search.people[matches[0]] = pose
            return
        if not self._is_small(box_size(pose.box)):
            # The detector often finds the next person only after this one has been masked.
            self._tiles.reset()
        self._start_track(pose.box, pose)

    def _start_track(self, box: BoundingBox, pose: Observation) -> PersonTrack:
        """Create and register a track with a new ID, from its first box and its first pose."""
        track_id, track = next(self._ids), PersonTrack(box, pose)
        self._tracks[track_id], self._search.people[track_id] = track, pose
        if self._main is None and (pose.is_sure or self._detector):
            self._main = track
        return track
