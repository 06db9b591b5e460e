"""The numbers and labels in comparison.pdf."""

import numpy as np
import pytest
from studies import FIRST, make_row, make_two_factors

from flowpose.tables.study import read_means
from flowpose.viz.differences import draw_differences


@pytest.fixture
def draw(write_study, monkeypatch):
    """Draw a study. Return the rows of its figure."""

    def run(results):
        (study, files), figures = write_study(results), []
        monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
        draw_differences(study, read_means(study, files))
        figures[0].draw_without_rendering()
        return figures[0].subfigs

    return run


def test_a_grid_has_a_curve_for_each_estimator_and_other_rows_are_listed(draw):
    grid, others = draw(make_two_factors())
    assert [text.get_text() for text in grid.legends[0].get_texts()] == [
        f"guided, estimator {name}, minus its first estimate" for name in ("mine", "lifter")
    ]
    assert grid.axes[0].get_xlabel() == "refinement.sigma_flow_m"
    # Student's interval for three values that are 1 apart.
    interval = np.array([-2.484138, 2.484138])
    for n, (line, _, (bars,)) in enumerate(grid.axes[0].containers, 1):
        expected = [[0.01, -2 * n], [0.03, -6 * n], [0.1, -20 * n]]
        np.testing.assert_allclose(line.get_xydata(), expected)
        np.testing.assert_allclose(bars.get_segments()[0][:, 1], n * (interval - 2), 1e-5)
    ((_, _, (bars,)),) = others.axes[0].containers
    np.testing.assert_allclose(bars.get_segments()[0][:, 0], interval - 1, 1e-5)
    assert others.axes[0].get_yticklabels()[0].get_text() == "filter\nminus its first estimate"


@pytest.mark.parametrize(
    ("changes", "has_curve"),
    [({}, True), ({"estimator": "other"}, False), ({"compared_with": "guided, 1"}, False)],
)
def test_rows_on_a_curve_differ_in_nothing_else(draw, changes, has_curve):
    """The flow of the crops changes together with the first flow."""
    rows = [make_row(FIRST)]
    for n, more in ((1, {}), (2, {}), (3, changes)):
        settings = {"flow.iterations": n, "crop_flow.iterations": n}
        parts = {"flow": f"raft{n}", "crop_flow": f"raft{n}"}
        rows.append(make_row(f"guided, {n}", settings=settings, **parts, **more))
    (area,) = draw([(row, {"epe_px": [n]}) for n, row in enumerate(rows)])
    assert (area.axes[0].get_xlabel() == "flow.iterations") == has_curve


def test_a_first_estimate_alone_has_no_differences(draw):
    assert not draw([(make_row(FIRST), {"mpjpe_mm": [1]})])
