"""What an evaluation adds to the page and the overlay. The script is tested in a browser."""

import re
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import h5py
import numpy as np
import pytest
from page_content import (
    EPE,
    GREY,
    HEIGHT,
    TIME,
    WIDTH,
    N,
    centered_pose,
    draw_results,
    evaluate,
    read_data,
    read_result,
    write_grey_video,
    write_results,
)
from puppet import changed
from scipy.spatial.transform import Rotation
from video_files import decode, write_video

import flowpose
from flowpose.errors import InputError
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import TrackingCrop
from flowpose.geometry.skeletons import METRO_14
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import CameraEstimate, Repairs
from flowpose.viz.overlay import write_overlay
from flowpose.viz.page import draw_page
from flowpose.viz.palette import COLOURS, to_rgb

WRIST = METRO_14.index["l_wrist"]
WITHOUT_TRUTH = ["Flow–pose consistency", "Reprojection error", "Acceleration"]
# The colours of a flow to the right, and of none.
RED, WHITE = (255, 0, 0), (255, 255, 255)


@pytest.fixture
def results(tmp_path, walk, provenance):
    """Writes the results of `walk`, given its truth."""
    return lambda true, **more: write_results(tmp_path, walk, true, provenance, **more)


def read_curves(files, **changes):
    """The curves of each chart by its title, with a row for each frame."""
    errors = replace(evaluate(files), **changes).compute_errors()
    return {metric.title: {k: v.T for k, v in curves.items()} for metric, curves in errors}


@pytest.mark.slow
def test_with_a_truth_there_are_errors_before_and_after(results, walk):
    charts = read_curves(results(walk))
    errors = ["MPJPE", "2D error", "Accel. error", "2D velocity error", "EPE at the joints"]
    assert list(charts) == [*errors, *WITHOUT_TRUTH]
    assert all(list(charts[title]) == ["before", "after"] for title in errors)
    # Before, joint j is j + 1 cm off, and the middle of hips 2 and 3 by 3.5 cm.
    expected = np.abs(10 * np.arange(1, 15) - 35.0)
    mpjpe = charts["MPJPE"]
    np.testing.assert_allclose(mpjpe["before"][:, :14], np.tile(expected, (N, 1)), atol=1e-4)
    np.testing.assert_allclose(mpjpe["before"][:, 14], expected.mean(), atol=1e-4)
    np.testing.assert_allclose(mpjpe["after"], 0, atol=1e-4)
    # 100 px a metre.
    error_2d = charts["2D error"]["before"]
    np.testing.assert_allclose(error_2d[:, :14], np.tile(np.arange(1.0, 15), (N, 1)), atol=1e-3)


@pytest.mark.slow
def test_values_are_drawn_at_the_first_of_two_or_the_middle_of_three_frames(results, walk):
    charts = read_curves(results(walk))
    epe = charts["EPE at the joints"]
    np.testing.assert_allclose(epe["before"][:-1, :14], EPE)
    np.testing.assert_allclose(epe["after"][:-1, 14], EPE.mean(1) / 2)
    assert np.isnan(epe["before"][-1]).all()
    valid = np.isfinite(charts["Accel. error"]["after"]).all(-1)
    assert valid.tolist() == [False, True, True, True, True, False]


@pytest.mark.slow
def test_missing_joints_are_gaps_but_interpolated_frames_are_scored(results, walk):
    true = walk.copy()
    true[2, WRIST] = np.nan
    unknown = np.isnan(read_curves(results(true, missing=(4,)))["MPJPE"]["after"])
    assert np.flatnonzero(unknown[:, WRIST]).tolist() == [2]
    assert not unknown[:, -1].any()


@pytest.mark.slow
def test_joints_of_the_truth_are_found_by_name(results, walk):
    """Here the truth has them in reverse order."""
    truth = GroundTruth(walk, walk[..., :2], METRO_14.joints[::-1], TIME)
    epe = read_curves(results(walk), truth=truth)["EPE at the joints"]["before"]
    np.testing.assert_allclose(epe[:-1, :14], EPE[:, ::-1])


def test_remarks_say_what_was_done(results, walk):
    (keypoints, pose), outliers = np.zeros((2, 4, 3), bool), np.zeros((4, 14), bool)
    keypoints[1, 1] = keypoints[2] = pose[2, 2] = True
    outliers[2, [6, 13]] = outliers[3, 0] = True
    repairs = Repairs(keypoints, pose, outliers, outliers & False)
    evaluation = replace(evaluate(results(walk)), repairs=repairs)
    empty, *remarks = evaluation.describe_frames(np.array([True, True, True, False]))
    assert empty == ""
    assert [re.findall(r"keypoints|pose|estimate|(?<=: )[^;]+", text) for text in remarks] == [
        ["keypoints", "legs"],
        ["keypoints", "hips, legs, arms", "pose", "arms", "keypoints", "r_wrist, head"],
        ["estimate", "keypoints", "r_ankle"],
    ]


@pytest.mark.slow
def test_an_error_chart_has_the_first_sentence_of_its_definition(results, walk, tmp_path):
    chart = read_data(draw_results(tmp_path, results(walk)))["evaluation"]["charts"][0]
    assert "MPJPE" in chart["title"] and "ground truth" in chart["summary"]
    assert "Ionescu" not in chart["summary"]


@pytest.mark.slow
def test_the_angle_charts_have_the_truth_and_the_initial_estimate(results, walk, tmp_path):
    page = draw_results(tmp_path, results(walk))
    truth, before, after = read_data(page)["people"][0]["angles"]["Trunk lean right"]
    assert [line["series"] for line in (truth, before, after)] == ["truth", "before", "after"]
    np.testing.assert_allclose(truth["values"], after["values"], atol=0.11)
    # In the initial estimate, the neck is 9.5 cm further from the hips, sideways.
    assert np.abs(np.subtract(before["values"], after["values"])).min() > 5
    assert not re.search("https?:", page.read_text())


@pytest.mark.slow
def test_without_a_truth_only_the_page_has_the_initial_estimate(results, walk, tmp_path):
    pose = read_result(results(walk))
    page, overlay = tmp_path / "page.html", tmp_path / "overlay.mp4"
    draw_page(page, overlay, {1: pose}, pose.header, write_grey_video(tmp_path), title="")
    lines = read_data(page)["people"][0]["angles"]["Trunk lean right"]
    assert [line["series"] for line in lines] == ["before", "after"]
    images = []
    for person in pose, changed(pose, is_refined=False):
        write_overlay(overlay, write_grey_video(tmp_path), {1: person}, pose.header, title="")
        images.append(decode(overlay, range(1))[1][0])
    assert np.array_equal(*images) and np.ptp(images[0], axis=2).max() > 60


@pytest.mark.slow
def test_the_true_lean_does_not_turn_with_the_camera(results, walk):
    files = results(walk)
    evaluation, pose = evaluate(files), read_result(files)
    rotation = Rotation.from_rotvec(np.outer(TIME, [0, 0, 1])).as_matrix()
    truth = replace(evaluation.truth, joints_3d=walk @ rotation)
    filmed = changed(pose, pose=replace(pose.pose, camera_estimate=CameraEstimate(rotation)))
    actual = replace(evaluation, truth=truth).compute_true_angles(filmed)
    expected = evaluation.compute_true_angles(pose)
    np.testing.assert_allclose(actual["trunk lean right"], expected["trunk lean right"], atol=1e-3)


@pytest.mark.slow
def test_without_cycles_and_truth_nothing_is_made_up(results, walk, tmp_path):
    data = read_data(draw_results(tmp_path, results(np.nan * walk, cycles=0)))
    charts = data["evaluation"]["charts"]
    assert [chart["title"].split(" (")[0] for chart in charts] == WITHOUT_TRUTH
    assert all(list(chart["curves"]) == ["before"] for chart in charts)
    assert {line["series"] for lines in data["people"][0]["angles"].values() for line in lines} == {
        "after"
    }
    image = decode(tmp_path / "overlay.mp4", range(1))[1][0]
    # There is no legend, and no second flow.
    np.testing.assert_allclose(image[HEIGHT - 10, 10], GREY, atol=6)
    assert image.shape == (2 * HEIGHT, WIDTH, 3)


@pytest.mark.slow
def test_a_method_without_flow_shows_none(results, walk, tmp_path):
    files = results(walk) | {"flows": []}
    with h5py.File(files["scores"][1], "r+") as h5:
        del h5["epe_px"], h5["pose_flow_px"]
    charts = read_data(draw_results(tmp_path, files))["evaluation"]["charts"]
    assert [list(chart["curves"]) for chart in charts] == [["before", "after"]] * 6
    assert decode(tmp_path / "overlay.mp4", range(1))[1].shape == (1, HEIGHT, WIDTH, 3)


@pytest.mark.slow
def test_the_overlay_has_the_poses_and_the_flows_of_a_crop_that_moves(
    results, walk, tmp_path, monkeypatch
):
    """The crop moves 5 px to the right in each pair."""
    # The truth is far beside the person, where the labels would cover it.
    monkeypatch.setattr("flowpose.viz.text_labels.LabelLayout.draw", lambda *_, **__: None)
    crop = TrackingCrop(np.array([[5 * t, 0, 280, HEIGHT] for t in range(N)]), (280, HEIGHT))
    true = walk + [-0.7, 0, 0]
    true[4] = np.nan
    draw_results(tmp_path, results(true, crop=crop))
    _, images = decode(tmp_path / "overlay.mp4", range(99))
    assert images.shape == (2 * N - 1, 3 * HEIGHT, WIDTH, 3)

    def colour(frame, point):
        x, y = np.round(point).astype(int)
        return images[frame, y, x]

    wrists = crop.to_video(centered_pose(walk).joints_2d)[:, METRO_14.index["r_wrist"]]
    for t in (1, 5):
        np.testing.assert_allclose(
            colour(2 * t, wrists[t] + [7, 0]), to_rgb(COLOURS["before"]), atol=45
        )
        np.testing.assert_allclose(
            colour(2 * t, wrists[t] - [70, 0]), to_rgb(COLOURS["truth"]), atol=45
        )
    np.testing.assert_allclose(colour(8, wrists[4] - [70, 0]), GREY, atol=6)
    # The last frame has no flow.
    np.testing.assert_allclose(images[-1, [HEIGHT + 100, 2 * HEIGHT + 100], 100], 200, atol=12)
    images = images[:-1]
    np.testing.assert_allclose(images[:, HEIGHT + 100, 100], [RED] * 10, atol=12)
    # Pair 1 lasts for frames 2 and 3. The pan has no colour.
    np.testing.assert_allclose(images[:, HEIGHT + 210, 100], [WHITE] * 10, atol=12)
    after = [(0, 209, 255)] * 2 + [WHITE] * 2 + [(0, 209, 255)] * 6
    np.testing.assert_allclose(images[:, 2 * HEIGHT + 100, 100], after, atol=12)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shape", "message"),
    [((9, HEIGHT, WIDTH), r"\b10\b"), ((12, 32, 64), "64 x 32.*320")],
)
def test_another_video_is_refused(results, walk, tmp_path, shape, message):
    pose = read_result(results(walk))
    video = write_video(tmp_path / "other.avi", np.zeros((*shape, 3), np.uint8), "ffv1")
    with pytest.raises(InputError, match=f"other.avi: .*{message}"):
        write_overlay(
            tmp_path / "overlay.mp4", VideoSource(video), {1: pose}, pose.header, title=""
        )
    assert not list(tmp_path.glob("*overlay*"))


@pytest.mark.slow
def test_the_page_alone_imports_nothing_of_the_evaluation():
    slow = (
        "matplotlib",
        "flowpose.evaluation.metrics",
        "flowpose.flow",
        "flowpose.io.storage.flow_file",
    )
    code = f"import sys, flowpose.viz.page; assert not set({slow}) & set(sys.modules)"
    subprocess.run([sys.executable, "-c", code], cwd=Path(flowpose.__file__).parents[1], check=True)
