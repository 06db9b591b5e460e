"""Accumulate the tracker's per-frame poses into tracks, with the optical flow at their joints.

Everything that later steps need from a frame is measured while the frame is in memory, so that the
images of the video do not have to be stored.
"""

from collections import defaultdict
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.estimates.identities.prominence import (
    MAX_FB_ERROR,
    MIN_MOTION,
    CameraMotion,
    measure_motion,
    measure_prominence,
    measure_travel,
    measure_velocity,
)
from flowpose.estimates.tracking.colours import compare_colours
from flowpose.estimates.tracking.identity import ColouredTracklet, measure_slip
from flowpose.estimates.tracking.keyframes import VideoFrame
from flowpose.estimates.tracking.observation import Observation, is_on_body
from flowpose.estimates.tracking.pose_score import MIN_SCORE
from flowpose.flow.sparse.joint_tracker import JointTracker
from flowpose.geometry.boxes import box_centre, box_size, enclose
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.geometry.skeletons import (
    MEDIAPIPE_33,
    METRO_14,
    TRUNK,
    convert_confidence,
    convert_joints,
)

# A track counts as lost if this many of its last poses all have low confidence.
_N_LAST_POSES = 3


@dataclass(frozen=True)
class Track:
    """One tracked person's poses over time, with the optical flow at their joints.

    Attributes:
        start: The number of the first frame in which the person was observed. It can be earlier
            than `frames[0]`, because poses may be stored for only a subset of the frames.
        first: The pose in frame `start`, which is the starting point for tracking the person
            backward in time.
        frames: The numbers of the n frames for which a pose is stored, shape (n,).
        columns: Arrays with one entry per stored frame, by name. They hold the poses (`joints_2d`,
            `joints_3d`, `confidence`, `boxes`, `scores`), the flow at the joints and its
            forward-backward error (`flow`, `fb_error`), the joint positions predicted by the flow
            from neighbouring frames (`votes`), the clothing colours (`colours`), and whether a
            user-supplied person detector has found the person (`is_detected`). 2D positions are in
            px of the original video.
    """

    start: int
    first: Observation
    frames: Indices
    columns: dict[str, np.ndarray]

    @property
    def keypoints(self) -> Float[np.ndarray, "n 14 2"]:
        """The track's 2D joints in the METRO_14 skeleton, px of the original video, (n, 14, 2)."""
        return convert_joints(self.columns["joints_2d"], MEDIAPIPE_33, METRO_14)

    def overlaps(self, other: "Track") -> bool:
        """Check whether the frame ranges of this track and another track overlap."""
        own, others = self.frames, other.frames
        return bool(len(own) and len(others) and own[0] <= others[-1] and others[0] <= own[-1])

    def select_rows(self, rows: slice | np.ndarray) -> "Track":
        """Return the track with only some of its frames, given by a slice, indices or a mask."""
        columns = {name: values[rows] for name, values in self.columns.items()}
        return replace(self, frames=self.frames[rows], columns=columns)

    def to_tracklet(
        self, track_id: int, header: FramesHeader, camera: CameraMotion
    ) -> ColouredTracklet:
        """Compute the per-frame features for re-identifying and ranking the person of this track.

        The features include the person's position, size, motion and clothing colours.

        Args:
            track_id: The ID of this track, which is copied into the result.
            header: The timestamps and the image size of the whole video.
            camera: The motion of the background in the part of the video that contains the track.

        Returns:
            A `ColouredTracklet`, which holds these features for all frames of the track.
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
        # The flow may belong to an occluder, and keypoints jitter. So both must show motion.
        keypoint_motion = measure_motion(measure_velocity(keypoints, time), boxes)
        moves = np.minimum(motion, keypoint_motion) > MIN_MOTION
        displacements = flow[:-1, 0].astype(np.float32), np.diff(keypoints, axis=0)
        travel = np.min([measure_travel(d, time, boxes, camera) for d in displacements], axis=0)
        motion, moves = np.maximum(motion, travel), moves | (travel > 0)
        steps = np.diff(np.searchsorted(camera.time, time))
        return ColouredTracklet(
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
        """Return this track with an earlier track of the same person added before its start."""
        columns = {
            name: np.concatenate([earlier.columns[name], rows])
            for name, rows in self.columns.items()
        }
        frames = np.concatenate([earlier.frames, self.frames])
        return Track(earlier.start, earlier.first, frames, columns)


def drop_duplicates(tracks: dict[int, Track]) -> dict[int, Track]:
    """Remove duplicate detections, where two tracks follow the same person in the same frame.

    Such a frame is deleted from the track that comes later in `tracks`.

    Args:
        tracks: The tracks by their IDs, in the order of decreasing priority.

    Returns:
        The tracks without their duplicate frames, with the same IDs and order.
    """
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
    """A growing buffer for the poses of one track, which `finish` converts to a `Track`.

    Attributes:
        start: The number of the first frame in which the person was observed.
        confirmed: The number of the latest frame in which the person was certainly present, because
            the pose had a high score or the person detector found them.
        first: The pose in the first frame.
        frames: The numbers of the frames recorded so far.
        joint_tracker: Measures the optical flow at the recorded joints.
    """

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
        """Record the person's pose in one frame, and update the optical flow at the joints.

        Args:
            frame: The decoded frame, with its number and its image pyramid.
            person: The pose, in px of a crop of the frame.
            transform: Converts px of that crop to px of the original video.
        """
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
        """Convert the recorded poses of one person to a `Track`.

        Set `has_ended` if the tracker lost the person before the end of the video. The last poses
        before such a loss are often false positives. So the track is then trimmed to the last frame
        in which the pose had a high score, or in which the person detector found the person.
        """
        columns = {
            name: np.frombuffer(rows, np.float32).reshape(-1, *self._shapes[name])
            for name, rows in self._columns.items()
        }
        columns |= self.joint_tracker.result(self._flow_rows)
        frames = np.array(self.frames)
        # The video may end before the tracker gives up a track that has drifted onto an object.
        if not columns["is_detected"][-1]:
            has_ended |= bool((columns["scores"][-_N_LAST_POSES:] < MIN_SCORE).all())
        kept = slice(np.searchsorted(frames, self.confirmed, "right") if has_ended else None)
        return Track(self.start, self.first, frames, columns).select_rows(kept)


class Recorder:
    """Collects the tracker's per-frame poses into one `Track` per track ID.

    Call `add` with each frame in order, and then `finish` once.

    Args:
        transform: The mapping from the original video to the image region in which people are
            searched. The poses passed to `add` are in px of this region.
        used: The numbers of the frames whose poses are to be stored. Poses in other frames are
            discarded.
    """

    def __init__(self, transform: CropTransform, used: range) -> None:
        self._transform = transform
        self._used = used
        self._recordings: dict[int, _Recording] = {}
        self._latest_ids: set[int] = set()
        self._followed_ids: set[int] = set()

    def add(self, frame: VideoFrame, people: dict[int, Observation]) -> None:
        """Record the poses in the next frame, and measure the optical flow at their joints.

        The recorder may be set up to store only some frames, such as every second one. For the
        other frames, it only notes which people were present.

        Args:
            frame: The decoded frame, with its number and its image pyramid.
            people: The poses in this frame by track ID, in px of the image region in which people
                are searched.
        """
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
                # Keep tracking the earlier joints, so that the flow bridges short gaps.
                keypoints, confidence = np.full((len(METRO_14), 2), np.nan), np.zeros(len(METRO_14))
                recording.joint_tracker.update(frame.pyramid, keypoints, confidence)
            else:
                self._followed_ids.remove(track_id)

    def finish(self) -> dict[int, Track]:
        """End the recording, and return the tracks that have at least one stored pose, by ID."""
        tracks = {
            i: recording.finish(has_ended=i not in self._latest_ids)
            for i, recording in self._recordings.items()
            if recording.frames
        }
        # Free the buffers and the images of the recordings.
        self._recordings.clear()
        return {i: track for i, track in tracks.items() if len(track.frames)}
