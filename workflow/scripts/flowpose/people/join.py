"""The stage that makes the initial estimate from any tool's results, or from our own tracks."""

import logging
from dataclasses import replace

import numpy as np

from flowpose.arrays import Joints2D, Person, Progress, Size
from flowpose.geometry.camera import PinholeCamera, set_intrinsics
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import FACE, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.video.image_array import VideoInput
from flowpose.people.agreement import check_keypoints
from flowpose.people.initial_estimate import assemble_pose, make_empty_estimates
from flowpose.people.matching import (
    Sources,
    match_person,
    select_detections,
    select_joints,
    select_pose_rows,
    select_track,
)
from flowpose.people.numbering import convert_detections_to_video
from flowpose.people.placement import warn_of_turning_camera
from flowpose.settings import VideoSettings
from flowpose.tracking.given_keypoints import follow_person
from flowpose.types.estimates import Detections, Joints
from flowpose.types.flow import SparseFlow
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.people import Tracks

_log = logging.getLogger(__name__)


def assemble_estimates(
    sources: Sources,
    settings: VideoSettings,
    *,
    video: VideoInput | None = None,
    header: FramesHeader,
    calibrated_size: Size | None = None,
    boxes: Tracks | None = None,
    progress: Progress = iter,
) -> InitialEstimate:
    """Select the person and the frames from the estimates, and place the pose before the camera.

    Args:
        sources: The pose and the keypoints. Without a pose, it is lifted from the keypoints.
        settings: All its keys are used, but `height` only prevents a warning.
        video: The video. Without it, there is a sparse flow only if the sources are tracks.
        header: The frames that are used.
        calibrated_size: The size of the video to which `intrinsics` belong, px, if that is known.
        boxes: The tracks, if a model has made one of the sources in a person's boxes.

    Returns:
        The pose in m and the keypoints in px of the frames, with the flow at these. If nobody was
        found, no frame has an estimate.

    Raises:
        InputError: The estimates are of another video or person, or are not plausible.
    """
    assert sources.keypoints is not None
    header = _add_intrinsics(header, settings, calibrated_size)
    if sources.has_nobody and not isinstance(sources.pose, Joints):
        _log.warning("nobody was found, so this sequence keeps its initial flow")
        return InitialEstimate(header, *make_empty_estimates(len(header.index)))

    detections = select_detections(sources.keypoints, settings.person)
    # The boxes have already selected `person`, unless the keypoints are of several people.
    is_selected = boxes is not None and not len(detections.crowded_frames)
    if detections.is_external and not (is_selected or _selects_keypoints(sources.pose)):
        detections = _follow_person(detections, header, settings.person)
    sources = _match_track(sources, detections, header, settings.person)
    joints = _select_joints(sources, detections, header, settings)
    camera = PinholeCamera.from_header(header)
    pose, keypoints = assemble_pose(joints, detections, header, camera, settings.height)
    track = TrackInfo()
    if used := [x for x in (sources.keypoints, sources.pose, boxes) if isinstance(x, Tracks)]:
        track = _describe_track(used[0], settings.person, header)
    if track.doubt:
        message = "person %d: this track is unsure, because %s. It may be an animal or an object"
        _log.warning(message, track.person, track.doubt)
    flow = _find_sparse_flow(
        video, sources, keypoints.detected_joints(), header, settings, progress
    )
    if flow and detections.is_external:
        check_keypoints(keypoints, flow.joints, header, detections.source)
    joint_flow, background = flow or (None, None)
    if joints and joints.axes == "world":
        warn_of_turning_camera(background, header, joints.source)
    return InitialEstimate(header, pose, keypoints, joint_flow, background, track)


def _describe_track(tracks: Tracks, person: Person, header: FramesHeader) -> TrackInfo:
    """Collect what the page and the exports say about a person's track in these frames."""
    track = select_track(tracks, person)
    number, used = int(track.numbers[0]), header.frame_range
    is_at_end = track.frames[-1] < used[-1] + used.step
    is_seen = np.isin(header.index, track.frames)
    seen = track.select_rows(np.isin(track.frames, header.index))
    scores = np.zeros(len(is_seen), np.float32)
    scores[is_seen] = seen.scores
    face = np.zeros((len(is_seen), len(FACE), 3), np.float32)
    face[is_seen] = convert_joints(
        np.dstack([seen.joints_2d, seen.confidence]), seen.skeleton, FACE
    )
    return TrackInfo(
        person=number,
        n_other_people=tracks.people.count - 1,
        ends_at_crossing=bool(is_at_end and number in track.ending_at_crossing),
        doubt=track.doubts.get(number, ""),
        scores=scores,
        face=face,
    )


def _add_intrinsics(
    header: FramesHeader, settings: VideoSettings, calibrated_size: Size | None
) -> FramesHeader:
    """Give the video the focal length or the intrinsics of the settings."""
    video = header.video
    if any(video.bars):
        _log.info("black bars: %d px at each side, and %d px above and below", *video.bars)
    if settings.focal_length is not None:
        video = replace(video, focal_length=settings.focal_length)
    if calibrated_size not in (None, video.size):
        sizes = f"{calibrated_size} px, but the video has {video.size}"
        _log.warning("the camera's intrinsics are not used: they are for %s", sizes)
    elif settings.intrinsics is not None:
        video = set_intrinsics(video, settings.intrinsics)
    return replace(header, video=video)


def _selects_keypoints(pose: Joints | Tracks | None) -> bool:
    """Tell whether a pose shows which of several people in the keypoints is meant."""
    if isinstance(pose, Joints):
        return pose.joints_2d is not None or pose.camera is not None
    return pose is not None


def _follow_person(detections: Detections, header: FramesHeader, person: Person) -> Detections:
    """Select one person from another tool's keypoints, and say so if there are others."""
    in_video = convert_detections_to_video(detections, header)
    followed, n_people = follow_person(in_video, person, header.frame_range, header.video)
    if n_people > 1:
        message = "%s: %d people, and person=%s is used. Number 1 is the most prominent"
        _log.warning(message, detections.source, n_people, person)
    # The numbering of a file with one person is still to be checked.
    return followed if len(in_video.crowded_frames) else detections


def _match_track(
    sources: Sources, detections: Detections, header: FramesHeader, person: Person
) -> Sources:
    """If only the pose comes from our tracks, let another tool's keypoints select its person."""
    tracks = sources.pose
    if not (isinstance(tracks, Tracks) and detections.is_external):
        return sources
    if (tracks.person or person) != "largest":
        return sources
    number = match_person(tracks, convert_detections_to_video(detections, header))
    return replace(sources, pose=replace(tracks, person=number))


def _select_joints(
    sources: Sources, detections: Detections, header: FramesHeader, settings: VideoSettings
) -> Joints | None:
    """Get the 3D joints of the person who has these keypoints."""
    if isinstance(sources.pose, Joints) and sources.pose.centres is not None:
        in_video = convert_detections_to_video(detections, header)
        keypoints = mask_points(in_video.points, in_video.detected)
        return select_pose_rows(sources.pose, in_video.frames, keypoints)
    if not isinstance(sources.pose, Tracks):
        return sources.pose
    return select_joints(sources.pose, settings.person)


def _find_sparse_flow(
    video: VideoInput | None,
    sources: Sources,
    keypoints: Joints2D,
    header: FramesHeader,
    settings: VideoSettings,
    progress: Progress,
) -> SparseFlow | None:
    """Take the flow at the keypoints from their track, or else measure it in the video."""
    if isinstance(sources.keypoints, Tracks) and not isinstance(sources.pose, Joints):
        track = select_track(sources.keypoints, settings.person)
        if flow := track.select_flow(keypoints, header):
            return flow
    if video is None:
        return None
    # This import takes longer than all the rest for our own tracks.
    from flowpose.flow.sparse.measurement import track_sparse_flow

    return track_sparse_flow(video, keypoints, header, fps=settings.fps, progress=progress)
