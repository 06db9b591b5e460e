"""The crop of a video around the detected joints. It follows a person who walks by."""

from contextlib import suppress
from dataclasses import replace

import numpy as np
from jaxtyping import Float, Int
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import Size, Values, VideoTimes
from flowpose.errors import InputError, check
from flowpose.pose.estimates import Detections, in_pixels, in_video
from flowpose.pose.gaps import at_times
from flowpose.video.frames_file import Box, FollowingView, View

# Margin on each side, in sizes of the person: joints are inside the body, and RAFT needs context.
_MARGIN = 0.2
# For about this time, s, a joint moves along a line: half a step of a fast walk.
_STEADY_S = 0.25
# With fewer other detections than this, more than half may be wrong by chance.
_LEAST_OTHERS = 4
# A crop that follows is interpolated between those of the joints this long before and after, s.
_SPAN_S = 0.5
# It contains the joints of this number of spans before and after. This is longer than a step of a
# slow walk, so that the crop does not become wider and narrower with every step.
_STEADY_SPANS = 4
# The crop follows if the person becomes larger by this factor.
_WORTH = 1.25


def person_crop(
    detections: Detections,
    used: range,
    times: VideoTimes,
    video_size: Size,
    aspect: float = 1.0,
    pictures: tuple[str, ...] = (),
) -> Box:
    """The box around all joints in the frames that are used, without outliers, with a margin.

    Args:
        used: indices of these frames in the video.
        times: time of each frame of the video, s.
        video_size: width and height, px.
        aspect: pixel aspect ratio, width by height.
        pictures: file names without suffix, if the video is a folder of images.

    Raises:
        InputError: the detections are of nobody, of several people, or of another video.
    """
    check(
        detections.image_size in (None, video_size),
        detections.source,
        f"detections in a video of {detections.image_size} px, but this one has {video_size}",
        "are they of another video?",
    )
    detections = in_pixels(in_video(detections, len(times), pictures), video_size)
    # Measure sizes and distances in square px.
    stretch = np.array([aspect, 1.0])
    detections = replace(detections, points=detections.points * stretch)
    found, rows = detections.found, _rows_used(detections, used)
    sizes = [np.ptp(detections.points[row][found[row]], axis=0).max() for row in rows]
    margin = _MARGIN * float(np.median(sizes))
    first, last = _corners(detections, rows, _shown(detections, used, times), margin)
    start = np.maximum(np.floor((first - margin) / stretch), 0)
    # Pixel centres are at whole numbers.
    stop = np.minimum(np.ceil((last + margin) / stretch) + 1, video_size)
    check(
        (start < stop).all(),
        detections.source,
        f"all joints lie outside the image of {video_size} px",
        "are joints given in px of the video, and not as fractions of it?",
    )
    x, y, width, height = map(int, (*start, *(stop - start)))
    return x, y, width, height


def _rows_used(detections: Detections, used: range) -> Int[np.ndarray, "m"]:
    """The rows of the person in the frames that are used, one for each frame."""
    # Detections numbered by the frames used have no others.
    there = np.isin(detections.frames, used) | (detections.numbering == "used")
    rows = np.flatnonzero(there & detections.found.any(1))
    check(
        len(rows) > 0,
        detections.source,
        f"nobody was found in the {len(used)} frames that are used",
        "use other frames of the video (the keys of frames), or give your own estimates",
    )
    crowded = np.intersect1d(detections.crowded, detections.frames[rows]).tolist()
    check(
        not crowded,
        detections.source,
        f"several people in frames {crowded[:3]}, so it is not clear whom to crop to",
        "set the sequence's crop to [x, y, width, height], or to null for all of the image",
    )
    return rows


def _shown(detections: Detections, used: range, times: VideoTimes) -> Values:
    """The time of each row's frame, s; NaN: the video has no such frame."""
    if detections.numbering == "used":
        # Some detectors count frames from 1, so only differences between these times are valid.
        step = float(np.diff(times[used.start :: used.step]).mean()) if len(used) > 1 else 1.0
        return detections.frames * step
    beyond = (detections.frames < 0) | (detections.frames >= len(times))
    return np.where(beyond, np.nan, times[np.where(beyond, 0, detections.frames)])


def _corners(
    detections: Detections, rows: Int[np.ndarray, "m"], time: Values, margin: float
) -> Float[np.ndarray, "2 2"]:
    """The least and the largest x and y in some rows; outliers count only if all joints are."""
    points, found = detections.points, detections.found
    alone = ~np.isin(detections.frames, detections.crowded)

    def agrees(row: int, joint: int) -> bool:
        others = found[:, joint] & alone
        others[row] = False
        return _on_path(points[row, joint], points[others, joint], time[others] - time[row], margin)

    places, joints = np.nonzero(found[rows])
    rows, corners = rows[places], np.empty((2, 2))
    for axis, along in enumerate(points[rows, joints].T):
        for corner, inward in enumerate((np.argsort(along), np.argsort(-along))):
            outermost = next((n for n in inward if agrees(int(rows[n]), int(joints[n]))), inward[0])
            corners[corner, axis] = along[outermost]
    return corners


def _on_path(
    point: Float[np.ndarray, "2"], others: Float[np.ndarray, "n 2"], since: Values, margin: float
) -> bool:
    """Whether a detection is near a line through the joint's others, which are `since` s later.

    There are three lines: through those before, after and around it. One near line is enough. If
    there are too few other detections for any line, the result is true.
    """
    spans = _STEADY_S * np.array([(-1, 0), (0, 1), (-0.5, 0.5)])
    # A frame's time is not exact.
    tolerance = 1e-6
    near = [(since >= a - tolerance) & (since <= b + tolerance) for a, b in spans]
    told = [
        float(np.linalg.norm(point - _at_zero(others[part], since[part])))
        for part in near
        if part.sum() >= _LEAST_OTHERS and np.ptp(since[part]) > 0
    ]
    return not told or min(told) <= margin


def _at_zero(points: Float[np.ndarray, "n 2"], times: Values) -> Float[np.ndarray, "2"]:
    """Where a robust line through points is at time 0, by the repeated median (Siegel 1982)."""
    later = times[None] - times[:, None]
    with np.errstate(divide="ignore", invalid="ignore"):
        slopes = (points[None] - points[:, None]) / later[..., None]
    slopes[later == 0] = np.nan
    slope = np.median(np.nanmedian(slopes, axis=1), axis=0)
    return np.asarray(np.median(points - slope * times[:, None], axis=0))


def person_view(
    detections: Detections,
    used: range,
    times: VideoTimes,
    video_size: Size,
    aspect: float,
    pictures: tuple[str, ...],
    *,
    max_side: int | None,
) -> Box | FollowingView:
    """The `person_crop` of all frames; or one that follows the person, if they walk far.

    Args:
        max_side: the longest side of a frame, px; None: not limited.
    """
    about = (times, video_size, aspect, pictures)
    whole = person_crop(detections, used, *about)
    if max_side is None or max(whole[2:]) <= max_side or detections.numbering == "used":
        return whole
    detections = in_pixels(in_video(detections, len(times), pictures), video_size)
    detections = replace(detections, n_frames=len(times))
    shown = times[np.clip(detections.frames, 0, len(times) - 1)]
    seconds = times[used.start :: used.step][: len(used)]
    centres = np.arange(seconds[0], seconds[-1] + _SPAN_S, _SPAN_S)
    boxes = {}
    for centre in centres:
        first, stop = np.searchsorted(seconds, (centre - _SPAN_S, centre + _SPAN_S), "left")
        rows = np.abs(shown - centre) <= 2 * _SPAN_S
        near = replace(
            detections,
            frames=detections.frames[rows],
            points=detections.points[rows],
            confidence=detections.confidence[rows],
        )
        # Where nobody was found, the crop is interpolated.
        with suppress(InputError):
            x, y, width, height = person_crop(near, used[first : stop + 1], *about)
            boxes[centre] = x, y, x + width, y + height
    corners = at_times(np.array(list(boxes.values()), float), np.array(list(boxes)), centres)
    # Between two times, both boxes contain the joints, and so does every mean of them.
    sides = _steady_sides(corners[:, 2:] - corners[:, :2], max_side)
    if max(whole[2:]) < _WORTH * np.median(sides.max(1)):
        return whole
    middle = (corners[:, :2] + corners[:, 2:]) / 2
    start = np.clip(middle - sides / 2, 0, np.array(video_size) - sides)
    crops = np.rint(at_times(np.hstack([start, sides]), centres, seconds)).astype(int)
    crops[:, :2] = np.minimum(crops[:, :2], np.array(video_size) - crops[:, 2:])
    largest = tuple(crops[crops[:, 2].argmax()].tolist())
    return FollowingView(crops, View.of(video_size, largest, None, max_side, aspect).size)


def _steady_sides(needed: Float[np.ndarray, "n 2"], max_side: int) -> Float[np.ndarray, "n 2"]:
    """Sides of crops that are at least as long as needed, have one ratio, and change slowly, px.

    None is shorter than the frames, which would have to be scaled up.
    """
    largest = needed.max(0)
    share = np.maximum((needed / largest).max(1), min(1, max_side / largest.max()))
    size = 2 * _STEADY_SPANS + 1
    # The mean of maxima over the same time is never below the value in its middle.
    for of_window in (np.max, np.mean):
        share = of_window(sliding_window_view(np.pad(share, size // 2, "edge"), size), axis=1)
    return np.asarray(share[:, None] * largest)
