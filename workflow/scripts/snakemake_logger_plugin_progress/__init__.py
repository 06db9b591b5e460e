"""A Snakemake logger plugin that replaces the job-by-job output with a single progress bar.

The reasons for any failures are printed below the bar. `launching.calm` starts Snakemake with this
plugin. Snakemake's own output is still written to `.snakemake/log/`.
"""

import logging
import re
import signal
import sys
import threading
import time
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from snakemake_interface_logger_plugins.base import LogHandlerBase
from snakemake_interface_logger_plugins.common import LogEvent

from snakemake_logger_plugin_progress.job_output import JobOutput

if TYPE_CHECKING:
    from tqdm import tqdm

# The time between two updates in a terminal, and in a file, which cannot erase a line.
_TERMINAL_INTERVAL_S, _FILE_INTERVAL_S = 0.5, 20
_INTERRUPTED = "Interrupted. Run the same command again to continue; finished steps are kept."
# These errors of Snakemake only repeat that a job has failed.
_REPETITION = re.compile(
    r"(WorkflowError:\s*)?(At least one job did not|Exiting because a job|Error in group)"
)
# How a job has ended if no signal has ended it.
_FAILED = "failed"
# A shell reports a signal as this exit status plus its number.
_SIGNAL_STATUS = 128


class LogHandler(LogHandlerBase):
    """A handler for Snakemake's log that shows one progress bar for all jobs of a run.

    When the run ends, the handler prints Snakemake's own errors, and the errors of jobs that failed
    before they wrote their record. The workflow prints the errors in the records.

    Attributes:
        bar: The progress bar, or None before the first job starts.
        planned: The number of planned jobs of each rule, and their sum under "total".
        running: The rule of each running job, by job ID.
        reasons: Snakemake's own error messages, to print at the end.
        failures: The error message of each job whose latest attempt has failed, by job ID.
        last_exit: A few words on how the most recent failed job ended, such as "ended by a signal
            (Killed)".
        group_logs: The cluster's logs of the most recent group of jobs that has failed.
        started: When the run began, as from `time.time()`.
        is_interrupted: Whether the user has interrupted the run.
        has_ended: The event that stops the thread that refreshes the bar.
        output: The captured stderr of the jobs.
    """

    writes_to_stream = True
    writes_to_file = False
    has_filter = True
    has_formatter = True
    needs_rulegraph = False

    def __post_init__(self) -> None:
        self.bar: tqdm | None = None
        self.planned: dict[str, int] = {}
        self.running: dict[int, str] = {}
        self.reasons: list[str] = []
        self.failures: dict[int, str] = {}
        self.last_exit = ""
        self.group_logs: list[str] = []
        self.started = time.time()
        self.is_interrupted = False
        self.has_ended = threading.Event()
        self.output = JobOutput()
        sys.excepthook = _show_exception

    def emit(self, record: logging.LogRecord) -> None:
        """Update the progress bar, or store an error message, for a record of Snakemake's log."""
        fields, message = vars(record), record.getMessage()
        match fields.get("event"):
            case _ if message.startswith("Nothing to be done"):
                print(message, file=sys.stderr)
            case LogEvent.RUN_INFO:
                self.planned = fields["stats"]
            case LogEvent.JOB_INFO:
                # The bar starts with the first job, so that the workflow's warnings come before it.
                if self.bar is None:
                    self._start()
                self.running[fields["jobid"]] = fields["rule_name"]
                self.failures.pop(fields["jobid"], None)
            case LogEvent.JOB_FINISHED if self.bar is not None:
                self._show()
                self.output.progress.pop(self.running.pop(fields["job_id"], ""), None)
                self.bar.n += 1
                if self.bar.n == self.bar.total:
                    # Any errors so far were of attempts that have been repeated with success.
                    self.reasons.clear()
            case LogEvent.JOB_ERROR:
                if rule := self.running.pop(fields["jobid"], None):
                    self.failures[fields["jobid"]] = self._explain_job(rule, fields)
            case LogEvent.GROUP_ERROR:
                self.group_logs = fields["aux_logs"]
            case _ if message.startswith("Terminating processes on user request"):
                self.is_interrupted = True
            case _ if self.running and "CalledProcessError" in message:
                self.last_exit = _describe_exit(message)
            case _ if record.levelno >= logging.ERROR:
                if not _REPETITION.match(message):
                    self.reasons.append(_shorten_error(message.strip()))

    def close(self) -> None:
        """Finish the progress bar, and print each distinct error message of the run below it."""
        if not self.has_ended.is_set():
            self.has_ended.set()
            if self.bar is not None:
                self._show()
                self.bar.close()
            reasons = dict.fromkeys(filter(None, [*self.reasons, *self.failures.values()]))
            for reason in [_INTERRUPTED] if self.is_interrupted else reasons:
                print(reason, file=sys.stderr)
        super().close()

    def _start(self) -> None:
        """Create the progress bar, and start the thread that refreshes it."""
        # A cluster's node inherits the path to this plugin, but with conda may not have tqdm.
        from tqdm import tqdm

        self.bar = tqdm(
            total=self.planned["total"],
            # Jobs differ too much for an estimate of the remaining time.
            bar_format="|{bar:20}| {n}/{total} steps, {elapsed}  {desc}",
            mininterval=0 if sys.stderr.isatty() else _FILE_INTERVAL_S,
            miniters=0,
            dynamic_ncols=sys.stderr.isatty(),
        )
        threading.Thread(target=self._keep_showing, daemon=True).start()

    def _keep_showing(self) -> None:
        """Refresh the progress bar at regular intervals until the run ends."""
        while not self.has_ended.wait(_TERMINAL_INTERVAL_S):
            with self.lock:
                if self.running:
                    self._show()

    def _show(self) -> None:
        """Print new warnings from Snakemake's jobs, and update the bar's list of running rules."""
        for warning in self.output.read_warnings():
            self.bar.write(warning, sys.stderr)
        steps = [
            f"{count} x {rule}" if count > 1 else f"{rule} {self.output.progress.get(rule, '')}"
            for rule, count in Counter(self.running.values()).items()
        ]
        self.bar.set_description_str(", ".join(map(str.strip, steps)), refresh=False)
        self.bar.update(0)

    def _explain_job(self, rule: str, error: dict[str, Any]) -> str:
        """Say about a failed job what the workflow cannot tell from the job's record.

        That is the signal that has ended the job, or the error of a job that has failed before it
        wrote a record. `error` has the fields of Snakemake's event.
        """
        # Only now has the Snakefile put its own scripts on Python's path.
        from running.records import has_record

        self._show()
        ending = self.last_exit or _FAILED
        # A job that a cluster has refused still has the log and the record of an earlier run.
        paths = filter(Path.is_file, map(Path, error.get("log") or []))
        logs = [path for path in paths if path.stat().st_mtime >= self.started]
        if logs and has_record(logs[0]):
            return "" if ending == _FAILED else f"{rule}: {ending}"
        # A cluster's own log comes after the job's.
        texts = (log.read_text(errors="replace") for log in logs)
        details = next(filter(None, texts), "")[-500:].strip() or self.output.explain_failure()
        # The members of a group fail together, even those that have not begun, and get one line.
        if error.get("indent"):
            return " ".join(["A group of jobs has failed.", *self.group_logs, details])
        return " ".join(filter(None, [f"{rule}: {ending}.", error.get("rule_msg"), details]))


def _describe_exit(message: str) -> str:
    """Shorten Snakemake's error message about a failed command to a few words.

    The result is a text such as "ended by a signal (Killed)" if a signal ended the command, and
    "failed" otherwise.
    """
    found = re.search(r"exit status (\d+)|died with <Signals\.\w+: (\d+)>", message)
    number = int(found[2] or int(found[1]) - _SIGNAL_STATUS) if found else 0
    if number in signal.valid_signals():
        return f"ended by a signal ({signal.strsignal(number)})"
    return _FAILED


def _shorten_error(message: str) -> str:
    """Cut an error message of Snakemake to its last line if the message is a traceback."""
    return message.splitlines()[-1] if message.startswith("Traceback") else message


def _show_exception(kind: type[BaseException], *details: object) -> None:
    """Print a short note instead of a traceback if the user presses Ctrl-C during the planning.

    This function is installed as `sys.excepthook`. Other exceptions are shown as usual.
    """
    if issubclass(kind, KeyboardInterrupt):
        print(_INTERRUPTED, file=sys.stderr)
    else:
        sys.__excepthook__(kind, *details)
