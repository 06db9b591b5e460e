"""Detect black bars at the edges of a video (letterboxing or pillarboxing).

Video editors add such bars to fit footage into another aspect ratio. Later steps need their size to
know where the filmed image really ends.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage, Size
from flowpose.geometry.frames import VideoInfo

# Some videos store black as 16, and compression adds noise.
_MAX_BLACK_LEVEL = 24
# Only about this many rows and columns of each image are sampled, for speed.
_N_SAMPLES = 32
# A pixel is "lit" if it is not black. Logos and subtitles may light this fraction of a bar.
_MAX_LIT_IN_BAR = 0.15
# In each row or column of the filmed content, the lit fraction exceeds the bar's by this much.
_MIN_LIT_IN_PICTURE = 0.05
# The two bars may differ by this fraction of the image's side.
_MAX_ASYMMETRY = 0.015
# Unlike a dark room, a bar has a straight edge: the lit fraction rises by this much in a few px.
_MIN_LIT_AT_EDGE, _EDGE_PX = 0.25, 3
# Portrait footage fills 0.32 of a 16:9 video. A much narrower lit region is a person in the dark.
_MIN_PICTURE_FRACTION = 0.25


class BlackBarDetector:
    """Detects black bars at the edges of a video (letterboxing) from the images passed to it.

    Call `add` for each image while the video is decoded anyway, and `describe` at the end.

    Args:
        size: The width and height of the video's images in pixels.
    """

    def __init__(self, size: Size) -> None:
        self._lit_in_columns, self._lit_in_rows = np.zeros(size[0]), np.zeros(size[1])
        self._n_images = 0

    def add(self, image: RgbImage) -> None:
        """Accumulate, for each row and column of one image, the fraction of non-black pixels.

        Args:
            image: An uncropped RGB image of the video, shape (H, W, 3).
        """
        row_step, column_step = (side // _N_SAMPLES + 1 for side in image.shape[:2])
        # Green is most of the brightness.
        green = image[..., 1]
        self._lit_in_columns += (green[::row_step] > _MAX_BLACK_LEVEL).mean(0)
        self._lit_in_rows += (green[:, ::column_step] > _MAX_BLACK_LEVEL).mean(1)
        self._n_images += 1

    def describe(self, video: VideoInfo) -> VideoInfo:
        """Measure the black bars in the images added so far, and record them in a `VideoInfo`.

        Args:
            video: The properties of the video that the images came from.

        Returns:
            A copy of `video` with `bars` set to two sizes in pixels: the width of the left (and
            right) bar, and the height of the top (and bottom) bar. Both are 0 if there are no bars,
            or if the black border is not symmetric.
        """
        n_images = max(self._n_images, 1)
        columns, rows = self._lit_in_columns / n_images, self._lit_in_rows / n_images
        width, height = _measure_bar(columns), _measure_bar(rows)
        # Black around an off-centre region is not a pair of bars, but a mask that hides content.
        is_centred = _is_centred(columns, width) and _is_centred(rows, height)
        return replace(video, bars=(width, height) if is_centred else (0, 0))


def _is_centred(lit: Float[np.ndarray, "n"], bar: int) -> bool:
    """Check that a video's picture is centred between two black bars (letterboxing) of one width.

    This is true if, on both sides, non-black pixels begin within a few pixels of the bar's inner
    edge.
    """
    if not bar:
        return True
    reach = bar + _EDGE_PX + round(_MAX_ASYMMETRY * len(lit))
    sides = lit, lit[::-1]
    return all(side[bar:reach].max() > side[:bar].mean() + _MIN_LIT_IN_PICTURE for side in sides)


def _measure_bar(lit: Float[np.ndarray, "n"]) -> int:
    """Measure the width in pixels of the two equal black bars on opposite sides of a video.

    Returns:
        The width of one bar, or 0 if no dark border with a straight edge is found.
    """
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
