"""Print the progress of the workflow's latest run, and the table of its finished sequences.

    python -m running.status [FOLDER]

`flowpose study --status` and `make status` call this module. FOLDER is the directory in which
Snakemake works, by default the current one. If several data sets are running there, all are shown.
"""

import math
import os
import signal
import sys
import time
from collections import Counter
from functools import cache
from pathlib import Path
from statistics import mean, median_high

import pandas as pd

from flowpose.errors import InputError, format_count
from flowpose.evaluation.tables.csv_tables import build_summary
from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.evaluation.tables.text_tables import format_main_table
from planning.budget import format_duration
from planning.cost import read_extent
from planning.given_files import exit_on_input_error
from running.records import RUNS, Record, map_makers, read_records, trace_jobs
from running.sources import RunStamps

FINISHED, RUNNING, FAILED, WAITING = STATES = "finished", "running", "failed", "waiting"
# The rule, and the file, of the one input that is marked as ancient: its date does not count.
_ANCIENT_INPUT = "assemble_estimates", "height.json"


class RunState:
    """The state of one run of Snakemake at this moment. Nothing is planned or written.

    Args:
        run: Snakemake's record. messages.smk lists its facts, and `job._start_record` those of the
            jobs.

    Attributes:
        is_running: Whether Snakemake still runs.
        running: The jobs that run now, even if they have outlived an earlier Snakemake.
        failed: The jobs of this run whose latest attempt has failed.
        states: One of `STATES` for each sequence of the run, by name.
    """

    def __init__(self, run: Record) -> None:
        self.run, self.is_running = run, run.is_running()
        jobs = read_records(map(Path, run.facts["logs"]))
        self.running = [job for job in jobs if job.is_running()]
        # This run repeats the jobs that have failed in an earlier one.
        self._jobs = [job for job in jobs if job.started >= run.started]
        self.failed = list(filter(self._has_failed, self._jobs))
        self._makers = map_makers(jobs)
        self._old_dates = {os.path.normpath(p): date for p, date in run.facts["settings"].items()}
        self._get_date = cache(self._read_date)
        self._stamps = RunStamps(os.path.normpath(run.facts["folder"]))
        self.states = {name: self._find_state(name) for name in run.facts["scores"]}

    def list_sequences(self, *states: str) -> list[str]:
        """List the names of the sequences that are in any of the given states."""
        return [name for name, state in self.states.items() if state in states]

    def estimate_remaining_s(self) -> float | None:
        """Estimate the seconds until the run ends, or return None before it finishes a sequence.

        The sequences that this run has finished give the jobs' time for each frame. An earlier run
        may have had another machine, or other work. The remaining work is divided by the number of
        jobs that have run at once so far, so the estimate also suits a cluster.
        """
        spent_s = dict.fromkeys(self.states, 0.0)
        for job in self._jobs:
            if job.facts["sequence"] in spent_s:
                spent_s[job.facts["sequence"]] += self.measure_s(job)
        if not (finished := [name for name in self.list_sequences(FINISHED) if spent_s[name] > 0]):
            return None
        folder = self.run.facts["folder"]
        sizes = {name: read_extent(f"{folder}/{name}/frames.h5") for name in self.states}
        known = {name: size.n_frames for name, size in sizes.items() if size}
        # The length of a video is unknown until its frames are extracted.
        n_frames = dict.fromkeys(sizes, mean(known.values() or [1])) | known
        # A median, because an earlier run may have done a part of a sequence.
        frame_s = median_high(spent_s[name] / n_frames[name] for name in finished)
        unfinished = self.list_sequences(RUNNING, WAITING)
        work_s = sum(max(0, frame_s * n_frames[name] - spent_s[name]) for name in unfinished)
        return work_s * (time.time() - self.run.started) / sum(spent_s.values())

    def measure_s(self, job: Record) -> float:
        """Return the seconds that a job has taken so far."""
        return (time.time() if job in self.running else job.last_seen) - job.started

    def _has_failed(self, job: Record) -> bool:
        # A job that was killed together with Snakemake is not at fault.
        is_victim = not (job.has_ended or self.run.has_ended or self.is_running)
        if job in self.running or is_victim or not job.explain_failure():
            return False
        # The job only seems killed if it has finished just after its record was read.
        return job in read_records([job.folder])

    def _find_state(self, sequence: str) -> str:
        scores = map(os.path.normpath, self.run.facts["scores"][sequence])
        if all(map(self._is_up_to_date, scores)):
            return FINISHED
        for state, jobs in (FAILED, self.failed), (RUNNING, self.running):
            if any(job.facts["sequence"] == sequence for job in jobs):
                return state
        return WAITING

    def _is_up_to_date(self, score: str) -> bool:
        """Tell whether a score is current, and this run will not make it again."""
        # The dates of downloads and of the user's files do not count. Settings stand for them.
        results = os.path.normpath(self.run.facts["results"])
        dates = [
            self._get_date(path)
            for job in trace_jobs([score], self._makers)
            for path in job.list_files("inputs")
            if (path in self._old_dates or path.startswith(f"{results}/"))
            and (job.facts["rule"], Path(path).name) != _ANCIENT_INPUT
        ]
        is_newest = bool(dates) and max(dates) <= self._get_date(score) < math.inf
        return is_newest and not self._stamps.find_first_change([score])

    def _read_date(self, path: str) -> float:
        """Return the date of a file, or infinity if the run has yet to write it."""
        try:
            date = Path(path).stat().st_mtime
        except FileNotFoundError:
            return math.inf
        # The run notes the dates of the settings files that it has to rewrite.
        return math.inf if date == self._old_dates.get(path) else date


def describe_run(state: RunState) -> str:
    """Describe a run: its sequences, its running and failed jobs, and its table so far."""
    counts = Counter(state.states.values())
    in_states = ", ".join(f"{counts[name]} {name}" for name in STATES)
    lines = [_describe_snakemake(state), f"{format_count(counts.total(), 'sequence')}: {in_states}"]
    if state.is_running and counts[FINISHED] < counts.total():
        seconds = state.estimate_remaining_s()
        estimate = f"about {format_duration(seconds)}" if seconds else "not known yet"
        lines.append(f"Remaining time, by this run's finished sequences: {estimate}")
    if running := [_describe_job(job, state.measure_s(job)) for job in state.running]:
        lines += ["", "Running jobs:", *running]
    if failed := [f"  {job.facts['log']}: {job.explain_failure()}" for job in state.failed]:
        lines += ["", "Failed jobs:", *failed]
    if counts[FINISHED]:
        lines += ["", _tabulate_finished(state)]
    return "\n".join(lines)


def _describe_snakemake(state: RunState) -> str:
    run = state.run
    start = time.strftime("%Y-%m-%d %H:%M", time.localtime(run.started))
    if state.is_running:
        host = run.host.partition(" ")[0]
        what = f"has been running for {format_duration(time.time() - run.started)} on {host}"
    elif run.has_ended:
        what = f"ended after {format_duration(run.last_seen - run.started)}"
        if set(state.states.values()) != {FINISHED}:
            what += ", unfinished (Snakemake's own log is in .snakemake/log)"
    else:
        what = "was killed (to continue, run its command once with --unlock, and then as before)"
    return f"{run.facts['folder']}: the run of {start} {what}"


def _describe_job(job: Record, seconds: float) -> str:
    line, csv = f"  {job.facts['name']}: {format_duration(seconds)}", job.facts["loss"]
    return f"{line}, {loss}" if csv and (loss := _describe_loss(csv)) else line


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
    scores = [path for name in finished for path in facts["scores"][name]]
    study = StudyDescription.from_dict(facts["tables"] | {"sequences": finished})
    try:
        means = read_means(study, scores)
    except InputError as error:
        return f"No table: {error}"
    study = study.with_doubts(means)
    table = format_main_table(study, means, build_summary(study, means))
    n_all = len(facts["tables"]["sequences"])
    if len(finished) < n_all:
        return f"**PARTIAL: {len(finished)} of {n_all} sequences**\n\n{table}"
    return table


@exit_on_input_error()
def main(folder: str = ".") -> None:
    """Print the state of the runs that are going on in a working directory, or of the latest."""
    runs = read_records([Path(folder, RUNS)])
    if not runs:
        problem = "no run that makes a table has started here"
        sys.exit(f"{Path(folder).resolve()}: {problem} (ask for the status in the study's folder)")
    # The paths in the records are relative to Snakemake's directory.
    os.chdir(folder)
    shown = [run for run in runs if run.is_running()] or runs[-1:]
    print("\n\n".join(describe_run(RunState(run)) for run in shown))


if __name__ == "__main__":
    # So that `make status | head` ends without a traceback.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    main(*sys.argv[1:])
