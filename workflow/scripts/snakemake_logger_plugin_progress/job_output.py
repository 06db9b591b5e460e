"""Capture of the jobs' stderr, which would otherwise garble the run's single progress bar."""

import os
import re
import sys
import tempfile
from collections import deque
from pathlib import Path

# A line of tqdm, after the name of its job: a percentage, or a count if the total is unknown.
_BAR = re.compile(r"(\w+)[^:]*: +(?:(\d+%)\||(\d+)[a-z]+ \[)")
_LOSS = re.compile(r"loss=([^,\]]+)")
# The last call of a traceback, and its exception.
_EXCEPTION = re.compile(r'^  File "(.*)", line \d+.*\n    (.*)\n(?:    .*\n)*(\w.*)', re.MULTILINE)
_MAX_KEPT_LINES, _MAX_SHOWN_LINES = 200, 5


class JobOutput:
    """A temporary file that captures the stderr of Snakemake's jobs, and a parser for its lines.

    Creating an instance redirects the stderr of all child processes that start afterwards.
    Snakemake's own `sys.stderr` still writes to the terminal.

    Attributes:
        progress: A dictionary from the name of a Snakemake rule to the latest progress that its job
            has reported, such as "40%", or "40% (loss 0.12)" for a finetuning.
    """

    def __init__(self) -> None:
        self.progress: dict[str, str] = {}
        self._other_lines: deque[str] = deque(maxlen=_MAX_KEPT_LINES)
        descriptor, name = tempfile.mkstemp(prefix="flowpose-")
        self._reader = Path(name).open(errors="replace")  # noqa: SIM115
        Path(name).unlink()
        sys.stderr = os.fdopen(os.dup(2), "w", buffering=1, errors="backslashreplace")
        os.dup2(descriptor, 2)
        os.environ["FLOWPOSE_PROGRESS"] = "1"

    def read_warnings(self) -> list[str]:
        """Read the new lines in the captured stderr of Snakemake's jobs, and return the warnings.

        A warning is a line that starts with "Warning: ". Lines from the jobs' progress bars update
        the attribute `progress`. All other lines are kept, to explain a failure later.
        """
        warnings = []
        for line in filter(str.strip, self._reader.read().splitlines()):
            if line.startswith("Warning: "):
                warnings.append(line)
            elif bar := _BAR.match(line):
                loss = _LOSS.search(line)
                self.progress[bar[1]] = (bar[2] or bar[3]) + (f" (loss {loss[1]})" if loss else "")
            else:
                self._other_lines.append(line)
        return warnings

    def explain_failure(self) -> str:
        """Extract the probable reason for a job's failure from the captured stderr.

        Returns:
            The last Python exception, with the file and the line of code that raised it. If there
            was no exception, the last five lines of output.
        """
        if exceptions := _EXCEPTION.findall("\n".join(self._other_lines)):
            file, code, message = exceptions[-1]
            # Snakemake runs a copy of a script, which has a prefix and other line numbers.
            name = re.sub(r"^tmp\w+\.", "", Path(file).name)
            return f"{message}\n    {name}: {code}"
        return "\n".join(list(self._other_lines)[-_MAX_SHOWN_LINES:])
