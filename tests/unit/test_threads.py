"""Waiting threads give up their cores in the jobs, in the command and in its workers."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from spot_clips import write_clip
from toy import ROOT

from flowpose.command.videos import Outcome
from flowpose.steps import extract_videos, list_videos
from flowpose.threads import choose_thread_variables

DEFAULTS = choose_thread_variables({})
# `main` sets the variables. OpenMP prints its settings when PyTorch loads it.
COMMAND = """
import contextlib, sys
from flowpose.__main__ import main

assert not {"numpy", "cv2", "torch"} & sys.modules.keys(), "imported before the variables are set"
with contextlib.suppress(SystemExit):
    main()
import cv2, torch
print("OpenCV's threads:", cv2.getNumThreads())
"""


@pytest.fixture(autouse=True)
def users_shell(monkeypatch):
    """Remove the variables that tests/conftest.py and earlier tests have set."""
    for name in (*DEFAULTS, "OMP_WAIT_POLICY", "KMP_LIBRARY"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize("name", DEFAULTS)
def test_a_users_variable_is_kept_and_the_others_are_added(name):
    assert choose_thread_variables({name: "7"}).keys() == DEFAULTS.keys() - {name}


@pytest.mark.parametrize("own", [{"OMP_WAIT_POLICY": "active"}, {"KMP_LIBRARY": "turnaround"}])
def test_a_users_wait_policy_is_not_overridden_by_a_spin_count(own):
    assert choose_thread_variables(own).keys() == {
        "OPENBLAS_THREAD_TIMEOUT",
        "OPENCV_FOR_THREADS_NUM",
    }


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only there, PyTorch has GNU's OpenMP")
@pytest.mark.parametrize(
    ("own", "spins"), [({}, DEFAULTS["GOMP_SPINCOUNT"]), ({"OMP_WAIT_POLICY": "passive"}, "0")]
)
def test_the_libraries_of_the_command_have_read_the_variables(own, spins):
    done = subprocess.run(
        [sys.executable, "-c", COMMAND, "--version"],
        env=os.environ | own | {"OMP_DISPLAY_ENV": "verbose"},
        cwd=ROOT / "workflow/scripts",
        capture_output=True,
        text=True,
    )
    assert set(re.findall(r"GOMP_SPINCOUNT = '(\d+)'", done.stderr)) == {spins}, done.stderr
    assert "OpenCV's threads: 1\n" in done.stdout


def note_environment(task, **_):
    """Take the place of a worker's work on a clip."""
    Path("environment.json").write_text(json.dumps(dict(os.environ)))
    return Outcome(f"{task.video}: skipped")


def test_the_workers_of_the_api_get_the_variables_and_their_caller_does_not(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OPENCV_FOR_THREADS_NUM", "3")
    monkeypatch.setattr("flowpose.command.videos._extract_clip", note_environment)
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: __file__)
    write_clip("clips/a.mkv")
    before = dict(os.environ)
    extract_videos(list_videos("clips"), "out")
    in_worker = json.loads(Path("environment.json").read_text())
    assert (DEFAULTS | {"OPENCV_FOR_THREADS_NUM": "3"}).items() <= in_worker.items()
    assert dict(os.environ) == before


@pytest.mark.slow
def test_a_job_gets_the_variables_and_a_users_own_value(project, monkeypatch):
    monkeypatch.setenv("OPENBLAS_THREAD_TIMEOUT", "7")
    script = "import json, os\njson.dump(dict(os.environ), open(snakemake.output[0], 'w'))\n"
    (project.folder / "workflow/scripts/stages/filter_pose.py").write_text(script)
    target = "results/toy/right/filter/toy.gaussian/pose.h5"
    run = project.snakemake(target=target, fork_jobs=False)
    assert run.ok, run.text
    in_job = json.loads((project.folder / target).read_text())
    assert (DEFAULTS | {"OPENBLAS_THREAD_TIMEOUT": "7"}).items() <= in_job.items()


def test_the_docs_give_callers_of_the_api_the_same_variables():
    page = (ROOT / "docs/how-to/cluster.md").read_text()
    assert dict(re.findall(r'os\.environ\.setdefault\("(\w+)", "(\w+)"\)', page)) == DEFAULTS
