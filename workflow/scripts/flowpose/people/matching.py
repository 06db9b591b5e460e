"""The sources of the initial estimate: another tool's results, or one person of our own tracks."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Indices, Person
from flowpose.errors import check
from flowpose.formats import Source, read_source
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, measure_person_size, norm
from flowpose.people.numbering import convert_detections_to_video
from flowpose.types.estimates import Detections, Joints, joints_from_detections
from flowpose.types.model_output import find_centres
from flowpose.types.people import People, Tracks

# People are numbered from 1, by their size in the image and the length of their track.
_LARGEST_PERSON = 1
# A pose belongs to keypoints if their middles are this near, in sizes of the person.
_MAX_CENTRE_DISTANCE = 0.2


@dataclass(frozen=True)
class Sources:
    """The estimates of a video, as their readers return them.

    Attributes:
        pose: The 3D joints. None if there are none, or if the stage does not need them.
        keypoints: The 2D keypoints. None if the stage does not need them.
    """

    pose: Joints | Tracks | None = None
    keypoints: Detections | Tracks | None = None

    def __or__(self, other: "Sources") -> "Sources":
        """Take what is missing here from other sources."""
        return Sources(self.pose or other.pose, self.keypoints or other.keypoints)

    @property
    def has_nobody(self) -> bool:
        """Whether the keypoints come from a search that has found nobody."""
        return isinstance(self.keypoints, Tracks) and not len(self.keypoints.people.frames)


def read_sources(pose: Source | None, keypoints: Source | None) -> Sources:
    """Read the estimates of a video. A source that is None is not read.

    Raises:
        InputError: A file is missing, or is not of its format.
    """
    detections = read_source("keypoints", keypoints) if keypoints else None
    if isinstance(detections, Tracks) and pose == keypoints:
        # The tracks of an hour take 100 MB.
        return Sources(detections, detections)
    return Sources(read_source("pose", pose) if pose else None, detections)


def select_track(tracks: Tracks, person: Person) -> People:
    """Select the rows of one person.

    Args:
        person: The person's number or `largest`, unless the tracks name their own.

    Raises:
        InputError: There is no such person.
    """
    person = tracks.person or person
    numbers = np.unique(tracks.people.numbers).tolist()
    number = _LARGEST_PERSON if person == "largest" else int(person)
    check(numbers, tracks.source, "nobody was found in the video")
    remedy = "people.png shows their numbers"
    check(number in numbers, f"person: {person}", f"{tracks.source} has {len(numbers)}", remedy)
    return tracks.people.select_person(number)


def select_detections(source: Detections | Tracks, person: Person) -> Detections:
    """Get keypoints in px of the video: another tool's as they are, or those of `person`'s track.

    Raises:
        InputError: There is no such person.
    """
    if isinstance(source, Detections):
        return source
    track = select_track(source, person)
    return Detections(
        source=f"{source.source}: joints_2d",
        frames=track.frames,
        skeleton=track.skeleton,
        points=track.joints_2d,
        confidence=track.confidence,
        frame_range=track.span,
        n_frames=track.header.video.n_frames,
        image_size=track.header.video.size,
        is_external=False,
    )


def select_joints(tracks: Tracks, person: Person) -> Joints:
    """Get the 3D joints (m) of one of our tracks, for the frames in which it was detected.

    Raises:
        InputError: There is no such person.
    """
    track = select_track(tracks, person)
    detections = select_detections(tracks, person)
    source = f"{tracks.source}: joints_3d"
    return joints_from_detections(detections, track.joints_3d, source).with_axes("crop")


def select_pose_rows(
    joints: Joints, frames: Indices, keypoints: Float[np.ndarray, "n K 2"]
) -> Joints:
    """Among the poses of several people, select those of one. Any other pose stays as it is.

    Args:
        frames: The numbers of the frames in which that person has keypoints.
        keypoints: In px of the video; NaN where undetected.
    """
    if joints.centres is None:
        return joints
    rows = _match_rows(joints.frames, joints.centres, frames, keypoints)
    return replace(joints, frames=joints.frames[rows], points=joints.points[rows], centres=None)


def select_keypoint_rows(detections: Detections, track: People) -> Detections:
    """Among another tool's keypoints, select those that lie on the person of one of our tracks.

    Raises:
        InputError: There are none.
    """
    used = track.header.select(track.searched)
    # A person's rows may end before the video does.
    aligned = replace(convert_detections_to_video(detections, used), n_frames=None)
    aligned = aligned.select_rows(np.argsort(aligned.frames, kind="stable"))
    centres = find_centres(mask_points(aligned.points, aligned.detected))
    rows = _match_rows(aligned.frames, centres, track.frames, track.joints_2d)
    check(rows, detections.source, "none of them are of this person")
    return aligned.select_rows(np.array(rows))


def _match_rows(
    row_frames: Int[np.ndarray, "rows"],
    row_centres: Float[np.ndarray, "rows 2"],
    frames: Indices,
    keypoints: Float[np.ndarray, "n K 2"],
) -> list[int]:
    """Find the row that lies on a person's keypoints in each frame, if there is one."""
    is_seen, rows = is_finite(keypoints).any(1), []
    centres, sizes = find_centres(keypoints[is_seen]), measure_person_size(keypoints[is_seen])
    for frame, centre, size in zip(frames[is_seen], centres, sizes, strict=True):
        start, stop = np.searchsorted(row_frames, [frame, frame + 1])
        distances = norm(row_centres[start:stop] - centre)
        if (distances < _MAX_CENTRE_DISTANCE * size).any():
            rows.append(int(start + np.nanargmin(distances)))
    return sorted(rows)


def match_person(tracks: Tracks, detections: Detections) -> int:
    """Find the track that belongs to another tool's keypoints.

    Each frame votes for the track with the smallest mean distance to the keypoints.

    Args:
        detections: Keypoints in px of the video, with its frame numbers.

    Returns:
        The number of the person with the most votes. If the keypoints are of several people, the
        number of the largest person.

    Raises:
        InputError: There is nobody in the frames of the keypoints.
    """
    if len(detections.crowded_frames) > 0:
        return _LARGEST_PERSON
    people = tracks.people
    has_keypoints = detections.detected.any(1)
    keypoints = mask_points(detections.points, detections.detected)[has_keypoints]
    keypoints = convert_joints(keypoints, detections.skeleton, METRO_14)
    track_keypoints = convert_joints(people.joints_2d, people.skeleton, METRO_14)

    votes = [0] * (int(people.numbers.max(initial=0)) + 1)
    for frame, frame_keypoints in zip(detections.frames[has_keypoints], keypoints, strict=True):
        rows = np.flatnonzero(people.frames == frame)
        distances = norm(track_keypoints[rows] - frame_keypoints)  # (people, 14)
        if np.isfinite(distances).any():
            nearest_row = rows[np.nanmean(distances, axis=1).argmin()]
            votes[people.numbers[nearest_row]] += 1
    check(max(votes) > 0, detections.source, f"{tracks.source} has nobody in these frames")
    return int(np.argmax(votes))
