"""`make status` on records written by hand. tests/workflow/test_watching.py has real runs."""

import json
import os
import time
from contextlib import chdir
from pathlib import Path

import pytest

from running import records
from running.records import Record, Recorder, locate_record, read_records
from running.status import RunState, _describe_job

NOW = time.time() + 1
START = NOW - 1000
SETTINGS = "results/a/.settings/flows/raft.json"
# The output of a user's own rule.
MADE = "results/made/a.npz"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr(time, "time", lambda: NOW)
    monkeypatch.chdir(tmp_path)
    write(SETTINGS, date=START - 500)
    write(MADE, date=START - 500)


def write(path, text="", date=NOW):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)
    os.utime(path, (date, date))


def write_job(sequence, start, end, error="", n_frames=100):
    """A job on another machine that makes a sequence's only score. With None, it has not ended."""
    log = Path(f"results/a/{sequence}/logs/score.log")
    facts = {"name": sequence, "sequence": sequence, "log": str(log), "loss": "loss.csv"}
    inputs = [os.path.relpath(path, log.parent) for path in (SETTINGS, MADE, "my.mp4")]
    facts |= {"rule": "score", "inputs": inputs, "outputs": ["../score.h5"]}
    lines = [{"host": "node", "pid": 1, "started": start, "facts": facts}]
    if error is not None:
        lines.append({"has_ended": True, "error": error})
    write(locate_record(log), "\n".join(map(json.dumps, lines)), end)
    write(log, "TensorRT initialisation failed: falling back to the CPU\n")
    write(f"results/a/{sequence}/.frames.size", f"9 9 {n_frames}")
    if error == "":
        write(f"results/a/{sequence}/score.h5", date=end)


def read_state(sequences, last_seen=NOW, old_date=None):
    scores = {name: [f"results/a/{name}/score.h5"] for name in sequences}
    facts = {"results": "results", "folder": "results/a", "logs": ["results/a"]}
    facts |= {"settings": {SETTINGS: old_date}, "scores": scores}
    return RunState(Record("login", 1, START, facts, Path(), last_seen))


def test_jobs_on_other_machines_are_judged_by_their_records_and_their_heartbeat():
    write_job("done", START, NOW - 900)
    write_job("bad", START, NOW - 900, "no video")
    write_job("bad before", START - 100, START - 90, "no video")
    write_job("alive", START, NOW - 30, None)
    write_job("killed", START, NOW - 300, None)
    names = ["done", "bad", "bad before", "alive", "killed", "new"]
    states = ["finished", "failed", "waiting", "running", "failed", "waiting"]
    assert list(read_state(names).states.values()) == states
    # If Snakemake is dead, too, the job was killed with it. Other jobs on a cluster go on.
    dead = read_state(names, last_seen=NOW - 300)
    assert not dead.is_running
    assert (dead.states["killed"], dead.states["alive"]) == ("waiting", "running")
    # Snakemake deletes the log when it submits the second attempt.
    Path("results/a/bad/logs/score.log").unlink()
    assert read_state(names).states["bad"] == "waiting"


def test_a_job_that_finishes_while_it_is_looked_at_has_not_failed(monkeypatch):
    def finish(record):
        if record.host == "node":
            write_job("a", START, NOW)
        return record.host == "login"

    write_job("a", START, NOW, None)
    monkeypatch.setattr(Record, "is_running", finish)
    assert read_state(["a"]).failed == []


def test_a_score_of_older_settings_is_not_finished():
    write_job("old", START - 100, START - 90)
    assert read_state(["old"]).states == {"old": "finished"}
    # The run has planned to rewrite the settings, and then does.
    planned = {"old_date": Path(SETTINGS).stat().st_mtime}
    assert read_state(["old"], **planned).states == {"old": "waiting"}
    write(SETTINGS, date=START + 1)
    assert read_state(["old"], **planned).states == {"old": "waiting"}
    write_job("old", START + 2, START + 3)
    assert read_state(["old"], **planned).states == {"old": "finished"}
    write(MADE, date=START + 4)
    assert read_state(["old"]).states == {"old": "waiting"}


def test_the_remaining_time_follows_from_the_frames_and_the_jobs_at_once():
    """A frame takes 10 s, and two jobs have run at all times."""
    write_job("long", START, NOW, None, n_frames=400)
    write_job("earlier run", START - 400, START - 100)
    assert read_state(["long", "earlier run"]).estimate_remaining_s() is None
    write_job("short", START, NOW)
    write("results/a/next/.frames.size", "9 9 200")
    remaining_s = read_state(["long", "earlier run", "short", "next"]).estimate_remaining_s()
    assert remaining_s == pytest.approx((3000 + 2000) / 2)


def test_the_loss_is_a_mean_over_the_pairs():
    write_job("a", START, NOW, None)
    write("loss.csv", "step,epoch,pair,loss\n1,1,0,8\n2,1,1,2\n3,2,0,4\n4,2,")
    (job,) = read_state(["a"]).running
    assert _describe_job(job, 1).endswith("epoch 2, step 3, loss 3 (5 in epoch 1)")


def test_a_process_on_this_machine_is_alive_until_it_ends_and_touches_its_record(monkeypatch):
    monkeypatch.setattr(records, "_HEARTBEAT_S", 0.01)
    recorder = Recorder(path := Path("job.jsonl"))
    os.utime(path, (0, 0))
    deadline = time.monotonic() + 30
    while path.stat().st_mtime == 0:
        assert time.monotonic() < deadline
    assert read_records([Path()])[0].is_running()
    with chdir("results"):
        recorder.end()
    assert not read_records([Path()])[0].is_running()
    # Another process has got the ID of one that was killed long ago.
    assert not Record(records._name_host(), os.getpid(), 1e9, {}, Path(), 1e9).is_running()
