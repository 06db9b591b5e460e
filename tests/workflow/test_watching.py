"""`make status` beside real runs, the order of their jobs, and Snakemake's own load."""

import os
import re
import signal
import subprocess
import sys
import time

import h5py
import pytest
from forked_snakemake import run_snakemake
from toy import CONFIG, ONE_THREAD, TABLE

pytestmark = pytest.mark.slow

FILTER = "workflow/scripts/stages/filter_pose.py"
SNAKEMAKE = [sys.executable, "-m", "snakemake", "--cores", "2"]
IN_JOB = "with job(snakemake) as provenance"


def read_status(project) -> str:
    """Run the program of `make status`, which must change no file."""

    def read_dates():
        return {path: path.stat().st_mtime_ns for path in project.folder.glob("results/**/[!.]*")}

    before = read_dates()
    command = [sys.executable, "-m", "running.status", project.folder]
    text = subprocess.check_output(command, cwd=project.folder / "workflow/scripts", text=True)
    assert read_dates() == before
    return text


def add_to_filter(project, code: str) -> None:
    """Run a line of code in the job that filters the sequence `right`."""
    text = (path := project.folder / FILTER).read_text()
    start, body = re.fullmatch(rf"(.*{re.escape(IN_JOB)}[^\n]*\n)(.*)", text, re.DOTALL).groups()
    line = f"    if snakemake.wildcards.sequence == 'right': {code}\n"
    path.write_text(f"import os, time\n{start}{line}{body}")


def test_a_plain_run_is_watched_until_it_is_killed(project):
    assert "2 finished" in (text := read_status(project)) and "PARTIAL" not in text
    assert text.endswith((project.folder / "results/toy/main_table.md").read_text() + "\n")
    # The old scores of `right` stay on the disk.
    add_to_filter(project, "open('waits', 'w'); time.sleep(600)")
    project.set("methods", CONFIG["methods"][:1])
    gathered = project.folder / (target := "results/toy/Walking 1/scores/.gathered")
    command = [*SNAKEMAKE, target, TABLE, "--configfile", project.configfile]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    run = subprocess.Popen(command, cwd=project.folder, start_new_session=True, **quiet)
    try:
        while not (gathered.exists() and (project.folder / "waits").exists()):
            assert run.poll() is None
            time.sleep(0.2)
        text = read_status(project)
    finally:
        os.killpg(run.pid, signal.SIGKILL)
        run.wait()
    assert "1 finished, 1 running, 0 failed" in text and "filter_pose right" in text, text
    assert "PARTIAL: 1 of 2" in text and "| filter" in text
    text = read_status(project)
    assert "killed" in text and "1 finished, 0 running, 0 failed, 1 waiting" in text, text


def test_a_job_has_failed_only_if_its_last_attempt_has(project):
    add_to_filter(project, "os.path.exists('mended') or 1 / 0")
    assert not project.snakemake().ok
    text = read_status(project)
    assert "1 finished, 0 running, 1 failed" in text and "ZeroDivisionError" in text, text
    # The first attempt fails before it has a log, which only the logger can report.
    first = "import os\nos.path.exists('mended') or (open('mended', 'w'), exit(3))\n"
    project.edit(FILTER, "import os, time\n", first)
    arguments = [TABLE, "--configfile", project.configfile, "--retries", "1"]
    code, text = run_snakemake(arguments, project.folder, module="launching.calm")
    assert code == 0 and " steps, " in text and "fail" not in text.lower(), text
    assert "2 finished, 0 running, 0 failed" in read_status(project)


def test_a_job_that_only_prints_of_a_failure_has_not_failed(project):
    """The scores are not computed, so that the sequence still lacks a result."""
    text = "TensorRT initialisation failed: falling back to the CPU"
    add_to_filter(project, f"print({text!r}, file=open(snakemake.log[0], 'a'), flush=True)")
    score = "workflow/scripts/stages/score.py"
    project.edit(score, "\nwith (", "\nexit(3)\nwith (")
    run = project.snakemake()
    assert not run.ok and text in next(project.folder.glob("**/right/logs/filter*.log")).read_text()
    status = read_status(project)
    assert "0 failed, 2 waiting" in status and "TensorRT" not in status + run.text, status


def test_a_sequence_is_scored_before_the_next_begins_and_its_flows_have_the_step(project):
    project.set("flow_step_px", "1/16")
    run = project.snakemake("--cores", "1", *ONE_THREAD)
    assert run.ok and "steps of 1/16 px" in " ".join(run.text.split()), run.text
    sequences = re.findall(r"^Job \d+: (.*): ", run.text, re.MULTILINE)
    assert sequences and sequences == sorted(sequences, key=list(CONFIG["sequences"]).index)
    flows = list(project.folder.glob("results/toy/right/**/flow_*.h5"))
    assert len(flows) == 4
    for path in flows:
        with h5py.File(path) as h5:
            assert set(h5["flow_unit"]) == {1 / 16}


@pytest.mark.parametrize("has_limiter", [True, False])
def test_snakemake_starts_no_timers_and_needs_no_private_attribute(project, has_limiter):
    """Its timers pile up, and take a core while it waits."""
    hook = "    import threading; threading.Timer.start = lambda _: print('a timer')\n"
    if not has_limiter:
        project.edit("workflow/rules/messages.smk", '"job_rate_limiter"', '"renamed"')
    project.edit("workflow/rules/messages.smk", "onstart:\n", f"onstart:\n{hook}")
    run = project.snakemake("--force", target="results/toy/right/truth.h5")
    assert run.ok and ("a timer" in run.text) != has_limiter, run.text
