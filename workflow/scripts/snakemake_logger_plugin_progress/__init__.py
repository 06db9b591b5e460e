"""A logger plugin of Snakemake that shows one progress bar with the running rules.

`make table` uses it. For another command, put `workflow/scripts` on the PYTHONPATH, and add
`--logger progress`. All of Snakemake's messages are still in `.snakemake/log/`.
"""

import logging
import sys
from collections import Counter

from snakemake_interface_logger_plugins.base import LogHandlerBase
from snakemake_interface_logger_plugins.common import LogEvent
from tqdm import tqdm

# The time between two updates if the output is a file, which cannot erase a line.
_FILE_INTERVAL_S = 20


class LogHandler(LogHandlerBase):
    """Shows the bar, and the problems that prevent a run from starting."""

    writes_to_stream = True
    writes_to_file = False
    has_filter = True
    has_formatter = True
    needs_rulegraph = False

    def __post_init__(self) -> None:
        self.bar: tqdm | None = None
        # The rule of each running job, by the job's id.
        self.running: dict[int, str] = {}

    def emit(self, record: logging.LogRecord) -> None:
        """Follow one of Snakemake's events."""
        fields = vars(record)
        match fields.get("event"):
            case _ if self.common_settings.dryrun:
                print(record.getMessage(), file=sys.stderr)
            case LogEvent.RUN_INFO:
                self._start(fields["stats"]["total"])
            case LogEvent.JOB_INFO:
                self.running[fields["jobid"]] = fields["rule_name"]
                self._show()
            case LogEvent.JOB_FINISHED:
                self.running.pop(fields["job_id"], None)
                self._show(n_finished=1)
            case LogEvent.JOB_ERROR:
                # The workflow names the reason and the log at its end.
                self.running.pop(fields["jobid"], None)
            case _ if self.bar is None and _is_important(record):
                print(record.getMessage(), file=sys.stderr)

    def close(self) -> None:
        """End the line of the bar."""
        if self.bar is not None:
            self.bar.close()
        super().close()

    def _start(self, n_jobs: int) -> None:
        if self.bar is None:
            self.bar = tqdm(
                total=n_jobs,
                # Jobs differ too much for an estimate of the remaining time.
                bar_format="|{bar:20}| {n}/{total} steps, {elapsed}  {desc}",
                mininterval=0 if sys.stderr.isatty() else _FILE_INTERVAL_S,
                miniters=0,
                # TQDM_DISABLE only hides the bars of the jobs.
                disable=False,
            )

    def _show(self, n_finished: int = 0) -> None:
        if self.bar is not None:
            counts = Counter(self.running.values()).items()
            rules = (rule if count == 1 else f"{count} x {rule}" for rule, count in counts)
            self.bar.set_description_str(", ".join(rules), refresh=False)
            self.bar.n += n_finished
            # The next job starts at once, and a file should name it.
            if self.running:
                self.bar.update(0)


def _is_important(record: logging.LogRecord) -> bool:
    return record.levelno >= logging.ERROR or record.getMessage().startswith("Nothing to be done")
