import re

import numpy as np
import pandas as pd
import pytest
from studies import INITIAL, make_row, parse_tables

from flowpose.evaluation.tables.action_table import write_action_table
from flowpose.evaluation.tables.study import read_means

ACTIONS = {"a": "Walking", "b": "Walking 1", "c": "Sitting", "d": "Eating"}


@pytest.fixture
def paths(write_study, tmp_path):
    """The second sequence has 30 frames, and the others have 10."""
    results = [
        (make_row(INITIAL), {"mpjpe_mm": [4, 8, 1, 4], "epe_px": [1, 1, np.nan, 3]}),
        (make_row("filter"), {"mpjpe_mm": [2, 4, 1, 2]}),
        (make_row("guided"), {"mpjpe_mm": [3, np.nan, 1, 3]}),
    ]
    recordings = {name: ["S9", action] for name, action in ACTIONS.items()}
    study, files = write_study(results, n_frames=[10, 30, 10, 10], recordings=recordings)
    paths = [tmp_path / f"by_action.{kind}" for kind in ("csv", "md")]
    write_action_table(study, read_means(study, files), *paths)
    return paths


@pytest.mark.slow
def test_means_are_over_frames_and_over_activities(paths):
    row = pd.read_csv(paths[0]).loc[0, "Eating":"high"]
    walking, over_frames = (10 * 4 + 30 * 8) / 40, (10 * 4 + 30 * 8 + 10 * 1 + 10 * 4) / 60
    half = 4.30265 * 3 / np.sqrt(3)
    assert row.tolist() == pytest.approx([4, 1, walking, over_frames, 4, 4 - half, 4 + half], 1e-5)


@pytest.mark.slow
def test_each_main_metric_has_a_table_in_which_cells_may_be_empty(paths):
    pose, flow = parse_tables(paths[1].read_text())
    assert pose[0][:4] == ["method", "Eating", "Sitting", "Walking"]
    assert pose[1] == [INITIAL, "4.0", "1.0", "7.0", "5.5", "4.0", "7.5"]
    assert flow[1:] == [[INITIAL, "3.000", "", "1.000", "1.400", "2.000"]]
    assert not any("nan" in path.read_text().lower() for path in paths)


def test_each_mean_states_its_sequences_and_a_partial_one_is_marked(paths):
    pose, _ = parse_tables(paths[1].read_text())
    assert pose[-1][1:6] == ["3.0", "1.0", "3.0† (n = 1)", "2.3† (n = 3)", "2.3† (n = 3)"]
    md = paths[1].read_text()
    assert re.findall(r"\| +n = (\d)", md)[:5] == list("11244") and "3 actions" in md
    assert pose[2][:6] == ["filter", "2.0", "1.0", "3.5", "2.8", "2.2"]
    counts = pd.read_csv(paths[0]).loc[:, "partial":].to_numpy().tolist()
    assert counts[2:] == [[True, 3, 3, 1, 1, 1], [False, 2, 3, 1, 0, 2]]
