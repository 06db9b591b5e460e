"""Telling the shots of a video apart. No track continues across a cut."""

import cv2
import numpy as np

from flowpose.arrays import RgbImage, Values

# Two frames are of different shots if their colours (0 to 1) differ by more than this on average.
_CUT_DIFFERENCE = 0.15
# But it was only a flash if the earlier shot is back within this time.
_MAX_FLASH_S = 0.5


class ShotCounter:
    """Numbers the shots. Call `update` with the frames in order.

    Attributes:
        shot: The number of cuts before the latest frame.
    """

    def __init__(self) -> None:
        self.shot = 0
        self._previous: Values | None = None
        # The time, the number and the last thumbnail of the shots that have just ended.
        self._ended: list[tuple[float, int, Values]] = []

    def update(self, image: RgbImage, time: float) -> bool:
        """Take the RGB frame at a time in s, and tell whether it begins a new shot."""
        thumbnail = _make_thumbnail(image)
        previous = thumbnail if self._previous is None else self._previous
        self._previous, change = thumbnail, np.abs(thumbnail - previous).mean()
        self._ended = [shot for shot in self._ended if time - shot[0] <= _MAX_FLASH_S]
        for _, number, earlier in self._ended:
            if np.abs(thumbnail - earlier).mean() < min(_CUT_DIFFERENCE, change):
                self.shot, self._ended = number, []
                return False
        if is_cut := bool(change > _CUT_DIFFERENCE):
            self._ended.append((time, self.shot, previous))
            self.shot += 1
        return is_cut


def _make_thumbnail(image: RgbImage) -> Values:
    """Reduce an image to the colours of 16 x 16 cells, from 0 to 1."""
    # Averaging only some rows and columns is enough, and much faster.
    subsampled = cv2.resize(image, (128, 128), interpolation=cv2.INTER_NEAREST)
    return cv2.resize(subsampled, (16, 16), interpolation=cv2.INTER_AREA).ravel() / 255
