"""Collecting what the pose needs of each frame, so that no image has to be kept."""

import logging
from collections import defaultdict

import cv2
import numpy as np

from flowpose.arrays import RgbImage, Values
from flowpose.flow.background import BackgroundTracker
from flowpose.flow.lucas_kanade import JointTracker
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, TRUNK, convert_joints
from flowpose.geometry.vectors import norm
from flowpose.pose.estimation.identity import (
    BODY_PARTS,
    Identity,
    Tracklet,
    identify_people,
    measure_slip,
    sample_colours,
)
from flowpose.pose.estimation.keyframes import VideoFrame
from flowpose.pose.estimation.objects import is_object
from flowpose.pose.estimation.observation import Observation
from flowpose.pose.estimation.tracker import MAX_BONE_JITTER
from flowpose.pose.sparse_flow import update_background
from flowpose.types.flow import TRACK_STEPS
from flowpose.types.people import People

# Shorter tracks are false positives.
_MIN_TRACK_S = 0.5
# In a very short video, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# A track with unstable bones may still be of the main person, in an unusual pose. It must last this
# long,
_MIN_DOUBTFUL_TRACK_S = 1.0
# and have this fraction of the prominence of the best stable track, in a usual frame or in total.
_MIN_RIVAL_FRACTION = 0.75
# If there is no stable track, it needs this prominence.
_MIN_DOUBTFUL_PROMINENCE = 0.2
# The longer side of the thumbnails for people.png.
_THUMBNAIL_PX = 640
# The latest thumbnail of a track is renewed at this interval.
_THUMBNAIL_INTERVAL_FRAMES = 10

_log = logging.getLogger(__name__)


class _Track:
    """All that is kept of one track.

    Attributes:
        start: The time of its first observation, s.
        end: The time of its last observation, s.
        last: That observation.
        frames: The numbers of the used frames in which it was observed.
        thumbnails: A few of these frames as JPEG, by their numbers.
        joint_tracker: The flow at its joints.
        flow_rows: The row of the joint tracker's result for each of `frames`.
    """

    def __init__(self, time: float, first: Observation) -> None:
        self.start = self.end = time
        self.last = first
        self.frames: list[int] = []
        self.thumbnails: dict[int, bytes] = {}
        self.joint_tracker = JointTracker()
        self.flow_rows: list[int] = []
        # As bytes, the rows of an hour take 100 MB.
        self._columns: dict[str, bytearray] = defaultdict(bytearray)

    @property
    def is_doubtful(self) -> bool:
        """Whether its bones are as unstable as those of a false positive."""
        return self.last.bone_jitter >= MAX_BONE_JITTER

    def append(self, **rows: np.ndarray) -> None:
        """Add a row to each of these columns."""
        for name, row in rows.items():
            self._columns[name] += row.astype(np.float32).tobytes()

    def get(self, name: str, *shape: int) -> np.ndarray:
        """Return the rows of a column, which have this shape."""
        return np.frombuffer(self._columns[name], np.float32).reshape(-1, *shape)

    def pop(self, name: str, *shape: int) -> np.ndarray:
        """Remove a column, and return its rows."""
        rows = self.get(name, *shape)
        del self._columns[name]
        return rows


class Recorder:
    """Turns the tracked frames of a video into `People`. Call `add` with each, then `finish`.

    Args:
        header: All frames of the video.
        transform: The region in which people are searched. Observations are in its px.
        used: The numbers of the frames that get results.
    """

    def __init__(self, header: FramesHeader, transform: CropTransform, used: range) -> None:
        self._header = header
        self._transform = transform
        self._used = used
        self._tracks: dict[int, _Track] = {}
        self._background = BackgroundTracker(header.video.size)
        self._thumbnails: dict[int, bytes] = {}

    def add(self, frame: VideoFrame, people: dict[int, Observation]) -> None:
        """Record the next frame, used or not, and the people in it by their track IDs."""
        time = float(self._header.time[frame.number])
        for track_id, person in people.items():
            if track_id not in self._tracks:
                self._tracks[track_id] = _Track(time, person)
            track = self._tracks[track_id]
            track.end, track.last = time, person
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
        """Drop the false positives, and number the people by the sum of their prominence.

        Args:
            header: All frames of the video, as they were decoded.
            estimator: The name of the network that gave the joints.

        Returns:
            A row for each person in each used frame. Number 1 is the main person.
        """
        tracks = self._drop_short_tracks()
        flows = {i: track.joint_tracker.result(track.flow_rows) for i, track in tracks.items()}
        tracks = {i: track for i, track in tracks.items() if not self._is_object(i, flows[i][0])}
        tracks = _drop_minor_doubtful_tracks(tracks)
        people = identify_people([self._to_tracklet(i, *flows[i]) for i in tracks])
        people.sort(key=lambda person: -person.prominence.sum())
        self._log_people(people)
        pieces = [piece for person in people for piece in person.tracklets]
        frames = np.array([tracks[p.track_id].frames[row] for p in pieces for row in p.rows], int)
        n_rows = [sum(len(piece.rows) for piece in person.tracklets) for person in people]
        order = np.argsort(frames, kind="stable")

        def join(columns: dict[int, np.ndarray], *shape: int, dtype: type) -> np.ndarray:
            parts = [columns[p.track_id][p.rows.start : p.rows.stop] for p in pieces]
            return np.concatenate([np.empty((0, *shape), dtype), *parts])[order]

        def collect(name: str, *shape: int) -> np.ndarray:
            columns = {i: track.pop(name, *shape) for i, track in tracks.items()}
            return join(columns, *shape, dtype=np.float32)

        n_joints, n_main = len(MEDIAPIPE_33), len(METRO_14)
        searched = range(self._used.start, min(self._used.stop, len(header.time)), self._used.step)
        thumbnails = dict(item for track in tracks.values() for item in track.thumbnails.items())
        return People(
            frames=frames[order],
            numbers=np.repeat(np.arange(1, len(people) + 1), n_rows)[order],
            joints_2d=collect("joints_2d", n_joints, 2),
            joints_3d=collect("joints_3d", n_joints, 3),
            confidence=collect("confidence", n_joints),
            flow=join({i: flows[i][0] for i in flows}, TRACK_STEPS, n_main, 2, dtype=np.float16),
            fb_error=join({i: flows[i][1] for i in flows}, n_main, dtype=np.float16),
            skeleton=MEDIAPIPE_33,
            header=header,
            searched=searched,
            background=self._background.result(),
            estimator=estimator,
            ending_at_crossing=tuple(n for n, p in enumerate(people, 1) if p.ends_at_crossing),
            doubts=self._describe_doubts(people),
            thumbnails=self._thumbnails | thumbnails,
        )

    def _add_person(self, frame: VideoFrame, track: _Track, person: Observation) -> np.ndarray:
        """Record a person in a used frame, and return their METRO_14 joints in px of the video."""
        joints_2d = self._transform.to_video(person.joints_2d)
        track.append(joints_2d=joints_2d, joints_3d=person.joints_3d, confidence=person.confidence)
        keypoints = convert_joints(joints_2d, MEDIAPIPE_33, METRO_14)
        track.append(trunk=keypoints[TRUNK], roi=self._transform.to_video(person.roi))
        track.append(colours=sample_colours(frame.image, keypoints))
        track.append(prominence=np.array(person.prominence))
        track.frames.append(frame.number)
        # At each power of two, and a recent one: the track may turn out to be of two people.
        n_frames = len(track.frames)
        if n_frames.bit_count() == 1 or n_frames % _THUMBNAIL_INTERVAL_FRAMES == 0:
            if len(track.thumbnails) > (n_frames - 1).bit_length():
                track.thumbnails.popitem()
            track.thumbnails[frame.number] = self._encode_thumbnail(frame.image)
        track.flow_rows.append(track.joint_tracker.n_frames)
        track.joint_tracker.update(frame.pyramid, keypoints)
        return keypoints

    def _encode_thumbnail(self, image: RgbImage) -> bytes:
        """Scale a whole frame down, with square pixels, and compress it as JPEG."""
        video = self._header.video
        transform = CropTransform.from_video_size(
            video.size, None, None, _THUMBNAIL_PX, video.aspect
        )
        return cv2.imencode(".jpg", cv2.cvtColor(transform.apply(image), cv2.COLOR_RGB2BGR))[
            1
        ].tobytes()

    def _drop_short_tracks(self) -> dict[int, _Track]:
        """Return the tracks that last long enough, by their IDs."""
        duration = np.ptp(self._header.time[[self._used[0], self._used[-1]]])
        tracks = {}
        for track_id, track in self._tracks.items():
            message = "track %d lasts from %.2f to %.2f s, and its bones change by %.1f %%"
            _log.info(message, track_id, track.start, track.end, 100 * track.last.bone_jitter)
            min_duration = _MIN_DOUBTFUL_TRACK_S if track.is_doubtful else _MIN_TRACK_S
            is_long = track.end - track.start >= min(min_duration, _MIN_TRACK_FRACTION * duration)
            if track.frames and is_long:
                tracks[track_id] = track
        return tracks

    def _is_object(self, track_id: int, flow: np.ndarray) -> bool:
        """Tell whether a track is of an object, such as a lamp. The flow is that of its joints."""
        track = self._tracks[track_id]
        joints_2d = track.get("joints_2d", len(MEDIAPIPE_33), 2)
        keypoints = convert_joints(joints_2d, MEDIAPIPE_33, METRO_14)
        if found := is_object(keypoints, flow, np.array(track.frames) // self._used.step):
            _log.info("track %d is of an object: its joints move, but its pixels do not", track_id)
        return found

    def _to_tracklet(self, track_id: int, flow: np.ndarray, fb_error: np.ndarray) -> Tracklet:
        """Collect what tells whose track it is. The flow and its error are those of its joints."""
        track = self._tracks[track_id]
        hips, top = track.pop("roi", 2, 2).swapaxes(0, 1)
        steps = np.diff(track.frames) // self._used.step
        return Tracklet(
            track_id,
            rows=range(len(track.frames)),
            shot=track.last.shot,
            time=self._header.time[track.frames],
            hips=hips,
            radius=norm(top - hips),
            prominence=track.pop("prominence"),
            colours=track.pop("colours", len(BODY_PARTS), 3),
            slip=measure_slip(track.pop("trunk", len(TRUNK), 2), flow[:, :, TRUNK], steps),
            fb_error=fb_error[:, TRUNK],
        )

    def _log_people(self, people: list[Identity]) -> None:
        """Say when each person is seen, and why they are lost."""
        for number, (pieces, ends_at_crossing) in enumerate(people, 1):
            frames = [self._tracks[p.track_id].frames[row] for p in pieces for row in p.rows]
            first, last = frames[0], frames[-1]
            count = f"{len(frames)} of the {(last - first) // self._used.step + 1} frames"
            _log.info("person %d is seen in %s from %d to %d", number, count, first, last)
            if ends_at_crossing:
                message = (
                    "person %d cannot be distinguished from somebody else after %.1f s, so the "
                    "track ends there"
                )
                _log.warning(message, number, pieces[-1].time[-1])

    def _describe_doubts(self, people: list[Identity]) -> str:
        """Warn if the first person may be the wrong one, and return these sentences."""
        if not people:
            return ""
        doubts = []
        if any(self._tracks[piece.track_id].is_doubtful for piece in people[0].tracklets):
            doubts.append(
                "The skeleton of person 1 is unstable, so it may be inexact or on something else."
            )
        prominence = [np.median(person.prominence) for person in people]
        if prominence[0] < _MIN_RIVAL_FRACTION * max(prominence):
            rival = np.argmax(prominence) + 1
            doubts.append(f"Person {rival} is larger or more central, but is seen for less time.")
        for doubt in doubts:
            _log.warning("%s Look at people.png", doubt)
        return " ".join(doubts)


def _drop_minor_doubtful_tracks(tracks: dict[int, _Track]) -> dict[int, _Track]:
    """Drop the tracks with unstable bones, unless they may be of the main person."""
    stable = [track.get("prominence") for track in tracks.values() if not track.is_doubtful]

    def is_rival(prominence: Values) -> bool:
        if not stable:
            return bool(np.median(prominence) >= _MIN_DOUBTFUL_PROMINENCE)
        is_large = np.median(prominence) >= _MIN_RIVAL_FRACTION * max(np.median(p) for p in stable)
        is_lasting = prominence.sum() >= _MIN_RIVAL_FRACTION * max(p.sum() for p in stable)
        return bool(is_large or is_lasting)

    return {i: t for i, t in tracks.items() if not t.is_doubtful or is_rival(t.get("prominence"))}
