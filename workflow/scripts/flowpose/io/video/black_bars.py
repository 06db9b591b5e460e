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
# Logos, subtitles and titles may light this fraction of a bar's pixels.
_MAX_LIT_IN_BAR = 0.15
# In each line of the picture, at least this much more is lit.
_MIN_LIT_IN_PICTURE = 0.05
# The two bars may differ by this fraction of the image's side.
_MAX_ASYMMETRY = 0.015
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
    if not bar:
        return True
    reach = bar + _EDGE_PX + round(_MAX_ASYMMETRY * len(lit))
    sides = lit, lit[::-1]
    return all(side[bar:reach].max() > side[:bar].mean() + _MIN_LIT_IN_PICTURE for side in sides)


def _measure_bar(lit: Float[np.ndarray, "n"]) -> int:
    """Measure one of two equal bars, px, from the fraction of each line that is not black."""
    max_width = int(len(lit) * (1 - _MIN_PICTURE_FRACTION) / 2)
    # Both sides must be black, so the brighter one counts.
    inward = np.maximum(lit, lit[::-1])[:max_width]
    steps = inward[_EDGE_PX:] - inward[:-_EDGE_PX]
    edges = np.flatnonzero(steps >= _MIN_LIT_AT_EDGE) + _EDGE_PX
    for width in edges.tolist():
        # Subtitles have a straight edge, too, but the bar goes on behind them.
        in_bar = inward[:width].mean()
        if in_bar < _MAX_LIT_IN_BAR and inward[width:].min() > in_bar + _MIN_LIT_IN_PICTURE:
            return width
    return 0
