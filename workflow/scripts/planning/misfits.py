"""Collection of the warnings that an input, such as ground truth, does not fit its video.

Such a mismatch can invalidate all scores, so the result tables repeat these warnings.
"""

from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import DOES_NOT_FIT


def read_misfits(logs: Iterable[str]) -> list[str]:
    """Search job logs for warnings that an estimate, a flow or a label does not fit its video.

    Args:
        logs: The paths of the logs, such as `results/demo/cam01/logs/assemble_truth.log`. Paths
            that do not exist are skipped.

    Returns:
        The distinct warnings, sorted. Each begins with "Warning for" and the name of its sequence,
        in place of the log's timestamp.
    """
    return sorted(
        {
            f"Warning for {log.parents[1].name}: {line.split(maxsplit=2)[2]}"
            for log in filter(Path.exists, map(Path, logs))
            for line in log.read_text("utf-8", errors="replace").splitlines()
            if DOES_NOT_FIT in line
        }
    )
