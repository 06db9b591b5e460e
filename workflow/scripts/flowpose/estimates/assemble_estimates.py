"""Combine one person's 2D keypoints and 3D poses into the input of the pose refinement.

The keypoints and the poses may come from different tools. This step merges them into one
`InitialEstimate`, so that later steps do not depend on those tools.
"""

import logging
from dataclasses import replace
from functools import cache

import numpy as np

from flowpose.arrays import Progress, Size
from flowpose.doubts import add_doubts, collect_doubts, override_verdicts, report_doubt
from flowpose.errors import advise_key, check
from flowpose.estimates.checks import check_estimates
from flowpose.estimates.initial_pose import assemble_pose, make_empty_estimates
from flowpose.estimates.joint_order import check_joint_order
from flowpose.estimates.lifting.feet import add_feet
from flowpose.estimates.matching import match_poses
from flowpose.estimates.mirrors import warn_of_mirror_image
from flowpose.estimates.placement import warn_of_turning_camera
from flowpose.estimates.scores import find_cut_off_trunks
from flowpose.estimates.sideways import warn_of_sideways_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.camera import PinholeCamera, set_intrinsics
from flowpose.geometry.frames import FramesHeader
from flowpose.settings import VideoSettings
from flowpose.types.flow import SparseFlow
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.people import People
from flowpose.types.pose import Pose

# Encoders round the sides of a scaled video to even numbers.
_ASPECT_TOLERANCE = 0.01

_log = logging.getLogger(__name__)


def assemble_estimates(
    keypoints: People,
    poses: People | None,
    settings: VideoSettings,
    *,
    header: FramesHeader,
    video: VideoInput | None = None,
    calibrated_size: Size | None = None,
    has_height: bool = False,
    progress: Progress = iter,
) -> InitialEstimate:
    """Select one person from the detections in a video, and prepare their pose for refinement.

    The person's 2D keypoints are matched with the corresponding 3D poses. These poses are converted
    to camera coordinates and checked for plausibility. Then the positions of the heels and toes are
    estimated, and the optical flow at the keypoints is measured.

    Args:
        keypoints: The 2D keypoints of all people. `settings.person` refers to the person IDs in
            this table.
        poses: The 3D poses of all people, possibly from another source. If None, the pose is lifted
            from the keypoints by flowpose's network.
        settings: The video's settings. `person` selects the person, `focal_length` or `intrinsics`
            describe the camera, and `fps` is the frame rate of a folder of images.
        header: The numbers, the timestamps and the crop of the frames selected for processing.
        video: The video, in which the optical flow at the keypoints is measured. It is not read if
            `keypoints` already includes that flow.
        calibrated_size: The width and height in px for which `intrinsics` were calibrated, if
            known. If the video has another size, the intrinsics are scaled to that size.
        has_height: Whether the user has given the person's height, even if `settings` lack it. A
            small body is then no doubt. A study passes only this flag, so that a corrected height
            does not repeat the methods that ignore it.
        progress: Shows the progress of measuring the optical flow.

    Returns:
        The 3D pose in m, and the keypoints and their optical flow in px of the frames. If
        flowpose's tracker has found nobody, all frames of the pose are missing.

    Raises:
        InputError: The selected person does not exist, the keypoints and the poses do not match
            each other or the video, or they are physically implausible.
    """
    header = _add_intrinsics(header, settings, calibrated_size)
    with collect_doubts(keypoints, poses) as doubts, override_verdicts(settings.trust_inputs):
        estimate = _assemble(keypoints, poses, settings, header, video, has_height, progress)
    return replace(estimate, pose=add_doubts(estimate.pose.in_camera_axes(), *doubts))


def _assemble(
    keypoints: People,
    poses: People | None,
    settings: VideoSettings,
    header: FramesHeader,
    video: VideoInput | None,
    has_height: bool,
    progress: Progress,
) -> InitialEstimate:
    """Do the work of `assemble_estimates`, and report each doubt about the estimate."""
    if keypoints.searched and not keypoints.count:
        problem = "nobody was found, so this sequence has no pose and keeps its initial flow"
        _log.warning("%s (check that a person is clearly visible in the selected frames)", problem)
        return InitialEstimate(header, *make_empty_estimates(len(header.index)))
    person = keypoints.select_person(settings.person)
    number = int(person.numbers[0])
    if person.needs_checks:
        check_joint_order(person)
    warn_of_mirror_image(keypoints, number)
    poses = poses and match_poses(poses, keypoints, number)
    assembly = assemble_pose(person, poses, header)
    selected = assembly.keypoints

    @cache
    def measure_flow() -> SparseFlow | None:
        """Return the optical flow at the person's keypoints, and the motion of the background.

        If both were already measured while the person was tracked, they are reused. If not, they
        are measured in the video. The result is None if there is no video either.
        """
        flow = person.select_flow(selected.detected_joints(), header)
        if flow or video is None:
            return flow
        # This import is slow, and the tracker's people usually come with their flow.
        from flowpose.flow.sparse.measurement import track_sparse_flow

        return track_sparse_flow(video, selected, header, fps=settings.fps, progress=progress)

    others = _list_others_in_shot(keypoints, person)
    if settings.person == "largest" and (rivals := others - keypoints.unsure.keys()):
        message = "%s has %d people. The most prominent one is used (if that is right, %s)"
        advice = advise_key("person", number)
        report_doubt("person", message, person.source, len(rivals) + 1, advice)
    n_people = len(others) + 1
    check_estimates(assembly, person, header, settings, n_people, measure_flow, has_height)
    pose = add_feet(assembly.pose, selected, PinholeCamera.from_header(header), header.time)
    if pose.traits.bad_frames and not settings.interpolate_bad_poses:
        pose = replace(pose, traits=replace(pose.traits, keeps_bad_frames=True))
    track = _describe_track(keypoints, person, poses, header)
    _warn_of_unsure_poses(pose, track, header)
    joint_flow, background = measure_flow() or (None, None)
    if poses and poses.axes == "world":
        warn_of_turning_camera(background, header, poses.source)
    estimate = InitialEstimate(header, pose, selected, joint_flow, background, track)
    warn_of_sideways_video(estimate, settings.rotate)
    return estimate


def _list_others_in_shot(everybody: People, person: People) -> set[int]:
    """List the other people in the shot (the part between two cuts) that shows `person`.

    Spectators, who are small in the image and hardly move, are left out.
    """
    number, shot = int(person.numbers[0]), person.header.video.find_shot(person.span.start)
    is_elsewhere = (everybody.frames < shot.start) | (everybody.frames >= shot.stop)
    # A model that runs in the tracker's boxes has rows only for the chosen people. So start from
    # all numbers, and remove the people who are known to be in another shot.
    in_shot = set(range(1, everybody.count + 1)) - set(everybody.numbers[is_elsewhere])
    return in_shot - {number, *everybody.spectators}


def _warn_of_unsure_poses(pose: Pose, track: TrackInfo, header: FramesHeader) -> None:
    """Log a warning if a person's estimated poses are likely to be unreliable.

    There are two possible warnings. One says that the shoulders seem to be outside the image in
    most frames. The other says that the tracked person may be a false detection, such as an animal.
    """
    joints, size = header.crop.to_video(pose.joints_2d), header.video.size
    is_cut_off = find_cut_off_trunks(joints, track.scores, size) & pose.estimated
    if is_cut_off.sum() > pose.estimated.sum() / 2:
        message = (
            "person %d: the shoulders seem to be outside the image. Angles that depend on them are "
            "uncertain, and other angles may be wrong too (film the whole trunk and the head)"
        )
        report_doubt("estimate", message, track.person)
    elif track.doubt:
        message = "person %d: marked as unsure, because %s. The track may be an animal or an object"
        report_doubt("person", message, track.person, track.doubt)


def _describe_track(
    everybody: People, person: People, poses: People | None, header: FramesHeader
) -> TrackInfo:
    """Collect the metadata about one tracked person that reports and exports need.

    This includes the person's number, the detection score in each frame, and the face keypoints.
    """
    scored = poses if poses and np.isnan(person.scores).all() else person
    number, used = int(person.numbers[0]), header.frame_range
    is_at_end = person.frames[-1] < used[-1] + used.step
    return TrackInfo(
        person=number,
        n_other_people=len(set(range(1, everybody.count + 1)) - {number, *everybody.unsure}),
        ends_at_crossing=bool(is_at_end and number in person.ending_at_crossing),
        doubt=scored.unsure.get(int(scored.numbers[0]), ""),
        scores=None
        if np.isnan(scored.scores).all()
        else scored.spread(scored.scores, header.index),
        face=person.find_face(header.index),
        tool_id=person.get_tool_id(number),
    )


def _add_intrinsics(
    header: FramesHeader, settings: VideoSettings, calibrated_size: Size | None
) -> FramesHeader:
    """Return a copy of the video's metadata, `header`, with the user's camera calibration added.

    The focal length or the full intrinsics come from `settings`. `calibrated_size` is the image
    size in px for which the intrinsics were calibrated, if known. If that size differs from the
    video's size, the intrinsics are scaled.
    """
    video = header.video
    if any(video.bars):
        _log.info(
            "video has black bars: %d px left and right, and %d px above and below", *video.bars
        )
    if settings.focal_length is not None:
        video = replace(video, focal_length=settings.focal_length)
    if settings.intrinsics is not None:
        intrinsics = tuple(settings.intrinsics)
        if calibrated_size is not None and calibrated_size != video.size:
            intrinsics = _scale_intrinsics(intrinsics, calibrated_size, video.size)
        video = set_intrinsics(video, intrinsics)
    return replace(header, video=video)


def _scale_intrinsics(
    intrinsics: tuple[float, ...], calibrated_size: Size, size: Size
) -> tuple[float, ...]:
    """Convert fx, fy, cx and cy from the image size of a calibration to that of a scaled video.

    Raises:
        InputError: The aspect ratios differ, so the video is cropped by an unknown amount.
    """
    scale = np.divide(size, calibrated_size)
    problem = f"they were calibrated for {calibrated_size} px, but this video has {size} px"
    remedy = "use the original video, or a scaled copy with the same aspect ratio"
    check(
        abs(scale[0] / scale[1] - 1) < _ASPECT_TOLERANCE, "the camera's intrinsics", problem, remedy
    )
    focal, centre = np.reshape(intrinsics, (2, 2))
    return (*(focal * scale).tolist(), *((centre + 0.5) * scale - 0.5).tolist())
