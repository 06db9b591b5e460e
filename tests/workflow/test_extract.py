"""The command and the rule `extract` continue each other's work on a data set."""

import os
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


def interrupt_command(project, clip, number):
    """Send a signal to the command alone when it reaches a clip, and wait for its worker's end."""
    (project.folder / f"clips/golf/{clip}.waits").touch()
    command = [sys.executable, "-m", "flowpose", "clips", "-oout", "--export=mmaction", "--jobs=1"]
    environment = os.environ | {"PYTHONPATH": "workflow/scripts"}
    process = subprocess.Popen(command, cwd=project.folder, env=environment, stderr=subprocess.PIPE)
    while not (waiting := project.folder / "waiting").exists() and process.poll() is None:
        time.sleep(0.1)
    waiting.unlink()
    process.send_signal(number)
    # The worker has this pipe, too.
    return process.communicate(timeout=60)[1].decode()


def test_no_interruption_and_no_number_of_shards_repeats_a_clip(project):
    assert interrupt_command(project, 1, signal.SIGTERM).endswith("again to continue.\n")
    interrupt_command(project, 3, signal.SIGKILL)
    assert take_events(project.folder)[2:] == [f"golf/{n}" for n in (0, 1, 1, 2, 3)]
    (project.folder / "clips/golf/bad.dies").touch()
    run = project.snakemake(target="extract")
    assert run.ok and "6 finished, 1 failed" in run.text, run.text
    assert take_events(project.folder)[2:] == ["golf/3", "golf/4", "golf/5", "golf/bad"]
    assert "has died" in project.read_table("out/videos.csv")["error"][6]

    project.set("extract.shards", 5)
    assert project.planned(target="extract") == {"extract_shard": 1, "extract": 1}
    (project.folder / "clips/golf/bad.avi").unlink()
    assert project.snakemake(target=[]).jobs() == {"extract": 1, "all": 1}
    assert project.read_table("out/videos.csv")["people"].tolist() == [1] * 6
    for n in range(2000):
        (project.folder / f"clips/{n}.avi").touch()
    assert project.planned(target="extract") == {"extract_shard": 5, "extract": 1}


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("shards", 0, "extract.shards: expected an integer"),
        ("videos", "clip", "extract.videos: clip: no such folder"),
        ("bound", 5, "bound: no effect"),
    ],
)
def test_a_wrong_key_stops_the_run_before_any_job(project, key, value, message):
    project.set(f"extract.{key}", value)
    run = project.snakemake(target="extract")
    assert not run.ok and message in run.text and "Traceback" not in run.text, run.text
    assert not list(project.folder.glob("results/logs/extract/*/*"))
