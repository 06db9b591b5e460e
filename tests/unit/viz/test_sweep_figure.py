"""What sweep.png plots."""

from dataclasses import replace

import numpy as np
import pytest
from matplotlib.figure import Figure
from scipy.stats import ttest_1samp
from studies import make_sweep

from flowpose.evaluation.tables.study import read_means
from flowpose.viz.sweep_figure import _set_axis, draw_sweep


def test_the_plot_has_the_means_their_intervals_the_seeds_and_the_references(
    write_study, monkeypatch
):
    rows, runs = make_sweep()
    study, files = write_study(runs)
    study, figures = replace(study, methods=rows), []
    monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
    draw_sweep(study, read_means(study, files))
    (panel,) = figures[0].axes
    lines = {line.get_linestyle(): line for line in reversed(panel.lines)}
    assert [lines[style].get_ydata()[0] for style in (":", "--")] == [40, 43]
    np.testing.assert_allclose(lines["-"].get_xydata(), [[-3, 41], [-1, 38]])
    (bar,) = panel.containers[1].lines[2][0].get_segments()
    np.testing.assert_allclose(bar[:, 1] - 40, ttest_1samp([0, 0, -6], 0).confidence_interval())
    seeds = [line.get_ydata() for line in panel.lines if line.get_marker() == "x"]
    np.testing.assert_allclose(seeds, [[39, 40, 44], [36, 37, 41]])


@pytest.mark.parametrize(
    ("values", "places"),
    [
        ([0, 100, 10], [0, 100, 10]),
        (["30 px", "20px"], [30, 20]),
        (["30 px", "3 %"], [0, 1]),
        ([60, "null"], [0, 1]),
    ],
)
def test_only_values_with_one_unit_are_placed_by_their_size(values, places):
    found = _set_axis(Figure().subplots(), "finetuning.key", values, 20)
    assert found == dict(zip(values, places, strict=True))
