"""Tracking people in images, with a detector and MediaPipe's landmark network.

A track is a box that persists (association.py). A confident pose or a detection corrects it, so the
slow detector is needed only a few times a second. In each frame, `Tracker.update`

1. moves the boxes and their poses with the optical flow,
2. lets the boxes of a user's detector correct them,
3. runs the network where each pose is expected, but not for spectators,
4. tries again from the box if a pose does not fit it, or is that of somebody else,
5. and starts tracks for the people who are newly detected, or who fill a moving region.

A pose's score (scores.py) starts a track and keeps it alive. Sure tracks get their poses first, and
only sure poses are masked for the detector. So an unsure track does not hide a person.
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

# The interval of a user's detector.
_DETECTION_INTERVAL_S = 0.5
# A performer whom the detector misses is sought at this interval.
_FALLBACK_INTERVAL_S = 0.3
# That stops if more than this fraction of the sure people move.
_MAX_MOVING_FRACTION = 0.45
# Somebody who is hidden is sought at this interval.
_RETRY_INTERVAL_S = 0.1
# A detection and a pose are of the same person if their boxes have this intersection over union.
_SAME_PERSON_IOU = 0.4
# A detection replaces a pose if its score is higher by this much.
_MIN_SCORE_GAIN = 0.05
# A spectator's pose is estimated again if their joints have moved by this fraction of their size.
_SPECTATOR_DISPLACEMENT = 0.03
# Others who hardly move keep their pose for less than this time.
_REUSE_POSE_S = 0.095
# Small people get no further tracks if there are this many sure spectators, or sure tracks.
_MAX_SPECTATORS = 3
_MAX_TRACKS = 16


class Tracker:
    """Tracks everybody through the frames of a shot. The module's docstring explains how.

    Call `update` with the frames in order. A few may be skipped, unless `needs_next_frame`.

    Args:
        rate: The frame rate, Hz. Skipped frames count, too.
        detector: It takes the place of MediaPipe's.
        only: A person in the first frame. If given, nobody else is searched for.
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
        """Find everybody in the next frame.

        Args:
            image: The frame, RGB, with square pixels.
            elapsed_frames: 1, or more if frames were skipped since the previous call.
            pyramid: The result of `build_image_pyramid` for this image, if the caller has it.

        Returns:
            The people who have a pose in this frame, by track ID. IDs count from 0 and are never
            reused, so a person who returns after their track has ended gets a new one.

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
        # If a user's detector finds nobody at all, it is believed.
        if is_fallback_due and (self._tracks or not self._detector):
            self._search_moving_region()
        people = {i: self._tracks[i].to_observation() for i in self._search.people}
        self._tracks = {i: t for i, t in self._tracks.items() if not t.has_ended}
        return people

    @property
    def needs_next_frame(self) -> bool:
        """Whether a track could be lost if frames were skipped now."""
        subjects = (track for track in self._tracks.values() if not self._is_spectator(track))
        return not all(track.is_hidden or (track.is_seen and track.is_slow) for track in subjects)

    def observe(self, image: RgbImage, expected: Observation) -> Observation | None:
        """Look for an expected pose in a skipped RGB frame; None if it is not found there."""
        pose = observe_person(self._networks, image, expected.roi, [], prediction=expected)
        if pose and pose.is_confident and measure_fit(pose, expected.box) > MIN_FIT:
            return replace(pose, is_confirmed=expected.is_confirmed)
        return None

    # --- Moving the boxes ---

    def _move_tracks(self, pyramid: Pyramid, elapsed_s: float) -> None:
        """Predict where everybody is, and choose the most prominent sure track."""
        size = self._search.image.shape[1], self._search.image.shape[0]
        for track in self._tracks.values():
            track.follow_flow(self._measure_flow(track, pyramid), elapsed_s, size)
        self._previous, self._pyramid = self._pyramid, pyramid
        sure = (track for track in self._tracks.values() if track.is_sure)
        self._main = max(sure, key=lambda track: track.prominence, default=None)

    def _measure_flow(self, track: PersonTrack, pyramid: Pyramid) -> Float[np.ndarray, "14 2"]:
        """Measure the flow at a track's joints into this frame, px; NaN where it is unreliable."""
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
        """Run the user's detector if it is due. Return the boxes that belong to no track."""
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
        return self._frame % max(1, round(interval_s * self._rate)) < elapsed_frames

    def _is_small(self, size: float | Float[np.ndarray, ""]) -> bool:
        return self._main is not None and bool(size < SMALL * self._main.size)

    def _is_spectator(self, track: PersonTrack) -> bool:
        return self._is_small(track.size) and track.motion < MIN_MOTION

    # --- The poses in the boxes ---

    def _estimate_poses(self, tracks: dict[int, PersonTrack]) -> None:
        """Give each track its pose in the present frame, if it has one."""
        resting = {i: track for i, track in tracks.items() if self._may_reuse_pose(track)}
        active = {i: track for i, track in tracks.items() if i not in resting}
        # Small people come last, so that they can neither take nor hide a performer's pose.
        small = {i: track for i, track in active.items() if self._is_small(track.size)}
        self._associate_poses({i: track for i, track in active.items() if i not in small})
        self._associate_poses(small)
        for i, track in resting.items():
            if track.is_seen and not self._search.is_known(track.pose):
                self._search.people[i] = track.pose
                track.reuse_pose()

    def _may_reuse_pose(self, track: PersonTrack) -> bool:
        """Tell whether somebody has moved so little that their latest pose still holds."""
        if not self._is_spectator(track):
            is_still = track.is_seen and track.is_slow and track.motion < MIN_MOTION
            return is_still and track is not self._main and track.pose_age_s < _REUSE_POSE_S
        if not track.is_seen:
            # Only a detection brings a lost spectator back.
            return track.lost_s > 0
        # Without texture, the flow measures no motion at all. That does not show that they rest.
        moved = track.pose_age_s * track.motion
        return track.pose_age_s < MAX_LOST_S and 0 < moved < _SPECTATOR_DISPLACEMENT

    def _associate_poses(self, tracks: dict[int, PersonTrack]) -> None:
        """Run the network for some tracks."""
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
        """Run the network where a track's pose has moved."""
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
        """Look for a better pose from a track's box, unless this one is good. Return the best."""
        pose = None if pose and self._search.is_known(pose, track) else pose
        if pose and measure_fit(pose, track.box) >= GOOD_FIT:
            return pose
        poses = filter(None, [pose, *self._observe_box(track.box, may_rotate=track is self._main)])
        candidates = (candidate for candidate in poses if track.rate_pose(candidate) > -np.inf)
        return max(candidates, key=track.rate_pose, default=None)

    def _observe_box(self, box: BoundingBox, *, may_rotate: bool) -> Iterator[Observation]:
        """Yield poses in a box. Unusual postures take time, so only some people get them."""
        rois = list_rois(box, may_lack_legs=self._detector is not None)
        return self._search.observe_box(box, rois if may_rotate else rois[:1])

    # --- New tracks ---

    def _is_worth_tracking(self, box: BoundingBox) -> bool:
        """Tell whether a detection is worth its time. Most of a crowd is not."""
        tracks = [track for track in self._tracks.values() if track.is_sure]
        main = self._main
        # While the main person rests, the performer may still be missing.
        is_open = self._detector or (main and main.age_s and main.motion < MIN_MOTION)
        has_audience = not is_open and sum(map(self._is_spectator, tracks)) >= _MAX_SPECTATORS
        return not (self._is_small(box_size(box)) and (has_audience or len(tracks) >= _MAX_TRACKS))

    def _start_from_box(self, box: BoundingBox) -> None:
        """Start a track for a user's detection. A small person's pose must fit their box."""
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
        """Let MediaPipe's detections continue the lost tracks, or start new ones."""
        is_urgent = any(t.lost_s and not self._is_small(t.size) for t in self._tracks.values())
        known = list(self._search.select_sure().people.values())
        for roi in self._tiles.detect(self._search.image, self._frame, known, is_urgent=is_urgent):
            if not self._is_worth_tracking(enclose_roi(roi)):
                continue
            if pose := self._search.select_sure().verify_detection(roi):
                self._add_pose(pose)

    def _search_moving_region(self) -> None:
        """Look for somebody whom the detector has missed, in the largest region that moves."""
        # If the performer has been found, another large region is rather a horse or a car.
        # A motion of 0 has never been measured.
        moves = [t.motion > MIN_MOTION for t in self._tracks.values() if t.motion and t.is_sure]
        if moves and np.mean(moves) > _MAX_MOVING_FRACTION:
            return
        box = find_moving_region(self._pyramid, self._previous)
        if box is None or self._is_small(box_size(box)):
            return
        if pose := self._search.select_sure().verify_region(box):
            self._add_pose(pose)

    def _add_pose(self, pose: Observation) -> None:
        """Let a new pose replace a worse one, continue a lost track, or start a track."""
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
        track_id, track = next(self._ids), PersonTrack(box, pose)
        self._tracks[track_id], self._search.people[track_id] = track, pose
        if self._main is None and (pose.is_sure or self._detector):
            self._main = track
        return track
