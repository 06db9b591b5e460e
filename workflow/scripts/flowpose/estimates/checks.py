"""Check that the keypoints and the poses of another tool are plausible and belong to the video.

`check_estimates` runs all checks in their order, once for each person. Most of the individual tests
are in the modules `plausibility`, `agreement` and `placement`.
"""

import logging
from collections.abc import Callable

import numpy as np

from flowpose.arrays import FrameMask
from flowpose.doubts import report_doubt
from flowpose.errors import Message, check
from flowpose.estimates import agreement
from flowpose.estimates.initial_pose import Assembly, GivenPose, PoseFit
from flowpose.estimates.per_frame import FEW_FRAMES_REMEDY
from flowpose.estimates.placement import check_axes, report_placement
from flowpose.estimates.shift import warn_of_shift
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import HIPS
from flowpose.geometry.vectors import is_finite, mask_points, measure_person_size
from flowpose.io.joints import plausibility
from flowpose.settings import VideoSettings
from flowpose.types.flow import SparseFlow
from flowpose.types.people import People
from flowpose.types.pose import Pose

# Estimates that cover a smaller fraction of the frames are probably of another sequence.
_MIN_COVERED_FRACTION = 0.5
# Below this fraction, so much is interpolated that the result says little about the estimator.
_DOUBTFUL_COVERED_FRACTION = 2 / 3
# If the person is smaller than this, the keypoints are probably not in px. Even if they are, the
# optical flow on such a small person is useless.
_MIN_PERSON_SIZE_PX = 16
# If a smaller fraction of the joints lies inside the frames, the crop probably misses the person.
_MIN_INSIDE_FRACTION = 0.5

_log = logging.getLogger(__name__)


def check_estimates(
    assembly: Assembly,
    person: People,
    header: FramesHeader,
    settings: VideoSettings,
    n_people: int,
    measure_flow: Callable[[], SparseFlow | None],
    has_height: bool = False,
) -> None:
    """Check that a person's 2D keypoints and 3D pose are plausible, and belong to this video.

    The checks are meant for estimates that a user imports from another tool. Clear mistakes, such
    as a pose in mm or keypoints of another person, raise an error. Suspected mistakes are logged as
    warnings. No data is changed.

    Estimates from flowpose's own tracker skip most checks, because their units and axes are known
    to be right.

    Args:
        assembly: The person's pose and keypoints, from `assemble_pose`.
        person: This person's detections, from which the keypoints were taken.
        header: The frames that are processed, with their crop and their camera.
        settings: The user's settings. If they give the person's `height`, there is no doubt about a
            body that is as small as a child's.
        n_people: The number of people with keypoints in this part of the video, not counting
            spectators.
        measure_flow: A function that decodes the video and returns the optical flow at the
            keypoints, or None if there is no video. The flow is used to check that the keypoints
            move with the image.
        has_height: Whether the user has given a height, even if `settings` lack it.

    Raises:
        InputError: The pose covers fewer than half of the frames, has a wrong unit or wrong axes,
            lies outside the frames, or does not match the keypoints. Or the estimates switch to
            another person during the video.
    """
    fit, given = assembly.fit, assembly.fit.given
    poses = given.rows if given else person
    checks_keypoints, checks_pose = (people.needs_checks for people in (person, poses))

    if n_people > 1 and given and not poses.has_boxes:
        message = (
            "%s: there is one pose, but %d people are visible. It is used for person %d, but may "
            "be of somebody else (add joints_2d to the file, or, if the pose comes from your "
            "own model, set `boxes: true` beside the key `model`)"
        )
        report_doubt("person", message, poses.source, n_people, person.numbers[0])
    if checks_keypoints:
        _check_coverage(np.isin(header.index, person.frames), person.source, strict=False)

    # A wrong unit or wrong axes also spoil the placement, so they are reported first.
    if checks_pose and given:
        _check_given_joints(given, fit, header, has_height or settings.height is not None)
    report_placement(fit.placement, header, strict=checks_pose)
    if checks_pose:
        _check_projection(fit, header, poses.source)
    if given:
        _report_jumps_of_pose(given, person, header, interpolates=settings.interpolate_bad_poses)
        agreement.check_same_person(fit.keypoints, given.joints_2d, person.source)
    if checks_pose and given:
        projected = mask_points(fit.pose.joints_2d, assembly.pose.estimated[:, None])
        agreement.check_pose_moves_with_keypoints(projected, fit.keypoints, poses.source)
    if given and (checks_keypoints or checks_pose):
        own_2d = mask_points(given.joints_2d, assembly.pose.estimated[:, None])
        warn_of_shift(fit.keypoints.detected_joints(), own_2d, header, poses.source)

    effect: Message = "The guided method ignores the keypoints of these frames"
    plausibility.report_jumps(assembly.jumps, header, effect, strict=checks_keypoints)
    if checks_keypoints and (flow := measure_flow()):
        agreement.check_keypoints(assembly.keypoints, flow.joints, header, person.source)


def _report_jumps_of_pose(
    given: GivenPose, person: People, header: FramesHeader, *, interpolates: bool
) -> None:
    """Report where a given pose jumps, and where only its 2D joints do, each with its source."""
    poses, jumps = given.rows, given.jumps
    of_pose = jumps._replace(is_bad=jumps.is_bad & ~given.is_steady)
    source_2d = poses.source if poses.confidence.any() else person.source
    of_points = plausibility.Jumps(given.is_steady, [], source_2d)
    effects: list[Message] = [
        "These frames count as interpolated, but are still scored",
        "The 3D pose is steady there, so only its position is interpolated",
    ]
    if_kept: Message = "The paper's method keeps these poses, as interpolate_bad_poses is off"
    for found, effect in zip((of_pose, of_points), effects, strict=True):
        effect = effect if interpolates else if_kept
        plausibility.report_jumps(found, header, effect, strict=poses.needs_checks)


def _check_given_joints(
    given: GivenPose, fit: PoseFit, header: FramesHeader, has_height: bool
) -> None:
    """Raise an InputError if the 3D joints from another tool cannot be used as they are.

    The joints must exist in at least half of the frames, be in metres, and follow the axis
    convention that was declared for them. A child-sized body only gets a warning, which is omitted
    if the user has given the person's `height`.
    """
    where, missing = given.rows.source, ~fit.pose.estimated
    missing = missing[: len(missing) - fit.pose.traits.n_after_end]
    _check_coverage(~missing, where, strict=True)
    if missing.any():
        message = "%s: the pose is missing in %d of %d frames. These frames are interpolated: %s"
        frames = plausibility.format_frames(header.index[: len(missing)], missing)
        _log.warning(message, where, missing.sum(), len(missing), frames)
    plausibility.check_size(given.joints_3d, where)
    plausibility.warn_of_flat_pose(given.joints_3d, where)
    if not (has_height or given.rows.needs_lifting):
        plausibility.warn_of_small_body(given.joints_3d, where)
    # 2D joints that were computed from the pose always fit it, so they cannot reveal wrong axes.
    if given.rows.weak_camera is None:
        check_axes(given.joints_3d, fit.placement.targets.detected_joints(), header, given.rows)


def _check_projection(fit: PoseFit, header: FramesHeader, where: str) -> None:
    """Raise an InputError if a 3D pose, projected into the image, is not where the person is.

    Two things are checked. The projected joints must match the 2D keypoints, and they must lie
    mostly inside the frames, at a plausible size. The first check is skipped if it would be
    trivial, for example because the pose was lifted from these very keypoints.

    `where` names the file or the model that the pose came from, for the error message.
    """
    pose, placement = fit.pose, fit.placement
    if fit.given and fit.given.rows.weak_camera is None:
        joints = mask_points(pose.joints_3d, pose.estimated[:, None])
        if pose.traits.in_crop_camera:
            # The crop's virtual camera looks at the hips, which need not be the pose's origin.
            hips = pose.root_translation + pose.joints_3d[:, HIPS].mean(1)
            joints = rotate_from_crop_camera(joints, hips)
        camera = PinholeCamera.from_header(header)
        agreement.check_pose_fits_keypoints(joints, placement.targets, camera, placement.source)
    _check_in_frames(pose, header, where)


def _check_coverage(is_covered: FrameMask, where: str, *, strict: bool) -> None:
    """Report a doubt if estimates lack many frames. If `strict`, refuse those that lack most."""
    counts = f"{is_covered.sum()} of the {len(is_covered)} frames selected for processing"
    problem: Message = f"there are estimates in only {counts}"
    if is_covered.mean() < _MIN_COVERED_FRACTION:
        problem += ", which is fewer than half"
        check(not strict, where, problem, FEW_FRAMES_REMEDY)
    if is_covered.mean() < _DOUBTFUL_COVERED_FRACTION:
        report_doubt("estimate", "%s: %s (%s)", where, problem, FEW_FRAMES_REMEDY)


def _check_in_frames(pose: Pose, header: FramesHeader, where: str) -> None:
    """Raise an InputError if the projected pose is tiny, or mostly outside the cropped frames.

    A tiny pose usually means that the 2D joints were given as fractions of the image size instead
    of pixels. `where` names the pose's source in the message.
    """
    joints_2d = pose.joints_2d
    size = np.array(header.crop.size)
    frames = f"frames of {size[0]} x {size[1]} px"
    person_px = float(np.median(measure_person_size(joints_2d)))
    problem = f"the person measures only {person_px:.1f} px in {frames}"
    remedy = f"the minimum is {_MIN_PERSON_SIZE_PX} px. Are the 2D joints fractions instead of px?"
    check(person_px >= _MIN_PERSON_SIZE_PX, where, problem, remedy)
    # The video may show only the upper body, so up to half of the joints may be outside it.
    in_video = header.crop.to_video(joints_2d)
    n_in_video = ((in_video >= 0) & (in_video < header.video.size)).all(-1).sum()
    n_expected = max(n_in_video, is_finite(joints_2d).sum() / 2)
    inside = float(((joints_2d >= 0) & (joints_2d <= size - 1)).all(-1).sum() / n_expected)
    problem = f"only {inside:.0%} of the joints lie inside the {frames}"
    remedy = "does the crop miss the person? Set crop to null to use the whole image"
    check(inside >= _MIN_INSIDE_FRACTION, where, problem, remedy)
