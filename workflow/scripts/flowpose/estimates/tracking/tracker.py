"""An online multi-person tracker, which combines a person detector with MediaPipe's pose network.

Each person has a track: a bounding box that is carried from frame to frame (association.py). The
slow detector therefore runs only a few times per second. In each frame, `Tracker.update`

1. moves each track's box and pose with the optical flow,
2. corrects the boxes with the user's own person detector, if there is one,
3. runs the pose network where each pose is expected (only rarely for small people who hardly move),
4. runs the network again on the track's box if the pose fits badly or belongs to someone else,
5. and starts tracks for new people, found by the detector or in a moving image region.

Each pose has a confidence score (scores.py). The code calls tracks with high scores "sure", and
processes them first. Before the detector searches for new people, the people of the sure tracks are
masked out of the image. Low-confidence tracks are not masked out, because they may be false
positives that cover a real person.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import count, product

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.estimates.identities.association import MAX_LOST_S, match_boxes
from flowpose.estimates.identities.prominence import MAX_FB_ERROR, MIN_MOTION, SMALL
from flowpose.estimates.tracking.detection import TiledDetector
from flowpose.estimates.tracking.detectors import Detector, detect_people
from flowpose.estimates.tracking.frame_search import FrameSearch
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.estimates.tracking.moving_region import find_moving_region
from flowpose.estimates.tracking.observation import Observation, is_on_body
from flowpose.estimates.tracking.person_track import (
    GOOD_FIT,
    MIN_DETECTED_FIT,
    MIN_FIT,
    PersonTrack,
    measure_fit,
)
from flowpose.estimates.tracking.roi_crop import enclose_roi, list_rois, observe_person
from flowpose.flow.sparse.lucas_kanade import Pyramid, build_image_pyramid, track_points
from flowpose.geometry.boxes import BoundingBox, box_iou, box_size
from flowpose.geometry.vectors import mask_points, norm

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

    Each track is predicted with optical flow and corrected by MediaPipe's pose landmark network. A
    person detector runs a few times per second to start new tracks. Call `update` with each frame
    in order. The frames must not span a cut in the video. A few frames may be skipped while
    `needs_next_frame` is false.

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
        """Estimate one person's pose in a frame that the tracker has skipped.

        This fills in the frame afterwards, and does not change the tracker's state.

        Args:
            image: The skipped RGB frame, shape (H, W, 3).
            expected: The person's approximate pose, interpolated from the neighbouring frames. It
                defines the image region to search.

        Returns:
            The estimated pose, or None if its confidence is low or it does not fit the bounding box
            of `expected`.
        """
        pose = observe_person(self._networks, image, expected.roi, [], prediction=expected)
        if pose and pose.is_confident and measure_fit(pose, expected.box) > MIN_FIT:
            return replace(pose, is_confirmed=expected.is_confirmed)
        return None

    # --- Moving the boxes ---

    def _move_tracks(self, pyramid: Pyramid, elapsed_s: float) -> None:
        """Move every track from the previous frame to the current one by optical flow.

        Afterwards, the video's main subject (`self._main`) is chosen anew. It is the
        high-confidence track that ranks highest by size, closeness to the image centre, and motion.
        """
        size = self._search.image.shape[1], self._search.image.shape[0]
        for track in self._tracks.values():
            track.follow_flow(self._measure_flow(track, pyramid), elapsed_s, size)
        self._previous, self._pyramid = self._pyramid, pyramid
        sure = (track for track in self._tracks.values() if track.is_sure)
        self._main = max(sure, key=lambda track: track.prominence, default=None)

    def _measure_flow(self, track: PersonTrack, pyramid: Pyramid) -> Float[np.ndarray, "14 2"]:
        """Measure the optical flow at a track's joints from the previous frame to the current one.

        Returns:
            The displacements in px, shape (14, 2). A joint is NaN if it fails the forward-backward
            check, or if it may be occluded. A joint counts as occluded if it belongs to a small
            person and lies in the bounding box of the video's main subject. All joints are NaN if
            the person was not found in the previous frame.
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
        """Run the user's own person detector, and correct the tracks' boxes with its detections.

        The detector runs only twice per second. In the other frames, or if the user has given no
        detector, nothing is done.

        Returns:
            The detected boxes that match no track, and so may be new people.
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
        """Tell whether a task that repeats every `interval_s` seconds should run in this frame.

        `elapsed_frames` is the number of frames since the last processed frame. If the task was
        scheduled for a frame that has been skipped since then, it runs now.
        """
        return self._frame % max(1, round(interval_s * self._rate)) < elapsed_frames

    def _is_small(self, size: float | Float[np.ndarray, ""]) -> bool:
        """Tell whether a bounding box size (px) is below 80 % of that of the most prominent person.

        The result is False if no person has been chosen as the most prominent one.
        """
        return self._main is not None and bool(size < SMALL * self._main.size)

    def _is_spectator(self, track: PersonTrack) -> bool:
        """Tell whether a tracked person is a spectator: someone who is small and hardly moves.

        Small means below 80 % of the size of the most prominent person in the image.
        """
        return self._is_small(track.size) and track.motion < MIN_MOTION

    # --- The poses in the boxes ---

    def _estimate_poses(self, tracks: dict[int, PersonTrack]) -> None:
        """Estimate the pose of each of the given tracked people in the current frame.

        To save time, a person who has hardly moved keeps their previous pose. The pose network runs
        for everybody else. The poses are stored by track ID in `self._search.people`.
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
        """Tell whether the pose network can be skipped for a tracked person in this frame.

        This saves time in two cases. The first is a person who has hardly moved since their pose
        was last estimated. The second is a small, nearly static person whom the tracker has lost.
        The network is never skipped for the most prominent person.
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

        If a track gets no pose that fits well, the pose network runs again on the track's bounding
        box. Each track is then updated with its best pose. A track without any pose is marked as
        not seen in this frame.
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
        """Run the pose network on the image region in which a tracked person is expected.

        Returns:
            The person's pose in the current frame, or None if the network finds nobody there.
        """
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
        """Return the best pose for a tracked person, running the pose network again if necessary.

        `pose` is the pose that has been matched to the track so far, or None. If it fits the
        track's bounding box well, it is returned. If not, the network is run on that box, and the
        pose that matches the track best is returned. The result is None if no pose matches.
        """
        pose = None if pose and self._search.is_known(pose, track) else pose
        if pose and measure_fit(pose, track.box) >= GOOD_FIT:
            return pose
        poses = filter(None, [pose, *self._observe_box(track.box, may_rotate=track is self._main)])
        candidates = (candidate for candidate in poses if track.rate_pose(candidate) > -np.inf)
        return max(candidates, key=track.rate_pose, default=None)

    def _observe_box(self, box: BoundingBox, *, may_rotate: bool) -> Iterator[Observation]:
        """Run the pose network on a bounding box in the current frame, and yield the poses found.

        If `may_rotate` is false, the person is assumed to be upright. If it is true, the network
        also runs on rotated crops, for example to find a person who is lying down.
        """
        rois = list_rois(box, may_lack_legs=self._detector is not None)
        return self._search.observe_box(box, rois if may_rotate else rois[:1])

    # --- New tracks ---

    def _is_worth_tracking(self, box: BoundingBox) -> bool:
        """Decide whether to start a track for a detected person, or to ignore them to save time.

        Only small people can be ignored: those below 80 % of the size of the video's main subject.
        They are ignored if there are already 16 high-confidence tracks. They may also be ignored if
        the video seems to show an audience, which means that at least three tracked people are
        small and hardly move.
        """
        tracks = [track for track in self._tracks.values() if track.is_sure]
        main = self._main
        # While the main person stands still, the real subject of the video may have no track yet.
        is_open = self._detector or (main and main.age_s and main.motion < MIN_MOTION)
        has_audience = not is_open and sum(map(self._is_spectator, tracks)) >= _MAX_SPECTATORS
        return not (self._is_small(box_size(box)) and (has_audience or len(tracks) >= _MAX_TRACKS))

    def _start_from_box(self, box: BoundingBox) -> None:
        """Start a track for a newly detected box, if the pose network finds somebody in it.

        The box comes from the user's own person detector. The track is started only if the
        estimated pose fits the box. If the box is clearly smaller than the video's main subject,
        the pose's own bounding box must also overlap it with an IoU above 0.4.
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
        """Search the current frame for new or lost people with MediaPipe's person detector.

        To save time, the detector does not run in every frame. Each detection is verified by the
        pose network, and then continues an existing track or starts a new one.
        """
        is_urgent = any(t.lost_s and not self._is_small(t.size) for t in self._tracks.values())
        known = list(self._search.select_sure().people.values())
        for roi in self._tiles.detect(self._search.image, self._frame, known, is_urgent=is_urgent):
            if not self._is_worth_tracking(enclose_roi(roi)):
                continue
            if pose := self._search.select_sure().verify_detection(roi):
                self._add_pose(pose)

    def _search_moving_region(self) -> None:
        """Search the largest moving region of the image for a person whom the detector has missed.

        If a person is found there, their pose is added to an existing track or starts a new one.
        """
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

        The first of these cases that applies is used:

        1. The pose shows a person who already has a pose in this frame. The new pose replaces the
           old one only if its confidence is clearly higher.
        2. The pose lies on the body of another tracked person. It is discarded as a false
           detection. An exception is made for a high-confidence pose on a low-confidence track.
        3. The pose is near a track whose person has disappeared. The pose continues that track.
        4. In all other cases, the pose starts a new track.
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
