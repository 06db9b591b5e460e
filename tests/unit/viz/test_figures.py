"""The numbers that the figure of a dataset shows."""

import re
from collections import defaultdict
from unittest.mock import Mock

import numpy as np
import pandas as pd
import pytest
from far_poses import far_pose
from matplotlib.figure import Figure

from flowpose.evaluation.tables.study import INITIAL, MethodRow, StudyDescription
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.types.ground_truth import GroundTruth
from flowpose.viz.cycles_figure import Curve, draw_cycles
from flowpose.viz.example import Estimate, Example, choose_pair
from flowpose.viz.methods_figure import draw_methods
from flowpose.viz.palette import COLOURS
from flowpose.viz.panels import _save_figure, create_figure, draw_losses


def legend(panel):
    return [text.get_text() for text in panel.get_legend().get_texts()]


def test_the_same_figure_gives_the_same_file(tmp_path):
    for name in ("a", "b"):
        figure = Figure(figsize=(1, 1))
        figure.subplots().plot([1, 2])
        _save_figure(figure, tmp_path / f"{name}.pdf", tmp_path / f"{name}.png")
    for kind in ("pdf", "png"):
        assert (tmp_path / f"a.{kind}").read_bytes() == (tmp_path / f"b.{kind}").read_bytes()


def test_a_name_is_no_tex(tmp_path):
    name = r"ours $\bm{x}$"
    with create_figure([tmp_path / "a.png"], name, (3, 1)) as figure:
        plain = figure.text(0, 0, name, size=18)
    (title,) = (text for text in figure.texts if text is not plain)
    assert title.get_window_extent().width == plain.get_window_extent().width > 100


@pytest.mark.parametrize("metric", ["epe_px", "pose_flow_px"])
def test_the_figure_of_the_cycles_has_its_panels_and_each_curve(walk, monkeypatch, metric):
    means = {"raft": 5, "fast.1": 4.5, "fast.2": 4, "control.1": 5.5, "control.2": 6}
    index = pd.MultiIndex.from_product([means, ["a", "b"]], names=["method", "sequence"])
    errors = pd.DataFrame(np.nan, index, ["epe_px", "epe_person_px", "pose_flow_px"])
    errors[metric] = [x + step for x in means.values() for step in (-1.0, 1.0)]
    names = "fast", "control"
    curves = [Curve(f"_{x}", ["raft", f"{x}.1", f"{x}.2"], x == "control") for x in names]
    before, after = (
        Estimate(10 + 5 * walk[0, :, :2], walk[0], np.full((24, 32, 2), [x, 0.0])) for x in (1, 5)
    )
    truth = before if metric == "epe_px" else Estimate(np.full((14, 2), np.nan), walk[0], None)
    image, figures = np.zeros((24, 32, 3), np.uint8), []
    example = Example(0, 0, image, truth, {"raft": before, "fast": after})
    monkeypatch.setattr("flowpose.viz.panels._save_figure", lambda x, _: figures.append(x))
    draw_cycles(example, np.full((24, 32, 2), [10, 0.0]), curves, errors, "a.png", sequence="a")
    pose, *flows, change, plot = figures[0].axes
    assert legend(pose) == ["labels"] * (metric == "epe_px") + ["before", "after"]
    # Red fades with a shorter vector, so the green channel shows the length.
    greens = [panel.images[0].get_array()[0, 0, 1] / 255 for panel in flows]
    np.testing.assert_allclose(greens, [0.9, 0, 0.5], atol=0.01)
    assert (change.images[0].get_array() == 4).all()
    assert {line.get_label(): line.get_xydata().tolist() for line in plot.lines} == {
        "_fast": [[0, 5], [1, 4.5], [2, 4]],
        "_control": [[0, 5], [1, 5.5], [2, 6]],
    }
    assert legend(plot) == ["_fast", "_control"]
    assert [line.get_linestyle() for line in plot.lines] == ["-", "--"]
    assert ("no labels" in plot.get_title(loc="left")) == (metric != "epe_px")


@pytest.mark.parametrize(
    ("labelled", "missing", "cuts", "pair"),
    [
        (np.s_[:0], (), [], 6),
        (np.s_[:4], (), [], 3),
        (np.s_[:0], (5, 6, 7, 8), [], 3),
        (np.s_[6:7], (), [7], 5),
    ],
    ids=["no labels", "few labels", "a gap", "a cut"],
)
def test_the_example_is_at_the_upper_quartile_of_speed(body, labelled, missing, cuts, pair):
    """The speed rises from pair to pair, and the last pair is a jump."""
    shifts = np.cumsum([0, 1, 2, 3, 4, 5, 6, 7, 90]) / 100
    pose = far_pose(body + shifts[:, None, None] * [1, 0, 0], 100, [160, 120], missing)
    video, crop = VideoInfo((320, 240), 10.0, 9), CropTransform((0, 0, 320, 240))
    header = FramesHeader(np.arange(9), np.arange(9) / 10, video, crop).with_cuts(cuts)
    joints_2d = np.full((9, 14, 2), np.nan)
    joints_2d[labelled] = 1
    truth = Mock(GroundTruth, joints_2d=joints_2d, joints_3d=np.full((9, 14, 3), np.nan))
    assert choose_pair(pose, truth, header) == pair


def test_the_loss_says_whether_each_training_has_converged():
    falling, flat = np.array([[4.0, 2], [2, 1]]), np.array([[1.0, 1], [1, 0.99]])
    short, none = np.array([[1, np.nan], [np.nan, np.nan]]), np.full((2, 2), np.nan)
    axes = Figure().subplots()
    draw_losses(axes, [falling, flat, short, none, falling[::-1]])
    assert [re.findall(r"\d+%?|falling|converged|rising", label) for label in legend(axes)] == [
        ["1", "falling", "50%"],
        ["2", "converged"],
        ["3"],
        ["5", "rising", "100%"],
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
        MethodRow("a", "initial", "", INITIAL),
        MethodRow("b", "guided", "", "guided", compared_with="initial"),
        MethodRow("c", "control", "", "guided", compared_with="guided"),
    ]
    study, figures = StudyDescription("mine", {row.name: row for row in rows}, ["walk"]), []
    index = pd.MultiIndex.from_product([study.methods, ["walk"]], names=["method", "sequence"])
    methods = {"initial": estimate(1), "guided": estimate(5)}
    example = Example(0, 0, np.zeros((24, 32, 3), np.uint8), estimate(true_flow), methods)
    monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
    draw_methods(
        example, study, pd.DataFrame({"mpjpe_mm": [50.0, 30, 40]}, index), [], sequence="walk"
    )
    panels = defaultdict(list)
    for axes in figures[0].axes:
        panels[axes.get_title(loc="left")].append(axes)
    colours = [panel.lines[-1].get_color() for panel in panels["from the side"]]
    assert colours == [COLOURS["before"], COLOURS["after"]]
    # The first line joins the true hips, whose middle is the centre.
    hips = walk[0, [2, 3]]
    expected = (hips - hips.mean(0))[:, [2, 1]]
    np.testing.assert_allclose(panels["from the side"][0].lines[0].get_xydata(), expected)
    shown = panels["flow error" if true_flow else "flow change"]
    assert [panel.images[0].get_array().mean() for panel in shown] == maps
    bars = [(bar.get_width(), bool(bar.get_hatch())) for bar in panels["MPJPE"][0].patches]
    assert bars == [(50, False), (30, False), (40, True)]
