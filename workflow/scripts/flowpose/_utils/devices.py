"""Choosing a device, and making computations on it reproducible."""

import ctypes
import errno
import logging
import os
import re
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Literal

import torch

from flowpose.errors import FlowposeError

Device = Literal["auto", "cpu", "cuda"]
# Those of PyTorch. tf32 is float32 with products in TF32, and bfloat16 is mixed with float32.
Precision = Literal["float32", "tf32", "bfloat16"]

_OLDER_BUILD_REMEDY = "install PyTorch's build for CUDA 12.6, as docs/cluster.md describes"
# How often a waiting job asks for a free GPU.
_POLL_INTERVAL_S = 5
# Parameters of mallopt, from malloc.h.
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3
# Smaller blocks come from the heap, where they can be reused. This is glibc's maximum.
_MMAP_THRESHOLD_BYTES = 32 * 2**20
# The heap keeps this much free memory before it returns any to the system.
_TRIM_THRESHOLD_BYTES = 2**30

_log = logging.getLogger(__name__)


@contextmanager
def compute_device(device: Device) -> Iterator[torch.device]:
    """Reserve a device within a `with`.

    Each GPU is used by one process at a time; others wait here. CUDA_VISIBLE_DEVICES, which
    clusters set, limits the choice.

    Args:
        device: `auto` is a GPU if PyTorch can use it.

    Raises:
        FlowposeError: PyTorch finds no GPU for `cuda`, or has no kernels for the GPU, or the GPU's
            memory is too small.
    """
    problem = "" if device == "cpu" else find_gpu_problem()
    if device == "cuda" and problem:
        raise FlowposeError(f"this job needs a GPU, but {problem}; or set device to cpu")
    if device == "cpu" or problem:
        yield torch.device("cpu")
        return
    with socket.socket(socket.AF_UNIX) as lock:
        index = _reserve_gpu(lock)
        try:
            with torch.cuda.device(index):
                yield torch.device("cuda", index)
        except torch.OutOfMemoryError as error:
            raise FlowposeError(
                f"out of GPU memory: {str(error).splitlines()[0]} (lower frames.width, or crop "
                "the sequence)"
            ) from error


def find_gpu_problem() -> str:
    """Say why PyTorch cannot start CUDA or has no kernels for the GPUs, and what to do.

    The text is empty if the GPUs can be used.
    """
    if not torch.cuda.is_available():
        if torch.version.cuda is None:
            return "PyTorch finds no GPU: it was built without CUDA (install a build with CUDA)"
        reason = f"there is none, or the driver is too old for CUDA {torch.version.cuda}"
        remedy = f"check nvidia-smi, then update the driver or {_OLDER_BUILD_REMEDY}"
        return f"PyTorch finds no GPU: {reason} ({remedy})"
    # Such as sm_75, for the compute capability 7.5. AMD's architectures have other names.
    supported = re.findall(r"sm_(\d+)", " ".join(torch.cuda.get_arch_list()))
    oldest = min(map(int, supported), default=0)
    for gpu in map(torch.cuda.get_device_properties, range(torch.cuda.device_count())):
        if 10 * gpu.major + gpu.minor < oldest:
            return (
                f"{gpu.name} has compute capability {gpu.major}.{gpu.minor}, and this build of "
                f"PyTorch needs at least {oldest / 10} (use a newer GPU, or {_OLDER_BUILD_REMEDY})"
            )
    return ""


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
                _log.info("on GPU %s", uuid)
                return index
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
        _log.info("waiting for a free GPU")
        time.sleep(_POLL_INTERVAL_S)


@contextmanager
def configure_torch(threads: int, *, tf32: bool = False) -> Iterator[None]:
    """Set PyTorch's threads and precision, and select deterministic algorithms, within a `with`.

    The same input then gives the same result on the same machine with the same number of threads.
    The exception is the training of RAFT on a GPU, which sums some gradients in any order.
    Afterwards, PyTorch has the caller's settings again.

    Args:
        tf32: Allow a GPU to multiply float32 matrices as TF32, which has a 10-bit mantissa.
    """
    # Let glibc keep the memory of freed tensors. Otherwise, the system clears every page for the
    # next tensor, which takes a tenth of RAFT's time. Other C libraries have no mallopt.
    with suppress(AttributeError):
        libc = ctypes.CDLL(None)
        libc.mallopt(_M_MMAP_THRESHOLD, _MMAP_THRESHOLD_BYTES)
        libc.mallopt(_M_TRIM_THRESHOLD, _TRIM_THRESHOLD_BYTES)
    cudnn = torch.backends.cudnn
    with ExitStack() as restore:
        restore.callback(torch.set_num_threads, torch.get_num_threads())
        torch.set_num_threads(threads)
        for backend, name, value in (
            (cudnn, "benchmark", False),
            (cudnn, "deterministic", True),
            (cudnn, "allow_tf32", tf32),
            (torch.backends.cuda.matmul, "allow_tf32", tf32),
        ):
            restore.callback(setattr, backend, name, getattr(backend, name))
            setattr(backend, name, value)
        yield


def resolve_precision(device: torch.device, requested: Precision | Literal["auto"]) -> Precision:
    """Choose the precision in which PyTorch runs a network on a device.

    `auto`, and `bfloat16` on a CPU, give bfloat16 only if the device has instructions for it.
    Without them, it is slower than float32. `tf32` gives float32 on a device without TF32.
    """
    if requested == "float32" or (requested == "bfloat16" and device.type == "cuda"):
        return requested
    if device.type == "cuda":
        # NVIDIA GPUs support bfloat16 and TF32 since Ampere.
        if torch.cuda.get_device_capability(device) < (8, 0):
            return "float32"
        return "bfloat16" if requested == "auto" else requested
    features = torch.cpu.get_capabilities()
    has_bfloat16 = features.get("avx512_bf16") or features.get("amx_bf16")
    return "bfloat16" if has_bfloat16 and requested != "tf32" else "float32"
