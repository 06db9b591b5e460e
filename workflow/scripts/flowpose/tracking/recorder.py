"""Collecting what the pose needs of each frame, so that no image has to be kept."""

from collections import defaultdict
from dataclasses import dataclass, replace

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, RgbImage
from flowpose.flow.sparse.lucas_kanade import JointTracker
from flowpose.geometry.frames import CropTransform, VideoInfo
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.tracking.identity import sample_colours
from flowpose.tracking.keyframes import VideoFrame
from flowpose.tracking.observation import Observation

# The longer side of the thumbnails for people.png.
_THUMBNAIL_PX = 640
# The latest thumbnail of a track is renewed at this interval.
_THUMBNAIL_INTERVAL_FRAMES = 10


@dataclass(frozen=True)
class Track:
    """All that is kept of one track.

    Attributes:
        start: The number of the first frame in which it was observed.
        end: The number of the last one.
        first: Its first observation.
        last: Its last observation.
        frames: The numbers of the used frames in which it was observed, shape (n,).
        columns: Arrays with a row for each of these. `joints_2d`, `joints_3d`, `confidence`, `flow`
            and `fb_error` are as in `People`, `roi` and `prominence` as in `Observation`, and
            `colours` as in `Tracklet`. Positions are in px of the video.
        thumbnails: A few of these frames as JPEG, by their numbers.
    """

    start: int
    end: int
    first: Observation
    last: Observation
    frames: Indices
    columns: dict[str, np.ndarray]
    thumbnails: dict[int, bytes]

    @property
    def keypoints(self) -> Float[np.ndarray, "n 14 2"]:
        """The METRO_14 joints, px of the video."""
        return convert_joints(self.columns["joints_2d"], MEDIAPIPE_33, METRO_14)

    @property
    def total_prominence(self) -> float:
        """How large and central the person is, summed over all frames."""
        return float(self.columns["prominence"].sum())

    def select_keypoints(self, frame: int) -> Float[np.ndarray, "14 2"] | None:
        """Select the `keypoints` in the frame with this number. None if it does not have it."""
        rows = self.columns["joints_2d"][self.frames == frame]
        return convert_joints(rows[0], MEDIAPIPE_33, METRO_14) if len(rows) else None

    def prepend(self, earlier: "Track") -> "Track":
        """Join an earlier track of the same person to this one."""
        columns = {
            name: np.concatenate([earlier.columns[name], rows])
            for name, rows in self.columns.items()
        }
        return replace(
            self,
            start=earlier.start,
            first=earlier.first,
            frames=np.concatenate([earlier.frames, self.frames]),
            columns=columns,
            thumbnails=earlier.thumbnails | self.thumbnails,
        )


class _Recording:
    """A track that may still grow. The attributes are those of `Track`."""

    def __init__(self, frame: int, first: Observation) -> None:
        self.start = self.end = frame
        self.first = self.last = first
        self.frames: list[int] = []
        self.thumbnails: dict[int, bytes] = {}
        self.joint_tracker = JointTracker()
        self._flow_rows: list[int] = []
        # As bytes, the rows of an hour take 100 MB.
        self._columns: dict[str, bytearray] = defaultdict(bytearray)
        self._shapes: dict[str, tuple[int, ...]] = {}

    def append(
        self, frame: VideoFrame, keypoints: Float[np.ndarray, "14 2"], **rows: np.ndarray
    ) -> None:
        """Add a row to each of these columns, and measure the flow at the keypoints."""
        self.frames.append(frame.number)
        for name, row in rows.items():
            self._columns[name] += row.astype(np.float32).tobytes()
            self._shapes[name] = row.shape
        self._flow_rows.append(self.joint_tracker.n_frames)
        self.joint_tracker.update(frame.pyramid, keypoints)

    def finish(self) -> Track:
        """Turn the rows into arrays."""
        columns = {
            name: np.frombuffer(rows, np.float32).reshape(-1, *self._shapes[name])
            for name, rows in self._columns.items()
        }
        columns["flow"], columns["fb_error"] = self.joint_tracker.result(self._flow_rows)
        frames = np.array(self.frames)
        return Track(self.start, self.end, self.first, self.last, frames, columns, self.thumbnails)


class Recorder:
    """Turns tracked frames into tracks. Call `add` with each frame in order, and then `finish`.

    Args:
        transform: The region in which people are searched. Observations are in its px.
        used: The numbers of the frames that get results.
    """

    def __init__(self, video: VideoInfo, transform: CropTransform, used: range) -> None:
        self._video = video
        self._transform = transform
        self._used = used
        self._recordings: dict[int, _Recording] = {}

    def add(self, frame: VideoFrame, people: dict[int, Observation]) -> None:
        """Record the next frame, used or not, and the people in it by their track IDs."""
        for track_id, person in people.items():
            if track_id not in self._recordings:
                self._recordings[track_id] = _Recording(frame.number, person)
            recording = self._recordings[track_id]
            recording.end, recording.last = frame.number, person
        if frame.number not in self._used:
            return
        for track_id, recording in self._recordings.items():
            if track_id in people:
                self._add_person(frame, recording, people[track_id])
            elif recording.joint_tracker.is_active:
                # The flow bridges short gaps.
                recording.joint_tracker.update(frame.pyramid, np.full((len(METRO_14), 2), np.nan))

    def finish(self) -> dict[int, Track]:
        """Return the tracks that have a used frame, by their IDs."""
        return {i: rows.finish() for i, rows in self._recordings.items() if rows.frames}

    def _add_person(self, frame: VideoFrame, recording: _Recording, person: Observation) -> None:
        """Record a person in a used frame."""
        joints_2d = self._transform.to_video(person.joints_2d)
        keypoints = convert_joints(joints_2d, MEDIAPIPE_33, METRO_14)
        recording.append(
            frame,
            keypoints,
            joints_2d=joints_2d,
            joints_3d=person.joints_3d,
            confidence=person.confidence,
            roi=self._transform.to_video(person.roi),
            colours=sample_colours(frame.image, keypoints),
            prominence=np.array(person.prominence),
        )
        # At each power of two, and a recent one: the track may turn out to be of two people.
        n_frames, thumbnails = len(recording.frames), recording.thumbnails
        if n_frames.bit_count() == 1 or n_frames % _THUMBNAIL_INTERVAL_FRAMES == 0:
            if len(thumbnails) > (n_frames - 1).bit_length():
                thumbnails.popitem()
            thumbnails[frame.number] = encode_thumbnail(frame.image, self._video)


def encode_thumbnail(image: RgbImage, video: VideoInfo) -> bytes:
    """Scale a whole frame down, with square pixels, and compress it as JPEG."""
    transform = CropTransform.from_video_size(video.size, None, None, _THUMBNAIL_PX, video.aspect)
    _, jpeg = cv2.imencode(".jpg", cv2.cvtColor(transform.apply(image), cv2.COLOR_RGB2BGR))
    return jpeg.tobytes()
