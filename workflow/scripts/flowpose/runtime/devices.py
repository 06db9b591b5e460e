"""Choosing a device, and making computations on it reproducible."""

import ctypes
import errno
import logging
import os
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Literal

import torch

from flowpose.errors import FlowposeError

Device = Literal["auto", "cpu", "cuda"]
# RAFT computes in float32 (exact), or its networks in bfloat16 (fast).
Precision = Literal["exact", "fast"]

_SECONDS_BETWEEN_LOOKS = 5
# Parameters of mallopt, from malloc.h.
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3


@contextmanager
def compute_device(device: Device) -> Iterator[torch.device]:
    """The device to compute on; `auto` is a GPU if there is one.

    Each GPU is used by one process at a time; others wait here. CUDA_VISIBLE_DEVICES, which
    clusters set, limits the choice.

    Raises a FlowposeError if `cuda` is required, and PyTorch finds no GPU; or its memory is too
    small.
    """
    found = torch.cuda.is_available()
    if device == "cuda" and not found:
        remedy = "set device to auto or cpu, or check the driver with nvidia-smi"
        raise FlowposeError(f"device is cuda, but PyTorch finds no GPU ({remedy})")
    if device == "cpu" or not found:
        yield torch.device("cpu")
        return
    with socket.socket(socket.AF_UNIX) as lock:
        index = _reserve_gpu(lock)
        torch.cuda.set_device(index)
        try:
            yield torch.device("cuda", index)
        except torch.OutOfMemoryError as error:
            raise FlowposeError(
                f"the GPU's memory is too small: {str(error).splitlines()[0]} "
                "(lower frames.width, or crop the sequence)"
            ) from error


def _reserve_gpu(lock: socket.socket) -> int:
    """Wait for a free GPU, and return its index. Snakemake counts GPUs, but does not assign them.

    Only one socket can have a name. Linux's abstract names need no file, and end with the process.
    """
    while True:
        for index in range(torch.cuda.device_count()):
            uuid = torch.cuda.get_device_properties(index).uuid
            try:
                lock.bind(f"\0flowpose-{os.getuid()}-{uuid}")
                logging.info("on GPU %s", uuid)
                return index
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
        logging.info("waiting for a free GPU")
        time.sleep(_SECONDS_BETWEEN_LOOKS)


def prepare(threads: int, *, fast: bool = False) -> None:
    """Set the number of threads, full float32 precision and reproducible algorithms.

    The same input then gives the same result on the same machine with the same number of threads.
    If `fast`, a GPU may multiply float32 matrices as TF32, which has 10 bits of precision.
    """
    torch.set_num_threads(threads)
    torch.manual_seed(0)
    torch.backends.cudnn.benchmark = False
    torch.backends.cudnn.deterministic = True
    torch.backends.cudnn.allow_tf32 = fast
    torch.backends.cuda.matmul.allow_tf32 = fast
    # Let glibc keep the memory of freed tensors. Otherwise, the system clears every page for the
    # next tensor, which takes a tenth of RAFT's time. Other C libraries have no mallopt.
    with suppress(AttributeError):
        libc = ctypes.CDLL(None)
        libc.mallopt(_M_MMAP_THRESHOLD, 32 * 2**20)  # The maximum of glibc.
        libc.mallopt(_M_TRIM_THRESHOLD, 2**30)


def precision_on(device: torch.device, wanted: Precision | Literal["auto"]) -> Precision:
    """The precision to compute in; `auto` is fast on devices with bfloat16 units."""
    if wanted != "auto":
        return wanted
    if device.type == "cuda":
        # NVIDIA GPUs have them since Ampere.
        has_units = torch.cuda.get_device_capability(device) >= (8, 0)
    else:
        can = torch.cpu.get_capabilities()
        has_units = can.get("avx512_bf16", False) or can.get("amx_bf16", False)
    return "fast" if has_units else "exact"
