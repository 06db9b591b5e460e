"""The numbers that the figure of a dataset shows."""

import re
from collections import defaultdict

import numpy as np
import pandas as pd
import pytest
from matplotlib.figure import Figure

from flowpose.evaluation.tables.study import INITIAL, MethodRow, StudyDescription
from flowpose.viz.cycles_figure import draw_cycles
from flowpose.viz.methods_figure import Estimate, Example, draw_methods
from flowpose.viz.palette import COLOURS
from flowpose.viz.panels import _save_figure, draw_losses


def legend(panel):
    return [text.get_text() for text in panel.get_legend().get_texts()]


def test_the_same_figure_gives_the_same_file(tmp_path):
    for name in ("a", "b"):
        figure = Figure(figsize=(1, 1))
        figure.subplots().plot([1, 2])
        _save_figure(figure, tmp_path / f"{name}.pdf", tmp_path / f"{name}.png")
    for kind in ("pdf", "png"):
        assert (tmp_path / f"a.{kind}").read_bytes() == (tmp_path / f"b.{kind}").read_bytes()


def test_the_curves_of_the_cycles_begin_at_their_own_initial_flow(walk, monkeypatch):
    def paper(label, cycles, finetuning):
        parts = {"flow": "raft", "finetuning": finetuning, "cycles": cycles}
        settings = {"finetuning.max_steps": 0 if finetuning == "no-steps" else 9}
        return MethodRow("", f"{label}, {cycles} cycles", label, "paper", parts, None, settings)

    errors = [
        (MethodRow("", "dis", "", INITIAL, {"flow": "dis"}), 9),
        (MethodRow("", "raft", "", INITIAL, {"flow": "raft"}), 5),
        (paper("fast", 3, "fast"), 3),
        (paper("fast", 2, "fast"), 4),
        (paper("control", 2, "no-steps"), 6),
        (paper("pose only", 1, "none"), 5),
    ]
    study = StudyDescription("mine", {row.name: row for row, _ in errors}, ["a", "b"])
    index = pd.MultiIndex.from_product(
        [study.methods, study.sequences], names=["method", "sequence"]
    )
    means = pd.DataFrame({"epe_px": [x + step for _, x in errors for step in (-1.0, 1.0)]}, index)
    before, after = (
        Estimate(10 + 5 * walk[0, :, :2], walk[0], np.full((24, 32, 2), [x, 0.0])) for x in (1, 5)
    )
    example = Example(0, np.zeros((24, 32, 3), np.uint8), before, {"raft": before, "fast": after})
    monkeypatch.setattr("flowpose.viz.panels._save_figure", lambda x, _: figures.append(x))
    figures = []
    draw_cycles(example, study, means, "cycles.png")
    *_, change, curves = figures[0].axes
    assert (change.images[0].get_array() == 4).all()
    assert {line.get_label(): line.get_xydata().tolist() for line in curves.lines} == {
        "fast": [[0, 5], [2, 4], [3, 3]],
        "control": [[0, 5], [2, 6]],
    }
    assert [line.get_linestyle() for line in curves.lines] == ["-", "--"]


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
    example = Example(0, np.zeros((24, 32, 3), np.uint8), estimate(true_flow), methods)
    monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
    draw_methods(example, study, pd.DataFrame({"mpjpe_mm": [50.0, 30, 40]}, index), [])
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
