"""The warnings about inputs that do not fit their video, which the tables repeat."""

from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import DOES_NOT_FIT


def read_misfits(logs: Iterable[str]) -> list[str]:
    """Find these warnings in the logs of some jobs. A log that does not exist has none.

    Args:
        logs: Paths such as `results/demo/cam01/logs/assemble_truth.log`.

    Returns:
        The warnings without their date and time. Each begins with the name of its sequence.
    """
    return sorted(
        {
            f"Warning for {log.parents[1].name}: {line.split(maxsplit=2)[2]}"
            for log in filter(Path.exists, map(Path, logs))
            for line in log.read_text("utf-8", errors="replace").splitlines()
            if DOES_NOT_FIT in line
        }
    )
