"""The crops that follow a person, and flows and errors in other views."""

from dataclasses import replace

import numpy as np
import pytest
from guided_scene import make_pose

from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.warping import forward_backward_error, photometric_error
from flowpose.guided.adaptation.crops import follow_person

T = 9


def make_header(view, size):
    return FramesHeader(np.arange(T), np.arange(T) / 30, VideoInfo(size, 30.0, T), view)


def test_crops_follow_the_person_in_the_pixels_of_the_video():
    """The frames are a quarter of the video's size. The person is 1.1 x 1.57 m, at 400 px/m."""
    header = make_header(CropTransform((0, 0, 1920, 1280), (0.25, 0.25)), (1920, 1280))
    view = follow_person(make_pose(T, (320, 480), (5, 0)), header, 110_000)
    np.testing.assert_allclose(view.boxes[:, 2:], [[400 * 1.7, 400 * 2.17]] * T, atol=1)
    np.testing.assert_allclose(np.diff(view.boxes[:, :2], axis=0), [[20, 0]] * (T - 1), atol=1)
    assert np.prod(view.size) == pytest.approx(110_000, rel=0.05)
    assert view.scale[0, 0] == pytest.approx(view.scale[0, 1], rel=0.03)


@pytest.mark.parametrize(
    ("box", "width", "expected"),
    [
        ((0, 0, 1920, 1440), 320, 27_500),
        ((0, 0, 1920, 1440), 480, 62_000),
        ((0, 0, 1920, 1440), 640, 110_000),
        ((0, 0, 1920, 1440), 700, 110_000),
        ((320, 240, 1280, 960), 320, 76_800),
    ],
)
def test_the_crops_shrink_with_whole_images_below_480p(box, width, expected):
    header = make_header(CropTransform.from_video_size((1920, 1440), box, width), (1920, 1440))
    view = follow_person(make_pose(T, header.crop.size[::-1], (0, 0)), header)
    assert expected <= np.prod(view.size) < 1.1 * expected


def test_crops_stay_in_the_video_if_the_person_leaves_it():
    header = make_header(CropTransform((0, 0, 480, 320)), (480, 320))
    crops = follow_person(make_pose(T, (320, 480), (40, -25)), header).boxes
    assert (crops[:, :2] >= 0).all() and (crops[:, :2] + crops[:, 2:] <= [480, 320]).all()


def test_a_large_person_is_not_scaled_down():
    header = make_header(CropTransform((0, 0, 2000, 2000)), (2000, 2000))
    view = follow_person(make_pose(T, (2000, 2000), (0, 0)), header)
    assert view.scale.min() >= 1 and view.scale.max() < 1.01


def test_a_person_who_comes_nearer_is_never_scaled_down():
    """In 3 s, the person grows from 400 to 800 px a metre."""
    time = np.arange(90) / 30
    header = FramesHeader.for_all_frames(VideoInfo((2000, 2000), 30.0, 90), time)
    pose = make_pose(90, (2000, 2000), (0, 0))
    joints_2d = 1000 + pose.joints_3d[..., :2] * np.linspace(400, 800, 90)[:, None, None]
    assert follow_person(replace(pose, joints_2d=joints_2d), header).scale.min() >= 1


def test_a_flow_in_crops_that_move_and_zoom():
    """In the video, everything moves by (8, -4) px. The second crop is 10 px further right."""
    frames = (CropTransform((0, 0, 200, 100), (0.5, 0.5)),) * 2
    crops = CropTransform((40, 20, 60, 40), (2, 2)), CropTransform((50, 20, 60, 40), (2, 2))
    flow = np.full((50, 100, 2), np.float32([4, -2]))
    in_crops = convert_flow(flow, frames, crops)
    np.testing.assert_allclose(in_crops, np.full((80, 120, 2), [2 * (8 - 10), -8]), atol=1e-4)
    np.testing.assert_allclose(convert_flow(in_crops, crops, frames), flow, atol=1e-4)
    # In a second crop of twice the zoom, a point that rests moves away from the corner.
    zoomed = convert_flow(0 * flow, frames, (crops[0], CropTransform((40, 20, 30, 20), (4, 4))))
    np.testing.assert_allclose(zoomed[10, 30], [30.5, 10.5], atol=1e-4)


def test_the_true_flow_has_no_photometric_error(rng):
    image = rng.integers(0, 200, (40, 50, 3), np.uint8)
    flow, next_image = np.full((40, 50, 2), np.float32([3, 2])), np.roll(image, (2, 3), (0, 1))
    np.testing.assert_array_equal(photometric_error(image, next_image, flow)[:-2, :-3], 0)
    brighter = next_image + np.uint8([30, 0, 6])
    np.testing.assert_allclose(photometric_error(image, brighter, flow)[:-2, :-3], 12, rtol=1e-6)


def test_the_backward_flow_is_read_where_the_forward_flow_ends():
    forward, backward = np.zeros((2, 10, 20, 2), np.float32)
    forward[:, :5, 0], backward[:, 10:15] = 10, (-7, 4)
    error = forward_backward_error(forward, backward)
    np.testing.assert_allclose(error[:, :5], 5)
    np.testing.assert_array_equal(error[:, 5:10], 0)


@pytest.mark.parametrize(("area_px", "expected"), [(None, 148_000), (500_000, 500_000)])
def test_the_crop_has_the_area_that_is_asked_for(area_px, expected):
    """It is never smaller than without any zoom, which is 340 x 434 px."""
    header = make_header(CropTransform((0, 0, 1000, 640)), (1000, 640))
    view = follow_person(make_pose(T, (640, 1000), (0, 0)), header, area_px)
    assert np.prod(view.size) == pytest.approx(expected, rel=0.04)
