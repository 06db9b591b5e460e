"""Finding the black bars with which editors fill a video up to another shape."""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage, Size
from flowpose.geometry.frames import VideoInfo

# Some videos store black as 16, and compression adds noise.
_MAX_BLACK_LEVEL = 24
# This many rows and columns of each image are enough.
_N_SAMPLES = 32
# A bar may have a logo or subtitles, in up to this fraction of its pixels.
_MAX_LIT_IN_BAR = 0.05
# Unlike a dark room, a bar has a straight edge. Within a few px, this much more of a line is lit.
_MIN_LIT_AT_EDGE, _EDGE_PX = 0.25, 3
# An upright picture fills 0.32 of a wide video. Something much narrower is a person in the dark.
_MIN_PICTURE_FRACTION = 0.25


class BlackBarDetector:
    """Looks at the images of a video while they are decoded for another purpose.

    Args:
        size: Their width and height, px.
    """

    def __init__(self, size: Size) -> None:
        self._lit_in_columns, self._lit_in_rows = np.zeros(size[0]), np.zeros(size[1])
        self._n_images = 0

    def add(self, image: RgbImage) -> None:
        """Note which columns and rows of a whole image are not black."""
        row_step, column_step = (side // _N_SAMPLES + 1 for side in image.shape[:2])
        # Green is most of the brightness.
        green = image[..., 1]
        self._lit_in_columns += (green[::row_step] > _MAX_BLACK_LEVEL).mean(0)
        self._lit_in_rows += (green[:, ::column_step] > _MAX_BLACK_LEVEL).mean(1)
        self._n_images += 1

    def describe(self, video: VideoInfo) -> VideoInfo:
        """Copy a video's properties, with the `bars` of the images so far."""
        n_images = max(self._n_images, 1)
        columns, rows = self._lit_in_columns / n_images, self._lit_in_rows / n_images
        width, height = _measure_bar(columns), _measure_bar(rows)
        # Black around a region that is not centred is a mask, which hides a part of the picture.
        is_centred = _is_centred(columns, width) and _is_centred(rows, height)
        return replace(video, bars=(width, height) if is_centred else (0, 0))


def _is_centred(lit: Float[np.ndarray, "n"], bar: int) -> bool:
    """Tell whether the picture begins just behind a bar of this width (px) at both sides."""
    return not bar or bool(min(lit[bar + _EDGE_PX], lit[-1 - bar - _EDGE_PX]) > _MAX_LIT_IN_BAR)


def _measure_bar(lit: Float[np.ndarray, "n"]) -> int:
    """Measure one of two equal bars, px, from the fraction of each line that is not black."""
    max_width = int(len(lit) * (1 - _MIN_PICTURE_FRACTION) / 2)
    # Both sides must be black, so the brighter one counts.
    inward = np.maximum(lit, lit[::-1])[:max_width]
    steps = inward[_EDGE_PX:] - inward[:-_EDGE_PX]
    edges = np.flatnonzero(steps >= _MIN_LIT_AT_EDGE) + _EDGE_PX
    for width in edges.tolist():
        # Subtitles have a straight edge, too, but the bar goes on behind them.
        if inward[:width].mean() < _MAX_LIT_IN_BAR < inward[width:].min():
            return width
    return 0
