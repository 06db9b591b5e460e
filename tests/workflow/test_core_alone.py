"""The core needs neither of its two applications."""

import shutil

import pandas as pd
import pytest
from toy import CONFIG, TABLE, new_project, write_inputs

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def core(tmp_path_factory):
    """One sequence of the toy project with both methods, and without the applications."""
    config = CONFIG | {"mode": "both", "paper": {"steps": 20}}
    project = new_project(tmp_path_factory.mktemp("core") / "project", config)
    write_inputs(project.folder / "inputs")
    project.keep_only("right")
    for name in ("motion", "views"):
        shutil.rmtree(project.folder / "workflow/scripts/flowpose" / name)
        (project.folder / f"workflow/rules/{name}.smk").unlink()
        project.edit("Snakefile", f'include: "workflow/rules/{name}.smk"', "")
    shutil.rmtree(project.folder / "workflow/scripts/planning/views")
    project.edit("Snakefile", "planning.views.dataset", "planning.dataset")
    return project


def test_both_methods_make_their_table_and_figures(core, finished):
    run = core.snakemake(target=["all", "results/toy/right/pose.csv"])
    assert run.ok, run.text
    table, whole = (
        pd.read_csv(project.folder / TABLE).query("sequence == 'right'")
        for project in (core, finished)
    )
    mpjpe = table.set_index(["method", "cycle"])["mpjpe_mm"]
    assert mpjpe["ours (fast)"].tolist() == whole["mpjpe_mm"].tolist()
    assert mpjpe["paper (fast)", 2] != mpjpe["paper (fast)", 0]


@pytest.mark.parametrize(
    ("key", "message"),
    [("offset=1", "offset: unknown key"), ("exports=[page.html]", "exports: expected one of")],
)
def test_their_keys_and_exports_are_unknown(core, key, message):
    run = core.snakemake("--dry-run", "--config", key)
    assert not run.ok and message in run.text
