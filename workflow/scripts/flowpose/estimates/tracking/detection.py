"""Detect new people with MediaPipe's person detector, on overlapping tiles of the image.

This is the tracker's default detector. The module `detectors` offers the alternatives.
"""

import math
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.estimates.tracking.masks import draw_person, paint_over
from flowpose.estimates.tracking.mediapipe_pose import DETECTOR_INPUT_PX, MediaPipe, Roi
from flowpose.estimates.tracking.observation import Observation
from flowpose.geometry.vectors import norm

# Detection takes longer than tracking a person, so it does not run in every frame.
_DETECTION_INTERVAL_S = 0.33
# Tiles in which nothing moves but the tracked people are searched even less often.
_STATIC_TILE_INTERVAL_S = 4
# A pixel has changed if its grey level (0 to 255) differs by more than this, which is above noise.
_CHANGED_PIXEL_GREY_LEVELS = 25
# Something has moved in a tile if more than this fraction of its pixels have changed.
_CHANGED_TILE_FRACTION = 0.002
# Most detections search only this many tiles, those that have changed most. Otherwise, a moving
# camera would make the detector take most of the time.
_MAX_TILES = 2
# The motion of tracked people is ignored within a mask that is this many times as thick as theirs.
_MOTION_MASK_SCALE = 4


class _Tile(NamedTuple):
    """A square region of the downscaled image, given by its upper left corner and side in px."""

    x: int
    y: int
    side: int

    def cut(self, image: np.ndarray) -> np.ndarray:
        """Crop an image to this tile. The crop is smaller if the tile extends beyond the image."""
        return image[self.y : self.y + self.side, self.x : self.x + self.side]


class _Search(NamedTuple):
    """A record of when the person detector last ran on an image tile, and of what the image showed.

    Attributes:
        frame: The index of the frame.
        background: The downscaled greyscale frame, with NaN on and around the tracked people.
    """

    frame: int
    background: Float[np.ndarray, "h w"]


class TiledDetector:
    """Detects people who have no track yet, by running MediaPipe's detector on image tiles.

    The detector's input has only 224 x 224 px, so it would miss distant people in the whole image.
    It therefore also runs on overlapping tiles of half the image's longer side. To save time, it
    runs only three times per second, and usually skips the tiles that have not changed since their
    last search.

    Args:
        networks: MediaPipe's networks, of which only the detector is used.
        rate: The frame rate of the tracked frames, Hz.
    """

    def __init__(self, networks: MediaPipe, rate: float) -> None:
        self._networks = networks
        self._rate = rate
        self._next_frame = 0
        self._last_search: dict[_Tile, _Search] = {}

    def reset(self) -> None:
        """Forget which image tiles were searched, so that the next detection searches them all."""
        self._last_search = {}

    def detect(
        self, image: RgbImage, frame: int, tracked: list[Observation], *, is_urgent: bool
    ) -> list[Roi]:
        """Detect the people in a frame who are not tracked yet.

        To save time, the detector runs at most once every 0.33 s, and calls in between return an
        empty list. It runs on overlapping tiles of the image.

        Args:
            image: The RGB frame, shape (H, W, 3).
            frame: The index of the frame among the frames that the tracker processes.
            tracked: The poses of the people who are already tracked in this frame. These people are
                painted over, so that they are not detected again.
            is_urgent: If true, all tiles are searched. If false, only the one or two tiles that
                have changed most are searched, as long as at least one person is being tracked.

        Returns:
            Regions of interest, the largest first. Each consists of the middle of the hips and a
            point above the head, in px of the image. One person may be detected several times. The
            list is empty if the detector did not run.
        """
        if frame < self._next_frame:
            return []
        self._next_frame = frame + round(_DETECTION_INTERVAL_S * self._rate)

        height, width = image.shape[:2]
        scale = 2 * DETECTOR_INPUT_PX / max(height, width)
        size = (max(1, round(width * scale)), max(1, round(height * scale)))
        downscaled = cv2.resize(image, size, interpolation=cv2.INTER_AREA)

        mask = np.zeros(downscaled.shape[:2], np.uint8)
        motion_mask = np.zeros_like(mask)
        for person in tracked:
            joints = person.main_joints * scale
            draw_person(mask, joints, person.radius * scale)
            draw_person(motion_mask, joints, _MOTION_MASK_SCALE * person.radius * scale)
        # The background is NaN around tracked people, so that their motion is not a change.
        grey = cv2.cvtColor(downscaled, cv2.COLOR_RGB2GRAY)
        background = np.where(motion_mask, np.float32(np.nan), grey)
        paint_over(downscaled, mask)

        tiles = _make_tiles(*size)
        if self._last_search and tracked and not is_urgent:
            changes = {tile: self._measure_change(tile, background, frame) for tile in tiles}
            tiles = [
                tile for tile in tiles if changes[tile] > _CHANGED_TILE_FRACTION * tile.side**2
            ]
            tiles = sorted(tiles, key=lambda tile: -changes[tile])[:_MAX_TILES]
        self._last_search |= dict.fromkeys(tiles, _Search(frame, background))
        rois_by_tile = self._networks.map(lambda tile: self._search(downscaled, tile), tiles)
        rois = [roi / scale for tile_rois in rois_by_tile for roi in tile_rois]
        return sorted(rois, key=lambda roi: -norm(roi[1] - roi[0]))

    def _measure_change(
        self, tile: _Tile, background: Float[np.ndarray, "h w"], frame: int
    ) -> float:
        """Count the pixels of an image tile that changed since the person detector last ran on it.

        The count decides which tiles are worth searching for new people.

        Returns:
            The number of changed pixels. It is infinite if the tile has not been searched for 4 s,
            so that even a static tile is searched from time to time.
        """
        if frame - self._last_search[tile].frame >= _STATIC_TILE_INTERVAL_S * self._rate:
            return np.inf
        difference = np.abs(tile.cut(background) - tile.cut(self._last_search[tile].background))
        return float(np.count_nonzero(difference > _CHANGED_PIXEL_GREY_LEVELS))

    def _search(self, downscaled: RgbImage, tile: _Tile) -> Float[np.ndarray, "n 2 2"]:
        """Detect people in one tile. Return their regions of interest in px of `downscaled`."""
        patch = tile.cut(downscaled)
        height, width = patch.shape[:2]
        patch = np.pad(patch, ((0, tile.side - height), (0, tile.side - width), (0, 0)))
        input_size = (DETECTOR_INPUT_PX, DETECTOR_INPUT_PX)
        patch = cv2.resize(patch, input_size, interpolation=cv2.INTER_AREA)
        return self._networks.detect(patch) * tile.side / DETECTOR_INPUT_PX + [tile.x, tile.y]


def _make_tiles(width: int, height: int) -> list[_Tile]:
    """List the detector's tiles: one for the whole image, and a grid of half-size tiles."""

    def space_evenly(length: int) -> list[int]:
        """Return the start positions in px of evenly spaced tiles that cover one image axis.

        `length` is the image's width or height. Neighbouring tiles overlap by at least half.
        """
        last_start = max(0, length - DETECTOR_INPUT_PX)
        n_tiles = 1 + math.ceil(2 * last_start / DETECTOR_INPUT_PX)
        return np.linspace(0, last_start, n_tiles).astype(int).tolist()

    grid = [
        _Tile(x, y, DETECTOR_INPUT_PX) for y in space_evenly(height) for x in space_evenly(width)
    ]
    return [_Tile(0, 0, 2 * DETECTOR_INPUT_PX), *grid]
