"""Multi-person tracking with the two networks of MediaPipe Pose.

The *detector* finds people in an image, and returns a region of interest (ROI) for each. The
*landmark network* gets the crop of one ROI, and returns that person's landmarks and a better ROI.
So a person can be tracked by the landmark network alone, and the slower detector is needed only
for new people.

MediaPipe's own tracker handles one person, and may switch to another when the two overlap. To keep
identities, this one *masks* occluders: it paints over the people in front before a network runs.

`Tracker.update` does this for each frame:

1. End all tracks if there is a scene cut.
2. Predict the ROI of each track, with constant velocity.
3. Run the landmark network on the predicted ROIs of the tracks that were in full view.
4. Run it on those of the remaining tracks that overlap somebody already found, who is masked.
5. About three times a second, and whenever nobody is observed, run the detector with everybody
   masked. A detection continues a lost track if exactly one is near it, or starts a new track.
6. Update the state of the tracks, and delete those that have ended.

A track is in one of these states:

* *Tentative*: it has just started behind another person, so it may be a false positive on what the
  mask left of that person. It is deleted if it is lost, or if its bone lengths are unstable.
* *Confirmed*: it started in full view, or has survived half a second as a tentative track.
* *Lost*: it is confirmed, but was not observed in the latest frame. After a second, it is deleted.

A confirmed track is deleted, too, if its bone lengths are very unstable.

Distances are measured in radii of a person's ROI, so that they do not depend on the person's size
in the image. One radius is about the distance from the hips to the top of the head.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from flowpose.arrays import RgbImage, Values
from flowpose.geometry.frames import warp_affine
from flowpose.geometry.skeletons import (
    FLOW_BONES,
    HEAD,
    HIPS,
    MEDIAPIPE_33,
    METRO_14,
    SHOULDERS,
    convert_joints,
)
from flowpose.geometry.vectors import bone_lengths, mask_points, norm
from flowpose.pose.estimation.mediapipe_pose import (
    DETECTOR_INPUT_PX,
    LANDMARK_INPUT_PX,
    MediaPipe,
    Roi,
)

# --- The crop for the landmark network ---
# Side of the crop, in diameters of the ROI. MediaPipe uses 1.25, but a tighter crop gives more
# accurate 3D joints.
_CROP_SCALE = 1.25 * 0.9
# In this tighter crop, the network returns an ROI that is too small by this factor. Without a
# correction, the ROI would shrink from frame to frame.
_ROI_SHRINKAGE = 0.965
# The detector's ROI is coarse, so the landmark network first refines it this many times.
_ROI_REFINEMENT_STEPS = 2

# --- When the detector runs ---
# Detection takes longer than tracking a person, so it does not run in every frame.
_DETECTION_INTERVAL_S = 0.33
# Tiles in which nothing moves but the tracked people are searched even less often.
_STATIC_TILE_INTERVAL_S = 4
# Shadows, leaves or a moving camera change a tile all the time. While somebody is tracked, such a
# tile is searched at this interval,
_RESTLESS_TILE_INTERVAL_S = 1.5
# or as soon as it changes this many times as much as before its last search.
_UNUSUAL_CHANGE_RATIO = 3
# A pixel has changed if its grey level (0 to 255) differs by more than this, which is above noise.
_CHANGED_PIXEL_GREY_LEVELS = 25
# Something has moved in a tile if more than this fraction of its pixels have changed.
_CHANGED_TILE_FRACTION = 0.002
# Most detections search only this many tiles, those that have changed most. Otherwise, a moving
# camera would make the detector take most of the time.
_MAX_TILES = 2
# The motion of tracked people is ignored within a mask that is this many times as thick as theirs.
_MOTION_MASK_SCALE = 4
# Two frames are of different scenes if their colours (0 to 1) differ by more than this on average.
_SCENE_CUT_DIFFERENCE = 0.15

# --- False positives ---
# The networks also take chairs, trees and shadows for people. From one observation to the next, the
# bones of these false positives mostly change their lengths by 15 % and more. Those of people
# change by up to 8 % (measured in 13 videos).
MAX_BONE_JITTER = 0.12
# Below this frame rate, the bones of people may change as much as those of false positives.
_MIN_JITTER_RATE_HZ = 9.5
# A tentative track is confirmed after this time. A track of this age has a reliable bone jitter.
_TENTATIVE_S = 0.5
# Above this jitter, a confirmed track is given up, because tracking it takes time.
_HOPELESS_BONE_JITTER = 0.16
# While somebody else is tracked, no new track starts at its place for this time.
_IGNORE_S = 3
# If a smaller fraction of the joints is unoccluded, the network only guesses.
_MIN_UNOCCLUDED_FRACTION = 0.5
# The network keeps reporting people who have left the image. Head, neck and shoulders are 4 joints.
_MIN_JOINTS_IN_IMAGE = 4
# The smallest radius of an ROI, as a fraction of the longer side of the image. The detector finds
# only people of at least twice this radius, so smaller ones are false positives.
_MIN_RADIUS_FRACTION = 0.05

# --- Association ---
# Two observations are of the same person if their joints are nearer than this on average.
_DUPLICATE_DISTANCE_RADII = 0.25
# A lost track is kept for this time, so that it survives a short occlusion.
_MAX_LOST_S = 1
# A detection can continue a lost track only within this distance of its predicted position,
_GATE_DISTANCE_RADII = 0.5
# and only if their sizes differ by less than this factor.
_GATE_SIZE_RATIO = 1.4

# --- Motion ---
# The velocity is an exponential moving average with this time constant, because the ROI is noisy.
_VELOCITY_TIME_CONSTANT_S = 0.15
# Frames are skipped only while the joints are slower than this on average. Twice as much costs up
# to 3 mm of accuracy.
_SLOW_SPEED_RADII_PER_S = 0.8

# --- The mask of a person: a stick figure with a trunk, about as thick as a real body ---
_MASK_LIMB_WIDTH_RADII = 0.14
_MASK_HEAD_RADIUS_RADII = 0.16

_Mask = UInt8[np.ndarray, "h w"]  # 255 on masked people, 0 elsewhere


@dataclass(frozen=True)
class Observation:
    """One person in one frame, as the landmark network has estimated them.

    Attributes:
        joints_2d: The landmarks in px of the image, shape (J, 2).
        joints_3d: The landmarks in m from the middle of the hips; x right, y down, z forward.
        confidence: The visibility of each landmark, 0 to 1; 0 if it lies on a masked occluder.
        roi: The region of interest: the middle of the hips and a point above the head, px.
        main_joints: The 14 joints of METRO_14, px. They are used to compare and to mask people.
        bone_lengths: The lengths of the 15 LENGTH_BONES, m; NaN for bones that leave the image.
        had_masked_input: Whether other people were masked in the network's input.
        shot: The number of scene cuts before the frame.
        bone_jitter: How unstable the bone lengths of the track have been so far; see
            `MAX_BONE_JITTER`.
    """

    joints_2d: Float[np.ndarray, "J 2"]
    joints_3d: Float[np.ndarray, "J 3"]
    confidence: Float[np.ndarray, "J"]
    roi: Roi
    main_joints: Float[np.ndarray, "14 2"]
    bone_lengths: Float[np.ndarray, "15"]
    had_masked_input: bool
    shot: int = 0
    bone_jitter: float = 0.0

    @property
    def centre(self) -> Float[np.ndarray, "2"]:
        """The centre of the ROI, which is the middle of the hips, px."""
        return self.roi[0]

    @property
    def radius(self) -> float:
        """The radius of the ROI, px."""
        return float(np.hypot(*(self.roi[1] - self.roi[0])))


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


class Tracker:
    """Tracks everybody through the frames of a video. The module's docstring explains how.

    Call `update` with the frames in order. A few may be skipped, unless `needs_next_frame`.

    Args:
        networks: The detector and the landmark network.
        rate: The frame rate, Hz. Skipped frames count, too.
    """

    def __init__(self, networks: MediaPipe, rate: float) -> None:
        self._networks = networks
        self._rate = rate
        self._detector = _TiledDetector(networks, rate)
        self._tracks: dict[int, _Track] = {}  # by track ID
        self._observations: dict[int, Observation] = {}  # in the current frame, by track ID
        self._frame = -1  # the number of the current frame
        self._flip = False  # whether the landmark network gets the mirror image first
        self._shot = 0
        self._false_positives: list[_Track] = []
        self._next_track_id = 0
        self._next_detection_frame = 0
        self._thumbnail: Values | None = None  # of the previous frame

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
        self._flip = not self._flip
        if self._detect_scene_cut(image):
            self._tracks = {}
            self._shot += 1
        self._observations = {}
        predictions = {
            track_id: track.predict(self._frame) for track_id, track in self._tracks.items()
        }

        # People in full view come first, because they are the occluders of the others.
        for track_id, track in self._tracks.items():
            if not track.is_lost and not track.is_occluded:
                self._observe_unoccluded(image, track_id, predictions)
        for track_id in self._get_unobserved_ids():
            self._observe_occluded(image, track_id, predictions[track_id])

        is_due = self._frame >= self._next_detection_frame
        if is_due:
            self._next_detection_frame = self._frame + self._detector.interval_frames
        if is_due or not self._observations:
            rois = self._detector.detect(
                image,
                self._frame,
                list(self._observations.values()),
                search_everywhere=is_due
                and (not self._observations or bool(self._get_unobserved_ids())),
            )
            for roi in rois:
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

    def observe(self, image: RgbImage, expected: Observation, number: int) -> Observation | None:
        """Look for a person in a frame that was skipped. No track changes.

        Args:
            image: The frame, RGB.
            expected: Where the person probably is.
            number: How many frames after the previous update it is.

        Returns:
            The person, or None if they were not found.
        """
        flip = number % 2 == 1
        return _infer(self._networks, image, expected.roi, [], prediction=expected, flip=flip)

    def _detect_scene_cut(self, image: RgbImage) -> bool:
        """Compare a thumbnail of the image with the previous one, and keep it for the next call."""
        previous = self._thumbnail
        # Averaging only some rows and columns is enough, and much faster.
        subsampled = cv2.resize(image, (128, 128), interpolation=cv2.INTER_NEAREST)
        thumbnail = cv2.resize(subsampled, (16, 16), interpolation=cv2.INTER_AREA).ravel() / 255
        self._thumbnail = thumbnail
        if previous is None:
            return False
        return bool(np.abs(thumbnail - previous).mean() > _SCENE_CUT_DIFFERENCE)

    def _get_unobserved_ids(self) -> set[int]:
        """Get the IDs of the tracks that have no observation in the current frame so far."""
        return self._tracks.keys() - self._observations.keys()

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
        observation = _infer(
            self._networks, image, prediction.roi, [], prediction=prediction, flip=self._flip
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
        if not occluders:
            # No occlusion explains why the person is missing. Only the detector can find them.
            return
        observation = _infer(self._networks, image, prediction.roi, occluders)
        if observation is None or self._is_already_observed(observation):
            return
        if _boxes_overlap(observation, prediction):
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
            candidate = _infer(self._networks, image, roi, observed, flip_test=flip_test)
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
        for track_id, track in list(self._tracks.items()):
            is_mature = track.frame - track.first_frame >= _TENTATIVE_S * self._rate
            if track.is_tentative:
                is_false = track.is_lost or track.bone_jitter > MAX_BONE_JITTER
            else:
                is_false = is_mature and track.bone_jitter > _HOPELESS_BONE_JITTER
                if is_false:
                    self._false_positives.append(track)
            track.is_tentative &= not is_mature
            if is_false or self._frame - track.frame > _MAX_LOST_S * self._rate:
                del self._tracks[track_id]
        oldest = self._frame - _IGNORE_S * self._rate
        self._false_positives = [track for track in self._false_positives if track.frame > oldest]


# --- Comparing observations ---


def _mean_joint_distance(first: Observation, second: Observation) -> float:
    """Compute the mean distance between the main joints of two observations, px."""
    return float(norm(first.main_joints - second.main_joints).mean())


def _is_duplicate(first: Observation, second: Observation) -> bool:
    """Tell whether two observations in one frame are of the same person."""
    max_distance = _DUPLICATE_DISTANCE_RADII * min(first.radius, second.radius)
    return _mean_joint_distance(first, second) < max_distance


def _has_same_roi(observation: Observation, roi: Roi) -> bool:
    """Tell whether an ROI is nearly that of an observation."""
    max_distance = _DUPLICATE_DISTANCE_RADII * observation.radius
    return bool(norm(observation.roi - roi).mean() < max_distance)


def _is_within_gate(prediction: Observation, observation: Observation) -> bool:
    """Tell whether an observation has about the position and size that a track predicts."""
    distance = np.linalg.norm(prediction.centre - observation.centre)
    size_ratio = prediction.radius / observation.radius
    is_near = bool(distance < _GATE_DISTANCE_RADII * prediction.radius)
    return is_near and 1 / _GATE_SIZE_RATIO < size_ratio < _GATE_SIZE_RATIO


def _boxes_overlap(first: Observation, second: Observation) -> bool:
    """Tell whether the bounding boxes of two observations intersect."""
    top_left = np.maximum(first.main_joints.min(0), second.main_joints.min(0))
    bottom_right = np.minimum(first.main_joints.max(0), second.main_joints.max(0))
    return bool((top_left < bottom_right).all())


# --- Running the landmark network ---


class _RoiCrop:
    """The similarity transform between the image and the landmark network's input for an ROI.

    The crop is centred on the hips, and rotated so that the head is at the top.
    """

    def __init__(self, roi: Roi) -> None:
        x, y = (roi[1] - roi[0]) * 2 * _CROP_SCALE / LANDMARK_INPUT_PX
        # This maps the crop's upward axis onto the line from the hips to the head.
        self._matrix = np.array([[-y, -x], [x, -y]])
        self._offset = roi[0] - self._matrix @ [LANDMARK_INPUT_PX / 2, LANDMARK_INPUT_PX / 2]
        self.scale = np.sqrt(np.linalg.det(self._matrix))  # px of the image per px of the crop
        self.rotation = self._matrix / self.scale  # from the crop's axes to those of the image

    def extract(self, image: RgbImage) -> UInt8[np.ndarray, "256 256 3"]:
        """Cut the crop out of the image."""
        # This repeats the border of the image. With black padding, the network would squeeze limbs
        # that are outside the image into it.
        transform = np.column_stack([self._matrix, self._offset])
        return warp_affine(image, transform, (LANDMARK_INPUT_PX, LANDMARK_INPUT_PX))

    def to_image(self, points: Float[np.ndarray, "n 2"]) -> Float[np.ndarray, "n 2"]:
        """Convert px of the crop to px of the image."""
        return points @ self._matrix.T + self._offset

    def from_image(self, points: Float[np.ndarray, "n 2"]) -> Float[np.ndarray, "n 2"]:
        """Convert px of the image to px of the crop."""
        return (points - self._offset) @ np.linalg.inv(self._matrix).T


def _infer(
    networks: MediaPipe,
    image: RgbImage,
    roi: Roi,
    occluders: Iterable[Observation],
    *,
    flip_test: bool = True,
    prediction: Observation | None = None,
    flip: bool = False,
) -> Observation | None:
    """Run the landmark network on an ROI.

    Args:
        networks: MediaPipe's networks.
        image: The whole frame.
        roi: Where the person is expected, px.
        occluders: The people to mask.
        flip_test: Whether to average with the result for the mirrored crop, at twice the cost.
        prediction: The expected pose. If the first result is like it, the flip test is left out.
        flip: Whether that first result is of the mirrored crop.

    Returns:
        The person in the ROI. None if there is nobody, or if the person is tiny, mostly occluded,
        or has left the image.
    """
    crop = _RoiCrop(roi)
    crop_image = crop.extract(image)
    mask = np.zeros(crop_image.shape[:2], np.uint8)
    for occluder in occluders:
        _draw_person(mask, crop.from_image(occluder.main_joints), occluder.radius / crop.scale)
    _paint_over(crop_image, mask)

    if prediction is not None:
        result = networks.infer_near(crop_image, crop.from_image(prediction.joints_2d), flip)
    elif flip_test:
        result = networks.infer_with_flip_test(crop_image)
    else:
        result = networks.infer(crop_image)
    if result is None:
        return None

    new_roi = crop.to_image(result.roi)
    new_roi[1] = new_roi[0] + (new_roi[1] - new_roi[0]) / _ROI_SHRINKAGE
    if np.linalg.norm(new_roi[1] - new_roi[0]) < _MIN_RADIUS_FRACTION * max(image.shape):
        return None
    main_joints_in_crop = convert_joints(result.joints_2d, MEDIAPIPE_33, METRO_14)
    if _is_unmasked(mask, main_joints_in_crop).mean() < _MIN_UNOCCLUDED_FRACTION:
        return None
    main_joints = crop.to_image(main_joints_in_crop)
    in_image = np.all((main_joints >= 0) & (main_joints < image.shape[1::-1]), axis=-1)
    if in_image.sum() < _MIN_JOINTS_IN_IMAGE:
        return None

    # Outside the image, the network only guesses, and the bones of real people change, too.
    main_joints_3d = convert_joints(result.joints_3d, MEDIAPIPE_33, METRO_14)
    joints_3d = result.joints_3d.copy()
    joints_3d[:, :2] = joints_3d[:, :2] @ crop.rotation.T
    return Observation(
        joints_2d=crop.to_image(result.joints_2d),
        joints_3d=joints_3d,
        confidence=result.visibility * _is_unmasked(mask, result.joints_2d),
        roi=new_roi,
        main_joints=main_joints,
        bone_lengths=bone_lengths(mask_points(main_joints_3d, in_image)),
        had_masked_input=bool(mask.any()),
    )


# --- Running the detector ---


class _Tile(NamedTuple):
    """A square of the downscaled image: its upper left corner and its side, px."""

    x: int
    y: int
    side: int

    def cut(self, image: np.ndarray) -> np.ndarray:
        """Cut the tile out of an image. The result is smaller where the image ends."""
        return image[self.y : self.y + self.side, self.x : self.x + self.side]


class _Search(NamedTuple):
    """The search of a tile: its frame, the background then, and how many px had changed before."""

    frame: int
    background: Float[np.ndarray, "h w"]
    change: float


class _TiledDetector:
    """Detects the people who are not tracked yet.

    The detector's input is small, so it would miss distant people in the whole image. It therefore
    also runs on overlapping tiles of half the size. To save time, it skips the tiles that have not
    changed since they were last searched.

    Attributes:
        interval_frames: The number of frames from one detection to the next.
    """

    def __init__(self, networks: MediaPipe, rate: float) -> None:
        self._networks = networks
        self._rate = rate
        self.interval_frames = max(1, round(_DETECTION_INTERVAL_S * rate))
        self._last_search: dict[_Tile, _Search] = {}

    def reset(self) -> None:
        """Make the next detection search all tiles."""
        self._last_search = {}

    def detect(
        self, image: RgbImage, frame: int, tracked: list[Observation], *, search_everywhere: bool
    ) -> list[Roi]:
        """Find people other than the tracked ones.

        Args:
            image: The whole frame.
            frame: Its number.
            tracked: The people who have been observed in it. They are masked.
            search_everywhere: Whether to search all tiles, and not only two that have changed.

        Returns:
            ROIs in px of the image. As tiles overlap, one person may have several.
        """
        height, width = image.shape[:2]
        scale = 2 * DETECTOR_INPUT_PX / max(height, width)
        size = (max(1, round(width * scale)), max(1, round(height * scale)))
        downscaled = cv2.resize(image, size, interpolation=cv2.INTER_AREA)

        mask = np.zeros(downscaled.shape[:2], np.uint8)
        motion_mask = np.zeros_like(mask)
        for person in tracked:
            joints = person.main_joints * scale
            _draw_person(mask, joints, person.radius * scale)
            _draw_person(motion_mask, joints, _MOTION_MASK_SCALE * person.radius * scale)
        # The background is NaN around tracked people, so that their motion is not a change.
        grey = cv2.cvtColor(downscaled, cv2.COLOR_RGB2GRAY)
        background = np.where(motion_mask, np.float32(np.nan), grey)
        _paint_over(downscaled, mask)

        tiles = _make_tiles(*size)
        changes = dict.fromkeys(tiles, 0.0)
        if self._last_search and not search_everywhere:
            changes = {tile: self._measure_change(tile, background) for tile in tiles}
            tiles = [t for t in tiles if self._needs_search(t, changes[t], frame, bool(tracked))]
            tiles = sorted(tiles, key=lambda tile: -self._rank(tile, changes[tile], frame))
            tiles = tiles[:_MAX_TILES]
        self._last_search |= {tile: _Search(frame, background, changes[tile]) for tile in tiles}
        rois_by_tile = self._networks.map(lambda tile: self._search(downscaled, tile), tiles)
        return [roi / scale for rois in rois_by_tile for roi in rois]

    def _measure_change(self, tile: _Tile, background: Float[np.ndarray, "h w"]) -> float:
        """Count the px of a tile that have changed since its last search."""
        difference = np.abs(tile.cut(background) - tile.cut(self._last_search[tile].background))
        return float(np.count_nonzero(difference > _CHANGED_PIXEL_GREY_LEVELS))

    def _needs_search(self, tile: _Tile, change: float, frame: int, is_tracking: bool) -> bool:
        """Tell whether a tile has changed in a new way, or its last search is too old."""
        last = self._last_search[tile]
        age_s = (frame - last.frame) / self._rate
        has_changed = change > _CHANGED_TILE_FRACTION * tile.side**2
        is_usual = is_tracking and change < _UNUSUAL_CHANGE_RATIO * last.change
        if has_changed and not is_usual:
            return True
        return age_s >= (_RESTLESS_TILE_INTERVAL_S if has_changed else _STATIC_TILE_INTERVAL_S)

    def _rank(self, tile: _Tile, change: float, frame: int) -> float:
        """Tell how urgent a tile is: by its change, unless it has waited too long."""
        age_s = (frame - self._last_search[tile].frame) / self._rate
        return np.inf if age_s >= _STATIC_TILE_INTERVAL_S else change

    def _search(self, downscaled: RgbImage, tile: _Tile) -> Float[np.ndarray, "n 2 2"]:
        """Run the detector on one tile, and return the ROIs in px of the downscaled image."""
        patch = tile.cut(downscaled)
        height, width = patch.shape[:2]
        patch = np.pad(patch, ((0, tile.side - height), (0, tile.side - width), (0, 0)))
        input_size = (DETECTOR_INPUT_PX, DETECTOR_INPUT_PX)
        patch = cv2.resize(patch, input_size, interpolation=cv2.INTER_AREA)
        return self._networks.detect(patch) * tile.side / DETECTOR_INPUT_PX + [tile.x, tile.y]


def _make_tiles(width: int, height: int) -> list[_Tile]:
    """Make one tile for the whole downscaled image, and a grid of tiles of half that side."""

    def space_evenly(length: int) -> list[int]:
        """Choose where the tiles start along one axis, so that they overlap by at least half."""
        last_start = max(0, length - DETECTOR_INPUT_PX)
        n_tiles = 1 + math.ceil(2 * last_start / DETECTOR_INPUT_PX)
        return np.linspace(0, last_start, n_tiles).astype(int).tolist()

    grid = [
        _Tile(x, y, DETECTOR_INPUT_PX) for y in space_evenly(height) for x in space_evenly(width)
    ]
    return [_Tile(0, 0, 2 * DETECTOR_INPUT_PX), *grid]


# --- Masking people ---


def _draw_person(mask: _Mask, main_joints: Float[np.ndarray, "14 2"], radius: float) -> None:
    """Draw trunk, limbs and head into a mask. Joints and ROI radius are in px of the mask."""
    # Points that are far outside would overflow OpenCV's integers.
    limit = 10 * LANDMARK_INPUT_PX
    points = np.clip(main_joints, -limit, limit).round().astype(np.int32)
    limb_width = max(1, round(_MASK_LIMB_WIDTH_RADII * radius))
    head_radius = max(1, round(_MASK_HEAD_RADIUS_RADII * radius))
    cv2.fillConvexPoly(mask, cv2.convexHull(points[SHOULDERS + HIPS]), 255)
    cv2.polylines(mask, list(points[np.array(FLOW_BONES)]), False, 255, limb_width)
    cv2.circle(mask, points[HEAD].tolist(), head_radius, 255, cv2.FILLED)


def _paint_over(image: RgbImage, mask: _Mask) -> None:
    """Fill the masked pixels with the mean colour of the image, in place."""
    if mask.any():
        image[mask > 0] = cv2.mean(image)[:3]


def _is_unmasked(mask: _Mask, points: Float[np.ndarray, "n 2"]) -> Bool[np.ndarray, "n"]:
    """Tell which points (px of the landmark network's input) do not lie on a masked person."""
    column, row = np.clip(points.round().astype(int), 0, LANDMARK_INPUT_PX - 1).T
    return np.asarray(mask[row, column] == 0)
