"""Measure the CPU cores and the memory available to this process.

The limits of a container or of a cluster job (Linux control groups) are respected. Snakemake's
default profile runs this file on its own, so it may import only what comes with Snakemake.
"""

import ctypes
import math
import os
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil

# Linux states the limits of containers and jobs in its control groups.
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


def measure_total_memory() -> int:
    """Measure how many bytes this process and its children may use together."""
    return min([psutil.virtual_memory().total, *_read_memory_limits()])


def measure_free_memory() -> int:
    """Measure how many more bytes this process can allocate, respecting a container's limit."""
    used = psutil.Process().memory_info().rss
    within_limits = [limit - used for limit in _read_memory_limits()]
    return min([psutil.virtual_memory().available, *within_limits])


def return_freed_memory() -> None:
    """Ask glibc to return freed heap memory to the operating system (`malloc_trim`).

    Otherwise, glibc retains the memory for the thread that has freed it. Without glibc, this
    function does nothing.
    """
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(0)


def _read_memory_limits() -> list[int]:
    """Read the memory limits in bytes that apply to this process."""
    # Many clusters still have version 1 of the control groups.
    limits = [*_read_limits("memory.max"), *_read_limits("memory.limit_in_bytes", "memory")]
    return [limit for (limit,) in limits]


def _read_limits(name: str, controller: str = "") -> Iterator[list[int]]:
    """Read a resource limit from this process's Linux control group and from each parent group.

    Args:
        name: The limit's file, such as "memory.max".
        controller: The hierarchy of groups in version 1, such as "memory". Version 2 has only one
            hierarchy, without a name.

    Yields:
        The numbers in that file, for each group that sets a limit.
    """
    text = _OWN_GROUP.read_text() if _OWN_GROUP.exists() else ""
    group = Path(text.partition(f":{controller}:/")[2].partition("\n")[0])
    for file in (_GROUPS / controller / folder / name for folder in (group, *group.parents)):
        if os.access(file, os.R_OK) and "max" not in (values := file.read_text().split()):
            yield list(map(int, values))
