"""Placement of text labels on video frames, so that no label covers another.

The overlay video uses this for the people's numbers and the values of the joint angles.
"""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Pixels, RgbImage
from flowpose.viz.palette import BLACK, draw_label, draw_lines, measure_label

# The minimum gap between two labels.
_GAP_PX = 2
# A position's cost is its distance from the preferred position, plus this weight times its distance
# from the previous frame's position. So a displaced label stays on its side of an obstacle until
# the other side is much nearer. With a weight of 1 or more, the label would never move back.
_WEIGHT_OF_LAST_PLACE = 0.8

Boxes = Float[np.ndarray, "n 4"]  # left, top, right and bottom, px


class Label(NamedTuple):
    """A text in a coloured box, to be drawn onto a video frame.

    Attributes:
        text: The text to show.
        centre: The preferred (x, y) position of the box's centre, in pixels.
        text_px: The font size in pixels.
        colour: The colour of the box, as "#RRGGBB".
        target: An (x, y) point in pixels to which a leader line is drawn, or None for no line.
        widest: The widest text that the label may show over time. The box is sized for it, so that
            a changing number does not make the box jitter.
    """

    text: str
    centre: Pixels
    text_px: int
    colour: str = BLACK
    target: Pixels | None = None
    widest: str = ""


class LabelLayout:
    """A painter of text labels on consecutive video frames, which avoids overlaps between labels.

    It remembers how each label was displaced in the previous frame, so that labels do not jump back
    and forth. Use one instance per video, and draw the frames in order.
    """

    def __init__(self) -> None:
        # How far each label of the previous frame was displaced from its preferred position, px.
        self._shifts: dict[tuple[str, str], np.ndarray] = {}

    def draw(self, image: RgbImage, labels: Iterable[Label], avoid: Boxes | None = None) -> None:
        """Draw the next frame's labels, each at the free position nearest to its preferred one.

        Args:
            image: The RGB frame, which is modified in place.
            labels: The labels in order of priority: a later label moves out of the way of earlier
                ones. A label for which no room is left is omitted.
            avoid: Boxes that no label may cover.
        """
        last_shifts, self._shifts, placed = self._shifts, {}, []
        # Each row has the left, top, right and bottom of a box, with the gap around it.
        taken = np.empty((0, 4)) if avoid is None else avoid
        for label in labels:
            size = max(measure_label(text, label.text_px) for text in (label.text, label.widest))
            limits = np.subtract(image.shape[1::-1], size).clip(0)
            wanted = np.clip(label.centre - np.divide(size, 2), 0, limits).round()
            key = label.widest or label.text, label.colour
            last = wanted + last_shifts.get(key, 0)
            # If the box's top left corner is inside one of these rectangles, two boxes overlap.
            starts, ends = taken[:, :2] - size, taken[:, 2:]
            # So each coordinate of the best corner is that of an edge, or the preferred one.
            x, y = np.vstack([wanted, starts, ends]).clip(0, limits).T
            grid = np.stack(np.meshgrid(x, y), -1).reshape(-1, 1, 2)
            is_inside: np.ndarray = np.all((starts < grid) & (grid < ends), axis=2)
            corners = grid[:, 0][~is_inside.any(axis=1)]
            if len(corners):
                distances = np.linalg.norm(corners[:, None] - [wanted, last], axis=2)
                corner = corners[(distances @ [1, _WEIGHT_OF_LAST_PLACE]).argmin()]
                self._shifts[key] = corner - wanted
                taken = np.vstack([taken, [*(corner - _GAP_PX), *(corner + size + _GAP_PX)]])
                placed.append((label, corner, size))
        # The lines come first, so that none crosses a text.
        for label, corner, size in placed:
            if label.target is not None:
                ends = np.array([[label.target, label.target.clip(corner, corner + size)]])
                draw_lines(image, ends, label.colour, 1)
        for label, corner, size in placed:
            draw_label(image, label.text, corner, label.text_px, label.colour, size)
