"""Time functions, and write the tables of the speed benchmarks to results/.

This module is shared by the `bench*` programs, and is not a program itself.
"""

import os
import re
import statistics
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from tools import ROOT

# Each measurement is the median of this many runs: `make bench REPEATS=5`.
REPEATS = int(os.environ.get("REPEATS", "3"))


def _time_call(run: Callable[[], object], clock: Callable[[], float]) -> float:
    """Call a function once, and return the seconds that have passed on the given clock."""
    start = clock()
    run()
    return clock() - start


def time_alternately(
    *runs: Callable[[], object], clock: Callable[[], float] = time.perf_counter
) -> tuple[float, ...]:
    """Time several functions in alternation, so that a change of the machine's speed affects all.

    Each function is called once as a warm-up, and then `REPEATS` times for the measurement.

    Args:
        *runs: The functions to time, which take no arguments.
        clock: The clock in seconds. The default measures wall time, and `time.process_time`
            measures CPU time.

    Returns:
        The median time of each function in seconds, in the order of `runs`.
    """
    for run in runs:
        run()
    times = [[_time_call(run, clock) for run in runs] for _ in range(REPEATS)]
    return tuple(statistics.median(column) for column in zip(*times, strict=True))


def make_row(name: str, value: float, unit: str, baseline: float) -> dict[str, object]:
    """Make one row of a benchmark table, which compares a measured value with its baseline.

    Args:
        name: A description of what was measured.
        value: The measurement.
        unit: The unit of the value and of the baseline, such as "s".
        baseline: The measurement to compare with.

    Returns:
        The four arguments by their names, and the `ratio` of the baseline to the value. For times,
        a ratio above 1 is a speed-up.
    """
    return {
        "name": name,
        "value": value,
        "unit": unit,
        "baseline": baseline,
        "ratio": baseline / value,
    }


def write_rows(rows: Iterable[dict[str, object]], name: str = "bench.csv") -> None:
    """Print the rows of a benchmark as a table, and write them to a CSV file in results/.

    Args:
        rows: The measurements, as `make_row` returns them.
        name: The name of the file, which is replaced if it exists.
    """
    measured = list(rows)
    # pandas is imported only after the measurements, because the peak memory of a child process
    # includes that of its parent.
    import pandas as pd

    table = pd.DataFrame(measured)
    path = ROOT / "results" / name
    path.parent.mkdir(exist_ok=True)
    table.to_csv(path, index=False, float_format="%.4g")
    print(table.to_string(index=False, float_format="%.4g"))


def read_peak_mb() -> float:
    """Return the peak memory of this process in MB. It needs Linux."""
    # `getrusage` would count the peak of the parent, too. Linux counts in KiB.
    return int(re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())[0]) * 1024 / 1e6
