"""Multi-person tracking with the two networks of MediaPipe Pose.

The *detector* finds people in an image, and returns a region of interest (ROI) for each. The
*landmark network* gets the crop of one ROI, and returns that person's landmarks and a better ROI.
So a person can be tracked by the landmark network alone, and the slower detector is needed only
for new people.

MediaPipe's own tracker handles one person, and may switch to another when the two overlap. To keep
identities, this one *masks* occluders: it paints over the people in front before a network runs.
That is not always enough. So identity.py checks the finished tracks by their flow and colours.

This module keeps the tracks. detection.py runs the detector, and roi_crop.py the landmark network.
`Tracker.update` does this for each frame:

1. Predict the ROI of each track, with constant velocity.
2. Run the landmark network on the predicted ROIs of the tracks that were in full view.
3. End the tracks at a scene cut. If the scene soon returns, as after a flash, they continue.
4. Run the network on the ROIs of the remaining tracks. Whoever has been found there is masked.
5. About three times a second, and whenever nobody is observed, run the detector with everybody
   masked. A detection continues a lost track if exactly one is near it, or starts a new track.
   The detector needs a face. So the middle of the image counts as a detection, too.
6. Update the state of the tracks, and delete those that have ended.

A track is in one of these states:

* *Tentative*: it has just started behind another person, so it may be a false positive on what the
  mask left of that person. It is deleted if it is lost, or if its bone lengths are unstable.
* *Confirmed*: it started in full view, or has survived half a second as a tentative track.
* *Lost*: it is confirmed, but was not observed in the latest frame. After a second, it is deleted.

A confirmed track is deleted, too, if its bones are unstable and a stable one stands out far more.

Distances are measured in radii of a person's ROI, so that they do not depend on the person's size
in the image. One radius is about the distance from the hips to the top of the head.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage, Values
from flowpose.geometry.vectors import norm
from flowpose.tracking.detection import TiledDetector
from flowpose.tracking.mediapipe_pose import (
    MediaPipe,
    Roi,
)
from flowpose.tracking.observation import Observation
from flowpose.tracking.roi_crop import observe_person

# --- Detections and scene cuts ---
# The detector's ROI is coarse, so the landmark network first refines it this many times.
_ROI_REFINEMENT_STEPS = 2
# The ROI of somebody who fills the image: the heights of its two points, as fractions of the image.
_CENTRAL_ROI = 0.55, 0.05
# It is searched at this interval.
_CENTRAL_INTERVAL_S = 1.0
# Two frames are of different scenes if their colours (0 to 1) differ by more than this on average.
_SCENE_CUT_DIFFERENCE = 0.15
# But only the light or the background has changed if somebody's joints are this near to their
# predictions on average,
_SAME_POSE_RADII = 0.1
# and it was only a disturbance if the earlier scene is back within this time.
_MAX_DISTURBANCE_S = 0.5

# --- False positives ---
# The networks also take chairs, trees and shadows for people. From one observation to the next, the
# bones of these false positives mostly change their lengths by 15 % and more. Those of people
# mostly change by up to 8 %, but by more in unusual poses. Above this limit, a track is doubtful.
MAX_BONE_JITTER = 0.12
# Below this frame rate, the bones of people may change as much as those of false positives.
_MIN_JITTER_RATE_HZ = 9.5
# A tentative track is confirmed after this time. A track of this age has a reliable bone jitter.
_TENTATIVE_S = 0.5
# A doubtful track is given up if it has less than this fraction of a stable one's prominence,
# because tracking it takes time.
_MINOR_PROMINENCE_FRACTION = 0.5
# While somebody else is tracked, no new track starts at its place for this time.
_IGNORE_S = 3

# --- Association ---
# Two observations are of the same person if their joints are nearer than this on average.
DUPLICATE_DISTANCE_RADII = 0.25
# A lost track is kept for this time, so that it survives a short occlusion.
_MAX_LOST_S = 1
# A detection can continue a lost track only within this distance of its predicted position,
_GATE_DISTANCE_RADII = 0.5
# only if their heads are within this one,
_GATE_HEAD_DISTANCE_RADII = 1.0
# and only if their sizes differ by less than this factor.
_GATE_SIZE_RATIO = 1.4

# --- Motion ---
# The velocity is an exponential moving average with this time constant, because the ROI is noisy.
_VELOCITY_TIME_CONSTANT_S = 0.15
# Frames are skipped only while the joints are slower than this on average. Twice as much costs up
# to 3 mm of accuracy.
_SLOW_SPEED_RADII_PER_S = 0.8


@dataclass
class _Track:
    """The state of one tracked person.

    Attributes:
        observation: The latest observation.
        frame: The number of the frame of that observation.
        velocity: The velocity of the ROI's centre, px per frame.
        is_slow: Whether the person moved so little that the next frame may be skipped.
        is_occluded: Whether somebody in front hid a part of the person.
        is_lost: Whether the person was not observed in the latest frame that was processed.
        is_tentative: Whether the track has not been confirmed yet.
        first_frame: The number of the frame in which it started.
        bone_change: The sum of all changes of its bone lengths between two observations, m.
        bone_length: The sum of the lengths that have changed by that, m.
    """

    observation: Observation
    frame: int
    velocity: Float[np.ndarray, "2"]
    is_slow: bool
    is_occluded: bool
    is_tentative: bool
    first_frame: int
    is_lost: bool = False
    bone_change: float = 0.0
    bone_length: float = 0.0

    @property
    def bone_jitter(self) -> float:
        """The mean relative change of the bone lengths between two observations; 0 if unknown."""
        return self.bone_change / self.bone_length if self.bone_length else 0.0

    def predict(self, frame: int) -> Observation:
        """Shift the latest observation to a later frame, with constant velocity."""
        shift = self.velocity * (frame - self.frame)
        latest = self.observation
        return replace(
            latest,
            roi=latest.roi + shift,
            main_joints=latest.main_joints + shift,
            joints_2d=latest.joints_2d + shift,
        )


class _Scene(NamedTuple):
    """The frame of a cut, and the thumbnail, the shot number and the tracks just before it."""

    frame: int
    thumbnail: Values
    shot: int
    tracks: dict[int, _Track]


class Tracker:
    """Tracks everybody through the frames of a video. The module's docstring explains how.

    Call `update` with the frames in order. A few may be skipped, unless `needs_next_frame`.

    Args:
        rate: The frame rate, Hz. Skipped frames count, too.
        only: A person in the first frame. If given, nobody else is searched for.
    """

    def __init__(self, networks: MediaPipe, rate: float, only: Observation | None = None) -> None:
        self._networks = networks
        self._rate = rate
        self._detector = TiledDetector(networks, rate)
        self._tracks: dict[int, _Track] = {}  # by track ID
        self._observations: dict[int, Observation] = {}  # in the current frame, by track ID
        self._frame = -1  # the number of the current frame
        self._shot = 0
        self._false_positives: list[_Track] = []
        self._next_track_id = 0
        self._next_detection_frame = 0
        self._next_central_frame = 0.0
        self._thumbnail: Values | None = None  # of the previous frame
        self._earlier_scene: _Scene | None = None
        self._detects = only is None
        if only is not None:
            self._start_track(0, only, is_occluded=False)

    def update(self, image: RgbImage, elapsed_frames: int = 1) -> dict[int, Observation]:
        """Find everybody in the next frame.

        Args:
            image: The frame, RGB, with square pixels.
            elapsed_frames: 1, or more if frames were skipped since the previous call.

        Returns:
            The people who were observed in this frame, by track ID. IDs count from 0 and are never
            reused, so a person who returns after their track has ended gets a new one. Tentative
            tracks are included.
        """
        self._frame += elapsed_frames
        thumbnail = _make_thumbnail(image)
        self._resume_earlier_scene(thumbnail)
        self._observations = {}
        predictions = {
            track_id: track.predict(self._frame) for track_id, track in self._tracks.items()
        }

        # People in full view come first, because they are the occluders of the others.
        for track_id, track in self._tracks.items():
            if not track.is_lost and not track.is_occluded:
                self._observe_unoccluded(image, track_id, predictions)
        self._end_scene_at_cut(thumbnail, predictions)
        for track_id in self._get_unobserved_ids():
            self._observe_occluded(image, track_id, predictions[track_id])

        if self._detects:
            for roi in self._detect(image):
                self._associate_detection(image, roi, predictions)

        self._update_tracks()
        people = {
            track_id: replace(
                person, shot=self._shot, bone_jitter=self._tracks[track_id].bone_jitter
            )
            for track_id, person in self._observations.items()
        }
        self._delete_ended_tracks()
        return people

    @property
    def needs_next_frame(self) -> bool:
        """Whether a track could be lost if frames were skipped now."""
        return any(
            track.is_lost or track.is_occluded or not track.is_slow
            for track in self._tracks.values()
        )

    def observe(self, image: RgbImage, expected: Observation) -> Observation | None:
        """Look for a person in a skipped RGB frame; None if they are not found. No track changes.

        Args:
            expected: Where the person probably is.
        """
        return observe_person(self._networks, image, expected.roi, [], prediction=expected)

    def _detect(self, image: RgbImage) -> Iterator[Roi]:
        """Yield the ROIs in which there may be somebody who has not been observed."""
        observed = self._observations.values()
        is_due = self._frame >= self._next_detection_frame
        if is_due:
            self._next_detection_frame = self._frame + self._detector.interval_frames
        if is_due or not observed:
            everywhere = is_due and (not observed or bool(self._get_unobserved_ids()))
            yield from self._detector.detect(
                image, self._frame, list(observed), search_everywhere=everywhere
            )
        if self._frame >= self._next_central_frame:
            self._next_central_frame = self._frame + _CENTRAL_INTERVAL_S * self._rate
            height, width = image.shape[:2]
            roi = np.array([[width / 2, height * fraction] for fraction in _CENTRAL_ROI])
            if all(norm(person.centre - roi[0]) > height / 4 for person in observed):
                yield roi

    def _resume_earlier_scene(self, thumbnail: Values) -> None:
        """Take back a recent cut, if the image looks again as it did before."""
        scene, previous = self._earlier_scene, self._thumbnail
        if scene is None or previous is None or not self._is_recent(scene):
            return
        limit = min(_SCENE_CUT_DIFFERENCE, _compare_thumbnails(thumbnail, previous))
        if _compare_thumbnails(thumbnail, scene.thumbnail) < limit:
            _, self._thumbnail, self._shot, self._tracks = scene
            self._earlier_scene = None

    def _end_scene_at_cut(self, thumbnail: Values, predictions: dict[int, Observation]) -> None:
        """If the image has changed, end the tracks of all people who have not kept their pose."""
        previous, self._thumbnail = self._thumbnail, thumbnail
        if previous is None or _compare_thumbnails(thumbnail, previous) <= _SCENE_CUT_DIFFERENCE:
            return
        # A flash may have several steps. The scene to return to is that before the first one.
        if not (self._earlier_scene and self._is_recent(self._earlier_scene)):
            self._earlier_scene = _Scene(self._frame, previous, self._shot, self._tracks)
        self._observations = {
            i: person
            for i, person in self._observations.items()
            if _mean_joint_distance(person, predictions[i]) < _SAME_POSE_RADII * person.radius
        }
        self._tracks = {track_id: self._tracks[track_id] for track_id in self._observations}
        if not self._tracks:
            self._shot += 1

    def _is_recent(self, scene: _Scene) -> bool:
        return self._frame - scene.frame <= _MAX_DISTURBANCE_S * self._rate

    def _get_unobserved_ids(self) -> set[int]:
        """Get the IDs of the tracks that have no observation in the current frame so far."""
        return self._tracks.keys() - self._observations.keys()

    def _is_mature(self, track: _Track) -> bool:
        return track.frame - track.first_frame >= _TENTATIVE_S * self._rate

    def _is_trusted(self, track: _Track) -> bool:
        """Tell whether a track has had stable bones for long enough to be of a person."""
        return self._is_mature(track) and track.bone_jitter < MAX_BONE_JITTER

    def _is_already_observed(self, observation: Observation) -> bool:
        """Tell whether this person has been assigned to a track in the current frame."""
        return any(_is_duplicate(observation, other) for other in self._observations.values())

    def _is_known_false_positive(self, observation: Observation) -> bool:
        """Tell whether an observation lies where a track has just been given up."""
        tracks = self._false_positives
        return any(_boxes_overlap(observation, track.observation) for track in tracks)

    def _observe_unoccluded(
        self, image: RgbImage, track_id: int, predictions: dict[int, Observation]
    ) -> None:
        """Look for a person in their predicted ROI, without masking anybody."""
        prediction = predictions[track_id]
        observation = observe_person(
            self._networks, image, prediction.roi, [], prediction=prediction
        )
        if observation is None:
            return
        # The network may have switched to somebody in front, so that two tracks claim one person.
        # The track with the nearer prediction wins. The other is then treated as occluded.
        distance = _mean_joint_distance(prediction, observation)
        for rival_id, rival in list(self._observations.items()):
            if _is_duplicate(observation, rival):
                if _mean_joint_distance(predictions[rival_id], observation) <= distance:
                    return
                del self._observations[rival_id]
        self._observations[track_id] = observation

    def _observe_occluded(self, image: RgbImage, track_id: int, prediction: Observation) -> None:
        """Look for a person in their predicted ROI, with the people who overlap them masked."""
        occluders = [
            other for other in self._observations.values() if _boxes_overlap(other, prediction)
        ]
        # The network would keep finding a false positive where it has once seen it.
        if not occluders and not self._is_trusted(self._tracks[track_id]):
            return
        observation = observe_person(self._networks, image, prediction.roi, occluders)
        if observation is None or self._is_already_observed(observation):
            return
        # Without an occluder, nothing explains why the person should be far from the prediction.
        is_near = _boxes_overlap if occluders else _is_within_gate
        if is_near(prediction, observation):
            self._observations[track_id] = observation

    def _associate_detection(
        self, image: RgbImage, roi: Roi, predictions: dict[int, Observation]
    ) -> None:
        """Verify a detection with the landmark network, and assign it to a lost or a new track."""
        observed = self._observations.values()
        if any(_has_same_roi(other, roi) for other in observed):
            return
        # The first runs only refine the ROI, so they do without the flip test.
        for flip_test in [False] * _ROI_REFINEMENT_STEPS + [True]:
            candidate = observe_person(self._networks, image, roi, observed, flip_test=flip_test)
            if candidate is None or self._is_already_observed(candidate):
                return
            observation = candidate
            roi = observation.roi

        matching_ids = [
            track_id
            for track_id in self._get_unobserved_ids()
            if _is_within_gate(predictions[track_id], observation)
        ]
        if len(matching_ids) == 1:
            self._observations[matching_ids[0]] = observation
        elif not (observed and self._is_known_false_positive(observation)):
            # If several tracks match, a new ID does less harm than an identity switch.
            self._observations[self._next_track_id] = observation
            self._next_track_id += 1

    def _update_tracks(self) -> None:
        """Start or continue a track with each observation, and mark the other tracks as lost."""
        for track_id, observation in self._observations.items():
            is_occluded = observation.had_masked_input and any(
                _boxes_overlap(observation, other)
                for other_id, other in self._observations.items()
                if other_id != track_id
            )
            if track_id in self._tracks:
                self._continue_track(self._tracks[track_id], observation, is_occluded)
            else:
                self._start_track(track_id, observation, is_occluded)
        for track_id, track in self._tracks.items():
            track.is_lost = track_id not in self._observations

    def _start_track(self, track_id: int, observation: Observation, is_occluded: bool) -> None:
        """Start a track: a tentative one if the person is occluded, or else a confirmed one."""
        self._tracks[track_id] = _Track(
            observation,
            self._frame,
            velocity=np.zeros(2),
            is_slow=False,
            is_occluded=is_occluded,
            is_tentative=is_occluded,
            first_frame=self._frame,
        )
        if not is_occluded:
            # The detector often finds the next person only after this one has been masked.
            self._detector.reset()

    def _continue_track(self, track: _Track, observation: Observation, is_occluded: bool) -> None:
        """Update a track with its new observation, and confirm it if it is old enough."""
        previous = track.observation
        elapsed_frames = self._frame - track.frame

        measured_velocity = (observation.centre - previous.centre) / elapsed_frames
        decay = np.exp(-elapsed_frames / (_VELOCITY_TIME_CONSTANT_S * self._rate))
        track.velocity = measured_velocity + decay * (track.velocity - measured_velocity)

        slow_px = _SLOW_SPEED_RADII_PER_S * observation.radius * elapsed_frames / self._rate
        track.is_slow = _mean_joint_distance(observation, previous) < slow_px

        if self._rate >= _MIN_JITTER_RATE_HZ:
            changes = np.abs(observation.bone_lengths - previous.bone_lengths)
            track.bone_change += float(np.nansum(changes))
            track.bone_length += float(observation.bone_lengths[np.isfinite(changes)].sum())

        track.observation = observation
        track.frame = self._frame
        track.is_occluded = is_occluded

    def _delete_ended_tracks(self) -> None:
        """Delete false positives and tracks that have been lost for too long; confirm others."""
        trusted = [t for t in self._tracks.values() if self._is_trusted(t) and not t.is_lost]
        largest = max((track.observation.prominence for track in trusted), default=0)
        for track_id, track in list(self._tracks.items()):
            is_mature = self._is_mature(track)
            if track.is_tentative:
                is_false = track.is_lost or track.bone_jitter > MAX_BONE_JITTER
            else:
                is_minor = track.observation.prominence < _MINOR_PROMINENCE_FRACTION * largest
                is_false = is_mature and is_minor and track.bone_jitter > MAX_BONE_JITTER
                if is_false:
                    self._false_positives.append(track)
            track.is_tentative &= not is_mature
            if is_false or self._frame - track.frame > _MAX_LOST_S * self._rate:
                del self._tracks[track_id]
        oldest = self._frame - _IGNORE_S * self._rate
        self._false_positives = [track for track in self._false_positives if track.frame > oldest]


# --- Comparing images and observations ---


def _make_thumbnail(image: RgbImage) -> Values:
    """Reduce an image to the colours of 16 x 16 cells, from 0 to 1."""
    # Averaging only some rows and columns is enough, and much faster.
    subsampled = cv2.resize(image, (128, 128), interpolation=cv2.INTER_NEAREST)
    return cv2.resize(subsampled, (16, 16), interpolation=cv2.INTER_AREA).ravel() / 255


def _compare_thumbnails(first: Values, second: Values) -> float:
    """Compute the mean difference of their colours."""
    return float(np.abs(first - second).mean())


def _mean_joint_distance(first: Observation, second: Observation) -> float:
    """Compute the mean distance between the main joints of two observations, px."""
    return float(norm(first.main_joints - second.main_joints).mean())


def _is_duplicate(first: Observation, second: Observation) -> bool:
    """Tell whether two observations in one frame are of the same person."""
    max_distance = DUPLICATE_DISTANCE_RADII * min(first.radius, second.radius)
    return _mean_joint_distance(first, second) < max_distance


def _has_same_roi(observation: Observation, roi: Roi) -> bool:
    """Tell whether an ROI is nearly that of an observation."""
    max_distance = DUPLICATE_DISTANCE_RADII * observation.radius
    return bool(norm(observation.roi - roi).mean() < max_distance)


def _is_within_gate(prediction: Observation, observation: Observation) -> bool:
    """Tell whether an observation has about the position and size that a track predicts."""
    hips, head = norm(prediction.roi - observation.roi) / prediction.radius
    size_ratio = prediction.radius / observation.radius
    is_near = bool(hips < _GATE_DISTANCE_RADII and head < _GATE_HEAD_DISTANCE_RADII)
    return is_near and 1 / _GATE_SIZE_RATIO < size_ratio < _GATE_SIZE_RATIO


def _boxes_overlap(first: Observation, second: Observation) -> bool:
    """Tell whether the bounding boxes of two observations intersect."""
    top_left = np.maximum(first.main_joints.min(0), second.main_joints.min(0))
    bottom_right = np.minimum(first.main_joints.max(0), second.main_joints.max(0))
    return bool((top_left < bottom_right).all())
