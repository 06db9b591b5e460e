"""`make table` is calm, and a report works after it."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from forked_snakemake import run_snakemake
from toy import ONE_THREAD, ROOT

pytestmark = pytest.mark.slow


def make_table(project):
    """Run `make table` with the packages of the tests. Return its exit code and its lines."""
    for name in ("Makefile", "maintainers.mk"):
        shutil.copy(ROOT / name, project.folder)
    options = " ".join(["--configfile", project.configfile, *ONE_THREAD])
    variables = [f"BIN={Path(sys.executable).parent}", f"CONFIG={options}", "CORES=2"]
    command = ["make", "--no-print-directory", "--old-file=.venv/workflow", "table", *variables]
    done = subprocess.run(
        command, cwd=project.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False
    )
    return done.returncode, done.stdout.decode().strip().split("\n")


def test_a_run_has_one_bar_its_table_and_two_paths(project):
    project.set("exports", ["table.csv", "page.html"])
    (project.folder / "results/toy/table.md").unlink()
    shutil.rmtree(project.folder / "results/toy/right/scores")
    code, lines = make_table(project)
    assert code == 0 and len(lines) < 50, lines
    (bar,) = (line for line in lines if " steps, " in line)
    assert re.search(r" (\d+)/\1 steps", bar)
    assert lines[-2] == "Figure: results/toy/figure.png" and lines[-1].endswith("/page.html")
    assert any(line.startswith("| first estimate") for line in lines)
    assert (
        "Method: algorithm guided" in (project.folder / "results/toy/right/page.html").read_text()
    )
    assert make_table(project)[1][-1].startswith("Nothing to be done")

    # It needs neither targets nor --cores.
    arguments = ["--configfile", project.configfile, "--report", "report.html"]
    code, text = run_snakemake(arguments, project.folder)
    assert code == 0, text
    report = (project.folder / "report.html").read_text()
    assert "results/toy/figure.png" in report and "results/toy/right/page.html" in report


def test_a_failed_run_ends_with_the_reason_and_the_log(project):
    project.keep_only("right")
    (project.folder / "inputs/right.avi").write_text("no video")
    code, lines = make_table(project)
    assert code != 0 and len(lines) < 20, lines
    log, _, reason = lines[-2].partition(": ")
    assert "right.avi" in reason and reason in (project.folder / log).read_text()


def test_a_run_that_cannot_start_says_why(project):
    locks = project.folder / ".snakemake/locks"
    locks.mkdir(exist_ok=True, parents=True)
    (locks / "0.output.lock").write_text("results/table.csv\n")
    (project.folder / "results/table.csv").unlink()
    code, lines = make_table(project)
    assert code != 0 and "--unlock" in " ".join(lines), lines
