"""Selecting estimates of the frames that are used and of one person, however files number them."""

import logging
from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Joints2D, Joints3D, Points2D, Values
from flowpose.errors import check
from flowpose.pose.estimates import FRAMES_OFF, Detections, Estimates, Joints, in_pixels, in_video
from flowpose.pose.gaps import interpolated
from flowpose.pose.skeletons import (
    HEAD_ABOVE_NECK,
    HIPS,
    METRO_14,
    Skeleton,
    convert,
    convert_confidence,
)
from flowpose.pose.weak_perspective import Crop, WeakCamera
from flowpose.video.frames_file import FramesHeader

# Estimates that cover a smaller part of the frames are probably of another sequence.
_LEAST_PART = 0.5
# Detections that are farther from the pose than this, in sizes of the person, are probably of
# another sequence, too.
FARTHEST = 0.2

_log = logging.getLogger(__name__)


def check_video(estimates: Estimates, header: FramesHeader) -> None:
    """Raise an InputError if estimates are of a video with another size or number of frames."""
    size, used = estimates.image_size, len(header.index)
    last = int(estimates.frames.max(initial=-1)) + 1
    n = last if estimates.n_frames is None else estimates.n_frames
    if size is not None:
        sizes = "{} x {} px, but this one has {} x {} px".format(*size, *header.video.size)
        problem = f"estimates of a video of {sizes}"
        check(size == header.video.size, estimates.source, problem, "are they of another video?")
    if estimates.numbering == "used":
        # Files with only the frames in which somebody was found may end early.
        fewest = 0 if estimates.n_frames is None else used - FRAMES_OFF
        check(
            fewest <= n <= used + FRAMES_OFF,
            estimates.source,
            f"estimates of {n} frames, but {used} are used",
            "are they of another video, or do frames.first and frames.step differ from theirs?",
        )
    elif estimates.n_frames is not None:
        check(
            n + FRAMES_OFF > header.index[-1],
            estimates.source,
            f"estimates of {n} frames, but frame {header.index[-1]} of the video is used",
            "are they of another video, or of a part of it? Then use only that part: frames.end",
        )


def detections_in_video(detections: Detections, header: FramesHeader) -> Detections:
    """Detections in px of the video, with its frame numbers, however the file numbers them."""
    n_frames, pictures = header.video.n_frames, header.video.pictures
    detections = in_pixels(in_video(detections, n_frames, pictures), header.video.size)
    if detections.numbering == "video":
        return detections
    there = detections.frames < len(header.index)
    return replace(
        detections,
        frames=header.index[detections.frames[there]],
        points=detections.points[there],
        confidence=detections.confidence[there],
        numbering="video",
    )


def joints_in_used_frames(
    joints: Joints, header: FramesHeader
) -> tuple[list[int], Joints3D, WeakCamera | None, Joints2D | None]:
    """Interpolate the estimate of the joints in all frames that are used.

    Returns:
        Frames with an estimate; joints; cameras; and the joints in the image, video px.
    """
    n = len(header.index)
    increasing = bool((np.diff(joints.frames) > 0).all())
    check(increasing, joints.source, "the numbers of the frames do not increase")
    places = _places(joints.frames, joints, header)
    rows = np.flatnonzero(places >= 0)
    there = places[rows]
    points = convert(joints.points[rows], joints.skeleton, METRO_14)
    head, neck = (points[:, METRO_14.index[joint]] for joint in ("head", "neck"))
    if np.isnan(head).all():
        _log.warning("%s: no head, it is placed above the neck", joints.source)
        head[:] = neck + HEAD_ABOVE_NECK * (neck - points[:, HIPS].mean(1))
    found = np.isfinite(points).all(-1)
    # Joints that are missing in all frames are reported below.
    known = there[found[:, found.any(0)].all(1)].tolist()
    _check_part(joints, len(known), n)
    if len(known) < n:
        absent = np.setdiff1d(np.arange(n), known)
        _log.warning(
            "%s: no estimate in %d of %d frames, which are interpolated and not scored: %s",
            *(joints.source, len(absent), n, header.index[absent].tolist()),
        )

    def filled(values: Float[np.ndarray, "n *shape"]) -> Float[np.ndarray, "T *shape"]:
        return interpolated(values[rows], there.tolist(), header)

    lacking = [joint for joint, ever in zip(METRO_14.joints, found.any(0), strict=True) if not ever]
    check(not lacking, joints.source, f"all 14 joints are needed, but {lacking} are not known")
    # Joint by joint, so that known joints of a frame are kept if others are missing.
    paths = [
        interpolated(points[seen, joint], there[seen].tolist(), header)
        for joint, seen in enumerate(found.T)
    ]
    points = np.stack(paths, axis=1)
    picture = camera = None
    if joints.picture is not None:
        picture = convert(filled(joints.picture), joints.skeleton, METRO_14)
    if joints.camera is not None:
        crop = joints.camera.crop
        crop = Crop(filled(crop.scale), filled(crop.start), crop.size)
        camera = WeakCamera(filled(joints.camera.parameters), crop)
    return known, points, camera, picture


def detections_of_one_person(
    detections: Detections,
    header: FramesHeader,
    near: Joints2D | None,
    skeleton: Skeleton = METRO_14,
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Joints, px of the frames, and confidences of the person nearest to `near` (video px)."""
    points = convert(detections.points, detections.skeleton, skeleton)
    confidence = np.where(detections.found, detections.confidence, 0)
    confidence = convert_confidence(confidence, detections.skeleton, skeleton)
    found, n = confidence > 0, len(header.index)
    # The joints that the pose has, too.
    body = np.where(found[..., None], points, np.nan)[:, : len(METRO_14)]
    places = _places(_from_zero(detections, n, body, near), detections, header)
    rows = np.flatnonzero((places >= 0) & found.any(1))
    if near is not None:
        rows = rows[np.argsort(_distances(body[rows], near[places[rows]]), kind="stable")]
    seen, nearest, n_people = np.unique(places[rows], return_index=True, return_counts=True)
    _check_part(detections, len(seen), n)
    crowded = header.index[seen[n_people > 1]].tolist()
    check(
        near is not None or not crowded,
        detections.source,
        f"several people in frames {crowded[:3]}, and the pose does not show whose it is",
        "give detections of one person, or a pose estimate with a camera",
    )
    joints_2d = np.full((n, len(skeleton), 2), np.nan, points.dtype)
    joints_2d[seen] = points[rows[nearest]]
    sure = np.zeros((n, len(skeleton)), confidence.dtype)
    sure[seen] = confidence[rows[nearest]]
    return header.view.to_frame(joints_2d), sure


def _from_zero(
    detections: Detections, n_used: int, points: Float[np.ndarray, "n 14 2"], near: Joints2D | None
) -> Indices:
    """The numbers of the detections' frames from 0, as some detectors count from 1.

    If both are possible, the detections must be near the pose.
    """
    frames = detections.frames
    if detections.numbering == "video" or not len(frames) or frames.min() < 1:
        return frames
    if near is None:
        return frames - 1 if frames.max() == n_used else frames

    def distance(frames: Indices) -> float:
        there = frames < n_used
        off = np.linalg.norm(points[there] - near[frames[there]], axis=-1)
        return float(np.nanmedian(off)) if np.isfinite(off).any() else np.inf

    from_zero, from_one = distance(frames), distance(frames - 1)
    _log.info(
        "%s: median distance from the pose %.1f px if frames count from 0, %.1f px if from 1",
        *(detections.source, from_zero, from_one),
    )
    return frames - 1 if from_one < from_zero else frames


def _distances(points: Float[np.ndarray, "n 14 2"], poses: Float[np.ndarray, "n 14 2"]) -> Values:
    """The mean distance of joints from those of a pose, px; missing joints count as far away."""
    far = FARTHEST * person_size(poses)[:, None]
    return np.fmin(np.linalg.norm(points - poses, axis=-1), far).mean(1)


def person_size(points: Float[np.ndarray, "*n 14 2"]) -> Float[np.ndarray, "*n"]:
    """The diagonal of the bounding box of the known joints, px."""
    extent = np.nanmax(points, axis=-2) - np.nanmin(points, axis=-2)
    return np.asarray(np.linalg.norm(extent, axis=-1))


def _places(frames: Indices, estimates: Estimates, header: FramesHeader) -> Indices:
    """The position of each row's frame among the frames that are used; -1: not used."""
    used = header.index if estimates.numbering == "video" else np.arange(len(header.index))
    return np.where(np.isin(frames, used), np.searchsorted(used, frames), -1)


def _check_part(estimates: Estimates, n_known: int, n_used: int) -> None:
    """Raise an InputError if there are estimates in too few frames."""
    check(
        n_known >= _LEAST_PART * n_used,
        estimates.source,
        f"estimates in {n_known} of the {n_used} frames that are used, at least half are needed",
        "are they of another sequence, or of other frames of it? If not, use the part in which the "
        "person is seen: frames.start and frames.end",
    )
