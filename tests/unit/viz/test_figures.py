"""The numbers that figures show, and the previews from which they are drawn."""

from collections import defaultdict

import numpy as np
import pandas as pd
import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from page_content import centered_pose, write_results
from studies import make_scores

from flowpose.geometry.frames import TrackingCrop
from flowpose.tables.study import FIRST, Row, StudyDescription
from flowpose.viz.figures import _bin_means, _draw_angle, _draw_change, _draw_metric, draw_figure
from flowpose.viz.methods_figure import Estimate, Example, draw_methods
from flowpose.viz.palette import COLOURS
from flowpose.viz.panels import PANEL_METRICS, _save_figure, draw_losses
from flowpose.viz.previews import PreviewPair, choose_preview_pair
from flowpose.viz.scene import read_scene

BEFORE = {"epe_px": 4, "mpjpe_mm": 40, "accel_mm": 40}


def drawn(*means):
    """Draw the curves of scores with these means. Return the panels."""
    axes, scores = Figure().subplots(1, len(PANEL_METRICS)), list(map(make_scores, means))
    for panel, names in zip(axes, PANEL_METRICS, strict=True):
        _draw_metric(panel, names, scores, np.arange(14) / 10, cursor_frame=3)
    return {names[0]: panel for names, panel in zip(PANEL_METRICS, axes, strict=True)}


def legend(panel):
    return [text.get_text() for text in panel.get_legend().get_texts()]


def test_a_panel_has_a_curve_before_and_after():
    panels = drawn(BEFORE, {"epe_px": 2, "mpjpe_mm": 30, "accel_mm": 30})
    assert list(panels) == ["epe_px", "mpjpe_mm", "accel_mm"]
    assert legend(panels["epe_px"]) == ["before: mean 4.000", "after: mean 2.000"]
    assert legend(panels["mpjpe_mm"]) == ["before: mean 40.0", "after: mean 30.0"]
    assert panels["accel_mm"].get_title(loc="center") == "Accel. error"
    assert panels["accel_mm"].get_ylabel() == "mean over joints (mm/frame²)"


def test_a_pose_that_was_not_refined_is_the_one_before():
    assert legend(drawn(BEFORE)["mpjpe_mm"]) == ["before: mean 40.0"]


def test_a_value_of_three_frames_is_that_of_the_middle_one():
    first = {name: panel.lines[0].get_xdata()[0] for name, panel in drawn(BEFORE).items()}
    assert first == {"epe_px": 0, "mpjpe_mm": 0, "accel_mm": 0.1}


def test_a_panel_without_values_says_so():
    panels = drawn(*[{"epe_px": 4, "mpjpe_mm": np.nan}] * 2)
    for name in ("mpjpe_mm", "accel_mm"):
        assert [text.get_text() for text in panels[name].texts] == ["not known"]
        assert panels[name].get_legend() is None and not panels[name].lines
    assert not panels["epe_px"].texts and len(legend(panels["epe_px"])) == 2


@pytest.mark.parametrize(
    ("with_2d_truth", "expected"),
    [
        ({}, ["Flow–pose consistency", "Reprojection error", "Acceleration"]),
        ({"error_2d_px": 5, "epe_px": 4}, ["EPE at the joints", "2D error", "Acceleration"]),
    ],
)
def test_a_panel_falls_back_to_a_metric_that_has_values(with_2d_truth, expected):
    available = {"pose_detections_px": 9, "pose_accel_m_s2": 2, "bone_sd_mm": 1, **with_2d_truth}
    panels = drawn(*[available | {"pose_flow_px": 4}] * 2)
    assert [panel.get_title(loc="center") for panel in panels.values()] == expected
    assert legend(panels["epe_px"]) == ["before: mean 4.000", "after: mean 4.000"]
    assert panels["accel_mm"].get_ylabel() == "mean over joints (m/s²)"


def test_the_pair_that_changed_most_is_found():
    def score(*values, names=("epe_px", "pose_flow_px")):
        metrics = {"epe_px": np.nan} | dict.fromkeys(names, values)
        return make_scores(metrics, len(values), flags={"scored": np.ones(len(values) + 1, bool)})

    assert choose_preview_pair(score(1, 5, np.nan, 3), score(2, 1, np.nan, 2)) == 1
    assert choose_preview_pair(score(np.nan, np.nan), score(np.nan, np.nan)) == 0
    # Without a truth, the one in which pose and flow came nearer to each other, or went apart.
    agreement = [score(*errors, names=("pose_flow_px",)) for errors in ((1, 2, 5), (1, 3, 3))]
    assert choose_preview_pair(*agreement) == 2


def test_an_angle_has_its_curves_and_mean_errors():
    curves = {
        "truth": np.array([170.0, 10.0, np.nan]),
        "before": np.array([-170.0, 20.0, 0.0]),
        "after": np.array([175.0, 10.0, 0.0]),
    }
    axes, without_truth = Figure().subplots(1, 2)
    _draw_angle(axes, np.arange(3), curves, np.zeros(3, bool))
    assert [to_hex(line.get_color()).upper() for line in axes.lines] == [*map(COLOURS.get, curves)]
    np.testing.assert_array_equal(axes.lines[0].get_ydata(), curves["truth"])
    assert axes.get_title(loc="right") == "mean error 15.0° to 2.5°"
    del curves["truth"]
    _draw_angle(without_truth, np.arange(3), curves, np.array([False, True, False]))
    faint, solid = without_truth.lines[2:]
    assert faint.get_alpha() < 0.5 and not without_truth.get_title(loc="right")
    np.testing.assert_array_equal(solid.get_ydata(), [175, np.nan, 0])


def test_a_long_curve_is_averaged_over_its_finite_values():
    frames, values = np.arange(1.0, 1001), np.arange(1000.0)
    values[[0, 1, 2]], values[4:8] = np.nan, np.nan
    times, means = _bin_means(frames, 4), _bin_means(values, 4)
    assert len(times) == 250 and times[:3].tolist() == [2.5, 6.5, 10.5]
    np.testing.assert_array_equal(means[:3], [3, np.nan, 9.5])
    assert _bin_means(frames, 3)[-1] == 1000
    np.testing.assert_array_equal(_bin_means(values, 1), values)


def test_error_maps_are_of_the_true_flow_or_else_of_the_change():
    before, after, true = np.zeros((3, 4, 5, 2), np.float32)
    before[..., 0], after[..., 1], true[0, 0] = 3, 4, np.nan
    for flow, expected in ((true, [np.nan] + [1] * 19), (None, [5] * 20)):
        axes = Figure().subplots()
        _draw_change(
            axes,
            PreviewPair(0, np.zeros((4, 5, 3), np.uint8), {"before": before, "after": after}, flow),
            np.s_[:, :],
        )
        np.testing.assert_array_equal(axes.images[0].get_array().filled(np.nan).ravel(), expected)


def test_the_same_figure_gives_the_same_file(tmp_path):
    for name in ("a", "b"):
        figure = Figure(figsize=(1, 1))
        figure.subplots().plot([1, 2])
        _save_figure(figure, tmp_path / f"{name}.pdf", tmp_path / f"{name}.png")
    for kind in ("pdf", "png"):
        assert (tmp_path / f"a.{kind}").read_bytes() == (tmp_path / f"b.{kind}").read_bytes()


def test_the_scene_has_the_poses_that_exist_and_their_motion(tmp_path, walk, provenance):
    """Each frame shows a part of the video that lies 3 px to the right of the one before."""
    crop = TrackingCrop(np.array([[3 * t, 0, 99, 99] for t in range(6)]), (99, 99))
    files = write_results(tmp_path, walk, np.full_like(walk, np.nan), provenance, crop=crop)
    scene = read_scene(files["poses"], files["truth"])
    assert list(scene.joints_2d) == ["before", "after"]
    joints = centered_pose(walk).joints_2d
    expected = joints[3] - joints[2] + [3, 0]
    np.testing.assert_allclose(scene.compute_displacements("after", 2), expected, atol=1e-3)


def test_a_method_without_flow_has_the_panels_of_its_pose(tmp_path, walk, provenance, monkeypatch):
    files, figures = write_results(tmp_path, walk, walk, provenance), []
    scores = [make_scores(means, 5) for means in (BEFORE, {"mpjpe_mm": 30, "accel_mm": 20})]
    preview = PreviewPair(choose_preview_pair(*scores), np.zeros((240, 320, 3), np.uint8), {})
    monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
    draw_figure(preview, read_scene(files["poses"], files["truth"]), scores, title="")
    before, _, after, side, *panels = figures[0].axes
    for panel, series in ((before, "before"), (after, "after"), (side, "after")):
        assert {line.get_color() for line in panel.lines} == {COLOURS["truth"], COLOURS[series]}
    # The first line joins the true hips, whose middle is the centre.
    hips = walk[preview.pair, [2, 3]]
    expected = (hips - hips.mean(0))[:, [2, 1]]
    np.testing.assert_allclose(side.lines[0].get_xydata(), expected, atol=1e-5)
    assert [legend(panel)[1] for panel in panels] == ["after: mean 30.0", "after: mean 20.0"]


def test_the_loss_says_whether_each_training_has_converged():
    falling, flat = np.array([[4.0, 2], [2, 1]]), np.array([[1.0, 1], [1, 0.99]])
    short, none = np.array([[1, np.nan], [np.nan, np.nan]]), np.full((2, 2), np.nan)
    axes = Figure().subplots()
    draw_losses(axes, [falling, flat, short, none, falling[::-1]])
    assert legend(axes) == [
        "cycle 1: still falling, 50% an epoch",
        "cycle 2: converged",
        "cycle 3: only one epoch",
        "cycle 5: rising, 100% an epoch",
    ]
    np.testing.assert_allclose(axes.lines[3].get_xydata(), [[5.5, 1], [7.5, 0.995]])
    assert axes.get_ylim()[0] == 0


@pytest.mark.parametrize(("true_flow", "maps"), [(None, [4]), (5, [4, 0])])
def test_each_method_has_its_panels_and_controls_have_their_bars(
    walk, monkeypatch, true_flow, maps
):
    def estimate(flow):
        field = None if flow is None else np.full((24, 32, 2), [flow, 0.0])
        return Estimate(10 + 5 * walk[0, :, :2], walk[0], field)

    rows = [
        Row("a", "first", "", FIRST),
        Row("b", "guided", "", "guided", compared_with="first"),
        Row("c", "control", "", "guided", compared_with="guided"),
    ]
    study, figures = StudyDescription("mine", {row.name: row for row in rows}, ["walk"]), []
    index = pd.MultiIndex.from_product([study.methods, ["walk"]], names=["method", "sequence"])
    methods = {"first": estimate(1), "guided": estimate(5)}
    example = Example(0, np.zeros((24, 32, 3), np.uint8), estimate(true_flow), methods)
    monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
    draw_methods(example, study, pd.DataFrame({"mpjpe_mm": [50.0, 30, 40]}, index), [])
    panels = defaultdict(list)
    for axes in figures[0].axes:
        panels[axes.get_title(loc="left")].append(axes)
    colours = [panel.lines[-1].get_color() for panel in panels["from the side"]]
    assert colours == [COLOURS["before"], COLOURS["after"]]
    shown = panels["its error" if true_flow else "its change"]
    assert [panel.images[0].get_array().mean() for panel in shown] == maps
    bars = [(bar.get_width(), bool(bar.get_hatch())) for bar in panels["MPJPE"][0].patches]
    assert bars == [(50, False), (30, False), (40, True)]
