"""The peaks of an angle: one for each repetition, and none from noise, gaps or hidden limbs."""

import numpy as np
import pandas as pd
import pytest
from page_content import read_data
from puppet import black_video, filmed, puppet, squats

from flowpose.frames.video.source import VideoSource
from flowpose.geometry.peaks import Peak, find_peaks, summarise_peaks
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.viz.page import draw_page


def find_rows(angle, uncertain=()):
    """The frames of the peaks, given the frames that are uncertain."""
    mask = np.isin(range(len(angle)), uncertain)
    return [peak.row for peak in find_peaks(np.array(angle, float), mask)]


def test_a_stride_has_one_peak_with_the_range_from_its_lower_minimum():
    """The knee bends to 40 degrees in the stance. The curve begins and ends in a swing."""
    angle = np.array([80.0, 10, 40, 15, 90, 5, 40, 15, 100, 20, 40, 15, 95])
    peaks = find_peaks(angle, np.arange(13) == 8)
    assert peaks == [Peak(4, 90, 85, uncertain=False), Peak(8, 100, 95, uncertain=True)]


@pytest.mark.parametrize(
    ("angle", "rows"),
    [
        pytest.param([20, 29, 12, 30, 11, 20], [], id="held"),
        pytest.param([10, 160, 150, 165, 150], [], id="reached and held"),
        pytest.param([10, 90, 75, 90, 10], [1], id="a dip between equal maxima"),
        pytest.param([-40, -15, -40], [1], id="small and negative"),
        pytest.param([10, 80, np.nan, 80, 10, 90, 10], [5], id="a gap at the top"),
        pytest.param([10, np.nan, 90, 91, 90, np.nan, 10], [], id="held between gaps"),
        pytest.param([np.nan, np.nan], [], id="never seen"),
        pytest.param([90], [], id="one frame"),
    ],
)
def test_a_peak_needs_a_rise_and_a_fall(angle, rows):
    assert find_rows(angle) == rows


def test_an_uncertain_angle_must_rise_and_fall_further():
    assert find_rows([20, 50, 20]) == [1]
    assert find_rows([20, 50, 20], uncertain=[1]) == find_rows([20, 50, 20], uncertain=[0]) == []
    assert find_rows([20, 70, 20], uncertain=[1]) == [1]
    (peak,) = find_peaks(np.array([10.0, 70, 20]), np.array([True, False, False]))
    assert peak.uncertain


@pytest.mark.parametrize(
    ("size", "hidden", "is_uncertain", "expected"),
    [
        pytest.param(80, [], True, (20, 0), id="large and uncertain"),
        pytest.param(30, [], False, (20, 0), id="small and certain"),
        pytest.param(30, [], True, (0, 1), id="small and uncertain"),
        pytest.param(80, [30], False, (20, 0), id="a gap between two"),
        pytest.param(80, [45, 90], False, (19, 1), id="a gap at a top"),
        pytest.param(80, range(31, 75), False, (18, 1), id="a gap longer than one"),
        pytest.param(0, range(70), False, (0, 1), id="still, and hidden for long"),
        pytest.param(80, range(601), False, (0, 1), id="never seen"),
    ],
)
def test_a_count_says_whether_it_may_be_too_low(size, hidden, is_uncertain, expected):
    """There are 20 repetitions of 30 frames."""
    angle = size * np.sin(np.pi * np.arange(601) / 30) ** 2
    angle[list(hidden)] = np.nan
    table = summarise_peaks(angle, np.full(601, is_uncertain))
    assert (table["repetitions"], table["repetitions_uncertain"]) == expected


@pytest.mark.slow
def test_the_page_has_no_peak_of_a_hidden_limb(tmp_path):
    """The left ankle is hidden in the first of two squats, and the right toe in the second."""
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[:60, WITH_FEET.index["l_ankle"]] = confidence[60:, WITH_FEET.index["r_toe"]] = 0.1
    person, page = filmed(joints, time, confidence), tmp_path / "page.html"
    video = VideoSource(black_video(tmp_path, person))
    draw_page(page, tmp_path / "page.mp4", {1: person}, person.header, video, title="")
    charts = read_data(page)["people"][0]["angles"]
    right, left = ([peak[:3] for peak in line["peaks"]] for line in charts["Knee flexion"])
    np.testing.assert_allclose(right, [[30, 90, 90], [90, 90, 90]], atol=0.5)
    np.testing.assert_allclose(left, [[90, 90, 90]], atol=0.5)
    assert all(peak[0] < 60 for peak in charts["Ankle dorsiflexion"][0]["peaks"])
    assert [line["peaks"] for line in charts["Elbow flexion"]] == [[], []]


@pytest.mark.slow
def test_the_csv_file_has_the_table_of_the_page(tmp_path):
    """The knees bend to 60 and 80 degrees. The left ankle is hidden the first time."""
    time = np.arange(120) / 30
    knee = np.repeat([60, 80], 60) * np.sin(np.pi * time / 2) ** 2
    joints = puppet(0, np.outer(knee, [1, 1])) + [0, 0, 4]
    confidence = np.ones(joints.shape[:2])
    confidence[:60, WITH_FEET.index["l_ankle"]] = 0.1
    person, page = filmed(joints, time, confidence), tmp_path / "page.html"
    person.save(tmp_path / "peaks.csv")
    table = pd.read_csv(tmp_path / "peaks.csv", index_col="angle").drop(columns="doubts")
    assert table.index.tolist() == person.angles.columns.tolist()
    rows = table.loc[["right knee flexion", "left knee flexion", "left elbow flexion"]]
    expected = [
        [2, 2, 0, 70, 14.1, 70, 0],
        [1, 1, 0, 80, np.nan, 80, 1],
        [0, 0, 0, *[np.nan] * 3, 0],
    ]
    np.testing.assert_allclose(rows, expected, atol=0.1)

    video = VideoSource(black_video(tmp_path, person))
    draw_page(page, tmp_path / "page.mp4", {1: person}, person.header, video, title="")
    lines = read_data(page)["people"][0]["angles"]["Knee flexion"]
    shown = pd.DataFrame(line["table"] for line in lines)[table.columns]
    np.testing.assert_allclose(shown, rows[:2], atol=0.005)


def test_a_few_wrong_frames_do_not_hide_the_true_peaks():
    angle = 35 - 25 * np.cos(np.linspace(0, 20 * np.pi, 301))
    angle[[0, 1]] = 125
    assert [round(peak.angle) for peak in find_peaks(angle, angle > 100)] == [60] * 10
