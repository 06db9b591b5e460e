"""The layout of the comparison video."""

from dataclasses import dataclass

import numpy as np

# Range of the longer side of the video as it is shown, px. Larger videos are scaled down, and much
# smaller ones up, so that text and lines fit.
LONGEST, SHORTEST = 1920, 640
# If the video is wider than this aspect ratio, the panels are below it; if it is narrower than this
# one, they are beside it in one column, otherwise in two.
_WIDE, _HIGH = 1.5, 1.3
_LETTERS_PER_SIDE = 40
# Minimum size of a panel, in font sizes.
_MIN_WIDTH, _MIN_HEIGHT = 13, 15


@dataclass(frozen=True)
class Box:
    """A part of the comparison: first column and row, width and height, px."""

    left: int
    top: int
    width: int
    height: int

    def of(self, picture: np.ndarray) -> np.ndarray:
        """A view of this part of an image."""
        return picture[self.top : self.top + self.height, self.left : self.left + self.width]

    def rows(self, top: int, height: int) -> "Box":
        """Some rows of it."""
        return Box(self.left, self.top + top, self.width, height)


@dataclass(frozen=True)
class Panel:
    """Split a panel into a line for the title and the rest."""

    title: Box
    content: Box


@dataclass(frozen=True)
class Layout:
    """The parts of the comparison, which do not overlap.

    Attributes:
        size: width and height of the comparison, px, even.
        letters: font size, px.
        head: line at the top with the name of the sequence and the time.
        picture: the video.
        panels: the flow before and after, the 3D pose and the legend.
        words: line for remarks on the frame.
        timeline: line at the bottom.
    """

    size: tuple[int, int]
    letters: int
    head: Box
    picture: Box
    panels: tuple[Panel, Panel, Panel, Panel]
    words: Box
    timeline: Box

    @classmethod
    def of(cls, picture: tuple[int, int], flow: tuple[int, int]) -> "Layout":
        """The layout for a picture and flow fields of these sizes (width, height), px."""
        width, height = picture
        letters = max(12, round((width * height) ** 0.5 / _LETTERS_PER_SIDE))
        line, gap = round(1.5 * letters), max(4, letters // 3)
        least = _MIN_HEIGHT * letters
        aspect = flow[0] / flow[1]
        main = Box(gap, gap + line, width, height)
        left, top = main.left + width + gap, main.top
        if width >= _WIDE * height:
            columns, left, top = 4, gap, main.top + height + gap
            w = (width - 3 * gap) // 4
            h = max(min(round(w / aspect), height // 2) + line, least)
            heights = [h] * 4
        elif height >= _HIGH * width:
            columns, h = 1, (height - least - 3 * gap) // 3
            heights = [h, h, h, least]
        else:
            columns, h = 2, max((height - gap) // 2, least)
            heights = [h] * 4
        if columns < 4:
            w = min(round((h - line) * aspect), width)
        w = max(w, _MIN_WIDTH * letters)
        cells = []
        for n, h in enumerate(heights):
            row, column = divmod(n, columns)
            down = sum(heights[:row]) + row * gap if columns < 4 else 0
            cells.append(Box(left + column * (w + gap), top + down, w, h))
        right = max(main.left + width, cells[-1].left + w)
        bottom = max(main.top + height, cells[-1].top + h)
        inner = right - gap
        size = (right + gap, bottom + gap + line + gap + line // 2 + gap)
        return cls(
            size=(size[0] + size[0] % 2, size[1] + size[1] % 2),
            letters=letters,
            head=Box(gap, gap // 2, inner, line),
            picture=main,
            panels=tuple(
                Panel(cell.rows(0, line), cell.rows(line, cell.height - line)) for cell in cells
            ),  # type: ignore[arg-type]
            words=Box(gap, bottom + gap, inner, line),
            timeline=Box(gap, bottom + 2 * gap + line, inner, line // 2),
        )
