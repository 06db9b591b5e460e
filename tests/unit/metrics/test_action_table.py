import numpy as np
import pandas as pd
import pytest

from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.pose import POSE_METRICS
from flowpose.metrics.sequence import METRICS, SUBSTITUTE_FOR
from flowpose.metrics.summary_tables import build_action_table, write_action_table

# All metrics have values here, so the substitutes have no rows.
SHOWN = [metric for metric in METRICS if metric.name not in SUBSTITUTE_FOR]
ACTIVITIES = {"walk": "Walking", "walk 1": "Walking", "sit": "Sitting", "fall": "Falling"}
ORDER = ("Falling", "Sitting", "Standing", "Walking")


@pytest.fixture
def table(metric_files):
    """Two sequences of one activity, of 10 and 30 frames, and one each of two other activities."""
    files = {
        "walk": metric_files("walk", poses=[4], flows=[4, 2]),
        "walk 1": metric_files("walk 1", poses=[8], flows=[8, 4], n_frames=30, n_scored=30),
        "sit": metric_files("sit", poses=[1], flows=[1, 0.5]),
        "fall": metric_files("fall", poses=[4], flows=[4, 2]),
    }
    return build_action_table("ours", files, ACTIVITIES, ORDER)


def test_means_are_over_frames_and_over_activities(table):
    rows = table.drop(columns="method").set_index(["metric", "when"])
    walking = (10 * 4 + 30 * 8) / 40
    over_frames = (10 * 4 + 30 * 8 + 10 * 1 + 10 * 4) / 60
    expected = np.array([4, 1, walking, over_frames, (4 + 1 + walking) / 3])
    for metric in SHOWN:
        np.testing.assert_allclose(rows.loc[(metric.name, "before")].iloc[:5], expected)
    np.testing.assert_allclose(rows.loc[("epe_px", "after")].iloc[:5], expected / 2)
    np.testing.assert_allclose(rows.loc[("mpjpe_mm", "after")].iloc[:5], expected)


def test_an_activity_without_values_has_an_empty_cell(metric_files, tmp_path):
    files = {
        "walk": metric_files("walk", poses=[np.nan], flows=[4]),
        "sit": metric_files("sit", poses=[1], flows=[1]),
    }
    table = build_action_table("ours", files, ACTIVITIES, ORDER)
    poses, flows = ({metric.name for metric in metrics} for metrics in (POSE_METRICS, FLOW_METRICS))
    assert set(table["metric"]) == poses | flows - {"pose_flow_height_percent"}
    assert set(table["metric"][table["Walking"].isna()]) == poses
    paths = [tmp_path / f"by_action.{kind}" for kind in ("csv", "md", "tex")]
    write_action_table(table, "h36m", paths)
    assert not any("nan" in path.read_text().lower() for path in paths)


def test_files_have_headings_and_digits_of_the_metrics(table, tmp_path):
    csv, markdown, latex = (tmp_path / f"by_action.{kind}" for kind in ("csv", "md", "tex"))
    write_action_table(table, "h36m", (csv, markdown, latex))
    pd.testing.assert_frame_equal(pd.read_csv(csv), table, check_dtype=False)
    lines = markdown.read_text().splitlines()
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if "|" in line]
    assert len(rows) == 2 + 2 * len(SHOWN)
    indexed = table.set_index(["metric", "when"])
    half = (indexed["high"] - indexed["low"]) / 2
    before, after = half[("mpjpe_mm", "before")], half[("epe_px", "after")]
    assert before > 0.1
    # Both poses are alike: both are best.
    names = ["**4.0**", "**1.0**", "**7.0**", "**5.5**", f"**4.0** ± {before:.1f}"]
    assert ["ours", "MPJPE (mm)", "before", *names] in rows
    names = ["**2.000**", "**0.500**", "**3.500**", "**2.750**", f"**2.000** ± {after:.3f}"]
    assert ["ours", "EPE at the joints (px)", "after", *names] in rows
    tex = latex.read_text()
    assert r"EPE at the joints (px) & after & \textbf{2.000} & \textbf{0.500}" in tex
    assert rf"\textbf{{2.000}} $\pm$ {after:.3f} \\" in tex
