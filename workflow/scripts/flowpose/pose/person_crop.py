"""The crop of a video around the detected joints. It follows a person who walks by."""

from contextlib import suppress
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import Box, Indices, Pixels, Points2D, Times, Values
from flowpose.errors import InputError, check
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite, mask_points, norm, person_height
from flowpose.types.estimates import Detections, align_to_video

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


def find_person_box(detections: Detections, used: range, whole: FramesHeader) -> Box:
    """The box around all joints in the frames that are `used`, without outliers, with a margin.

    Raises an InputError if the detections are of nobody, of several people, or of another video.
    """
    detections, where, size = align_to_video(detections, whole.video), detections.source, whole.video.size
    frames, found = detections.frames, detections.detected
    has_only_used = detections.numbering == "used"
    rows = np.flatnonzero((np.isin(frames, used) | has_only_used) & found.any(1))
    remedy = "use other frames of the video (the keys of frames), or give your own estimates"
    check(len(rows), where, f"nobody was found in the {len(used)} frames that are used", remedy)
    crowded = np.intersect1d(detections.crowded_frames, frames[rows]).tolist()
    problem = f"several people in frames {crowded[:3]}, so it is not clear whom to crop to"
    remedy = "set the sequence's crop to [x, y, width, height], or to null for all of the image"
    check(not crowded, where, problem, remedy)
    time = np.interp(frames, whole.index, whole.time, np.nan, np.nan)
    if has_only_used:
        # Some detectors count frames from 1, so only differences between these times are valid.
        time = frames * used.step / whole.fps
    # Sizes and distances are measured in square px.
    stretch = np.array([whole.video.aspect, 1.0])
    alone = ~np.isin(frames, detections.crowded_frames)[:, None]
    points = mask_points(detections.points * stretch, found & alone)
    margin = _MARGIN * float(np.nan_to_num(person_height(points[rows])))
    first, last = _corners(points, rows, time, margin)
    start = np.maximum(np.floor((first - margin) / stretch), 0)
    stop = np.minimum(np.ceil((last + margin) / stretch) + 1, size)
    remedy = "are joints given in px of the video, and not as fractions of it?"
    check((start < stop).all(), where, f"all joints lie outside the image of {size} px", remedy)
    return tuple(np.r_[start, stop - start].astype(int).tolist())


def _corners(points: Points2D, rows: Indices, time: Times, margin: float) -> Pixels:
    """The least and the largest x and y in some rows; outliers count only if all joints are."""
    found = is_finite(points)

    def agrees(row: int, joint: int) -> bool:
        others = found[:, joint] & (np.arange(len(time)) != row)
        return _on_path(points[row, joint], points[others, joint], time[others] - time[row], margin)

    places, joints = np.nonzero(found[rows])
    rows, corners = rows[places], np.empty((2, 2))
    for axis, along in enumerate(points[rows, joints].T):
        for corner, inward in enumerate((np.argsort(along), np.argsort(-along))):
            outermost = next((n for n in inward if agrees(int(rows[n]), int(joints[n]))), inward[0])
            corners[corner, axis] = along[outermost]
    return corners


def _on_path(point: Float[np.ndarray, "2"], others: Pixels, since: Values, margin: float) -> bool:
    """Whether a detection is near a line through the joint's others, which are `since` s later.

    There are three lines: through those before, after and around it. One near line is enough. If
    there are too few other detections for any line, the result is true.
    """
    # A frame's time is not exact.
    spans = _STEADY_S * np.array([(-1, 0), (0, 1), (-0.5, 0.5)]) + [-1e-6, 1e-6]
    near = [(since >= first) & (since <= last) for first, last in spans]
    near = [part for part in near if part.sum() >= _LEAST_OTHERS and np.ptp(since[part]) > 0]
    told = [float(norm(point - _at_zero(others[part], since[part]))) for part in near]
    return not told or min(told) <= margin


def _at_zero(points: Float[np.ndarray, "n 2"], times: Values) -> Float[np.ndarray, "2"]:
    """Where a robust line through points is at time 0, by the repeated median (Siegel 1982)."""
    later = times[None] - times[:, None]
    slopes = (points[None] - points[:, None]) / np.where(later == 0, np.nan, later)[..., None]
    slope = np.median(np.nanmedian(slopes, axis=1), axis=0)
    return np.asarray(np.median(points - slope * times[:, None], axis=0))


def choose_person_crop(
    detections: Detections, used: range, whole: FramesHeader, *, max_side: int | None
) -> Box | TrackingCrop:
    """The `find_person_box`; or one that follows a person who walks far, for frames of `max_side`."""
    fixed, video = find_person_box(detections, used, whole), whole.video
    if max_side is None or max(fixed[2:]) <= max_side or detections.numbering == "used":
        return fixed
    detections = replace(align_to_video(detections, video), n_frames=video.n_frames)
    shown, seconds = whole.time.take(detections.frames, mode="clip"), whole.time[used]
    centres = np.arange(seconds[0], seconds[-1] + _SPAN_S, _SPAN_S)
    boxes = {}
    for centre in centres:
        first, stop = np.searchsorted(seconds, (centre - _SPAN_S, centre + _SPAN_S), "left")
        near = detections.select_rows(np.abs(shown - centre) <= 2 * _SPAN_S)
        # Where nobody was found, the crop is interpolated.
        with suppress(InputError):
            x, y, width, height = find_person_box(near, used[first : stop + 1], whole)
            boxes[centre] = x, y, x + width, y + height
    corners = resample_linear(np.array(list(boxes.values()), float), np.array(list(boxes)), centres)
    # Between two times, both boxes contain the joints, and so does every mean of them.
    sides = _steady_sides(corners[:, 2:] - corners[:, :2], max_side)
    if max(fixed[2:]) < _WORTH * np.median(sides.max(1)):
        return fixed
    middle = (corners[:, :2] + corners[:, 2:]) / 2
    start = np.clip(middle - sides / 2, 0, np.array(video.size) - sides)
    crops = np.rint(resample_linear(np.hstack([start, sides]), centres, seconds)).astype(int)
    crops[:, :2] = np.minimum(crops[:, :2], np.array(video.size) - crops[:, 2:])
    largest = tuple(crops[crops[:, 2].argmax()].tolist())
    return TrackingCrop(
        crops, CropTransform.from_video_size(video.size, largest, None, max_side, video.aspect).size
    )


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
