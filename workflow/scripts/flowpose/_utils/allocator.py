"""Tune the memory allocator of a process that flowpose owns: a job, or the command."""

import ctypes
import sys

# Parameters of mallopt, from malloc.h.
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
# Smaller blocks come from the heap, where they can be reused. This is glibc's maximum.
_MMAP_THRESHOLD_BYTES = 32 * 2**20
# The heap keeps this much free memory before it returns any to the system.
_TRIM_THRESHOLD_BYTES = 2**30


def keep_freed_memory() -> None:
    """Make glibc's allocator keep freed memory for reuse, which speeds up the flow.

    By default, the memory of a large tensor is returned to the system, which has to zero every page
    again for the next tensor. That takes a tenth of RAFT's time. Without glibc, nothing happens.
    """
    if sys.platform == "linux" and (mallopt := getattr(ctypes.CDLL(None), "mallopt", None)):
        mallopt(_M_MMAP_THRESHOLD, _MMAP_THRESHOLD_BYTES)
        mallopt(_M_TRIM_THRESHOLD, _TRIM_THRESHOLD_BYTES)
