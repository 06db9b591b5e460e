"""Track the background of a video, to measure how the camera moves.

Corners outside the people are tracked by the Lucas-Kanade method, and a homography is fitted to
them. The corners are tracked from a keyframe, and not from the previous frame, so that errors add
up only when the keyframe changes.

Captions and logos stay in place while the camera moves, so their corners can falsely suggest a
static camera. Corners that have not moved are therefore trusted only if most of the image is
unchanged, too.
"""

from array import array
from dataclasses import dataclass

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from flowpose.arrays import Size
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import apply_homography
from flowpose.types.flow import BackgroundFlow

# Images are scaled down to this longer side. The constants below are in pixels of that size.
BACKGROUND_SIDE_PX = 480
# Each cell of a grid gives one corner, so that a logo or a patterned object cannot dominate.
_CELL_PX = 36
# The weakest texture that can be tracked, in grey levels per px. Sensor noise stays below it.
_MIN_GRADIENT = 0.6
# The side of the window around a corner.
_WINDOW_PX = 16
# With this many halvings of the image, a corner is found up to 60 px from its predicted place.
_PYRAMID_LEVELS = 3
# The tracking of a corner ends after 10 iterations, or when it moves by less than 0.02 px.
_STOP_CRITERIA = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 10, 0.02)
# Head, hands and clothes reach beyond the joints by this fraction of their box's longer side.
_BOX_MARGIN = 0.15
# Any four corners fit some homography. If three times as many fit, that is no accident.
_MIN_CORNERS = 12
# Fewer are enough to show that nothing moves, as on a bare wall with a socket and a skirting board.
_MIN_CORNERS_AT_REST = 4
# A corner that is farther from where the homography puts it is an outlier.
_INLIER_PX = 1.0
# A corner that has moved less is at rest. Noise and compression shift corners by about this much.
_REST_PX = 0.15
# A pixel has changed if it differs by this many grey levels from all around it in the keyframe.
_CHANGED_GREY_LEVELS = 4
# A cell has changed if this fraction of its pixels has.
_CHANGED_CELL_FRACTION = 0.05
# The corners of a caption move by less than this, although the moving scene behind it drags them.
_CAPTION_PX = 1.0
# The keyframe is replaced when a smaller fraction of its corners fits the homography,
_MIN_INLIER_FRACTION = 0.7
# or when they have moved this far, because perspective then deforms their windows.
_MAX_SHIFT_PX = 60
# Each frame's record: the homography (9), and the inliers' mean (2) and standard deviation (2).
_ROW_LENGTH = 13

_Grey = UInt8[np.ndarray, "h w"]
_Boxes = Float[np.ndarray, "people 4"]
_Corners = Float[np.ndarray, "_ 2"]
_Homography = Float[np.ndarray, "3 3"]


@dataclass
class _Keyframe:
    """The reference image from which the corners of the background are currently tracked.

    Attributes:
        image: The grey image. All coordinates below are in its pixels.
        boxes: Left, top, right and bottom of each person in the image, shape (people, 4).
        corners: The background corners that were detected in the image, shape (n, 2).
        homography: Maps the background from this image to the latest frame, shape (3, 3).
    """

    image: _Grey
    boxes: _Boxes
    corners: _Corners
    homography: _Homography


class BackgroundTracker:
    """Measures the motion of a video's background as a homography between consecutive frames.

    Call `update` with each frame in order, and then `result`.

    Args:
        video_size: The width and height of the original video in pixels. The boxes of the people
            and the results are in these pixels.
    """

    def __init__(self, video_size: Size) -> None:
        self._video_size = video_size
        self._keyframe: _Keyframe | None = None
        # The latest homography between two consecutive frames predicts the next one.
        self._last_motion = np.eye(3)
        self._rows = array("f")

    def update(self, grey: _Grey, boxes: _Boxes) -> None:
        """Track the background from the previous frame into a new frame, and record its motion.

        Args:
            grey: The whole new image in grey, scaled down so that no side exceeds
                `BACKGROUND_SIDE_PX`.
            boxes: Left, top, right and bottom of each person's joints, in pixels of the original
                video, shape (people, 4). These regions and a margin around them are ignored.
        """
        scale = np.divide(grey.shape[::-1], self._video_size)
        margins = _BOX_MARGIN * (boxes[:, 2:] - boxes[:, :2]).max(1, keepdims=True)
        boxes = (boxes + margins * [-1, -1, 1, 1]) * np.tile(scale, 2)
        row = np.full(_ROW_LENGTH, np.nan)
        corners = self._track(self._keyframe, grey, boxes) if self._keyframe else None
        if corners is not None:
            to_video = np.diag([*1 / scale, 1])
            to_video[:2, 2] = 0.5 / scale - 0.5
            row[:9] = (to_video @ self._last_motion @ np.linalg.inv(to_video)).ravel()
            corners = apply_homography(to_video, corners)
            row[9:] = *corners.mean(0), *corners.std(0)
        self._rows.extend(row)
        if self._keyframe is None:
            corners = _detect_corners(grey)
            corners = corners[_is_background(corners, boxes, grey)]
            if len(corners) >= _MIN_CORNERS_AT_REST:
                self._keyframe = _Keyframe(grey.copy(), boxes, corners, np.eye(3))

    def result(self) -> BackgroundFlow:
        """Return the background motion that has been recorded so far.

        Returns:
            One homography in pixels of the original video for each call of `update`. It is NaN for
            the first frame, and wherever the background could not be tracked.
        """
        rows = np.array(self._rows, np.float32).reshape(-1, _ROW_LENGTH)
        homography = rows[:, :9].reshape(-1, 3, 3)
        return BackgroundFlow(homography, rows[:, 9:11], rows[:, 11:])

    def _track(self, keyframe: _Keyframe, grey: _Grey, boxes: _Boxes) -> _Corners | None:
        """Track the keyframe's corners into a new image, and update the frame-to-frame homography.

        The keyframe is discarded if the tracking fails, if too few of its corners remain, or if
        they have moved too far. `boxes` are the people in the new image.

        Returns:
            The positions in the new image of the corners that fit the homography, or None if no
            homography was found.
        """
        predicted = apply_homography(self._last_motion @ keyframe.homography, keyframe.corners)
        n_changed = _count_changed_cells(keyframe, grey, boxes)
        # The prediction is mostly good enough without the pyramid, which saves half the time.
        for levels in (0, _PYRAMID_LEVELS):
            start, end = _track_corners(keyframe, grey, predicted, boxes, levels)
            stays = norm(end - start) < _CAPTION_PX
            if n_changed > max(int(stays.sum()), _MIN_CORNERS):
                start, end = start[~stays], end[~stays]
            homography = _fit_homography(start, end)
            if homography is not None:
                inliers = norm(apply_homography(homography, start) - end) < _INLIER_PX
                if inliers.mean() >= _MIN_INLIER_FRACTION:
                    break
        if homography is None:
            self._keyframe, self._last_motion = None, np.eye(3)
            return None
        self._last_motion = homography @ np.linalg.inv(keyframe.homography)
        self._last_motion /= self._last_motion[2, 2]
        keyframe.homography = homography
        too_few = inliers.sum() < _MIN_INLIER_FRACTION * len(keyframe.corners)
        if too_few or norm(end - start)[inliers].mean() > _MAX_SHIFT_PX:
            self._keyframe = None
        return end[inliers]


def _detect_corners(grey: _Grey) -> _Corners:
    """Detect the strongest Shi-Tomasi corner in each cell of a grid over a grey image.

    Cells without enough texture give no corner. The result has x and y in pixels, shape (n, 2).
    """
    if min(grey.shape) < _CELL_PX:
        return np.empty((0, 2))
    # Half the resolution is four times as fast, and has less noise.
    half = cv2.pyrDown(grey)
    cell, border = _CELL_PX // 2, _WINDOW_PX // 4
    strength = cv2.cornerMinEigenVal(half, _WINDOW_PX // 2 - 1)
    # Only local maxima count, or else neighbouring cells would share a corner.
    strength *= strength == cv2.dilate(strength, np.ones((border + 1, border + 1), np.uint8))
    strength = strength[border:-border, border:-border]
    strength = np.pad(strength, [(0, -side % cell) for side in strength.shape])
    n_rows, n_columns = np.array(strength.shape) // cell
    cells = strength.reshape(n_rows, cell, n_columns, cell).swapaxes(1, 2).reshape(-1, cell**2)
    row, column = np.divmod(np.arange(len(cells)), n_columns)
    y, x = np.divmod(cells.argmax(1), cell)
    corners = 2.0 * (np.column_stack([column * cell + x, row * cell + y]) + border)
    # OpenCV's measure is the square of twice the gradient, for grey levels from 0 to 1.
    return corners[cells.max(1) > (2 * 2 * _MIN_GRADIENT / 255) ** 2]


def _is_background(points: _Corners, boxes: _Boxes, grey: _Grey) -> Bool[np.ndarray, "_"]:
    """Tell which points lie outside all people's boxes, and well inside the image."""
    in_image = (points >= _WINDOW_PX / 2) & (points < np.array(grey.shape[::-1]) - _WINDOW_PX / 2)
    in_box = (points[:, None] > boxes[:, :2]) & (points[:, None] < boxes[:, 2:])
    return np.all(in_image, axis=1) & ~np.all(in_box, axis=2).any(1)


def _count_changed_cells(keyframe: _Keyframe, grey: _Grey, boxes: _Boxes) -> int:
    """Count the grid cells of the background in which a new image differs from the keyframe.

    Many changed cells mean that the camera has moved. Cells on people are not counted, and changes
    of exposure and shifts of a pixel or two are ignored.
    """
    before, after = cv2.pyrDown(keyframe.image), cv2.pyrDown(grey)
    # A change of exposure is compensated. The median ignores a dark object that enters the image.
    gain = np.median((after[::4, ::4] + 1.0) / (before[::4, ::4] + 1.0))
    before = cv2.convertScaleAbs(before, alpha=float(gain))
    # A slight camera shake should not count either, so each pixel may match one of its neighbours.
    around = np.ones((3, 3), np.uint8)
    brighter = cv2.subtract(after, cv2.dilate(before, around))
    darker = cv2.subtract(cv2.erode(before, around), after)
    has_changed = (np.maximum(brighter, darker) > _CHANGED_GREY_LEVELS).astype(np.float32)
    grid = [side // _CELL_PX for side in grey.shape[::-1]]
    fractions = cv2.resize(has_changed, grid, interpolation=cv2.INTER_AREA)
    cells = np.argwhere(fractions.T > _CHANGED_CELL_FRACTION)
    centres = (cells + 0.5) / grid * grey.shape[::-1]
    return int(_is_background(centres, np.vstack([keyframe.boxes, boxes]), grey).sum())


def _track_corners(
    keyframe: _Keyframe, grey: _Grey, predicted: _Corners, boxes: _Boxes, levels: int
) -> tuple[_Corners, _Corners]:
    """Track the keyframe's corners into a new image with Lucas-Kanade.

    Returns:
        The positions of the successfully tracked corners in the keyframe, and in the new image.
    """
    end, found, _ = cv2.calcOpticalFlowPyrLK(
        keyframe.image,
        grey,
        keyframe.corners.astype(np.float32),
        predicted.astype(np.float32),
        winSize=(_WINDOW_PX, _WINDOW_PX),
        maxLevel=levels,
        criteria=_STOP_CRITERIA,
        flags=cv2.OPTFLOW_USE_INITIAL_FLOW,
    )
    end = end.reshape(-1, 2).astype(float)
    valid = (found.ravel() > 0) & _is_background(end, boxes, grey)
    return keyframe.corners[valid], end[valid]


def _fit_homography(start: _Corners, end: _Corners) -> _Homography | None:
    """Fit a homography from the points `start` to the points `end` with RANSAC.

    Returns:
        The homography, which is exactly the identity if at least half of the points have not moved.
        None if there are too few points, if fewer than half of them agree, or if the homography
        would mirror the image.
    """
    if (norm(end - start) < _REST_PX).sum() >= max(_MIN_CORNERS_AT_REST, len(start) / 2):
        return np.eye(3)
    if len(start) < _MIN_CORNERS:
        return None
    homography, inliers = cv2.findHomography(start, end, cv2.RANSAC, _INLIER_PX, maxIters=50)
    if homography is None or inliers.sum() < max(_MIN_CORNERS, len(start) / 2):
        return None
    return homography if np.linalg.det(homography) > 0 else None
