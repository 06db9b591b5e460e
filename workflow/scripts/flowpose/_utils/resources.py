"""Measure the CPU cores and the memory available to this process.

The limits of a container or of a cluster job (Linux control groups) are respected.
"""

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
    """Count the CPU cores that this process may use.

    The count respects the CPU affinity and a container's CPU quota. If OMP_NUM_THREADS is set to a
    positive number, that number is returned instead.
    """
    if (given := os.environ.get("OMP_NUM_THREADS", "")).isdecimal() and int(given):
        return int(given)
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    quotas = [math.ceil(quota / period) for quota, period in _read_limits("cpu.max")]
    return min([cores or 1, *quotas])


def measure_free_memory() -> int:
    """Measure how many more bytes this process can allocate, respecting a container's limit."""
    used = psutil.Process().memory_info().rss
    within_limits = [limit - used for (limit,) in _read_limits("memory.max")]
    return min([psutil.virtual_memory().available, *within_limits])


def return_freed_memory() -> None:
    """Ask glibc to return freed heap memory to the operating system (`malloc_trim`).

    Otherwise, glibc retains the memory for the thread that has freed it. Without glibc, this
    function does nothing.
    """
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(0)


def _read_limits(name: str) -> Iterator[list[int]]:
    """Read a resource limit from this process's Linux control group and from each parent group.

    `name` is the limit's file, such as "memory.max". Yields the numbers in that file for each group
    that sets a limit.
    """
    text = _OWN_GROUP.read_text() if _OWN_GROUP.exists() else ""
    group = Path(text.partition("0::/")[2].strip())
    for file in (_GROUPS / folder / name for folder in (group, *group.parents)):
        if os.access(file, os.R_OK) and "max" not in (values := file.read_text().split()):
            yield list(map(int, values))
