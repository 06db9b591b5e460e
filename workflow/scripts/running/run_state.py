"""Find out from the records of a run which of its sequences are finished, running or failed."""

import time
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, median_high

from planning.cost import read_extent
from running.records import KILLED, Record, read_error, read_records

FINISHED, RUNNING, FAILED, WAITING = STATES = "finished", "running", "failed", "waiting"
# The rule, and the file, of the one input that is marked as ancient: its date does not count.
_ANCIENT_INPUT = "assemble_estimates", "height.json"


@dataclass(frozen=True)
class Job:
    """The latest attempt of one job, which may belong to an earlier run.

    Attributes:
        record: The job's record. `job._start_record` lists its facts.
        is_running: Whether the job runs now, even if Snakemake itself was killed.
        error: Why the job has failed in this run, or "" if it has not.
    """

    record: Record
    is_running: bool
    error: str

    def __getitem__(self, fact: str):
        return self.record.facts[fact]

    @property
    def seconds(self) -> float:
        """The time that the job has taken so far."""
        return (time.time() if self.is_running else self.record.last_seen) - self.record.started


class RunState:
    """The state of one run of Snakemake at this moment. Nothing is planned or written.

    Args:
        run: Snakemake's record. messages.smk lists its facts.

    Attributes:
        is_running: Whether Snakemake still runs.
        jobs: All jobs that have left a record, in the order in which they started.
        states: One of `STATES` for each sequence of the run, by name.
    """

    def __init__(self, run: Record) -> None:
        self.run, self.is_running = run, run.is_running()
        self._folder = Path(run.facts["folder"])
        folders = [*map(Path, run.facts["logs"]), *self._folder.glob("*/logs")]
        records = read_records(path for folder in folders for path in folder.rglob(".*.job"))
        self.jobs = list(map(self._read_job, records))
        # The downloads are left out, because their archives may have been deleted.
        self._makers = {
            output: job
            for job in self.jobs
            for output in job["outputs"]
            if Path(output).is_relative_to(self._folder)
        }
        self._jobs_of = defaultdict(list)
        for job in self.jobs:
            self._jobs_of[job["sequence"]].append(job)
        self._dates: dict[str, float | None] = {}
        self.states = {name: self._find_state(name) for name in run.facts["scores"]}

    def list_sequences(self, *states: str) -> list[str]:
        """List the names of the sequences that are in any of the given states."""
        return [name for name, state in self.states.items() if state in states]

    def list_logs(self, sequence: str) -> list[str]:
        """List the logs of those jobs of a sequence whose results are up to date."""
        jobs = self._jobs_of[sequence]
        return [job["log"] for job in jobs if all(map(self._get_date, job["outputs"]))]

    def estimate_remaining_s(self) -> float | None:
        """Estimate the seconds until the run ends, or return None before it finishes a sequence.

        The sequences that this run has finished give the jobs' time for each frame. An earlier run
        may have had another machine, or other work. The remaining work is divided by the number of
        jobs that have run at once so far, so the estimate also suits a cluster.
        """
        start = self.run.started
        spent_s = {
            name: sum(job.seconds for job in self._jobs_of[name] if job.record.started >= start)
            for name in self.states
        }
        if not (finished := [name for name in self.list_sequences(FINISHED) if spent_s[name] > 0]):
            return None
        sizes = {name: read_extent(f"{self._folder}/{name}/frames.h5") for name in self.states}
        known = {name: size.n_frames for name, size in sizes.items() if size}
        # The length of a video is unknown until its frames are extracted.
        n_frames = dict.fromkeys(sizes, mean(known.values() or [1])) | known
        # A median, because an earlier run may have done a part of a sequence.
        frame_s = median_high(spent_s[name] / n_frames[name] for name in finished)
        unfinished = self.list_sequences(RUNNING, WAITING)
        work_s = sum(max(0, frame_s * n_frames[name] - spent_s[name]) for name in unfinished)
        return work_s * (time.time() - start) / sum(spent_s.values())

    def _read_job(self, record: Record) -> Job:
        is_running = record.is_running()
        # This run repeats the jobs that have failed in an earlier one.
        is_over = not is_running and record.started >= self.run.started
        error = read_error(Path(record.facts["log"])) if is_over else ""
        # A job that was killed together with Snakemake is not at fault.
        if error == KILLED and not (self.is_running or self.run.has_ended):
            error = ""
        return Job(record, is_running, error)

    def _find_state(self, sequence: str) -> str:
        jobs, scores = self._jobs_of[sequence], self.run.facts["scores"][sequence]
        if all(path in self._makers and self._get_date(path) for path in scores):
            return FINISHED
        if any(job.error for job in jobs):
            return FAILED
        return RUNNING if any(job.is_running or self._has_begun(job) for job in jobs) else WAITING

    def _has_begun(self, job: Job) -> bool:
        """Tell whether a job shows that its sequence is under way, also between two jobs."""
        # The short first jobs do not count, because they run for all sequences at the start.
        is_long = any(Path(path).name.startswith(("flow_", "weights_")) for path in job["outputs"])
        return is_long and self.is_running and job.record.started >= self.run.started

    def _get_date(self, path: str) -> float | None:
        """Return the date of a result or a settings file, or None if it is missing or outdated."""
        if path not in self._dates:
            self._dates[path] = self._check_date(path)
        return self._dates[path]

    def _check_date(self, path: str) -> float | None:
        """Judge a file as Snakemake does: its inputs must be up to date, and no newer than it."""
        try:
            date = Path(path).stat().st_mtime
        except FileNotFoundError:
            return None
        if "/.settings/" in path:
            # The run may not have rewritten a changed settings file yet.
            old_date = self.run.facts["settings"].get(path, date)
            return None if date == old_date else date
        job = self._makers.get(path)
        for item in job["inputs"] if job else ():
            if self._is_tracked(item) and (job["rule"], Path(item).name) != _ANCIENT_INPUT:
                input_date = self._get_date(item)
                if input_date is None or input_date > date:
                    return None
        return date

    def _is_tracked(self, path: str) -> bool:
        """Tell whether an input counts by its date. Settings files stand for the user's files."""
        # A user's own rule writes no record, but its output is among the results.
        is_result = path in self._makers or path.startswith(f"{self.run.facts['results']}/")
        return is_result or "/.settings/" in path
