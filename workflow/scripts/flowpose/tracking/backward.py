"""Tracking people backward from the frame in which they were first found.

A detector runs only now and then, and MediaPipe's needs a face. So it often finds
somebody late. The landmark network can follow them from any side, and in either direction of time.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain, islice

import numpy as np

from flowpose.flow.sparse.lucas_kanade import build_image_pyramid
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.io.video.decoding import open_video
from flowpose.io.video.image_array import VideoInput
from flowpose.tracking.association import MAX_LOST_S
from flowpose.tracking.identity import Identity
from flowpose.tracking.keyframes import KeyframeTracker, TrackedFrame, VideoFrame
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.observation import Observation, is_on_body
from flowpose.tracking.prominence import CameraMotion
from flowpose.tracking.recorder import Recorder, Track, drop_duplicates
from flowpose.tracking.selection import find_doubt, is_brief, is_spectator, rank_people
from flowpose.tracking.tracker import Tracker
from flowpose.types.flow import TRACK_STEPS

# The video is read again for this. So only the most prominent tracks are extended,
_MAX_TRACKS = 16
# and by no more than this time.
_MAX_BACKWARD_S = 10
# A video can be decoded only forward. So it is read in parts of at most this size and duration.
_MAX_CHUNK_BYTES, _MAX_CHUNK_S = 150e6, 2


@dataclass(frozen=True)
class BackwardTracker:
    """Extends the tracks of a shot toward its start.

    Attributes:
        fps: A frame rate, Hz, that replaces that of the video; see `open_video`.
        header: All frames of the video.
        transform: The region in which people are searched.
        tracked: The numbers of the frames that the tracker gets.
        rate: Their rate, Hz.
        used: Those among them that get results.
        camera: The motion of the background in the used frames.
    """

    video: VideoInput
    fps: float | None
    networks: MediaPipe
    header: FramesHeader
    transform: CropTransform
    tracked: range
    rate: float
    used: range
    camera: CameraMotion

    def extend_tracks(self, tracks: dict[int, Track]) -> dict[int, Track]:
        """Drop the tracks with low scores, and extend the most prominent ones of the others."""
        tracks, searched_s = dict(tracks), float(np.ptp(self.header.time[self.used]))
        tracklets = [track.to_tracklet(i, self.header, self.camera) for i, track in tracks.items()]
        ranked = rank_people([Identity([tracklet]) for tracklet in tracklets], searched_s)
        people = {person.tracklets[0].track_id: person for person in ranked}
        sure = [i for i, person in people.items() if not find_doubt(person, searched_s)]
        subjects = [i for i, person in people.items() if not is_spectator(person, ranked[0])]
        for i in subjects[:_MAX_TRACKS]:
            has_ended = tracks[i].frames[-1] < self.used[-1]
            if has_ended and is_brief(people[i], searched_s) and i != subjects[0]:
                continue
            # An unsure track must not stop a sure one.
            others = [tracks[k] for k in (sure if i in sure else people)]
            observations = self._observe_earlier(tracks[i], others)
            if any(number in self.used for number in observations):
                tracks[i] = tracks[i].prepend(self._record(observations))
        # Each was extended without regard to the smaller people.
        return drop_duplicates({i: tracks[i] for i in people})

    def _observe_earlier(self, track: Track, others: list[Track]) -> dict[int, Observation]:
        """Find a track's person in earlier frames, until they are lost or in another track."""
        time, earliest = self.header.time, track.start
        observations: dict[int, Observation] = {}
        if track.start == self.tracked.start:
            return {}
        for frame, people in self._track_backward(track):
            for person in people.values():
                if any(self._has_person(other, frame.number, person) for other in others):
                    return observations
                observations[frame.number] = replace(person, is_confirmed=True)
                earliest = frame.number if person.is_confirmed else earliest
            if time[earliest] - time[frame.number] > MAX_LOST_S:
                return {n: person for n, person in observations.items() if n >= earliest}
        return observations

    def _track_backward(self, track: Track) -> Iterator[TrackedFrame]:
        """Yield the frames before a track's start, the latest first, with its person if found."""
        person_tracker = Tracker(self.networks, self.rate, only=track.first)
        tracker = KeyframeTracker(person_tracker, self.rate, self.transform, self.used)
        backward = self.tracked[self.tracked.index(track.start) :: -1]
        backward = backward[: round(_MAX_BACKWARD_S * self.rate)]
        image_bytes = 3 * np.prod(self.header.video.size)
        n = max(2, int(min(_MAX_CHUNK_BYTES / image_bytes, _MAX_CHUNK_S * self.rate)))
        chunks = (backward[start : start + n] for start in range(0, len(backward), n))
        frames = chain.from_iterable(reversed(list(self._read(chunk[::-1]))) for chunk in chunks)
        # The track's own first frame comes first. The flow leads from there to the one before.
        tracker.add(next(frames))
        for frame in frames:
            yield from tracker.add(frame)
        yield from tracker.flush()

    def _has_person(self, track: Track, frame: int, person: Observation) -> bool:
        """Tell whether a track is of this person in the frame with this number."""
        poses = track.select_rows(track.frames == frame).keypoints
        return any(is_on_body(person.main_joints, self.transform.to_frame(pose)) for pose in poses)

    def _record(self, observations: dict[int, Observation]) -> Track:
        """Make a track of observations, which are given by their frame numbers."""
        # The flow leads from the last of them into the next frames.
        stop = min(max(observations) + TRACK_STEPS * self.used.step + 1, self.tracked.stop)
        recorder = Recorder(self.transform, self.used)
        for frame in self._read(range(min(observations), stop, self.tracked.step)):
            person = observations.get(frame.number)
            recorder.add(frame, {} if person is None else {0: person})
        return recorder.finish()[0]

    def _read(self, numbers: range) -> Iterator[VideoFrame]:
        """Decode some frames of the video."""
        with open_video(self.video, fps=self.fps) as source:
            source.skip_to(numbers.start)
            for number, image in islice(source.read_images(numbers), len(numbers)):
                yield VideoFrame(number, image, build_image_pyramid(image))
