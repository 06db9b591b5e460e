"""Several datasets can share a folder of results. Runs of one do not damage the others."""

import re

import pytest
import yaml
from faulty_runs import Fault
from toy import TABLE, Project

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def two(finished, tmp_path_factory):
    """Two finished datasets. Copy the project before you change it."""
    project = finished.copy(tmp_path_factory.mktemp("two") / "project")
    add_another(project)
    run = run_another(project)
    assert run.ok, run.text
    return project


def add_another(project):
    """Add the config of another dataset, with one of the sequences and one method."""
    config = project.config | {"dataset": "another", "methods": project.config["methods"][:1]}
    del config["sequences"]["Walking 1"]
    (project.folder / "config" / "another.yaml").write_text(yaml.safe_dump(config))


def run_another(project, *arguments, target=TABLE):
    """Run the workflow with the config of the other dataset."""
    return Project(project.folder, "config/another.yaml").snakemake(*arguments, target=target)


@pytest.mark.release
def test_a_data_set_that_fails_leaves_the_tables_of_others(project):
    add_another(project)
    before = (project.folder / TABLE).read_bytes()
    video = project.folder / "inputs" / "right.avi"
    video.rename(video.with_suffix(".good"))
    video.write_text("no video")
    failed = run_another(project)
    video.with_suffix(".good").rename(video)
    assert not failed.ok
    assert "extract_frames right: inputs/right.avi: " in failed.text
    assert (project.folder / TABLE).read_bytes() == before
    assert "exclude=" not in failed.text
    assert project.planned() == {}


def test_the_table_follows_from_the_config_alone(two, tmp_path):
    """The table of the first dataset is older than results/table.csv, and replaces it."""
    project = two.copy(tmp_path / "project")
    results = project.folder / "results"
    assert (project.folder / TABLE).read_text() == (results / "another/table.csv").read_text()
    run = project.snakemake()
    assert run.ok and run.jobs() == {"copy_table": 1}, run.text
    assert (project.folder / TABLE).read_text() == (results / "toy/table.csv").read_text()
    assert project.planned() == {}
    assert project.planned("--config", "dataset=new")["make_tables"] == 1


@pytest.mark.release
def test_a_data_set_can_update_its_table_while_another_writes_the_shared_tables(history):
    own = "results/b/table.csv"
    assert history.run(own, dataset="b").ok
    # The killed run keeps its locks.
    assert not history.run(TABLE, "--force", fault=Fault("survivor")).ok
    assert "Directory cannot be locked" in history.run("--force").text
    run = history.run(own, "--force", dataset="b")
    assert run.ok and run.jobs() == {"make_tables": 1}, run.text


@pytest.mark.release
def test_a_report_shows_its_own_data_set(two):
    run = run_another(two, "--report", "another.html", target="results/another/table.csv")
    assert run.ok, run.text
    report = (two.folder / "another.html").read_text()
    assert "results/another/table.csv" in report
    assert "results/toy" not in report and '"results/table.csv"' not in report


def test_a_sequence_outside_the_config_is_not_a_target(project):
    run = project.snakemake("--dry-run", target="results/toy/nobody/frames.h5")
    assert not run.ok
    assert re.search("sequence.*'nobody'", run.text) and "KeyError" not in run.text


def test_a_result_of_a_sequence_outside_the_config_can_be_an_input(project):
    config = project.config
    del config["sequences"]["Walking 1"]
    config["flows"]["small"]["weights"] = "results/toy/Walking 1/paper/toy.small.fast/weights_1.pt"
    project.write_config(config)
    target = "results/toy/right/guided/toy.small.guided/small/flow_1.h5"
    planned = project.planned("--forceall", target=target)
    assert planned["estimate_flow"] == planned["adapt_flow"] == planned["extract_frames"] == 1
