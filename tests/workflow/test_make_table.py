"""`make table` and `make video` are calm, and each failure ends with its reason."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import h5py
import pytest
from forked_snakemake import run_snakemake
from toy import PAPER, ROOT

from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS

pytestmark = pytest.mark.slow


def start_make(project, *arguments):
    """Start make with the packages of the tests."""
    for name in ("Makefile", "maintainers.mk", ".python-version"):
        shutil.copy(ROOT / name, project.folder)
    command = ["make", "--no-print-directory", "--old-file=.venv/workflow", "--old-file=.venv/pose"]
    command += [f"BIN={Path(sys.executable).parent}", "CORES=2", *arguments]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    return subprocess.Popen(command, cwd=project.folder, start_new_session=True, **pipes)


def finish(process):
    """Return the exit code of make, and its lines."""
    lines = process.communicate(timeout=600)[0].decode().strip().split("\n")
    return process.returncode, lines


def drop_outdated(lines):
    """Leave out the notice of the figures that a failed run has moved aside."""
    return [line for line in lines if not re.match(r"$|These files|  \S*outdated/|To make", line)]


def make_table(project):
    return finish(start_make(project, "table", f"CONFIG={project.configfile}"))


def make_table_in_forks(project):
    """Do the same without make, and without a new Python for each job."""
    arguments = ["--configfile", project.configfile, "--cores", "2"]
    code, text = run_snakemake(arguments, project.folder, module="launching.calm")
    return code, text.strip().split("\n")


def test_a_run_has_one_bar_its_table_and_two_paths(project):
    project.set("exports", ["table.csv", "page.html"])
    project.set("note", "</script><i>")
    project.keep_only("right")
    code, lines = make_table_in_forks(project)
    assert code == 0 and len(lines) < 50, lines
    (bar,) = (line for line in lines if " steps, " in line)
    assert re.search(r" (\d+)/\1 steps", bar)
    assert lines[-2].endswith(" results/toy/figure.png") and lines[-1].endswith("/page.html")
    assert any(line.startswith("| initial estimate") for line in lines)
    assert "algorithm guided" in (project.folder / "results/toy/right/page.html").read_text()
    _, again = make_table(project)
    assert again[-1].startswith("Nothing to be done")
    assert {line for line in lines if line.startswith("| ") and "steps" not in line} < set(again)

    # It needs neither targets nor --cores.
    arguments = ["--configfile", project.configfile, "--report", "report.html"]
    code, text = run_snakemake(arguments, project.folder)
    assert code == 0, text
    report = (project.folder / "report.html").read_text()
    assert "results/toy/figure.png" in report and "results/toy/right/page.html" in report
    assert "</script><i>" not in report and "x3c/script>" in report


def test_an_own_row_is_printed_with_its_difference_and_its_warning(project):
    project.keep_only("right")
    project.set("finetunings.bold", {"epochs": 1, "learning_rate": 0.05})
    own = PAPER | {"name": "mine", "finetuning": "bold", "cycles": 1, "compared_with": "paper"}
    project.set("methods", [*project.config["methods"], own])
    code, lines = make_table_in_forks(project)
    assert code == 0, lines
    during, _, after = "\n".join(lines).partition("# Main errors")
    assert re.search(r"\| mine +\| paper +\|", after)
    for text in during, after:
        assert len(re.findall(r"Warning.* 0\.05 .*learning_rate", text)) == 1, lines
    figure = project.snakemake("--dry-run", "--force", target="results/toy/figure.png")
    assert "toy.small.bold/flow_1.h5" in figure.text


def test_a_repeated_key_stops_the_run(project):
    for name, config in ("toy", project.configfile), ("config", ""):
        with (project.folder / f"config/{name}.yaml").open("a") as file:
            file.write("dataset: other\n")
        code, lines = finish(start_make(project, "table", f"CONFIG={config}"))
        assert code and re.search(rf"{name}.yaml: dataset: .*line \d+ .*line \d+", lines[-2]), lines


def test_a_failed_run_ends_with_the_reason_and_the_log(project):
    project.keep_only("right")
    (project.folder / "inputs/right.avi").write_text("no video")
    code, lines = make_table(project)
    assert code != 0 and len(lines) < 20, lines
    log, _, reason = lines[-2].partition(": ")
    assert "right.avi" in reason and reason in (project.folder / log).read_text()


@pytest.mark.release
def test_a_run_that_cannot_start_says_why(project):
    locks = project.folder / ".snakemake/locks"
    locks.mkdir(exist_ok=True, parents=True)
    (locks / "0.output.lock").write_text("results/table.csv\n")
    (project.folder / "results/table.csv").unlink()
    code, lines = make_table(project)
    assert code != 0 and "--unlock" in " ".join(lines), lines


@pytest.mark.release
def test_an_error_of_yaml_has_its_file_and_line(project):
    (project.folder / "config/config.yaml").write_text("dataset: a\nframes: {step: 2\nfps: 3\n")
    for config in ("", "config/config.yaml"):
        code, lines = finish(start_make(project, "table", f"CONFIG={config}"))
        assert code and len(lines) < 5, lines
        assert re.search("config/config.yaml, line 3: .*line 2", lines[-2])


@pytest.mark.release
@pytest.mark.parametrize(
    ("before", "within", "reason"),
    [
        ("import nmpy", "pass", "No module named 'nmpy'\n    filter_pose.py: import nmpy"),
        ("os.kill(os.getpid(), 9)", "pass", "filter_pose: .*Killed"),
        ("", "os.kill(os.getpid(), 9)", r"\.log: .*memory"),
        ("", "os.kill(os.getpid(), 4)", "filter_pose: .*Illegal instruction"),
        ("exit()", "pass", "MissingOutputException in rule filter_pose"),
    ],
)
def test_a_job_without_an_error_in_its_log_has_a_reason_below_the_bar(
    project, before, within, reason
):
    project.keep_only("right")
    script = f"import os, running.job\n{before}\nwith running.job.job(snakemake):\n    {within}\n"
    (project.folder / "workflow/scripts/stages/filter_pose.py").write_text(script)
    code, lines = make_table(project)
    assert code and len(drop_outdated(lines)) < 10, lines
    assert re.search(reason, "\n".join(lines).rpartition(" steps, ")[2]), lines


@pytest.mark.release
def test_ctrl_c_while_a_job_starts_prints_one_line(project):
    script = "import time\nopen('started', 'w')\ntime.sleep(100)\n"
    (project.folder / "workflow/scripts/stages/filter_pose.py").write_text(script)
    process = start_make(project, "table", f"CONFIG={project.configfile}")
    while not (project.folder / "started").exists() and process.poll() is None:
        time.sleep(0.1)
    os.killpg(process.pid, signal.SIGINT)
    code, lines = finish(process)
    # Before the bar are the profile's name and the estimate of the time.
    lines = drop_outdated(lines)
    assert code and len(lines) <= 5 and lines[-2].startswith("Interrupted"), lines


@pytest.mark.release
def test_make_video_keeps_the_poses_after_ctrl_c_and_continues(project, downloads):
    for path in DETECTOR, LANDMARKS:
        (project.folder / path).parent.mkdir(parents=True)
        shutil.copy(downloads(path), project.folder / path)
    clip = downloads(f"{DOWNLOADS}/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4")
    shutil.copy(clip, project.folder / "my clip.mp4")
    arguments = "video", "VIDEO=my clip.mp4", "OPTIONS=--end 1"
    process = start_make(project, *arguments)
    assert any(b"angles.csv" in line for line in process.stdout)
    os.killpg(process.pid, signal.SIGINT)
    code, lines = finish(process)
    assert code and len(lines) < 4 and "Interrupted" in "".join(lines), lines
    tracks = project.folder / "results/my clip/tracks.h5"
    written = tracks.stat().st_mtime_ns
    code, lines = finish(start_make(project, *arguments))
    assert code == 0 and tracks.stat().st_mtime_ns == written, lines
    assert lines[-1].endswith("/results/my%20clip/page.html")


def test_odd_paths_and_dates_are_no_obstacle(project):
    """Python's path has a space and brackets, and a video has Snakemake's syntax in its name."""
    project.keep_only("right")
    environment = project.folder / "my env (2)"
    environment.symlink_to(sys.prefix)
    video = (project.folder / "inputs/right.avi").rename(project.folder / "a <temp> {x}.avi")
    project.set("sequences.right.video", video.name)
    os.utime(estimates := project.folder / "inputs/estimates.npz", (date := 2**32, date))
    (project.folder / (pose := "results/toy/right/estimators/toy/pose_0.h5")).unlink()
    command = [environment / "bin/python", "-m", "launching.calm", pose]
    command += ["--configfile", project.configfile]
    done = subprocess.run(command, cwd=project.folder, capture_output=True, text=True)
    assert done.returncode == 0 and "UserWarning" not in done.stderr, done.stderr
    assert estimates.stat().st_mtime == date
    with h5py.File(project.folder / pose) as file:
        assert {video.name, "inputs/estimates.npz"} <= json.loads(file.attrs["inputs"]).keys()
