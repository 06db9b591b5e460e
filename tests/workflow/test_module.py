"""The workflow runs as a module of another workflow, and in any working directory."""

import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pandas as pd
import pytest
import yaml
from faulty_runs import Fault
from toy import CONFIG, ROOT, Project, Run

# Like the output of snakedeploy, but with a prefix for the names of rules in the last line.
DEPLOYED = """
configfile: "config/config.yaml"


module flowpose:
    snakefile:
        {snakefile}
    config:
        config
{more}

use rule * from flowpose as flowpose_*
"""
SNAKEFILE = ROOT / "workflow" / "Snakefile"
TABLES = ["results/table.csv", "results/toy/table.csv"]


def deploy(folder: Path, snakefile: str, config: dict, more: str = "") -> Project:
    """Create a workflow that uses this one as a module."""
    for name in ("workflow", "config"):
        (folder / name).mkdir(parents=True)
    (folder / "config" / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
    text = DEPLOYED.format(snakefile=snakefile, more=more)
    (folder / "workflow" / "Snakefile").write_text(text)
    return Project(folder, configfile=None)


def without_sources(finished: Project, folder: Path, *kept: str) -> Path:
    """Copy the toy project's results and inputs to a folder, without the workflow."""
    for name in ("results", ".snakemake", "inputs", *kept):
        shutil.copytree(finished.folder / name, folder / name)
    return folder


def elsewhere(folder: Path, *arguments: str | Path) -> Run:
    """Plan a run of this workflow in another working directory."""
    command = [sys.executable, "-m", "snakemake", "--dry-run", "--snakefile", SNAKEFILE]
    done = subprocess.run(
        [*command, *arguments], cwd=folder, capture_output=True, text=True, check=False
    )
    return Run(done.returncode == 0, done.stdout + done.stderr)


@pytest.mark.release
def test_results_are_current_wherever_the_workflow_lies(finished, tmp_path):
    """Snakemake finds the default profile of the workflow from any folder."""
    folder = without_sources(finished, tmp_path / "data")
    toy = finished.folder / "config" / "toy.yaml"
    run = elsewhere(tmp_path, "--directory", folder, "--configfile", toy, "--", *TABLES)
    assert run.ok and "Using workflow specific profile" in run.text, run.text
    assert run.jobs() == {} and "Nothing to be done" in run.text


@pytest.mark.release
def test_a_module_reuses_the_trainings_of_a_study_and_gets_its_table(finished, tmp_path):
    """Its settings files differ, because it knows the user's files by their paths and dates."""
    folder = without_sources(finished, tmp_path / "user", "profiles")
    project, table = deploy(folder, repr(str(SNAKEFILE)), CONFIG), "results/toy/table.tex"
    (folder / "results/toy/table.csv").unlink()
    run = project.snakemake("--report", "report.zip", "--report-after-run", target=table)
    assert run.ok, run.text
    n_trainings = run.jobs()["flowpose_finetune"] + run.jobs()["flowpose_finetune_again"]
    assert run.text.count("the same training was done before") == n_trainings == 4
    before, after = (each.read_table("results/toy/table.csv") for each in (finished, project))
    pd.testing.assert_frame_equal(after, before, check_exact=True)
    assert project.planned(target=table) == {}
    # The report of the user's workflow must not have the introduction of flowpose.
    with zipfile.ZipFile(folder / "report.zip") as archive:
        page = archive.read("report/report.html").decode()
    # A caption names this package, and the introduction has the link to the paper.
    assert "booktabs" in page and "2210.15121" not in page


@pytest.mark.slow
def test_a_module_without_the_profile_is_refused(finished, tmp_path):
    project = deploy(without_sources(finished, tmp_path / "user"), repr(str(SNAKEFILE)), CONFIG)
    run = project.snakemake("--dry-run")
    assert not run.ok and f"{ROOT}/profiles/default" in run.text, run.text


@pytest.mark.slow
def test_the_table_of_a_module_follows_a_failed_job_and_a_video_that_is_made_again(history):
    """The video does not exist yet when the first run is planned."""
    rule = "rule film:\n  input: 'raw.avi'\n  output: 'inputs/right.avi'\n"
    history.use_as_module(rule + "  shell: 'cp {input} {output}'\n")
    (history.folder / "inputs/right.avi").rename(history.folder / "raw.avi")
    history.check_table()
    history.switch("epochs")
    assert not history.fail(Fault("refused")).ok
    history.check_table()
    shutil.copy(history.installation.inputs / "other.avi", history.folder / "raw.avi")
    history.switches |= {"video"}
    history.check_table()
    assert history.planned() == {}


@pytest.mark.release
def test_an_outdated_result_of_a_module_that_cannot_be_made_again_is_an_error(history):
    history.use_as_module()
    assert history.run().ok
    history.switch("frames")
    (history.folder / "inputs/right.avi").unlink()
    run = history.run()
    assert not run.ok and "inputs/right.avi" in run.text, run.text


@pytest.mark.release
def test_the_demo_is_found_from_any_folder(tmp_path):
    run = elsewhere(tmp_path, "--", "results/table.csv")
    assert run.ok and f"{ROOT}/resources/demo/mediapipe.npz" in run.text, run.text
    assert list(tmp_path.glob("[!.]*")) == []


def test_rules_with_a_prefix_keep_their_time_limits_and_can_be_grouped(finished, tmp_path):
    folder = without_sources(finished, tmp_path / "user", "profiles")
    project = deploy(folder, repr(str(SNAKEFILE)), CONFIG)
    run = project.snakemake("--dry-run", "--forceall", "--profile", "profiles/generic")
    limits = dict(re.findall(r"rule flowpose_(\w+):\n(?: .*\n)*? .*runtime=(\d+)", run.text))
    expected = {"finetune": "11", "finetune_again": "11", "adapt_flow": "11", "score": "3"}
    assert expected.items() <= limits.items(), run.text
    assert "Group job" not in run.text
    for rule in ("score", "gather_scores"):
        project.edit("profiles/generic/config.yaml", f"  {rule}:", f"  flowpose_{rule}:")
    run = project.snakemake("--dry-run", "--forceall", "--profile", "profiles/generic")
    assert "Group job measure" in run.text, run.text
