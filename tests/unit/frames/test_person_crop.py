"""The crop that is found around a person."""

import numpy as np
import pytest
from given_people import from_arrays
from hypothesis import given, settings
from hypothesis import strategies as st
from video_files import all_frames

from flowpose.errors import InputError
from flowpose.frames.person_crop import find_person_box
from flowpose.geometry.skeletons import Skeleton

SIZE = (1000, 800)
WIDE = (100_000, 800)
TIMES = np.arange(400) / 30
BODY = Skeleton.from_names("head r_ankle l_wrist")
# A person of 50 x 200 px.
POINTS = np.array([[40.0, 0], [0, 200], [50, 100]])


def make_person(*shifts, frames=None):
    """Make a person at one position for each frame, px; NaN where there is none."""
    points = POINTS + np.array(shifts, float)[:, None]
    return from_arrays("landmarks.h5", all_frames(TIMES, SIZE), frames, BODY, joints_2d=points)


def find_box(keypoints, used):
    return find_person_box(keypoints, used, all_frames(TIMES, SIZE))


def test_the_crop_contains_all_joints_with_a_margin():
    keypoints = make_person((300, 200), (900, 20), (340.5, 199), (320, 210))
    # In frames 0 and 2, joints from (300, 199) to (390.5, 400), and 40 px around them.
    crop = find_box(keypoints, range(0, 4, 2))
    assert crop == (260, 159, 172, 282)
    assert all(type(side) is int for side in crop)
    assert find_box(keypoints, range(4)) == (260, 0, 731, 451)


def test_it_ends_where_the_image_does():
    assert find_box(make_person((-20, 780)), range(1)) == (0, 740, 71, 60)
    whole = find_person_box(make_person((10, 10)), range(1), all_frames(TIMES, (60, 100)))
    assert whole == (0, 0, 60, 100)


def test_the_margin_is_as_wide_as_high_in_the_image_that_players_show():
    """Here px are shown 4/3 as wide as high: of 40 px around the person, 30 are stored across."""
    keypoints = make_person((300, 200))
    keypoints.joints_2d[..., 0] = 300 + (keypoints.joints_2d[..., 0] - 300) * 3 / 4
    crop = find_person_box(keypoints, range(1), all_frames(TIMES, SIZE, 4 / 3))
    np.testing.assert_allclose(crop, (270, 160, 98.5, 281), atol=1)


def test_joints_and_frames_that_were_not_found_do_not_count():
    keypoints = make_person((300, 200), (np.nan, np.nan), (300, 200))
    keypoints.joints_2d[1, 1], keypoints.confidence[1, 1] = (990, 790), 0
    keypoints.joints_2d[0, 2] = np.nan
    # Sizes of 200 and 100 px.
    assert find_box(keypoints, range(3)) == (270, 170, 111, 261)


@pytest.mark.parametrize(
    ("keypoints", "message"),
    [
        (make_person((np.nan, np.nan)), r"\b2 frames"),
        (make_person((5, 5), frames=[7]), r"\b2 frames"),
        (make_person((1200, 200)), r"\(1000, 800\)"),
    ],
)
def test_errors_if_there_is_no_person_to_crop_to(keypoints, message):
    with pytest.raises(InputError, match=f"landmarks.h5: .*{message}"):
        find_box(keypoints, range(2))


def make_standing(n, **changes):
    """Make a person at one position, in n frames."""
    return make_person(*[(300, 200)] * n, **changes)


def test_outliers_do_not_count():
    """As those of an estimator that has only begun to find the person, or of other joints."""
    keypoints = make_standing(20)
    box = find_box(keypoints, range(20))
    assert box == (260, 160, 131, 281)
    keypoints.joints_2d[0, 1] += (30, 150)
    keypoints.joints_2d[1] += (-90, 60)
    keypoints.joints_2d[8:11, 2] += 400
    keypoints.joints_2d[19, 0] -= 100
    assert find_box(keypoints, range(20)) == box
    assert find_box(keypoints, range(0, 20, 2)) == box


def test_a_lasting_shift_is_no_outlier():
    keypoints = make_standing(18)
    keypoints.joints_2d[8:] += (400, 0)
    assert find_box(keypoints, range(18)) == (260, 160, 531, 281)
    assert find_box(keypoints, range(0, 18, 6)) == (260, 160, 531, 281)


def test_all_detections_count_if_there_are_few():
    keypoints = make_standing(4)
    keypoints.joints_2d[0] += (400, 0)
    assert find_box(keypoints, range(4)) == (260, 160, 531, 281)


def test_where_ten_frames_a_second_are_detected_all_of_them_count():
    keypoints = make_standing(20, frames=range(0, 60, 3))
    keypoints.joints_2d[0] += (200, 0)
    used = range(0, 60, 3)
    assert find_box(keypoints, used) == (260, 160, 331, 281)
    # The same at 30 a second: then the others tell.
    keypoints.frames[:] = range(20)
    assert find_box(keypoints, range(20)) == (260, 160, 131, 281)


@pytest.mark.slow
def test_all_keypoints_count_if_all_are_outliers():
    x = np.random.default_rng(0).integers(1000, 90_000, 20)
    keypoints = make_person(*np.stack([x, 0 * x + 300], -1))
    crop = find_person_box(keypoints, range(20), all_frames(TIMES, WIDE))
    assert crop == (x.min() - 40, 260, np.ptp(x) + 131, 281)


@settings(max_examples=15)
@given(
    fps=st.integers(24, 240),
    speed=st.floats(-15, 15),
    reversal=st.floats(0, 1),
    noise=st.integers(0, 2**32 - 1),
)
def test_a_person_who_runs_across_the_image_stays_inside(fps, speed, reversal, noise):
    """In heights a second, until it turns round; detections err by a few percent of the height."""
    time = np.arange(fps) / fps
    path = 50_000 + 200 * speed * np.abs(time - reversal)
    keypoints = make_person(*np.stack([path, 0 * path + 300], -1))
    keypoints.joints_2d[:] += np.random.default_rng(noise).uniform(-8, 8, keypoints.joints_2d.shape)
    x, y, width, height = find_person_box(keypoints, range(fps), all_frames(time, WIDE))
    inside = (keypoints.joints_2d >= (x, y)) & (
        keypoints.joints_2d <= (x + width - 1, y + height - 1)
    )
    assert inside.all()


@pytest.mark.parametrize(("fps", "out", "seconds"), [(24, 0.35, 0.2), (60, 0.7, 0.4)])
def test_a_hand_that_goes_out_and_comes_back_stays_inside(fps, out, seconds):
    """A punch that reaches `out` body heights."""
    time = np.arange(2 * fps) / fps
    keypoints = make_standing(2 * fps)
    phase = 2 * np.pi * np.clip((time - 0.9) / seconds, 0, 1)
    keypoints.joints_2d[:, 2, 0] += 200 * out * (1 - np.cos(phase)) / 2
    x, _, width, _ = find_person_box(keypoints, range(2 * fps), all_frames(time, SIZE))
    assert keypoints.joints_2d[..., 0].max() <= x + width - 1


@pytest.mark.slow
@settings(max_examples=15)
@given(
    fps=st.integers(30, 120),
    speed=st.floats(-5, 5),
    first=st.integers(0, 27),
    n_outliers=st.integers(1, 3),
    distance=st.floats(0.3, 3),
    direction=st.floats(0, 2 * np.pi),
)
def test_outliers_in_up_to_three_frames_change_nothing(
    fps, speed, first, n_outliers, distance, direction
):
    """Whenever they are, and whoever they are of, a person who goes at any speed."""
    path = 50_000 + 200 * speed * np.arange(30) / fps
    keypoints = make_person(*np.stack([path, 0 * path + 300], -1))
    times = np.arange(30) / fps
    # Where the person really was in these frames cannot be known.
    others = keypoints.select_rows(np.r_[:first, first + n_outliers : 30])
    expected = find_person_box(others, range(30), all_frames(times, WIDE))
    keypoints.joints_2d[first : first + n_outliers] += (
        200 * distance * np.array([np.cos(direction), np.sin(direction)])
    )
    assert find_person_box(keypoints, range(30), all_frames(times, WIDE)) == expected
