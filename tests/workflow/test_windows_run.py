"""A sequence whose flow is divided into windows."""

import pandas as pd
import pytest
from toy import TABLE

pytestmark = pytest.mark.slow


def test_windows_change_no_result(project):
    expected = pd.read_csv(project.folder / TABLE).query("sequence == 'right' and cycle < 2")
    project.write_config(project.config | {"dataset": "parts", "windows": 2, "cycles": 1})
    project.keep_only("right")
    run = project.snakemake()
    assert run.ok, run.text
    jobs = {"estimate_flow": 4, "adapt_flow": 2, "finetune": 1, "join_flow": 3}
    assert jobs.items() <= run.jobs().items()
    table = pd.read_csv(project.folder / TABLE).query("sequence == 'right'")
    tables = (rows.drop(columns="dataset").reset_index(drop=True) for rows in (table, expected))
    pd.testing.assert_frame_equal(*tables)
    assert not list(project.folder.glob("results/parts/right/*_of_*"))
    assert project.planned() == {}
