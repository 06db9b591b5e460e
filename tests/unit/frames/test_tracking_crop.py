"""Crops that track a person, and what is measured in their frames."""

import numpy as np
import pytest
from given_people import from_arrays
from video_files import all_frames

from flowpose.frames.person_crop import choose_person_crop, find_person_box
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.geometry.skeletons import Skeleton

FPS = 30
TIMES = np.arange(300) / FPS
SIZE = (2000, 800)
BODY = Skeleton.from_names("head r_ankle l_wrist")
# A person of 50 x 200 px.
POINTS = np.array([[40.0, 0], [0, 200], [50, 100]])


def walk(x, y=300.0, size=1.0, missing=slice(0)):
    """The keypoints of a person in each frame, px; none in the frames that are missing."""
    positions = np.stack(np.broadcast_arrays(x, y), -1)
    points = POINTS * np.broadcast_to(size, len(TIMES))[:, None, None] + positions[:, None]
    points[missing] = np.nan
    return from_arrays("landmarks.h5", all_frames(TIMES, SIZE), skeleton=BODY, joints_2d=points)


def choose_crop(keypoints, used=range(300), max_side=320):
    return choose_person_crop(keypoints, used, all_frames(TIMES, SIZE), max_side=max_side)


def check_inside(view, keypoints, used):
    """All joints are in the frames, with half the usual margin at least."""
    joints = view.to_frame(keypoints.joints_2d[used.start : used.stop : used.step])
    margin = 0.1 * np.ptp(joints[..., 1], axis=1).min()
    assert joints.min() >= margin
    assert (joints <= np.array(view.size) - margin).all()


def test_somebody_who_walks_by_stays_as_large_as_they_are():
    keypoints, used = walk(100 + 170 * TIMES), range(0, 300, 3)
    view = choose_crop(keypoints, used)
    assert view.boxes.shape == (100, 4)
    check_inside(view, keypoints, used)
    # One second of the walk is 170 px long, so no scaling is needed. The whole walk has 1830 px.
    np.testing.assert_array_equal(view.scale, 1)
    # The view moves as the person does: 17 px a frame.
    steps = np.diff(view.boxes[10:-10, 0])
    assert steps.min() >= 16
    assert steps.max() <= 18


def test_somebody_who_comes_nearer_is_zoomed_out_slowly():
    size = np.linspace(1, 3, 300)
    keypoints, used = walk(100 + 120 * TIMES, 100, size), range(300)
    view = choose_crop(keypoints, used)
    check_inside(view, keypoints, used)
    assert view.scale[0, 1] > 1.5 * view.scale[-1, 1]
    # At most 1 % from one frame to the next.
    assert np.abs(np.diff(np.log(view.scale[:, 1]))).max() < 0.01
    # Frames are not stretched.
    np.testing.assert_allclose(view.scale[:, 0], view.scale[:, 1], rtol=0.01)


@pytest.mark.parametrize("max_side", [320, None])
def test_the_crop_is_fixed_where_tracking_gains_little(max_side):
    keypoints = walk(300 + 100 * np.sin(TIMES) if max_side else 100 + 170 * TIMES)
    assert choose_crop(keypoints, max_side=max_side) == find_person_box(
        keypoints, range(300), all_frames(TIMES, SIZE)
    )


def test_the_crop_moves_on_while_nobody_is_found():
    complete = choose_crop(walk(100 + 170 * TIMES))
    gap = choose_crop(walk(100 + 170 * TIMES, missing=slice(100, 160)))
    # The gap is 340 px long.
    np.testing.assert_allclose(gap.boxes[:, 0], complete.boxes[:, 0], atol=80)


VIEW = TrackingCrop(np.array([[0, 0, 40, 20], [10, 5, 40, 20], [10, 5, 80, 40]]), (20, 10))


def test_a_point_of_the_video_is_found_in_each_frame():
    points = np.full((3, 1, 2), [20.0, 10.0])
    # Pixel centres are at whole numbers: (20.5 - 10) / 2 - 0.5.
    expected = [[[9.75, 4.75]], [[4.75, 2.25]], [[2.125, 0.875]]]
    np.testing.assert_allclose(VIEW.to_frame(points), expected)
    np.testing.assert_allclose(VIEW.to_video(VIEW.to_frame(points)), points)
    for t in range(2):
        np.testing.assert_allclose(VIEW.to_next_frame(t, np.array(expected[t])), expected[t + 1])


def test_flow_without_the_motion_of_the_view_is_that_of_a_camera_that_stands_still():
    rows, columns = np.indices((10, 20), np.float32)
    positions = np.stack([columns, rows], -1)
    # Nothing moves in the video, and 3 px to the right, seen at half the size.
    for motion, compensated in ((0.0, 0.0), (3.0, 1.5)):
        moved = VIEW.at(0).to_video(positions) + [motion, 0]
        flow = (VIEW.at(1).to_frame(moved) - positions).astype(np.float32)
        np.testing.assert_allclose(
            compensate_crop_motion(flow, VIEW, 0),
            np.broadcast_to([compensated, 0], flow.shape),
            atol=1e-5,
        )
    still = CropTransform((0, 0, 40, 20), (0.5, 0.5))
    assert compensate_crop_motion(flow, still, 0) is flow
