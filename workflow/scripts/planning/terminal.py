"""A short terminal: one line for each job, and the details in Snakemake's log.

A logger plugin would have to be installed beside Snakemake, and `--quiet` also shortens the log. So
this filters the messages of Snakemake's logger. One that it does not know is shown.
"""

import logging

from snakemake_interface_logger_plugins.common import LogEvent

# Snakemake's routine messages. All others stay, so that nothing unusual is hidden.
_ROUTINE_EVENTS = (
    LogEvent.WORKFLOW_STARTED,
    LogEvent.RESOURCES_INFO,
    LogEvent.RUN_INFO,
    LogEvent.GROUP_INFO,
    LogEvent.JOB_INFO,
    LogEvent.JOB_STARTED,
    LogEvent.JOB_FINISHED,
    LogEvent.PROGRESS,
)
# Those that have no event, by their beginning.
_ROUTINE_TEXTS = (
    "Assuming unrestricted shared filesystem",
    "Building DAG of jobs",
    "Conda environments: ignored",
    "Elapsed time",
    "Removing temporary output",
    "Select jobs to execute",
    "Using shell",
    "host:",
)
# Goes to the start of the line and clears it, in case it has the progress bar of another job.
_CLEAR_LINE = "\r\x1b[K"


def shorten_terminal(logger: logging.Logger) -> None:
    """Replace Snakemake's routine messages in the terminal by one line for each job.

    Unlike `--quiet`, this keeps the log file complete, and errors visible. It does nothing with
    `--verbose`, or if there is no log file, as in a dry run.
    """
    files = [handler for handler in logger.handlers if isinstance(handler, logging.FileHandler)]
    if not files or logger.isEnabledFor(logging.DEBUG):
        return
    for terminal in [handler for handler in logger.handlers if handler not in files]:
        if isinstance(terminal, logging.StreamHandler):
            logger.addHandler(_JobLines(terminal))
            terminal.addFilter(_is_unusual)


def _is_unusual(record: logging.LogRecord) -> bool:
    """Whether a message is a warning, an error, or anything else that is not routine."""
    is_routine = getattr(record, "event", None) in _ROUTINE_EVENTS
    return record.levelno > logging.INFO or not (
        is_routine or str(record.msg).startswith(_ROUTINE_TEXTS)
    )


class _JobLines(logging.Handler):
    """Writes a line such as `[2/9] refine_pose: pose_1.h5` to a terminal when a job starts."""

    def __init__(self, terminal: logging.StreamHandler) -> None:
        super().__init__()
        self._stream = terminal.stream
        # These obey --quiet.
        self.filters = list(terminal.filters)
        self._n_jobs = "?"
        # A job that is tried again counts once.
        self._started: set[int] = set()

    def emit(self, record: logging.LogRecord) -> None:
        fields = vars(record)
        if fields.get("event") == LogEvent.RUN_INFO:
            self._n_jobs = fields["stats"]["total"]
        elif fields.get("event") == LogEvent.JOB_INFO:
            self._started.add(fields["jobid"])
            job = ": ".join([fields["rule_name"], *fields["output"][:1]])
            start = _CLEAR_LINE if self._stream.isatty() else ""
            self._stream.write(f"{start}[{len(self._started)}/{self._n_jobs}] {job}\n")
            self._stream.flush()
