"""Each of Snakemake's errors reaches the user below the progress bar, unless a record has it."""

import logging
import os
import sys
from unittest.mock import Mock

import pytest
import snakemake_logger_plugin_progress as plugin
from snakemake_logger_plugin_progress import LogEvent

START = [
    ("", {"event": LogEvent.RUN_INFO, "stats": {"total": 1}}),
    ("", {"event": LogEvent.JOB_INFO, "jobid": 1, "rule_name": "score"}),
]
FAILURE = {"event": LogEvent.JOB_ERROR, "jobid": 1, "log": ["score.log"]}
GROUP = {"event": LogEvent.GROUP_ERROR, "aux_logs": ["slurm/7.log"]}


@pytest.mark.parametrize(
    ("records", "reason"),
    [
        ([("WorkflowError in rule score:\nUndefined pathvar", {})], "Undefined pathvar"),
        ([("CalledProcessError in file Snakefile: git", {})], "Snakefile: git"),
        ([*START, ("Error in rule", FAILURE | {"rule_msg": "NODE_FAIL"})], "NODE_FAIL"),
        ([*START, ("Error in group", GROUP), ("", FAILURE | {"indent": True})], "slurm/7.log"),
    ],
    ids=["an input function", "the planning", "a cluster's job", "a group"],
)
def test_a_failure_has_its_reason(tmp_path, monkeypatch, capsys, records, reason):
    monkeypatch.chdir(tmp_path)
    for name in "score.log", ".score.jsonl":
        (tmp_path / name).write_text("of an earlier run")
        os.utime(name, (0, 0))
    output = Mock(progress={}, read_warnings=list, explain_failure=str)
    monkeypatch.setattr(plugin, "JobOutput", lambda: output)
    monkeypatch.setattr(sys, "excepthook", sys.excepthook)
    handler = plugin.LogHandler(Mock(), None)
    ending = "WorkflowError:\nAt least one job did not complete successfully."
    for message, fields in [*records, (ending, {})]:
        handler.emit(logging.makeLogRecord({"msg": message, "levelno": logging.ERROR} | fields))
    handler.close()
    printed = capsys.readouterr().err
    assert reason in printed and "At least one" not in printed
