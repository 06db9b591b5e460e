"""Functions that measure time, and write the table of benchmarks."""

import os
import statistics
import time
from collections.abc import Callable, Iterable

from tools import ROOT

# Each measurement is the median of this many runs: `make bench REPEATS=5`.
REPEATS = int(os.environ.get("REPEATS", "3"))


def _time_call(run: Callable[[], object], clock: Callable[[], float]) -> float:
    """Measure the time of a call, s."""
    start = clock()
    run()
    return clock() - start


def time_alternately(
    *runs: Callable[[], object], clock: Callable[[], float] = time.perf_counter
) -> tuple[float, ...]:
    """Time functions alternately, so that changes in the speed of the machine affect all of them.

    Each is called once more at first, as a warm-up. Returns the median time of each, s.
    By default, that is the wall time.
    """
    for run in runs:
        run()
    times = [[_time_call(run, clock) for run in runs] for _ in range(REPEATS)]
    return tuple(statistics.median(column) for column in zip(*times, strict=True))


def make_row(
    name: str, value: float, unit: str, baseline: float | None = None
) -> dict[str, object]:
    """Make a row of the table of benchmarks. Its `ratio` is the baseline divided by the value."""
    return {
        "name": name,
        "value": value,
        "unit": unit,
        "baseline": baseline,
        "ratio": baseline / value if baseline is not None else None,
    }


def write_rows(rows: Iterable[dict[str, object]], name: str = "bench.csv") -> None:
    """Print the rows of `make_row` as a table, and write it to a file in results/."""
    measured = list(rows)
    # Only after the measurements: the peak memory of a child process counts that of its parent.
    import pandas as pd

    table = pd.DataFrame(measured)
    path = ROOT / "results" / name
    path.parent.mkdir(exist_ok=True)
    table.to_csv(path, index=False, float_format="%.4g")
    print(table.to_string(index=False, float_format="%.4g"))
