"""Given flows are judged by their photometric error. Two textured squares move before a wall."""

import numpy as np
import pytest
from textured_man import make_texture

from flowpose.flow.photometric_check import check_flows
from flowpose.geometry.inverse_search import search_flow

SHAPE, SIDE = (160, 240), 40
# The upper left corners of the squares in five frames.
CORNERS = np.cumsum(
    [
        [[20, 20], [180, 90]],
        [[5, 2], [-4, 3]],
        [[9, 4], [-8, 1]],
        [[4, -3], [-3, -5]],
        [[8, 1], [-9, 2]],
    ],
    axis=0,
)


def film(wall):
    """Return the frames, and the flows with which they were drawn."""
    frames = np.array([wall] * len(CORNERS))
    flows = np.zeros((len(CORNERS), *SHAPE, 2), np.float32)
    steps = np.diff(CORNERS, axis=0, append=0)
    for t, square in np.ndindex(CORNERS.shape[:2]):
        x, y = CORNERS[t, square]
        frames[t, y : y + SIDE, x : x + SIDE] = make_texture(1 + square, (SIDE, SIDE))
        flows[t, y : y + SIDE, x : x + SIDE] = steps[t, square]
    return frames, flows[:-1]


@pytest.fixture(params=["plain", "patterned"])
def scene(request):
    plain = np.full((*SHAPE, 3), 220, np.uint8)
    return film(plain if request.param == "plain" else make_texture(0, SHAPE))


def test_exact_and_estimated_flows_get_no_message(scene, caplog):
    frames, flows = scene
    check_flows(flows, frames, "flows")
    check_flows(flows[:1], frames[:2], "flows")
    check_flows(list(map(search_flow, frames, frames[1:], strict=False)), frames, "flows")
    assert not caplog.text


@pytest.mark.parametrize(
    "spoil",
    [
        pytest.param(lambda flows: -flows, id="negated"),
        pytest.param(lambda flows: flows[..., ::-1], id="x and y exchanged"),
        pytest.param(lambda flows: flows * np.float32([1, -1]), id="y up"),
        pytest.param(lambda flows: 0.65 * flows, id="0.65"),
        pytest.param(lambda flows: 0.75 * flows, id="0.75"),
        pytest.param(lambda flows: 1.28 * flows, id="1.28"),
        pytest.param(lambda flows: flows / 240, id="fractions of the image"),
        pytest.param(lambda flows: np.roll(flows, 1, axis=0), id="late"),
    ],
)
def test_a_wrong_flow_gets_a_warning(scene, spoil, caplog):
    frames, flows = scene
    check_flows(spoil(flows), frames, "folder")
    assert "folder: " in caplog.text and "does not fit the video" in caplog.text


def test_a_backward_flow_gets_a_warning(scene, caplog):
    frames, _ = scene
    check_flows(list(map(search_flow, frames[1:], frames, strict=False)), frames, "flows")
    assert "does not fit the video" in caplog.text


def test_a_late_flow_is_noticed_although_it_explains_most_of_the_motion(caplog):
    shifts = np.cumsum([0, 8, 9, 10, 11, 12])
    frames = [np.roll(make_texture(0, SHAPE), shift, axis=1) for shift in shifts]
    flows = [np.full((*SHAPE, 2), [step - 1, 0], np.float32) for step in np.diff(shifts)]
    check_flows(flows, frames, "flows")
    assert "does not fit the video" in caplog.text


@pytest.mark.parametrize("sign", [1, -1])
def test_a_true_flow_may_have_unknown_pixels(scene, sign, rng, caplog):
    frames, flows = scene
    flows[rng.random(flows.shape[:3]) < 0.3] = flows[0] = np.nan
    check_flows(sign * flows, frames, "true_flows")
    assert ("does not fit the video" in caplog.text) == (sign < 0)


def test_a_change_of_the_light_needs_no_flow(caplog):
    frames = [make_texture(0, SHAPE) // 2 + 20 * t for t in range(4)]
    check_flows(np.zeros((3, *SHAPE, 2), np.float32), frames, "flows")
    assert not caplog.text


@pytest.mark.parametrize("sign", [1, -1])
def test_the_motion_of_the_crop_does_not_hide_a_wrong_flow(sign, caplog):
    frames, flows = film(make_texture(0, SHAPE))
    crop_motion = np.full_like(flows, [3, 0])
    frames, flows = (
        [np.roll(x, 3 * t, axis=1) for t, x in enumerate(xs)] for xs in (frames, flows)
    )
    check_flows(crop_motion + sign * np.array(flows), frames, "flows", crop_motion)
    assert ("does not fit the video" in caplog.text) == (sign < 0)


@pytest.mark.slow
def test_flows_that_are_wrong_in_a_part_of_the_video_get_a_warning(scene, caplog):
    """The squares move forth and back three times. The last third of the flows points backward."""
    frames = scene[0][[0, 1, 2, 3, 4, 3, 2, 1] * 3]
    flows = np.array(list(map(search_flow, frames, frames[1:], strict=False)))
    check_flows(flows, frames, "flows")
    assert not caplog.text
    flows[15:] *= -1
    check_flows(flows, frames, "flows")
    assert "does not fit the video" in caplog.text
