"""What the terminal of an own video shows, and what its log keeps."""

import io
import logging
import os

import pytest
from snakemake_interface_logger_plugins.common import LogEvent

from flowpose._utils.stderr import silence_stderr
from planning.terminal import shorten_terminal

JOB = {"event": LogEvent.JOB_INFO, "jobid": 3, "rule_name": "motions", "output": ["a.csv"]}
MESSAGES = [
    (logging.INFO, "Building DAG of jobs...", {}),
    (logging.INFO, "Job stats", {"event": LogEvent.RUN_INFO, "stats": {"total": 2}}),
    (logging.INFO, "Rule: motions", JOB),
    (logging.ERROR, "Error in rule motions", {"event": LogEvent.JOB_ERROR}),
    (logging.INFO, "Trying to restart job 3.", {}),
    (logging.INFO, "Rule: motions", JOB),
    (logging.WARNING, "Using shell that is strange", {}),
]
ALL_LINES = [text for _, text, _ in MESSAGES]


def run(log=None, level=logging.INFO, quiet=False):
    """Log the messages, and return the lines of the terminal."""
    logger, terminal = logging.Logger("snakemake", level), io.StringIO()
    logger.addHandler(logging.StreamHandler(terminal))
    logger.handlers[0].addFilter(lambda _: not quiet)
    if log:
        logger.addHandler(logging.FileHandler(log))
    shorten_terminal(logger)
    for message_level, text, extra in MESSAGES:
        logger.log(message_level, text, extra=extra)
    for handler in logger.handlers:
        handler.close()
    return terminal.getvalue().splitlines()


def test_the_terminal_has_jobs_and_errors_and_the_log_has_everything(tmp_path):
    assert run(tmp_path / "log") == [
        "[1/2] motions: a.csv",
        "Error in rule motions",
        "Trying to restart job 3.",
        "[1/2] motions: a.csv",
        "Using shell that is strange",
    ]
    assert (tmp_path / "log").read_text().splitlines() == ALL_LINES


def test_dry_run_verbose_and_quiet_do_what_they_are_asked_for(tmp_path):
    assert run(log=None) == ALL_LINES
    assert run(tmp_path / "log", level=logging.DEBUG) == ALL_LINES
    assert run(tmp_path / "log", quiet=True) == []


def test_a_library_is_silenced_only_inside_the_block(capfd):
    with pytest.raises(KeyError), silence_stderr():
        os.write(2, b"inside")
        raise KeyError
    os.write(2, b"after")
    assert capfd.readouterr().err == "after"
