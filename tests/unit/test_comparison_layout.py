"""Nothing overlaps, whatever the video's form."""

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from flowpose.pictures.comparison import shown_view
from flowpose.pictures.comparison_layout import Layout

SIDES = st.integers(16, 4000)


def boxes(layout):
    panels = [box for panel in layout.panels for box in (panel.title, panel.content)]
    return [layout.head, layout.picture, *panels, layout.words, layout.timeline]


@given(SIDES, SIDES, SIDES, SIDES)
def test_all_is_inside_and_apart(width, height, flow_width, flow_height):
    view = shown_view((width, height))
    layout = Layout.of(view.size, (flow_width, flow_height))
    assert [side % 2 for side in layout.size] == [0, 0]
    for box in boxes(layout):
        assert min(box.left, box.top) >= 0 and min(box.width, box.height) > 0
        assert box.left + box.width <= layout.size[0] and box.top + box.height <= layout.size[1]
    for a, b in combinations(boxes(layout), 2):
        beside = a.left + a.width <= b.left or b.left + b.width <= a.left
        assert beside or a.top + a.height <= b.top or b.top + b.height <= a.top, (a, b)


@pytest.mark.parametrize(
    ("size", "shown"),
    [
        ((640, 480), (640, 480)),
        ((3840, 2160), (1920, 1080)),
        ((128, 96), (640, 480)),
    ],
)
def test_pictures_keep_their_pixels_unless_they_are_large_or_small(size, shown):
    assert shown_view(size).size == shown


@pytest.mark.parametrize(
    ("size", "aspect", "shown"),
    [
        ((1440, 1080), 4 / 3, (1920, 1080)),
        ((1080, 1440), 3 / 4, (1080, 1920)),
        ((320, 240), 4 / 3, (854, 480)),
    ],
)
def test_pictures_have_the_shape_that_players_show(size, aspect, shown):
    assert shown_view(size, aspect).size == shown
