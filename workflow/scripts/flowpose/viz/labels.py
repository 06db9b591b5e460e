"""The labels of a video, placed so that none covers another."""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from flowpose.arrays import Pixels, RgbImage
from flowpose.viz.palette import BLACK, draw_label, draw_lines, measure_label

# The least gap between two labels.
_GAP_PX = 2
# A label that has given way keeps its side of the obstacle, until the other side is much nearer.
# The distance from its last place counts this much, relative to that from its wanted place. With a
# weight of 1 or more, the label would never return.
_WEIGHT_OF_LAST_PLACE = 0.8


class Label(NamedTuple):
    """A text in a coloured box.

    Attributes:
        centre: Where the box should be, px.
        target: A line joins the box to this point, px.
        widest: The box has room for this text, so that a changing number does not move it.
    """

    text: str
    centre: Pixels
    text_px: int
    colour: str = BLACK
    target: Pixels | None = None
    widest: str = ""


class LabelLayout:
    """Draws the labels of one frame after another, each at the nearest place that is free."""

    def __init__(self) -> None:
        # How far each label of the last frame was from its wanted place, px.
        self._shifts: dict[tuple[str, str], np.ndarray] = {}

    def draw(self, image: RgbImage, labels: Iterable[Label]) -> None:
        """Draw the labels of the next frame into its image.

        A label gives way to the labels before it. If the image is full, the label is left out.
        """
        last_shifts, self._shifts, placed = self._shifts, {}, []
        # Each row has the left, top, right and bottom of a box, with the gap around it.
        taken = np.empty((0, 4))
        for label in labels:
            size = max(measure_label(text, label.text_px) for text in (label.text, label.widest))
            limits = np.subtract(image.shape[1::-1], size).clip(0)
            wanted = np.clip(label.centre - np.divide(size, 2), 0, limits).round()
            key = label.widest or label.text, label.colour
            last = wanted + last_shifts.get(key, 0)
            # A corner inside one of these rectangles would make two boxes overlap.
            starts, ends = taken[:, :2] - size, taken[:, 2:]
            # So the nearest free corner is on their edges, or level with the wanted one.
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
