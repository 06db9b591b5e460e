"""Extend tracks backward in time from the frame in which a person was first detected.

MediaPipe's person detector runs only a few times per second, and needs to see a face. So a person
is often detected long after they have appeared. Once they are found, MediaPipe's pose network can
follow them from any side, and also backward in time. This module does so after the normal forward
tracking, and decodes the earlier frames again.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain, islice

import numpy as np

from flowpose.estimates.identities.association import MAX_LOST_S
from flowpose.estimates.identities.prominence import CameraMotion
from flowpose.estimates.identities.ranking import find_doubt, is_brief, is_spectator, rank_people
from flowpose.estimates.identities.tracklets import Identity
from flowpose.estimates.tracking.keyframes import KeyframeTracker, TrackedFrame, VideoFrame
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.estimates.tracking.observation import Observation, is_on_body
from flowpose.estimates.tracking.recorder import Recorder, Track, drop_duplicates
from flowpose.estimates.tracking.tracker import Tracker
from flowpose.flow.sparse.lucas_kanade import build_image_pyramid
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.types.flow import TRACK_STEPS

# Each extension decodes the video again. So only this many tracks are extended.
_MAX_TRACKS = 16
# A track is extended by at most this time.
_MAX_BACKWARD_S = 10
# A video can be decoded only forward. So it is read in chunks of at most this size and duration,
# and each chunk is reversed in memory.
_MAX_CHUNK_BYTES, _MAX_CHUNK_S = 150e6, 2


@dataclass(frozen=True)
class BackwardTracker:
    """Tracks people backward in time, to add the frames before their first detection.

    Attributes:
        video: The video file, folder of images, or array of images, which is decoded again.
        fps: A frame rate, Hz, that overrides the one stored in the video; or None.
        networks: MediaPipe's person detector and landmark network.
        header: The frame numbers and timestamps of the whole video, and its image size.
        transform: The region of the image in which to look for people.
        tracked: The numbers of the frames in which people are tracked. There is no scene cut
            between them.
        rate: The frame rate of the `tracked` frames, Hz.
        used: The numbers of the frames whose poses are kept in the result. This is a subset of
            `tracked`, as tracking may need a higher frame rate than the user wants.
        camera: The motion of the background in the `used` frames.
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
        """Extend people's tracks backward in time, to the frames before their first detection.

        Tracks with very low confidence are dropped first. The others are ranked by confidence, and
        by how large, central and active the person is. Up to 16 tracks are then extended, each by
        at most 10 s. Two kinds of track are not extended:

        - Small people who hardly move, such as spectators.
        - Very short tracks that are lost again, as these are probably false detections. The
          top-ranked track is exempt from this rule.

        Args:
            tracks: The tracks that were found by tracking forward in time, by their IDs.

        Returns:
            The remaining tracks by their IDs. If two tracks show the same person in some frames,
            these frames are removed from the lower-ranked track.
        """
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
            # A low-confidence track must not stop the extension of a high-confidence one.
            others = [tracks[k] for k in (sure if i in sure else people)]
            observations = self._observe_earlier(tracks[i], others)
            if any(number in self.used for number in observations):
                tracks[i] = tracks[i].prepend(self._record(observations))
        # An extension may have run into a lower-ranked track of the same person.
        return drop_duplicates({i: tracks[i] for i in people})

    def _observe_earlier(self, track: Track, others: list[Track]) -> dict[int, Observation]:
        """Estimate a person's poses in the frames before the start of their track.

        The search stops when the person has been lost for a second, or when one of the tracks in
        `others` already covers the person. Returns the poses by their frame numbers.
        """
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
        """Run a single-person tracker backward in time from the first frame of a track.

        Yields each earlier frame, the latest first, with the person's pose if it was found there.
        """
        person_tracker = Tracker(self.networks, self.rate, only=track.first)
        tracker = KeyframeTracker(person_tracker, self.rate, self.transform, self.used)
        backward = self.tracked[self.tracked.index(track.start) :: -1]
        backward = backward[: round(_MAX_BACKWARD_S * self.rate)]
        image_bytes = 3 * np.prod(self.header.video.size)
        n = max(2, int(min(_MAX_CHUNK_BYTES / image_bytes, _MAX_CHUNK_S * self.rate)))
        chunks = (backward[start : start + n] for start in range(0, len(backward), n))
        frames = chain.from_iterable(reversed(list(self._read(chunk[::-1]))) for chunk in chunks)
        # The track's own first frame only initialises the tracker, and is not yielded.
        tracker.add(next(frames))
        for frame in frames:
            yield from tracker.add(frame)
        yield from tracker.flush()

    def _has_person(self, track: Track, frame: int, person: Observation) -> bool:
        """Check whether a track, in the given frame, lies on the same body as the pose `person`."""
        poses = track.select_rows(track.frames == frame).keypoints
        return any(is_on_body(person.main_joints, self.transform.to_frame(pose)) for pose in poses)

    def _record(self, observations: dict[int, Observation]) -> Track:
        """Build a person's track from their poses, which are given by frame number.

        The frames are decoded again, to measure the optical flow at the joints and add it to the
        track.
        """
        # A few more frames are read, because the flow of the last pose ends in those frames.
        stop = min(max(observations) + TRACK_STEPS * self.used.step + 1, self.tracked.stop)
        recorder = Recorder(self.transform, self.used)
        for frame in self._read(range(min(observations), stop, self.tracked.step)):
            person = observations.get(frame.number)
            recorder.add(frame, {} if person is None else {0: person})
        return recorder.finish()[0]

    def _read(self, numbers: range) -> Iterator[VideoFrame]:
        """Decode the frames with the given numbers, and build an image pyramid for each."""
        with open_video(self.video, fps=self.fps) as source:
            for number, image in islice(source.read_images(numbers), len(numbers)):
                yield VideoFrame(number, image, build_image_pyramid(image))
