"""Starts the slowest test files first. If they ran last, the other workers would be idle.

tests/durations.csv has the tests that take at least a second. `make durations` measures them again.
"""

import csv
from collections import Counter
from pathlib import Path

import pytest

FILE = Path(__file__).parents[1] / "durations.csv"
_SHORTEST_RECORDED_S = 1
# The mean of the tests that the file leaves out.
_USUAL_S = 0.05


def pytest_addoption(parser):
    parser.addoption("--record-durations", action="store_true", help=f"write {FILE.name}")


def name_function(test_id: str) -> str:
    """Drop a test's parameters, so that all its cases share a line."""
    return test_id.partition("[")[0]


# The tests that -m leaves out must be gone by then.
@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    with FILE.open() as file:
        recorded = {row["test"]: float(row["seconds"]) for row in csv.DictReader(file)}
    seconds = Counter()
    for item in items:
        seconds[item.path] += recorded.pop(name_function(item.nodeid), _USUAL_S)
    items.sort(key=lambda item: (-seconds[item.path], item.path))


def pytest_terminal_summary(terminalreporter, config):
    if not config.getoption("record_durations"):
        return
    seconds = Counter()
    for reports in terminalreporter.stats.values():
        for report in (each for each in reports if isinstance(each, pytest.TestReport)):
            seconds[name_function(report.nodeid)] += report.duration
    rows = [(test, round(time)) for test, time in seconds.items() if time >= _SHORTEST_RECORDED_S]
    with FILE.open("w") as file:
        csv.writer(file, lineterminator="\n").writerows([("test", "seconds"), *sorted(rows)])
