"""The crop of a video around a person, from the detected joints."""

import math
from collections.abc import Callable
from dataclasses import replace

import numpy as np
from jaxtyping import Bool, Float, Int
from scipy.ndimage import maximum_filter1d, uniform_filter1d

from flowpose.errors import InputError, check
from flowpose.pose.estimates import Detections, in_pixels, in_video
from flowpose.video.frames_file import Box, FollowingView, View

# Margin on each side, in sizes of the person: joints are inside the body, and RAFT needs context.
_MARGIN = 0.2
# For about this time, s, a joint moves along a line: half a step of a fast walk.
_STEADY_S = 0.25
# With fewer other detections than this, more than half may be wrong by chance.
_LEAST_OTHERS = 4


def person_crop(
    detections: Detections,
    used: range,
    times: Float[np.ndarray, "F"],
    video_size: tuple[int, int],
    aspect: float = 1.0,
    pictures: tuple[str, ...] = (),
) -> tuple[int, int, int, int]:
    """The box around all joints in the frames that are used, with a margin.

    The margin is a fifth of the person's size, and ends at the border of the image. Outliers are
    ignored: detections farther than the margin from a line through those of nearby frames. An
    estimator's first frames may be far off.

    Args:
        used: indices of these frames in the video.
        times: time of each frame of the video, s.
        video_size: width and height, px.
        aspect: pixel aspect ratio, width by height.
        pictures: file names without suffix, if the video is a folder of images.

    Returns:
        x, y, width, height, whole video px.

    Raises:
        InputError: nobody was detected, several people in a frame, or in a video of another size or
            number of frames.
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
    found = detections.found
    rows = _rows_used(detections, found, used)
    sizes = [np.ptp(detections.points[row][found[row]], axis=0).max() for row in rows]
    margin = _MARGIN * float(np.median(sizes))
    borne_out = _bearing_out(detections, found, _shown(detections, used, times), margin)
    seen = found & np.isin(np.arange(len(found)), rows)[:, None]
    first, last = (
        np.array(
            [_outermost(way * detections.points[..., axis], seen, borne_out) for axis in (0, 1)]
        )
        for way in (-1, 1)
    )
    crop = _part_of_picture((-first - margin) / stretch, (last + margin) / stretch, video_size)
    check(
        min(crop[2:]) > 0,
        detections.source,
        f"all joints lie outside the image of {video_size} px",
        "are joints given in px of the video, and not as fractions of it?",
    )
    return crop


def _rows_used(
    detections: Detections, found: Bool[np.ndarray, "n K"], used: range
) -> Int[np.ndarray, "m"]:
    """The rows of the person in the frames that are used, one for each frame."""
    # Detections numbered by the frames used have no others.
    there = np.isin(detections.frames, used) | (detections.numbering == "used")
    rows = np.flatnonzero(there & found.any(1))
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


def _part_of_picture(
    first: Float[np.ndarray, "2"], last: Float[np.ndarray, "2"], video_size: tuple[int, int]
) -> tuple[int, int, int, int]:
    """x, y, width, height of the box between two corners, in whole px inside the image."""
    x, y = (max(0, math.floor(side)) for side in first)
    # The last column and row inside: pixel centres are at whole numbers.
    right, bottom = (
        min(size - 1, math.ceil(side)) for size, side in zip(video_size, last, strict=True)
    )
    return x, y, right - x + 1, bottom - y + 1


def _shown(
    detections: Detections, used: range, times: Float[np.ndarray, "F"]
) -> Float[np.ndarray, "n"]:
    """The time of each row's frame, s; NaN: the video has no such frame."""
    if detections.numbering == "used":
        # Some detectors count frames from 1, so only differences between these times are valid.
        step = float(np.diff(times[used.start :: used.step]).mean()) if len(used) > 1 else 1.0
        return detections.frames * step
    beyond = (detections.frames < 0) | (detections.frames >= len(times))
    return np.where(beyond, np.nan, times[np.where(beyond, 0, detections.frames)])


def _once(frames: Int[np.ndarray, "n"]) -> Int[np.ndarray, "m"]:
    values, counts = np.unique(frames, return_counts=True)
    return values[counts == 1]


def _bearing_out(
    detections: Detections,
    found: Bool[np.ndarray, "n K"],
    shown: Float[np.ndarray, "n"],
    margin: float,
) -> Callable[[int, int], bool]:
    """A function that tells whether a joint of a row agrees with the same joint in other rows."""
    # Ignore frames with several people.
    alone = np.isin(detections.frames, _once(detections.frames[found.any(1)]))
    others = found & (alone & np.isfinite(shown))[:, None]

    def borne_out(row: int, joint: int) -> bool:
        path = np.flatnonzero(others[:, joint] & (np.arange(len(others)) != row))
        return _on_path(
            detections.points[row, joint],
            shown[row],
            detections.points[path, joint],
            shown[path],
            margin,
        )

    return borne_out


def _outermost(
    along: Float[np.ndarray, "n K"],
    seen: Bool[np.ndarray, "n K"],
    borne_out: Callable[[int, int], bool],
) -> float:
    """The largest coordinate of the detections that agree with others; of all, if none does."""
    rows, joints = np.nonzero(seen)
    order = np.argsort(-along[rows, joints], kind="stable")
    held = (n for n in order if borne_out(int(rows[n]), int(joints[n])))
    outermost = next(held, order[0])
    return float(along[rows[outermost], joints[outermost]])


def _on_path(
    point: Float[np.ndarray, "2"],
    time: float,
    others: Float[np.ndarray, "n 2"],
    times: Float[np.ndarray, "n"],
    margin: float,
) -> bool:
    """Whether a detection is near a line through the joint's other detections.

    There are three lines: through the detections up to `_STEADY_S` before, through those up to
    `_STEADY_S` after, and through those up to half of that before and after. One near line is
    enough. If there are too few other detections for any line, the result is true.
    """
    since = times - time
    half = _STEADY_S / 2
    spans = ((-_STEADY_S, 0.0), (0.0, _STEADY_S), (-half, half))
    # A frame's time is not exact.
    tolerance = 1e-6
    near = [(since >= a - tolerance) & (since <= b + tolerance) for a, b in spans]
    told = [
        float(np.linalg.norm(point - _at_zero(others[part], since[part])))
        for part in near
        if part.sum() >= _LEAST_OTHERS and np.ptp(since[part]) > 0
    ]
    return not told or min(told) <= margin


def _at_zero(
    points: Float[np.ndarray, "n 2"], times: Float[np.ndarray, "n"]
) -> Float[np.ndarray, "2"]:
    """The position at time 0 of a line through points, by the repeated median (Siegel 1982).

    It is robust against up to half of the points.
    """
    later = times[None] - times[:, None]
    with np.errstate(divide="ignore", invalid="ignore"):
        slopes = (points[None] - points[:, None]) / later[..., None]
    slopes[later == 0] = np.nan
    slope = np.median(np.nanmedian(slopes, axis=1), axis=0)
    return np.asarray(np.median(points - slope * times[:, None], axis=0))


# The crop is computed from the joints up to this time before and after, s, and interpolated between
# such times.
_SPAN_S = 0.5
# It contains the joints of this number of spans before and after. This is longer than a step of a
# slow walk, so that the crop does not become wider and narrower with every step.
_STEADY_SPANS = 4
# The crop follows if the person becomes larger by this factor.
_WORTH = 1.25


def person_view(
    detections: Detections,
    used: range,
    times: Float[np.ndarray, "F"],
    video_size: tuple[int, int],
    aspect: float,
    pictures: tuple[str, ...],
    *,
    max_side: int | None,
) -> Box | FollowingView:
    """The crop around a person in all frames; or one that follows them, if they walk far.

    Args:
        used: indices of the frames that are used.
        times: time of each frame of the video, s.
        video_size: width and height, px.
        aspect: pixel aspect ratio, width by height.
        pictures: file names without suffix, if the video is a folder of images.
        max_side: the longest side of a frame, px; None: not limited.

    Raises:
        InputError: see `person_crop`.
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
    boxes: list[tuple[float, ...]] = []
    for centre in centres:
        first, stop = np.searchsorted(seconds, (centre - _SPAN_S, centre + _SPAN_S), "left")
        rows = np.abs(shown - centre) <= 2 * _SPAN_S
        near = replace(
            detections,
            frames=detections.frames[rows],
            points=detections.points[rows],
            confidence=detections.confidence[rows],
        )
        try:
            x, y, width, height = person_crop(near, used[first : stop + 1], *about)
            boxes.append((x, y, x + width, y + height))
        except InputError:
            # Nobody was found there: the crop is interpolated.
            boxes.append((np.nan,) * 4)
    corners = _at(centres, centres, np.array(boxes, float))
    # Between two times, both boxes contain the joints, and so does every mean of them.
    sides = _steady_sides(corners[:, 2:] - corners[:, :2], max_side)
    if max(whole[2:]) < _WORTH * np.median(sides.max(1)):
        return whole
    middle = (corners[:, :2] + corners[:, 2:]) / 2
    start = np.clip(middle - sides / 2, 0, np.array(video_size) - sides)
    crops = np.rint(_at(seconds, centres, np.hstack([start, sides]))).astype(int)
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
    share = uniform_filter1d(maximum_filter1d(share, size, mode="nearest"), size, mode="nearest")
    return np.asarray(share[:, None] * largest)


def _at(
    wanted: Float[np.ndarray, "m"], times: Float[np.ndarray, "n"], values: Float[np.ndarray, "n k"]
) -> Float[np.ndarray, "m k"]:
    """Values at other times, interpolated linearly; rows of NaN are ignored."""
    known = np.isfinite(values).all(1)
    return np.stack([np.interp(wanted, times[known], of[known]) for of in values.T], -1)
