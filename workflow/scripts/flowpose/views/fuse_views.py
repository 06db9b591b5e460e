"""The stage that makes one pose from the refined poses of several views (docs/views.md)."""

import logging
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

import numpy as np

from flowpose.arrays import File, Progress
from flowpose.errors import InputError, check
from flowpose.geometry.calibration import Calibration
from flowpose.pose.sources import Sources
from flowpose.settings import PoseSettings, VideoSettings
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.refine_pose import refine_pose
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.people import Tracks
from flowpose.types.pose import RefinedPose
from flowpose.views.calibration_formats import read_calibration
from flowpose.views.cameras import (
    check_camera_rests,
    check_unit,
    compute_relative_pose,
    fit_to_video,
)
from flowpose.views.fused_pose import FusedPose, make_refined_pose, measure_fit
from flowpose.views.matching import align_views, match_view
from flowpose.views.refinement import Fusion, fuse_poses
from flowpose.views.sentences import list_warnings
from flowpose.views.sound import read_sound
from flowpose.views.synchronisation import MIN_OVERLAP_S, correlate_sounds
from flowpose.views.view_pose import ViewPose

# In a crowd, only the largest people are compared with the person of the first view.
_MAX_PEOPLE = 8

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class View:
    """A video with the results of its own stages.

    Attributes:
        name: Its name in the results and in a calibration.
        video: The file, for its sound and for messages.
        tracks: Everybody in the video. None with the estimates of another tool.
    """

    name: str
    video: File
    settings: VideoSettings
    first: FirstEstimate
    refined: RefinedPose
    tracks: Tracks | None = None


def fuse_views(
    views: Sequence[View],
    settings: PoseSettings,
    *,
    height: float | None = None,
    offsets: Sequence[float | None] | None = None,
    calibration: File | None = None,
    progress: Progress = iter,
) -> FusedPose:
    """Synchronise and calibrate several views of one person, and refine one pose against all.

    Args:
        views: Two or more cameras at rest. The first one selects the person.
        height: The height of the person, m. If None, the pose has the mean size of the views' own.
            A calibration gives the size itself, and is only checked by it.
        offsets: For each view after the first, the time in the first video at which it begins, s.
            They must be accurate to within 0.2 s. None searches for an offset, or for all.
        calibration: A TOML file of Anipose or Pose2Sim. If None, the cameras are estimated.

    Returns:
        The pose in the frames and the axes of the first view, and the cameras. If the views may not
        belong together, the log and the warnings of the pose say so.

    Raises:
        InputError: A camera moves, the calibration is not valid, or a view does not show the motion
            of the first one at exactly one offset.
    """
    cameras = _read_cameras(views, calibration)
    for view in views:
        check_camera_rests(view.refined.pose, view.video)

    # 1. In each further view, find the person and the offset.
    first = _convert(views[0], cameras[0])
    poses, matches = [first], []
    for n, view in enumerate(views[1:], 1):
        people = _list_people(view, cameras[n], settings)
        match = match_view(
            first,
            [pose.scale_to(first) for pose in people],
            where=f"{views[0].video} and {view.video}",
            offset=offsets[n - 1] if offsets else None,
            extrinsics=compute_relative_pose(first, people[0]) if calibration else None,
            sound_offset=_find_sound_offset(views[0], view),
        )
        poses.append(people[match.person])
        matches.append(match)

    # 2. Adjust all cameras together, and outvote the views that swap left and right.
    starts = [match.start for match in matches]
    fixed, alignments, swaps = align_views([pose.scale_to(first) for pose in poses], starts)
    aligned = [each.apply(pose, first.time) for each, pose in zip(alignments, fixed, strict=True)]

    # 3. Minimise the energy, with the keypoints and the flow of every camera.
    fusion = fuse_poses(aligned, settings, progress)
    height = height or next(filter(None, (view.settings.height for view in views)), None)
    fusion, height = _settle_size(fusion, height, poses, calibration)

    sources = ["", *(match.source for match in matches)]
    fitted = tuple(
        measure_fit(fusion, n, view.name, alignments[n].offset, sources[n], swaps[n])
        for n, view in enumerate(views)
    )
    warnings = list_warnings(fitted, [match.doubt for match in matches])
    for warning in warnings:
        _log.warning("%s", warning)
    refined = make_refined_pose(
        fusion, views[0].first, views[0].refined, swaps[0], height, warnings
    )
    return FusedPose(refined, fitted)


def _settle_size(
    fusion: Fusion, height: float | None, poses: Sequence[ViewPose], calibration: File | None
) -> tuple[Fusion, float | None]:
    """Return the fusion in its final size, and the person's height if it is not a guess."""
    guessed = float(np.mean([pose.height for pose in poses]))
    if calibration is None:
        return fusion.scale_to(height or guessed), height
    check_unit(fusion.height, height, guessed, calibration)
    return fusion, None if np.isnan(fusion.height) else fusion.height


def _read_cameras(views: Sequence[View], calibration: File | None) -> Sequence[Calibration | None]:
    """Read the camera of each view, for the size of its video. Without a file, each is None."""
    if calibration is None:
        return [None] * len(views)
    cameras = read_calibration(calibration, [view.name for view in views])
    return [
        fit_to_video(camera, view.first.header.video.size, f"{calibration}: {view.name}")
        for camera, view in zip(cameras, views, strict=True)
    ]


def _convert(view: View, camera: Calibration | None) -> ViewPose:
    """Take the person whom a view's own stages have refined."""
    seen_s = view.refined.pose.estimated.sum() / view.first.header.fps
    problem = f"the person is visible for {seen_s:.1f} s of the frames that are used"
    remedy = f"views must overlap by at least {MIN_OVERLAP_S:g} s"
    check(round(seen_s, 2) >= MIN_OVERLAP_S, view.video, problem, remedy)
    pose = ViewPose.from_refined(view.first, view.refined, camera)
    if view.tracks is None:
        return pose
    return replace(pose, person=1 if view.settings.person == "largest" else view.settings.person)


def _list_people(view: View, camera: Calibration | None, settings: PoseSettings) -> list[ViewPose]:
    """List the candidates of a further view. Its own stages have refined only the largest."""
    people = []
    if view.tracks is not None and view.settings.person == "largest":
        for number in np.unique(view.tracks.people.numbers)[1:_MAX_PEOPLE].tolist():
            own = view.settings.model_copy(update={"person": number})
            # The track of a passer-by may be too short.
            with suppress(InputError):
                first = assemble_estimates(Sources(view.tracks, view.tracks), own)
                refined = refine_pose(first, settings, height=own.height)
                other = replace(view, settings=own, first=first, refined=refined)
                people.append(_convert(other, camera))
    try:
        return [_convert(view, camera), *people]
    except InputError:
        if not people:
            raise
        return people


def _find_sound_offset(first: View, other: View) -> float | None:
    """Find the offset of two videos from their sound, s. Slow motion has no usable sound."""
    if first.settings.fps or other.settings.fps:
        return None
    first_sound, other_sound = read_sound(first.video), read_sound(other.video)
    if first_sound is None or other_sound is None:
        return None
    return correlate_sounds(first_sound, other_sound)
