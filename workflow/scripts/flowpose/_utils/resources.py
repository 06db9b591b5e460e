"""The cores and the memory that this process may use, also in a container or a cluster's job."""

import ctypes
import math
import os
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil

# Linux states the limits of containers and jobs in version 2 of its control groups.
_OWN_GROUP, _GROUPS = Path("/proc/self/cgroup"), Path("/sys/fs/cgroup")


def count_cores() -> int:
    """Count the cores that may be used. OMP_NUM_THREADS replaces that number."""
    if (given := os.environ.get("OMP_NUM_THREADS", "")).isdecimal() and int(given):
        return int(given)
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    quotas = [math.ceil(quota / period) for quota, period in _read_limits("cpu.max")]
    return min([cores or 1, *quotas])


def measure_free_memory() -> int:
    """Measure how many further bytes this process can get."""
    used = psutil.Process().memory_info().rss
    within_limits = [limit - used for (limit,) in _read_limits("memory.max")]
    return min([psutil.virtual_memory().available, *within_limits])


def return_freed_memory() -> None:
    """Give freed memory back to the system. glibc keeps it for the thread that has freed it."""
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(0)


def _read_limits(name: str) -> Iterator[list[int]]:
    """Yield the numbers in this file of our group and of each group above it, if it has a limit."""
    text = _OWN_GROUP.read_text() if _OWN_GROUP.exists() else ""
    group = Path(text.partition("0::/")[2].strip())
    for file in (_GROUPS / folder / name for folder in (group, *group.parents)):
        if os.access(file, os.R_OK) and "max" not in (values := file.read_text().split()):
            yield list(map(int, values))
