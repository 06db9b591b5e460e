"""`flowpose study` from a package that is installed outside the repository."""

import re
from collections import Counter

import pandas as pd
import pytest
from installed import SHORT, Installed, prepare_folder
from toy import ROOT, TABLE

pytestmark = pytest.mark.slow
SNAKEMAKE = "python", "-m", "snakemake", "--cores", "2"
# Each job starts a Python of its own. These rows read all of the package's data files.
ROWS = "methods=[{algorithm: paper, flow: raft-int8, cycles: 1}, {algorithm: guided}]"
SCRIPT = """
from pathlib import Path

from running.job import job, read_settings

with job(snakemake):
    Path(snakemake.output[0]).write_text(read_settings(snakemake.input.settings)["threshold"])
"""


@pytest.fixture(scope="module", params=["wheel", pytest.param("git", marks=pytest.mark.release)])
def installed(request, tmp_path_factory):
    return Installed.install(tmp_path_factory.mktemp("installed"), request.param)


@pytest.fixture(scope="module")
def study(installed, tmp_path_factory, downloads):
    """The folder of a finished study, which has been moved since, and the output of its run."""
    folder = prepare_folder(tmp_path_factory.mktemp("study") / "first", downloads)
    run = installed.run(folder, "flowpose", "study", "clips", *SHORT, ROWS)
    assert run.ok, run.text
    return folder.rename(folder.with_name("moved")), run.text


def test_only_flowpose_is_at_the_top_of_the_packages(installed):
    names = {path.name.partition("-")[0] for path in installed.packages.iterdir()}
    assert names == {"flowpose", "borrowed.pth"}


def test_the_check_of_a_gpu_is_installed(installed, tmp_path):
    run = installed.run(tmp_path, "flowpose", "gpu-check", "--help")
    assert run.ok and "Usage: flowpose gpu-check" in run.text, run.text


def test_one_command_gives_the_table_and_names_the_results(installed, study):
    folder, text = study
    table = pd.read_csv(folder / TABLE, index_col="method")
    paper, initial = table.loc["paper"], table.iloc[0]
    assert len(table) == 3 and paper["pose_flow_px"] < 0.9 * initial["pose_flow_px"]
    assert re.search(r"takes about .*steps, ", text, re.DOTALL)
    named = re.findall(r" (results/study/\S+)", text)
    endings = "table.md", "my/cycles.png", "flow_1.h5", "weights_1.pt", "pose_1.h5"
    assert all(any(path.endswith(ending) for path in named) for ending in endings)
    assert all((folder / path).stat().st_size for path in named)
    assert "1 finished" in installed.run(folder, "flowpose", "study", "--status").text


def test_snakemake_alone_repeats_what_has_changed_in_the_moved_folder(installed, study):
    folder, _ = study
    assert "Nothing to be done" in installed.run(folder, *SNAKEMAKE).text
    change = "--config", "refinements={paper: {steps: 10}}"
    run = installed.run(folder, *SNAKEMAKE, TABLE, "--dry-run", *change)
    jobs = Counter(["refine_pose_paper", "score", "make_tables", "copy_table"], write_settings=2)
    assert run.ok and run.jobs() == jobs, run.text


def test_a_rule_of_ones_own_runs_again_after_an_edit_of_its_script(installed, study):
    """It is the example in the README of the rules."""
    folder, page = study[0], (ROOT / "workflow/rules/README.md").read_text()
    files = {
        "Snakefile": (folder / "Snakefile").read_text() + '\ninclude: "workflow/rules/speed.smk"\n',
        "workflow/rules/speed.smk": re.search("(?s)```python\n(rule measure_speed.*?)```", page)[1],
        "workflow/scripts/stages/measure_speed.py": SCRIPT,
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    target = "results/study/my/flows/raft-int8/speed.csv"
    for script, expected in (SCRIPT, "2"), (SCRIPT.replace("write_text(", "write_text(2 * "), "22"):
        (folder / "workflow/scripts/stages/measure_speed.py").write_text(script)
        run = installed.run(folder, *SNAKEMAKE, target, "--config", "custom={threshold: 2}")
        assert run.ok and (folder / target).read_text() == expected, run.text
