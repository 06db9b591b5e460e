"""Collect the logged warnings that an input, such as ground truth, does not match its video.

Such a mismatch can invalidate the whole evaluation, so these warnings are shown again with the
result tables.
"""

from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import DOES_NOT_FIT


def read_misfits(logs: Iterable[str]) -> list[str]:
    """Search Snakemake job logs for warnings that an input file does not match its video.

    An example of such an input is a file with ground-truth joints.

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
            if DOES_NOT_FIT in line
        }
    )
