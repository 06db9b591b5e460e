"""The numbers and labels in comparison.pdf."""

import numpy as np
import pytest
from studies import INITIAL, make_row, make_two_factors

from flowpose.evaluation.tables.study import read_means
from flowpose.viz.differences import draw_differences

# Student's interval for three values that are 1 apart.
INTERVAL = np.array([-2.484138, 2.484138])


@pytest.fixture
def draw(write_study, monkeypatch):
    """Draw a study. Return the lines of its figure, and at last its footer."""

    def run(results):
        (study, files), figures = write_study(results), []
        monkeypatch.setattr("flowpose.viz.panels._save_figure", figures.append)
        draw_differences(study, read_means(study, files))
        figures[0].draw_without_rendering()
        return figures[0].subfigs

    return run


def read_labels(axes):
    return [label.get_text() for label in axes.get_yticklabels()]


def read_titles(area):
    return [axes.get_title(loc="left") for axes in area.axes]


def test_a_grid_has_a_curve_for_each_estimator_and_other_rows_are_listed(draw):
    grid, others, _ = draw(make_two_factors())
    *curves, baseline = (text.get_text() for text in grid.legends[0].get_texts())
    for label, name in zip(curves, ("mine", "lifter"), strict=True):
        assert label.startswith(f"guided, estimator {name}, ") and INITIAL in label
    assert baseline == "baseline"
    errors, differences = grid.axes
    assert errors.get_xlabel() == differences.get_xlabel() == "refinement.sigma_flow_m"
    # The lifter gains more, but its error stays higher.
    expected = [[78, 74, 60], [80] * 3, [106, 98, 70], [110] * 3]
    np.testing.assert_allclose([line.get_ydata() for line in errors.lines], expected)
    for n, (line, _, (bars,)) in enumerate(differences.containers, 1):
        expected = [[0.01, -2 * n], [0.03, -6 * n], [0.1, -20 * n]]
        np.testing.assert_allclose(line.get_xydata(), expected)
        np.testing.assert_allclose(bars.get_segments()[0][:, 1], n * (INTERVAL - 2), 1e-5)
    errors, differences = others.axes
    assert [line.get_xdata()[0] for line, *_ in errors.containers] == [80, 79]
    _, _, (bars,) = differences.containers[1]
    np.testing.assert_allclose(bars.get_segments()[0][:, 0], INTERVAL - 1, 1e-5)
    assert read_labels(errors) == ["initial estimate, mine", "filter"]
    empty, label = read_labels(differences)
    assert not empty and INITIAL in label
    assert "lower" in errors.get_xlabel() and "lower" not in differences.get_xlabel()


def test_an_estimator_has_its_colour_in_all_panels(draw):
    grid, others, footer = draw(make_two_factors())
    mine, lifter = (line.get_color() for line, *_ in grid.axes[1].containers)
    assert mine != lifter
    assert [line.get_color() for line in grid.axes[0].lines] == [mine, mine, lifter, lifter]
    assert {line.get_color() for axes in others.axes for line, *_ in axes.containers} == {mine}
    assert [text.get_text() for text in footer.legends[0].get_texts()][:2] == ["mine", "lifter"]


def test_a_metric_that_no_row_changes_has_no_panels(draw):
    results = [(row, values | {"epe_px": [1, 2, 3]}) for row, values in make_two_factors()]
    *areas, footer = draw(results)
    assert [read_titles(area)[0] for area in areas] == ["MPJPE, 3 sequences"] * 2
    notes = footer.texts[0].get_text()
    assert "EPE at the joints" in notes and "MPJPE" not in notes


def test_each_panel_and_row_states_its_own_sequences(draw):
    results = [
        (make_row(INITIAL), {"mpjpe_mm": [1, 2, 9, np.nan, np.nan]}),
        (make_row("guided"), {"mpjpe_mm": [2, 3, np.nan, np.nan, np.nan]}),
    ]
    area, footer = draw(results)
    errors, differences = read_titles(area)
    assert errors == "MPJPE, 3 sequences" and differences.endswith(" 2 sequences")
    assert read_labels(area.axes[0]) == [INITIAL, "guided† (n = 2)"]
    assert "†" in footer.texts[0].get_text()


@pytest.mark.parametrize(
    ("changes", "has_curve"),
    [({}, True), ({"estimator": "other"}, False), ({"compared_with": "guided, 1"}, False)],
)
def test_rows_on_a_curve_differ_in_nothing_else(draw, changes, has_curve):
    """The flow of the crops changes together with the initial flow."""
    rows = [make_row(INITIAL)]
    for n, more in ((1, {}), (2, {}), (3, changes)):
        settings = {"flow.iterations": n, "crop_flow.iterations": n}
        parts = {"flow": f"raft{n}", "crop_flow": f"raft{n}"}
        rows.append(make_row(f"guided, {n}", settings=settings, **parts, **more))
    area, _ = draw([(row, {"epe_px": [n]}) for n, row in enumerate(rows)])
    assert (area.axes[0].get_xlabel() == "flow.iterations") == has_curve


def test_a_initial_estimate_alone_has_its_errors_but_no_differences(draw):
    area, _ = draw([(make_row(INITIAL), {"mpjpe_mm": [1]})])
    assert read_titles(area) == ["MPJPE, 1 sequence"]
