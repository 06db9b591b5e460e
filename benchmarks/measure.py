"""Functions that measure time."""

import statistics
import time
from collections.abc import Callable

# Each measurement is the median of this many runs.
REPEATS = 3


def _time_call(run: Callable[[], object]) -> float:
    """Measure the wall time of a call, s."""
    start = time.perf_counter()
    run()
    return time.perf_counter() - start


def time_alternately(*runs: Callable[[], object]) -> tuple[float, ...]:
    """Time functions alternately, so that changes in the speed of the machine affect all of them.

    Args:
        *runs: The functions. Each is called once more at first, as a warm-up.

    Returns:
        The median wall time of each, s.
    """
    for run in runs:
        run()
    times = [[_time_call(run) for run in runs] for _ in range(REPEATS)]
    return tuple(statistics.median(column) for column in zip(*times, strict=True))


def make_row(
    name: str, value: float, unit: str, baseline: float | None = None
) -> dict[str, object]:
    """Make a row of the table of benchmarks.

    Args:
        name: What was measured.
        value: The measurement of flowpose.
        unit: Its unit.
        baseline: The measurement that it is compared with, if there is one.

    Returns:
        The arguments, and `ratio`, which is the baseline divided by the value.
    """
    return {
        "name": name,
        "value": value,
        "unit": unit,
        "baseline": baseline,
        "ratio": baseline / value if baseline is not None else None,
    }
