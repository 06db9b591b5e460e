"""Print the progress of the workflow's latest run, and the table of its finished sequences.

    python -m running.status [FOLDER]

FOLDER is the directory in which Snakemake works, by default the current one. If several data sets
are running there, all are shown.
"""

import os
import signal
import sys
import time
from collections import Counter
from pathlib import Path

import pandas as pd

from flowpose.errors import InputError, format_count
from flowpose.evaluation.tables.csv_tables import build_summary
from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.evaluation.tables.text_tables import format_main_table
from running.logged_warnings import read_warnings
from running.records import RUNS, read_records
from running.run_state import FINISHED, STATES, Job, RunState


def describe_run(state: RunState) -> str:
    """Describe a run: its sequences, its running and failed jobs, and its table so far."""
    counts = Counter(state.states.values())
    in_states = ", ".join(f"{counts[name]} {name}" for name in STATES)
    lines = [_describe_snakemake(state), f"{format_count(counts.total(), 'sequence')}: {in_states}"]
    if state.is_running and counts[FINISHED] < counts.total():
        seconds = state.estimate_remaining_s()
        estimate = f"about {_format_duration(seconds)}" if seconds else "not known yet"
        lines.append(f"Remaining time, by this run's finished sequences: {estimate}")
    if running := [_describe_job(job) for job in state.jobs if job.is_running]:
        lines += ["", "Running jobs:", *running]
    if failed := [f"  {job['log']}: {job.error}" for job in state.jobs if job.error]:
        lines += ["", "Failed jobs:", *failed]
    if counts[FINISHED]:
        lines += ["", _tabulate_finished(state)]
    return "\n".join(lines)


def _describe_snakemake(state: RunState) -> str:
    run = state.run
    start = time.strftime("%Y-%m-%d %H:%M", time.localtime(run.started))
    if state.is_running:
        host = run.host.partition(" ")[0]
        what = f"has been running for {_format_duration(time.time() - run.started)} on {host}"
    elif run.has_ended:
        what = f"ended after {_format_duration(run.last_seen - run.started)}"
        if set(state.states.values()) != {FINISHED}:
            what += ", unfinished (Snakemake's own log is in .snakemake/log)"
    else:
        what = "was killed (to continue, run its command once with --unlock, and then as before)"
    return f"{run.facts['folder']}: the run of {start} {what}"


def _describe_job(job: Job) -> str:
    line = f"  {job['name']}: {_format_duration(job.seconds)}"
    return f"{line}, {loss}" if job["loss"] and (loss := _describe_loss(job["loss"])) else line


def _describe_loss(csv: str) -> str:
    """Give the step and the recent loss of a finetuning, or "" before its first step."""
    text = Path(csv).read_text() if Path(csv).exists() else ""
    # The job may be writing the last line.
    rows = [line.split(",") for line in text.split("\n")[1:-1]]
    if not rows:
        return ""
    steps = pd.DataFrame(rows, columns=["step", "epoch", "pair", "loss"]).astype(float)
    # The loss varies a lot between pairs, so only means over the same pairs can be compared.
    losses, epoch = steps.groupby("pair")["loss"], int(steps["epoch"].iloc[-1])
    text = f"epoch {epoch}, step {len(steps):,}, loss {losses.last().mean():.4g}"
    return f"{text} ({losses.first().mean():.4g} in epoch 1)" if epoch > 1 else text


def _tabulate_finished(state: RunState) -> str:
    """Format the main table for the finished sequences, marked as partial if there are others."""
    facts, finished = state.run.facts, state.list_sequences(FINISHED)
    logs = [log for name in finished for log in state.list_logs(name)]
    so_far = {"sequences": finished, "warnings": read_warnings(logs)}
    study = StudyDescription.from_dict(facts["tables"] | so_far)
    try:
        means = read_means(study, [path for name in finished for path in facts["scores"][name]])
    except InputError as error:
        return f"No table: {error}"
    table = format_main_table(study, means, build_summary(study, means))
    n_all = len(facts["tables"]["sequences"])
    if len(finished) < n_all:
        return f"**PARTIAL: {len(finished)} of {n_all} sequences**\n\n{table}"
    return table


def _format_duration(seconds: float) -> str:
    """Write a duration as "40 s", "25 min", "3.5 h" or "4.2 days"."""
    for unit, unit_s, digits in ("days", 86400, 1), ("h", 3600, 1), ("min", 60, 0):
        if seconds >= 2 * unit_s:
            return f"{seconds / unit_s:.{digits}f} {unit}"
    return f"{seconds:.0f} s"


def main(folder: str = ".") -> None:
    """Print the state of the runs that are going on in a working directory, or of the latest."""
    runs = read_records(Path(folder, RUNS).glob("*.json"))
    if not runs:
        problem = "no run that makes a table has started here"
        sys.exit(f"{Path(folder).resolve()}: {problem} (for another folder, add DIRECTORY=...)")
    # The paths in the records are relative to Snakemake's directory.
    os.chdir(folder)
    shown = [run for run in runs if run.is_running()] or runs[-1:]
    print("\n\n".join(describe_run(RunState(run)) for run in shown))


if __name__ == "__main__":
    # So that `make status | head` ends without a traceback.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    main(*sys.argv[1:])
