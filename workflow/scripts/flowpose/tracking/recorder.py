"""Collecting what the pose needs of each frame, so that no image has to be kept."""

from collections import defaultdict
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.flow.sparse.joint_tracker import JointTracker
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.geometry.skeletons import (
    MEDIAPIPE_33,
    METRO_14,
    TRUNK,
    convert_confidence,
    convert_joints,
)
from flowpose.tracking.boxes import box_centre, box_size, enclose
from flowpose.tracking.colours import compare_colours
from flowpose.tracking.identity import Tracklet, measure_slip
from flowpose.tracking.keyframes import VideoFrame
from flowpose.tracking.observation import Observation, is_on_body
from flowpose.tracking.prominence import (
    MAX_FB_ERROR,
    MIN_MOTION,
    CameraMotion,
    measure_motion,
    measure_prominence,
    measure_travel,
    measure_velocity,
)


@dataclass(frozen=True)
class Track:
    """All that is kept of one track.

    Attributes:
        start: The number of the first frame in which it was observed.
        first: Its first observation.
        frames: The numbers of the used frames in which it was observed, shape (n,).
        columns: Arrays with a row for each of these: those of `People`, and `is_detected` and
            `colours` as in `Observation`. Positions are in px of the video.
    """

    start: int
    first: Observation
    frames: Indices
    columns: dict[str, np.ndarray]

    @property
    def keypoints(self) -> Float[np.ndarray, "n 14 2"]:
        """The METRO_14 joints, px of the video."""
        return convert_joints(self.columns["joints_2d"], MEDIAPIPE_33, METRO_14)

    def overlaps(self, other: "Track") -> bool:
        """Tell whether two tracks can have a frame in common."""
        own, others = self.frames, other.frames
        return bool(len(own) and len(others) and own[0] <= others[-1] and others[0] <= own[-1])

    def select_rows(self, rows: slice | np.ndarray) -> "Track":
        """Keep some of the frames."""
        columns = {name: values[rows] for name, values in self.columns.items()}
        return replace(self, frames=self.frames[rows], columns=columns)

    def to_tracklet(self, track_id: int, header: FramesHeader, camera: CameraMotion) -> Tracklet:
        """Collect what tells whose track it is.

        Args:
            header: All frames of the video.
            camera: The motion of the background in the used frames of the track's shot.
        """
        keypoints, image_size = self.keypoints, header.video.size
        boxes = enclose(keypoints, image_size)
        is_reliable = self.columns["fb_error"] < MAX_FB_ERROR * box_size(boxes)[:, None]
        flow = np.where(is_reliable[:, None, :, None], self.columns["flow"], np.nan)
        rate = frame_rate(camera.time)
        # Over two frames, because some videos show each image twice.
        velocities = flow[:, 1].astype(np.float32) * rate / 2
        motion = measure_motion(velocities, boxes)
        time = header.time[self.frames]
        # The flow may be that of somebody in front, and keypoints jitter. So both must move.
        keypoint_motion = measure_motion(measure_velocity(keypoints, time), boxes)
        moves = np.minimum(motion, keypoint_motion) > MIN_MOTION
        displacements = flow[:-1, 0].astype(np.float32), np.diff(keypoints, axis=0)
        travel = np.min([measure_travel(d, time, boxes, camera) for d in displacements], axis=0)
        motion, moves = np.maximum(motion, travel), moves | (travel > 0)
        steps = np.diff(np.searchsorted(camera.time, time))
        return Tracklet(
            track_id,
            rows=range(len(self.frames)),
            time=time,
            centre=box_centre(boxes),
            size=box_size(boxes),
            motion=motion,
            moves=moves,
            prominence=measure_prominence(boxes, motion, image_size),
            colours=self.columns["colours"],
            slip=measure_slip(keypoints[:, TRUNK], flow[:, :, TRUNK], steps),
            scores=self.columns["scores"],
            is_detected=bool(self.columns["is_detected"].any()),
            max_interval_s=1.5 / rate,
        )

    def prepend(self, earlier: "Track") -> "Track":
        """Join an earlier track of the same person to this one."""
        columns = {
            name: np.concatenate([earlier.columns[name], rows])
            for name, rows in self.columns.items()
        }
        frames = np.concatenate([earlier.frames, self.frames])
        return Track(earlier.start, earlier.first, frames, columns)


def drop_duplicates(tracks: dict[int, Track]) -> dict[int, Track]:
    """Drop the frames in which a track lies on the person of one that is listed before it."""
    kept: dict[int, Track] = {}
    for track_id, track in tracks.items():
        is_own = np.ones(len(track.frames), bool)
        for other in filter(track.overlaps, kept.values()):
            _, rows, other_rows = np.intersect1d(track.frames, other.frames, return_indices=True)
            if len(rows):
                colours = track.columns["colours"][rows], other.columns["colours"][other_rows]
                keypoints = track.keypoints[rows], other.keypoints[other_rows]
                is_duplicate = list(map(is_on_body, *keypoints, map(compare_colours, *colours)))
                is_own[rows[is_duplicate]] = False
        kept[track_id] = track if is_own.all() else track.select_rows(is_own)
    return kept


class _Recording:
    """A track that may still grow. The attributes are those of `Track`."""

    def __init__(self, frame: int, first: Observation) -> None:
        self.start = self.confirmed = frame
        self.first = first
        self.frames: list[int] = []
        self.joint_tracker = JointTracker()
        self._flow_rows: list[int] = []
        # As bytes, the rows of an hour take 100 MB.
        self._columns: dict[str, bytearray] = defaultdict(bytearray)
        self._shapes: dict[str, tuple[int, ...]] = {}

    def append(self, frame: VideoFrame, person: Observation, transform: CropTransform) -> None:
        """Add a row to each of these columns, and measure the flow at the keypoints."""
        rows = {
            "joints_2d": transform.to_video(person.joints_2d),
            "boxes": transform.to_video(person.box.reshape(2, 2)).ravel(),
            "joints_3d": person.joints_3d,
            "confidence": person.confidence,
            "colours": person.colours,
            "scores": np.array(person.score),
            "is_detected": np.array(person.is_detected),
        }
        self.frames.append(frame.number)
        for name, row in rows.items():
            self._columns[name] += row.astype(np.float32).tobytes()
            self._shapes[name] = row.shape
        self._flow_rows.append(self.joint_tracker.n_frames)
        keypoints = convert_joints(rows["joints_2d"], MEDIAPIPE_33, METRO_14)
        confidence = convert_confidence(rows["confidence"], MEDIAPIPE_33, METRO_14)
        self.joint_tracker.update(frame.pyramid, keypoints, confidence)

    def finish(self, *, has_ended: bool) -> Track:
        """Turn the rows into arrays. A track that has ended loses its last unconfirmed poses."""
        columns = {
            name: np.frombuffer(rows, np.float32).reshape(-1, *self._shapes[name])
            for name, rows in self._columns.items()
        }
        columns |= self.joint_tracker.result(self._flow_rows)
        frames = np.array(self.frames)
        kept = slice(np.searchsorted(frames, self.confirmed, "right") if has_ended else None)
        return Track(self.start, self.first, frames, columns).select_rows(kept)


class Recorder:
    """Turns tracked frames into tracks. Call `add` with each frame in order, and then `finish`.

    Args:
        transform: The region in which people are searched. Observations are in its px.
        used: The numbers of the frames that get results.
    """

    def __init__(self, transform: CropTransform, used: range) -> None:
        self._transform = transform
        self._used = used
        self._recordings: dict[int, _Recording] = {}
        self._latest_ids: set[int] = set()
        self._followed_ids: set[int] = set()

    def add(self, frame: VideoFrame, people: dict[int, Observation]) -> None:
        """Record the next frame, used or not, and the people in it by their track IDs."""
        self._latest_ids = set(people)
        for track_id, person in people.items():
            if track_id not in self._recordings:
                self._recordings[track_id] = _Recording(frame.number, person)
            if person.is_confirmed:
                self._recordings[track_id].confirmed = frame.number
        if frame.number not in self._used:
            return
        self._followed_ids |= self._latest_ids
        for track_id in list(self._followed_ids):
            recording = self._recordings[track_id]
            if track_id in people:
                recording.append(frame, people[track_id], self._transform)
            elif recording.joint_tracker.is_active:
                # The flow bridges short gaps.
                keypoints, confidence = np.full((len(METRO_14), 2), np.nan), np.zeros(len(METRO_14))
                recording.joint_tracker.update(frame.pyramid, keypoints, confidence)
            else:
                self._followed_ids.remove(track_id)

    def finish(self) -> dict[int, Track]:
        """Return the tracks that have a used frame, by their IDs."""
        tracks = {
            i: recording.finish(has_ended=i not in self._latest_ids)
            for i, recording in self._recordings.items()
            if recording.frames
        }
        # Free the buffers and the images of the recordings.
        self._recordings.clear()
        return {i: track for i, track in tracks.items() if len(track.frames)}
