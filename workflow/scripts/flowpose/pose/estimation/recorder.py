"""Collecting what the pose needs of each frame, so that no image has to be kept."""

import logging
from collections import defaultdict

import cv2
import numpy as np

from flowpose.arrays import RgbImage
from flowpose.flow.background import BackgroundTracker
from flowpose.flow.lucas_kanade import JointTracker
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.pose.estimation.identity import Tracklet, link_tracklets
from flowpose.pose.estimation.keyframes import VideoFrame
from flowpose.pose.estimation.observation import Observation
from flowpose.pose.estimation.tracker import MAX_BONE_JITTER
from flowpose.pose.sparse_flow import update_background
from flowpose.types.flow import TRACK_STEPS
from flowpose.types.people import People

# Shorter tracks are false positives.
_MIN_TRACK_S = 0.5
# In a very short video, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# The colours of a person are sampled at this interval.
_COLOUR_INTERVAL_FRAMES = 10
# The longer side of the thumbnails for people.png.
_THUMBNAIL_PX = 640

_log = logging.getLogger(__name__)


class _Track:
    """All that is kept of one track.

    Attributes:
        tracklet: Its start, its end and its colours.
        frames: The numbers of the used frames in which it was observed.
        total_radius: The sum of its sizes in these frames, px.
        thumbnails: One of these frames as JPEG, by its number.
        joint_tracker: The flow at its joints.
        flow_rows: The row of the joint tracker's result for each of `frames`.
    """

    def __init__(self, tracklet: Tracklet) -> None:
        self.tracklet = tracklet
        self.frames: list[int] = []
        self.total_radius = 0.0
        self.thumbnails: dict[int, bytes] = {}
        self.joint_tracker = JointTracker()
        self.flow_rows: list[int] = []
        # As bytes, the rows of an hour take 100 MB.
        self._columns: dict[str, bytearray] = defaultdict(bytearray)

    def append(self, **rows: np.ndarray) -> None:
        """Add a row to each of these columns."""
        for name, row in rows.items():
            self._columns[name] += row.astype(np.float32).tobytes()

    def pop(self, name: str) -> np.ndarray:
        """Remove a column, and return its values as a flat array."""
        return np.frombuffer(self._columns.pop(name), np.float32)


class Recorder:
    """Turns the tracked frames of a video into `People`. Call `add` with each, then `finish`.

    Args:
        header: All frames of the video.
        view: The region in which people are searched. Observations are in its px.
        used: The numbers of the frames that get results.
    """

    def __init__(self, header: FramesHeader, view: CropTransform, used: range) -> None:
        self._header = header
        self._view = view
        self._used = used
        self._tracks: dict[int, _Track] = {}
        self._background = BackgroundTracker(header.video.size)
        self._thumbnails: dict[int, bytes] = {}

    def add(self, frame: VideoFrame, people: dict[int, Observation]) -> None:
        """Record the next frame.

        Args:
            frame: The frame, which need not be used.
            people: Those who were observed in it, by their track IDs.
        """
        time = float(self._header.time[frame.number])
        for track_id, person in people.items():
            if track_id not in self._tracks:
                self._tracks[track_id] = _Track(Tracklet(time, person, time, person))
            track = self._tracks[track_id]
            track.tracklet.end, track.tracklet.last = time, person
        if frame.number not in self._used:
            return

        if not self._thumbnails:
            # A video without people has a picture, too.
            self._thumbnails[frame.number] = self._encode_thumbnail(frame.image)
        joints = [self._add_person(frame, self._tracks[i], person) for i, person in people.items()]
        for track_id, track in self._tracks.items():
            # The flow bridges short gaps.
            if track_id not in people and track.joint_tracker.is_active:
                track.joint_tracker.update(frame.pyramid, np.full((len(METRO_14), 2), np.nan))
        update_background(self._background, frame.pyramid, joints)

    def finish(self, header: FramesHeader, *, estimator: str) -> People:
        """Drop the false positives, and number the people by the sum of their sizes.

        Args:
            header: All frames of the video, as they were decoded.
            estimator: The name of the network that gave the joints.

        Returns:
            A row for each person in each used frame. Number 1 is the largest.
        """
        people = self._identify_people()
        tracks = [track for person in people for track in person]
        frames = np.array([frame for track in tracks for frame in track.frames], np.int64)
        n_rows = [sum(len(track.frames) for track in person) for person in people]
        order = np.argsort(frames, kind="stable")

        def join(parts: list[np.ndarray], *shape: int, dtype: type = np.float32) -> np.ndarray:
            return np.concatenate([np.empty(0, dtype), *parts], None).reshape(-1, *shape)[order]

        n_joints = len(MEDIAPIPE_33)
        flows = [track.joint_tracker.result(track.flow_rows) for track in tracks]
        searched = range(self._used.start, min(self._used.stop, len(header.time)), self._used.step)
        return People(
            frames=frames[order],
            numbers=np.repeat(np.arange(1, len(people) + 1), n_rows)[order],
            joints_2d=join([track.pop("joints_2d") for track in tracks], n_joints, 2),
            joints_3d=join([track.pop("joints_3d") for track in tracks], n_joints, 3),
            confidence=join([track.pop("confidence") for track in tracks], n_joints),
            flow=join([flow for flow, _ in flows], TRACK_STEPS, len(METRO_14), 2, dtype=np.float16),
            fb_error=join([error for _, error in flows], len(METRO_14), dtype=np.float16),
            skeleton=MEDIAPIPE_33,
            header=header,
            searched=searched,
            background=self._background.result(),
            estimator=estimator,
            thumbnails=self._thumbnails | dict(i for t in tracks for i in t.thumbnails.items()),
        )

    def _add_person(self, frame: VideoFrame, track: _Track, person: Observation) -> np.ndarray:
        """Record a person in a used frame, and return their METRO_14 joints in px of the video."""
        joints_2d = self._view.to_video(person.joints_2d)
        track.append(joints_2d=joints_2d, joints_3d=person.joints_3d, confidence=person.confidence)
        track.total_radius += person.radius
        if len(track.frames) % _COLOUR_INTERVAL_FRAMES == 0:
            track.tracklet.sample_colours(self._view.apply(frame.image))
        track.frames.append(frame.number)
        # At each power of two, so that the last thumbnail is from the second half of the track.
        if len(track.frames).bit_count() == 1:
            track.thumbnails = {frame.number: self._encode_thumbnail(frame.image)}
        keypoints = convert_joints(joints_2d, MEDIAPIPE_33, METRO_14)
        track.flow_rows.append(track.joint_tracker.n_frames)
        track.joint_tracker.update(frame.pyramid, keypoints)
        return keypoints

    def _encode_thumbnail(self, image: RgbImage) -> bytes:
        """Scale a whole frame down, with square pixels, and compress it as JPEG."""
        video = self._header.video
        view = CropTransform.from_video_size(video.size, None, None, _THUMBNAIL_PX, video.aspect)
        return cv2.imencode(".jpg", cv2.cvtColor(view.apply(image), cv2.COLOR_RGB2BGR))[1].tobytes()

    def _identify_people(self) -> list[list[_Track]]:
        """Group the tracks that are no false positives by person, the largest person first."""
        duration = np.ptp(self._header.time[[self._used[0], self._used[-1]]])
        min_duration = min(_MIN_TRACK_S, _MIN_TRACK_FRACTION * duration)
        tracklets = {}
        for track_id, track in self._tracks.items():
            tracklet = track.tracklet
            jitter = tracklet.last.bone_jitter
            message = "track %d lasts from %.2f to %.2f s, and its bones change by %.1f %%"
            _log.info(message, track_id, tracklet.start, tracklet.end, 100 * jitter)
            is_long = tracklet.end - tracklet.start >= min_duration
            if track.frames and is_long and jitter < MAX_BONE_JITTER:
                tracklets[track_id] = tracklet

        people = [[self._tracks[i] for i in ids] for ids in link_tracklets(tracklets)]
        people.sort(key=lambda person: -sum(track.total_radius for track in person))
        for number, person in enumerate(people, 1):
            first, last = person[0].frames[0], person[-1].frames[-1]
            n_seen = sum(len(track.frames) for track in person)
            count = f"{n_seen} of the {(last - first) // self._used.step + 1} frames"
            _log.info("person %d is seen in %s from %d to %d", number, count, first, last)
        return people
