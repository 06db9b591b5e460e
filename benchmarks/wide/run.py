"""Measure the tasks of the wide benchmark on a small and a large input.

    python -m benchmarks.wide.run [--video my.mp4] [--only PATTERN]

Each program runs once, in a new process with one thread. All rows go to results/bench-wide.csv. A
whole run on the default clip also writes its table into docs/explanations/speed.md.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from benchmarks.measure import write_rows
from benchmarks.wide.tasks import INTERFACES, NEEDED, TASKS, Task
from flowpose.settings.downloads import DEMO_VIDEO
from tools import ROOT
from tools.pages import make_table, write_results

# A camera of the demo's recording that neither the demo nor a test uses.
VIDEO = (ROOT / DEMO_VIDEO).with_name("cam02.mp4")
SCALES = {"small": 1, "large": 10}
Row = dict[str, Any]


class Cost(NamedTuple):
    """The processor time of a program with its children, and the peak memory of one process."""

    seconds: float
    mb: float


def measure(program: Sequence[str], folder: Path) -> Cost:
    """Run a program in a folder, and exit with the program's output if it fails."""
    path = os.pathsep.join([str(ROOT), str(ROOT / "workflow/scripts")])
    variables = os.environ | {"OMP_NUM_THREADS": "1", "PYTHONPATH": path}
    with (log := folder / "output.txt").open("w") as file:
        process = subprocess.Popen(program, cwd=folder, env=variables, stdout=file, stderr=file)
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"{log.read_text()[-3000:]}\nThis has failed: {' '.join(program)}")
    # Linux counts in KiB.
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6)


# Several tasks have the same floor.
_measure_floor = cache(measure)


def measure_task(task: Task, folders: dict[str, Path]) -> Iterator[Row]:
    """Yield a row for each interface that offers a feature, with both sizes of the input."""
    for interface, program in zip(INTERFACES, (task.command, task.api, task.workflow), strict=True):
        if program is None:
            continue
        row: Row = {"feature": task.name, "interface": interface}
        for size, folder in folders.items():
            row[f"{size}_s"], row[f"{size}_mb"] = measure(program, folder)
            if task.floor:
                row["floor"], floor = task.floor
                row[f"{size}_floor_s"] = _measure_floor(tuple(floor), folder).seconds
        print(
            f"{task.name}, {interface}: {row['small_s']:.1f} and {row['large_s']:.1f} s", flush=True
        )
        yield row


def format_table(rows: list[Row]) -> str:
    """Format the rows as a Markdown table with a line for each feature."""
    lines = []
    for task in TASKS:
        own = {row["interface"]: row for row in rows if row["feature"] == task.name}
        times = "{small_s:.1f} / {large_s:.1f}"
        cells = [times.format(**own[name]) if name in own else "" for name in INTERFACES]
        floor = "{floor}: {small_floor_s:.1f} / {large_floor_s:.1f}" if task.floor else ""
        peaks = (max(row[f"{size}_mb"] for row in own.values()) / 1e3 for size in SCALES)
        memory = " / ".join(f"{gb:.1f}" for gb in peaks)
        lines.append([task.name, *cells, floor.format(**next(iter(own.values()))), memory])
    heading = ["small / large", *(f"{name} (s)" for name in INTERFACES), "for comparison (s)"]
    return make_table([*heading, "peak memory (GB)"], lines)


def _write_inputs(folder: Path, video: Path, scale: int) -> None:
    from benchmarks.wide.inputs import write_inputs

    write_inputs(folder, video, scale)


def main() -> None:
    """Make the inputs, measure the selected tasks, and write the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--video", type=Path, default=VIDEO, help="a video of a person")
    parser.add_argument("--only", default="", help="a regular expression for the features")
    given = parser.parse_args()
    tasks = [task for task in TASKS if task.name in NEEDED or re.search(given.only, task.name)]
    with tempfile.TemporaryDirectory() as name:
        folders = {size: Path(name, size) for size in SCALES}
        # This process stays small, because a child's peak memory includes that of its parent.
        with ProcessPoolExecutor(1) as pool:
            list(pool.map(_write_inputs, folders.values(), [given.video] * 2, SCALES.values()))
        rows = [row for task in tasks for row in measure_task(task, folders)]
    write_rows(rows, "bench-wide.csv")
    if tasks == TASKS and given.video == VIDEO:
        write_results("make bench-wide", "times", format_table(rows))


if __name__ == "__main__":
    main()
