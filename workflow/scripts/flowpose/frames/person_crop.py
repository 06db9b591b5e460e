"""Choose the image region around a person that is processed: a fixed box, or a moving one.

This module implements the setting `crop: person`. The region is computed from the person's 2D
keypoints.
"""

from contextlib import suppress

import numpy as np
from jaxtyping import Float
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import Box, Indices, Pixels, Points2D, Times, Values
from flowpose.errors import InputError, check, format_count
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite, norm, person_height
from flowpose.types.people import People

# The margin on each side, in heights of the person. Joints are inside the body, and RAFT needs
# context.
_MARGIN_HEIGHTS = 0.2
# A joint moves along a straight line for about this time, which is half a step of a fast walk.
_LINEAR_MOTION_S = 0.25
# A robust line needs this many keypoints. Of fewer, more than half may be outliers by chance.
_MIN_LINE_POINTS = 4
# A tracking crop is interpolated between keyframes at this interval. The box of each keyframe
# contains the joints from the previous keyframe to the next.
_KEYFRAME_INTERVAL_S = 0.5
# Its size is smoothed over this many keyframes on each side. That is longer than a step of a slow
# walk, so that the crop does not grow and shrink with every step.
_SIZE_SMOOTHING_KEYFRAMES = 4
# A tracking crop is used only if it shows the person larger than the fixed box by this factor.
_MIN_TRACKING_ZOOM = 1.25


def choose_person_crop(
    person: People, used: range, whole: FramesHeader, *, max_side: int | None
) -> Box | TrackingCrop:
    """Choose a crop that contains a person: a fixed box, or a box that follows them over time.

    A person who walks far would be small in a fixed box once that box is scaled down to `max_side`.
    So a moving box is chosen if the person appears at least 1.25 times as large in it as in the
    fixed box.

    Args:
        person: The 2D keypoints of one person.
        used: The numbers of the frames selected for processing.
        whole: The size of the video and the timestamps of all its frames.
        max_side: The longer side of the frames after scaling, in px. If None, the frames are not
            scaled down, and the box is always fixed.

    Returns:
        Either one box as x, y, width and height in px of the original video, or a `TrackingCrop`
        with a box for each selected frame.

    Raises:
        InputError: The person is in none of the selected frames, or is outside the image.
    """
    fixed_box = find_person_box(person, used, whole)
    fixed_side = max(fixed_box[2:])
    if max_side is None or fixed_side <= max_side:
        return fixed_box
    video = whole.video
    time = whole.time[used]
    keyframe_times = np.arange(time[0], time[-1] + _KEYFRAME_INTERVAL_S, _KEYFRAME_INTERVAL_S)
    corners = _find_keyframe_boxes(person, used, whole, keyframe_times)
    sides = _smooth_sides(corners[:, 2:] - corners[:, :2], max_side)
    if fixed_side < _MIN_TRACKING_ZOOM * np.median(sides.max(1)):
        return fixed_box

    centres = (corners[:, :2] + corners[:, 2:]) / 2
    top_left = np.clip(centres - sides / 2, 0, np.array(video.size) - sides)
    # Between two keyframes, both boxes contain the joints, and so does each interpolated box.
    boxes = resample_linear(np.hstack([top_left, sides]), keyframe_times, time)
    boxes = np.rint(boxes).astype(int)
    boxes[:, :2] = np.minimum(boxes[:, :2], np.array(video.size) - boxes[:, 2:])
    largest = tuple(boxes[boxes[:, 2].argmax()].tolist())
    size = CropTransform.from_video_size(video.size, largest, None, max_side, video.aspect).size
    return TrackingCrop(boxes, size)


def find_person_box(person: People, used: range, whole: FramesHeader) -> Box:
    """Find one bounding box that contains a person's keypoints in all selected frames.

    Outlier keypoints are ignored, and a margin of 20 % of the person's height is added on each
    side.

    Args:
        person: The 2D keypoints of one person.
        used: The numbers of the frames selected for processing.
        whole: The size of the video and the timestamps of all its frames.

    Returns:
        x, y, width and height in px of the original video. The box is clipped to the image.

    Raises:
        InputError: The person is in none of the selected frames, or is outside the image.
    """
    rows = np.flatnonzero(np.isin(person.frames, used) & person.confidence.any(1))
    problem = f"nobody was found in the {format_count(len(used), 'frame')} selected for processing"
    check(len(rows), person.source, problem, "select other frames, or give your own keypoints")
    time = whole.time.take(person.frames, mode="clip")
    # Sizes and distances are measured in square px.
    to_square = np.array([whole.video.aspect, 1.0])
    points = person.keypoints * to_square
    margin = _MARGIN_HEIGHTS * float(np.nan_to_num(person_height(points[rows])))
    top_left, bottom_right = _find_inlier_bounds(points, rows, time, margin)
    start = np.maximum(np.floor((top_left - margin) / to_square), 0)
    stop = np.minimum(np.ceil((bottom_right + margin) / to_square) + 1, whole.video.size)
    problem = f"all joints lie outside the image, whose size is {whole.video.size} px"
    check((start < stop).all(), person.source, problem, "are the keypoints of another video?")
    return tuple(np.r_[start, stop - start].astype(int).tolist())


def _find_keyframe_boxes(
    person: People, used: range, whole: FramesHeader, keyframe_times: Values
) -> Float[np.ndarray, "n 4"]:
    """Find a bounding box around a person at each of the `keyframe_times` (s).

    A crop that follows the person is later interpolated between these boxes. Each box contains the
    person's keypoints from 0.5 s before its time to 0.5 s after it. If the person was not detected
    in that interval, the box is interpolated from its neighbours.

    Returns:
        Left, top, right and bottom of each box in px of the original video, shape (n, 4).
    """
    person_times = whole.time.take(person.frames, mode="clip")
    used_times = whole.time[used]
    boxes = {}
    for time in keyframe_times:
        window = (time - _KEYFRAME_INTERVAL_S, time + _KEYFRAME_INTERVAL_S)
        first, last = np.searchsorted(used_times, window, "left")
        # The test for outliers also needs keypoints from beyond the window.
        nearby = person.select_rows(np.r_[_find_near(person_times, time)])
        # Where nobody was found, the box is interpolated.
        with suppress(InputError):
            x, y, width, height = find_person_box(nearby, used[first : last + 1], whole)
            boxes[time] = x, y, x + width, y + height
    corners = np.array(list(boxes.values()), float)
    return resample_linear(corners, np.array(list(boxes)), keyframe_times)


def _find_near(sorted_times: Values, time: float) -> slice:
    """Return the slice of `sorted_times` that lies within 1 s of `time`. Times are in seconds."""
    reach = 2 * _KEYFRAME_INTERVAL_S
    first = np.searchsorted(sorted_times, time - reach, "left")
    return slice(first, np.searchsorted(sorted_times, time + reach, "right"))


def _smooth_sides(required: Float[np.ndarray, "n 2"], max_side: int) -> Float[np.ndarray, "n 2"]:
    """Choose the box sizes of a crop that follows a person, so that its zoom changes smoothly.

    All boxes get the same aspect ratio, and none is smaller than required.

    Args:
        required: The smallest width and height that contain the person at n successive times, in
            px, shape (n, 2).
        max_side: The longer side of the output frames in px. A smaller box would have to be
            upsampled, so it is enlarged to this size. The enlargement stops at the largest width
            and height in `required`.

    Returns:
        The new widths and heights in px, shape (n, 2).
    """
    largest = required.max(0)
    fraction = np.maximum((required / largest).max(1), min(1, max_side / largest.max()))
    window = 2 * _SIZE_SMOOTHING_KEYFRAMES + 1
    # A moving mean of moving maxima over the same window never falls below the original value.
    for reduce in (np.max, np.mean):
        padded = np.pad(fraction, _SIZE_SMOOTHING_KEYFRAMES, "edge")
        fraction = reduce(sliding_window_view(padded, window), axis=1)
    return np.asarray(fraction[:, None] * largest)


def _find_inlier_bounds(points: Points2D, rows: Indices, time: Times, tolerance: float) -> Pixels:
    """Find the bounding box of a person's keypoints over several frames, ignoring outliers.

    A keypoint is an outlier if it is far from the trajectory of its joint in the neighbouring
    frames. Each side of the box is placed at the outermost inlier. If there are no inliers, all
    keypoints are used.

    Returns:
        The upper left and the lower right corner in px, shape (2, 2).
    """
    detected = is_finite(points)
    selected, joints = np.nonzero(detected[rows])
    rows = rows[selected]

    def is_inlier(n: int) -> bool:
        """Tell whether keypoint `n` agrees with the same joint's positions in nearby frames."""
        row, joint = rows[n], joints[n]
        nearby = np.r_[_find_near(time, time[row])]
        others = nearby[detected[nearby, joint] & (nearby != row)]
        time_offsets = time[others] - time[row]
        return _fits_trajectory(points[row, joint], points[others, joint], time_offsets, tolerance)

    bounds = np.empty((2, 2))
    for axis, coordinates in enumerate(points[rows, joints].T):
        for bound, inward in enumerate((np.argsort(coordinates), np.argsort(-coordinates))):
            outermost = next(filter(is_inlier, inward.tolist()), inward[0])
            bounds[bound, axis] = coordinates[outermost]
    return bounds


def _fits_trajectory(
    point: Float[np.ndarray, "2"], others: Pixels, time_offsets: Values, tolerance: float
) -> bool:
    """Tell whether a keypoint agrees with the positions of the same joint in neighbouring frames.

    Three straight-line motions are fitted robustly: to the positions before the keypoint, after it,
    and around it.

    Returns:
        True if any of the lines predicts the keypoint within the tolerance, or if there are too few
        positions to fit a line.
    """
    # The windows are slightly widened, because the times of frames are rounded.
    windows = _LINEAR_MOTION_S * np.array([(-1, 0), (0, 1), (-0.5, 0.5)]) + [-1e-6, 1e-6]
    has_line = False
    for start, end in windows:
        in_window = (time_offsets >= start) & (time_offsets <= end)
        if in_window.sum() >= _MIN_LINE_POINTS and np.ptp(time_offsets[in_window]) > 0:
            predicted = _fit_intercept(others[in_window], time_offsets[in_window])
            if float(norm(point - predicted)) <= tolerance:
                return True
            has_line = True
    return not has_line


def _fit_intercept(points: Float[np.ndarray, "n 2"], times: Values) -> Float[np.ndarray, "2"]:
    """Estimate a moving 2D point's position at time 0 by a robust straight-line fit.

    The slope is the repeated median (Siegel 1982), which tolerates nearly half of the points being
    outliers.
    """
    dt = times[None] - times[:, None]
    slopes = (points[None] - points[:, None]) / np.where(dt == 0, np.nan, dt)[..., None]
    slope = np.median(np.nanmedian(slopes, axis=1), axis=0)
    return np.asarray(np.median(points - slope * times[:, None], axis=0))
