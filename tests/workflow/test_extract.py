"""The command and the rule `extract` continue each other's work on a data set."""

import os
import re
import signal
import subprocess
import sys
import time

import pytest
from spot_clips import make_project, take_events

pytestmark = pytest.mark.slow


@pytest.fixture
def project(tmp_path):
    return make_project(tmp_path / "project")


def start_command(project, *options):
    command = [sys.executable, "-m", "flowpose", "clips", "-oout", "--export=coco", "--jobs=1"]
    environment = os.environ | {"PYTHONPATH": "workflow/scripts"}
    return subprocess.Popen(
        [*command, *options], cwd=project.folder, env=environment, stderr=subprocess.PIPE
    )


def interrupt_command(project, clip, number):
    """Send a signal to the command alone when it reaches a clip, and wait for its worker's end."""
    (project.folder / f"clips/golf/{clip}.waits").touch()
    process = start_command(project)
    while not (waiting := project.folder / "waiting").exists() and process.poll() is None:
        time.sleep(0.1)
    waiting.unlink()
    process.send_signal(number)
    # The worker has this pipe, too.
    return process.communicate(timeout=60)[1].decode()


@pytest.mark.release
def test_no_interruption_and_no_number_of_shards_repeats_a_clip(project):
    assert "Interrupted" in interrupt_command(project, 1, signal.SIGTERM).splitlines()[-1]
    interrupt_command(project, 3, signal.SIGKILL)
    assert take_events(project.folder)[2:] == [f"golf/{n}" for n in (0, 1, 1, 2, 3)]
    (project.folder / "clips/golf/bad.dies").touch()
    run = project.snakemake(target="extract")
    assert not run.ok and "6 finished, 1 failed" in run.text, run.text
    assert re.search(r"videos.csv: .*\b1\b.*\b7\b", run.text)
    assert take_events(project.folder)[2:] == ["golf/3", "golf/4", "golf/5", "golf/bad"]
    table = project.read_table("out/videos.csv")
    assert re.search("bad.avi: .*worker", table["error"][6])
    assert not table["differs"].astype(str).str.contains("version").any()

    project.set("extract.shards", 5)
    assert project.planned(target="extract") == {"extract_shard": 1, "extract": 1}
    (project.folder / "clips/golf/bad.avi").unlink()
    (project.folder / "workflow/scripts/flowpose/guided/adaptation/edges.onnx").write_text("new")
    run = project.snakemake(target=[])
    assert run.jobs() == {"extract": 1, "all": 1}
    table = project.read_table("out/videos.csv")
    assert table["people"].tolist() == [1] * 6 and table["differs"].str.contains("version").all()
    assert re.search("version.*golf/0, golf/1", run.text)
    for n in range(2000):
        (project.folder / f"clips/golf/more{n}.avi").touch()
    assert project.planned(target="extract") == {"extract_shard": 5, "extract": 1}


def test_the_snakefile_for_snakedeploy_extracts_without_a_target(project):
    planned = project.planned("--snakefile", "workflow/Snakefile", target=[])
    assert planned["extract"] == 1 and planned["extract_shard"] > 0


@pytest.mark.release
def test_two_runs_at_once_do_not_take_each_others_results_for_the_users(project):
    (project.folder / "clips/golf/bad.avi").unlink()
    runs = [start_command(project, f"--step={step}") for step in (1, 2)]
    errors = "".join(run.communicate(timeout=120)[1].decode() for run in runs)
    assert "Traceback" not in errors
    assert not re.search(r"out/\S+\.\w+: .*flowpose", errors), errors
    run = start_command(project, "--step=2")
    run.communicate(timeout=120)
    assert run.returncode == 0
    assert project.read_table("out/videos.csv")["frames"].tolist() == [3] * 6


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("shards", 0, "extract.shards: "),
        ("videos", "clip", "extract.videos: clip: "),
        ("labels", "labels.csv", "extract.labels: "),
        ("bound", 5, "bound: "),
    ],
)
def test_a_wrong_key_stops_the_run_before_any_job(project, key, value, message):
    project.set(f"extract.{key}", value)
    run = project.snakemake(target="extract")
    assert not run.ok and message in run.text and "Traceback" not in run.text, run.text
    assert not list(project.folder.glob("results/logs/extract/*/*"))
