"""Speed up person tracking by running the pose network only on some frames (keyframes).

There are about ten keyframes per second. While a person moves fast or has just been lost, every
frame is a keyframe. Between two keyframes, the joints are propagated with Lucas-Kanade optical
flow. If the propagated joints miss the network's joints in the second keyframe, the flow has
failed, and the network also runs on the frames in between.
"""

from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.estimates.tracking.mediapipe_pose import MIN_VISIBILITY
from flowpose.estimates.tracking.observation import Observation
from flowpose.estimates.tracking.pose_score import LIMB_JOINTS
from flowpose.estimates.tracking.tracker import Tracker
from flowpose.flow.sparse.lucas_kanade import Pyramid, track_points
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.geometry.vectors import norm

# The regular rate of keyframes. Within 0.1 s, limbs look the same, and move almost straight.
_KEYFRAME_RATE_HZ = 10
# The flow has failed if it misses a visible joint by more than this, in radii of the person's
# region of interest.
_MAX_DRIFT_RADII = 0.1
# Only the joints of the limbs count. Face, fingers and feet are small, and often lost.
_IS_LIMB = np.isin(range(len(MEDIAPIPE_33)), LIMB_JOINTS)


class VideoFrame(NamedTuple):
    """A decoded video frame.

    Attributes:
        number: The frame's number in the video, from 0.
        image: The whole RGB image, shape (H, W, 3).
        pyramid: The grey image pyramid for Lucas-Kanade optical flow.
    """

    number: int
    image: RgbImage
    pyramid: Pyramid


# A frame, and the people in it by their track IDs.
TrackedFrame = tuple[VideoFrame, dict[int, Observation]]


class KeyframeTracker:
    """Speeds up person tracking by running the neural networks only on some frames (keyframes).

    Between two keyframes, the joints are propagated by optical flow. Call `add` with each frame in
    order, and `flush` after the last frame.

    Args:
        tracker: The tracker that processes the keyframes.
        rate: The frame rate of the frames passed to `add`, in Hz.
        transform: Crops each frame to the region in which people are searched. The resulting poses
            are in px of this crop.
        used: The numbers of the frames for which results are wanted. Where the optical flow loses a
            person between two keyframes, the pose network is run on these frames, too.
    """

    def __init__(
        self, tracker: Tracker, rate: float, transform: CropTransform, used: range
    ) -> None:
        self._tracker = tracker
        self._transform = transform
        self._used = used
        self._interval = max(1, round(rate / _KEYFRAME_RATE_HZ))
        self._n_frames = 0
        self._keyframe: TrackedFrame | None = None
        self._waiting: list[VideoFrame] = []

    def add(self, frame: VideoFrame) -> list[TrackedFrame]:
        """Add the next video frame, and return the frames whose poses are now known.

        Frames are buffered until a keyframe arrives, which is a frame on which the pose network
        runs.

        Returns:
            If `frame` is a keyframe, the buffered frames and then `frame` itself, each with its
            poses by track ID. Otherwise, an empty list.
        """
        is_keyframe = self._n_frames % self._interval == 0 or self._tracker.needs_next_frame
        self._n_frames += 1
        self._waiting.append(frame)
        return self.flush() if is_keyframe else []

    def flush(self) -> list[TrackedFrame]:
        """Process the buffered frames now, treating the latest one as a keyframe.

        Returns:
            All frames that have not been returned yet, in order, each with its poses by track ID.
        """
        frames, self._waiting = self._waiting, []
        if not frames:
            return []
        image = self._transform.apply(frames[-1].image)
        pyramid = frames[-1].pyramid if image.shape == frames[-1].image.shape else None
        people = self._tracker.update(image, len(frames), pyramid)
        between: list[TrackedFrame] = [(frame, {}) for frame in frames[:-1]]
        if between and self._keyframe:
            previous_frame, previous_people = self._keyframe
            for track_id in people.keys() & previous_people.keys():
                first, last = previous_people[track_id], people[track_id]
                observations = self._fill_between([previous_frame, *frames], first, last)
                for (_, people_between), observation in zip(between, observations, strict=True):
                    people_between[track_id] = observation
        self._keyframe = frames[-1], people
        return [*between, self._keyframe]

    def _fill_between(
        self, frames: list[VideoFrame], first: Observation, last: Observation
    ) -> list[Observation]:
        """Estimate one person's poses between two keyframes, on which the pose network has run.

        The 2D joints are tracked by optical flow from the first keyframe, and the other values of
        the pose are interpolated linearly. If the tracked joints end too far from those in the
        second keyframe, the pose network is run on the frames in between, too.
        """
        tracked = self._track(frames, first)
        drift = last.joints_2d - tracked[-1]
        drift_radii = norm(drift) / last.radius
        # At an occluded joint, the flow measures the motion of the occluder.
        is_visible = _IS_LIMB & (np.minimum(first.confidence, last.confidence) >= MIN_VISIBILITY)
        # Where the image has no texture, the flow is unknown. That matters only if the joint moves.
        motion_radii = norm(last.joints_2d - first.joints_2d) / last.radius
        error_radii = np.where(np.isnan(drift_radii), motion_radii, drift_radii)
        has_failed = (error_radii[is_visible] > _MAX_DRIFT_RADII).any()

        follows_flow = (drift_radii <= _MAX_DRIFT_RADII)[:, None]
        observations = []
        for t, frame in enumerate(frames[1:-1], 1):
            fraction = t / (len(frames) - 1)
            observation = _interpolate(first, last, fraction)
            # The drift is spread evenly. Joints that the flow has lost move in a straight line.
            joints_2d = np.where(follows_flow, tracked[t] + fraction * drift, observation.joints_2d)
            main_joints = convert_joints(joints_2d, MEDIAPIPE_33, METRO_14)
            observation = replace(observation, joints_2d=joints_2d, main_joints=main_joints)
            if has_failed and frame.number in self._used:
                image = self._transform.apply(frame.image)
                observation = self._tracker.observe(image, observation) or observation
            observations.append(observation)
        return observations

    def _track(self, frames: list[VideoFrame], person: Observation) -> Float[np.ndarray, "n 33 2"]:
        """Track a person's 2D joints through consecutive frames with Lucas-Kanade optical flow.

        `person` is the pose in the first of the n `frames`. The result has the shape (n, 33, 2), in
        px of the image region in which people are searched. Once a joint is lost, it is NaN.
        """
        positions = [self._transform.to_video(person.joints_2d)]
        size = float(np.ptp(positions[0], axis=0).max())
        for frame, next_frame in pairwise(frames):
            positions.append(track_points(frame.pyramid, next_frame.pyramid, positions[-1], size))
        return self._transform.to_frame(np.array(positions))


def _interpolate(first: Observation, last: Observation, fraction: float) -> Observation:
    """Interpolate linearly between two poses. `fraction` is 0 at `first` and 1 at `last`."""
    names = ("joints_2d", "joints_3d", "confidence", "roi", "main_joints", "box", "score")
    arrays = {
        name: (1 - fraction) * getattr(first, name) + fraction * getattr(last, name)
        for name in names
    }
    return replace(first, **arrays)
