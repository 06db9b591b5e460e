"""Collect the logged warnings that can invalidate a table of results, to show them again there.

They say that an input, such as ground truth, does not match its video, or that a finetuning has
raised its loss.
"""

from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import DOES_NOT_FIT, LOSS_HAS_RISEN


def read_warnings(logs: Iterable[str]) -> list[str]:
    """Search Snakemake job logs for warnings of an unfitting input file or a failed finetuning.

    Args:
        logs: The paths of the logs, such as `results/demo/cam01/logs/assemble_truth.log`. Paths
            that do not exist are skipped.

    Returns:
        The distinct warnings, sorted. Each begins with the name of the video's results folder, as
        in "Warning for cam01: ...".
    """
    return sorted(
        {
            f"Warning for {log.parents[1].name}: {line.split(maxsplit=2)[2]}"
            for log in filter(Path.exists, map(Path, logs))
            for line in log.read_text("utf-8", errors="replace").splitlines()
            if DOES_NOT_FIT in line or LOSS_HAS_RISEN in line
        }
    )
