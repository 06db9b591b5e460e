"""Choosing a device, and making computations on it reproducible."""

import ctypes
import errno
import logging
import os
import re
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Literal

import torch

from flowpose.errors import FlowposeError

Device = Literal["auto", "cpu", "cuda"]
# In PyTorch, RAFT computes in float32 (exact), or on a GPU in bfloat16 (fast).
Precision = Literal["exact", "fast"]

_OLDER_BUILD_REMEDY = "install PyTorch's build for CUDA 12.6, as docs/cluster.md describes"
_CPU_REMEDY = "or set device to cpu"
# How often a waiting job asks for a free GPU.
_POLL_INTERVAL_S = 5
# Parameters of mallopt, from malloc.h.
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3
# Smaller blocks come from the heap, where they can be reused. This is glibc's maximum.
_MMAP_THRESHOLD_BYTES = 32 * 2**20
# The heap keeps this much free memory before it returns any to the system.
_TRIM_THRESHOLD_BYTES = 2**30


@contextmanager
def compute_device(device: Device) -> Iterator[torch.device]:
    """Reserve a device within a `with`.

    Each GPU is used by one process at a time; others wait here. CUDA_VISIBLE_DEVICES, which
    clusters set, limits the choice.

    Args:
        device: `auto` is a GPU if PyTorch finds one.

    Yields:
        The device to compute on.

    Raises:
        FlowposeError: PyTorch finds no GPU for `cuda`, or has no kernels for the GPU, or the GPU's
            memory is too small.
    """
    if device == "cpu" or (device == "auto" and not torch.cuda.is_available()):
        yield torch.device("cpu")
        return
    _check_driver()
    with socket.socket(socket.AF_UNIX) as lock:
        index = _reserve_gpu(lock)
        _check_architecture(index)
        torch.cuda.set_device(index)
        try:
            yield torch.device("cuda", index)
        except torch.OutOfMemoryError as error:
            raise FlowposeError(
                f"the GPU's memory is too small: {str(error).splitlines()[0]} "
                "(lower frames.width, or crop the sequence)"
            ) from error


def _check_driver() -> None:
    """Raise a FlowposeError if PyTorch cannot start CUDA."""
    if torch.cuda.is_available():
        return
    if torch.version.cuda is None:
        reason = "it was built without CUDA"
        remedy = "install a build with CUDA"
    else:
        reason = f"there is none, or the driver is too old for CUDA {torch.version.cuda}"
        remedy = f"see what nvidia-smi says, then update the driver or {_OLDER_BUILD_REMEDY}"
    raise FlowposeError(
        f"this job needs a GPU, but PyTorch finds no GPU: {reason} ({remedy}; {_CPU_REMEDY})"
    )


def _check_architecture(index: int) -> None:
    """Raise a FlowposeError if a GPU is older than all for which PyTorch has kernels."""
    # Such as sm_75, for the compute capability 7.5. AMD's architectures have other names.
    supported = re.findall(r"sm_(\d+)", " ".join(torch.cuda.get_arch_list()))
    oldest = min(map(int, supported), default=0)
    gpu = torch.cuda.get_device_properties(index)
    if 10 * gpu.major + gpu.minor < oldest:
        raise FlowposeError(
            f"{gpu.name} has the compute capability {gpu.major}.{gpu.minor}, but this build of "
            f"PyTorch needs at least {oldest / 10} "
            f"(use a newer GPU, or {_OLDER_BUILD_REMEDY}; {_CPU_REMEDY})"
        )


def _reserve_gpu(lock: socket.socket) -> int:
    """Return the index of a free GPU after locking it; wait if there is none.

    Snakemake counts GPUs, but does not assign them. The lock is a socket name, which only one
    socket can bind. Linux's abstract names need no file, and are released when the process ends.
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
        time.sleep(_POLL_INTERVAL_S)


def configure_torch(threads: int, *, fast: bool = False) -> None:
    """Set PyTorch's threads and precision, and select deterministic algorithms.

    The same input then gives the same result on the same machine with the same number of threads.
    The exception is the training of RAFT on a GPU, which sums some gradients in any order.

    Args:
        threads: Number of CPU threads.
        fast: Allow a GPU to multiply float32 matrices as TF32, which has a 10-bit mantissa.
    """
    torch.set_num_threads(threads)
    torch.backends.cudnn.benchmark = False
    torch.backends.cudnn.deterministic = True
    torch.backends.cudnn.allow_tf32 = fast
    torch.backends.cuda.matmul.allow_tf32 = fast
    # Let glibc keep the memory of freed tensors. Otherwise, the system clears every page for the
    # next tensor, which takes a tenth of RAFT's time. Other C libraries have no mallopt.
    with suppress(AttributeError):
        libc = ctypes.CDLL(None)
        libc.mallopt(_M_MMAP_THRESHOLD, _MMAP_THRESHOLD_BYTES)
        libc.mallopt(_M_TRIM_THRESHOLD, _TRIM_THRESHOLD_BYTES)


def resolve_precision(device: torch.device, requested: Precision | Literal["auto"]) -> Precision:
    """Choose the precision in which PyTorch runs RAFT on a device.

    Args:
        device: Where RAFT runs.
        requested: A precision, or `auto`.

    Returns:
        On a GPU the requested precision, and for `auto`, `fast` if it supports bfloat16. On a CPU
        always `exact`, because there `fast` is int8, which OpenVINO runs.
    """
    if device.type != "cuda":
        return "exact"
    if requested != "auto":
        return requested
    # NVIDIA GPUs support bfloat16 since Ampere.
    return "fast" if torch.cuda.get_device_capability(device) >= (8, 0) else "exact"
