"""Choose a PyTorch device, and set PyTorch up for reproducible computations.

A process locks the GPU that it chooses, so that parallel flowpose jobs do not share a GPU. That
holds only for jobs of the same user, with the same `TMPDIR`.
"""

import ctypes
import gc
import logging
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from functools import cache
from itertools import count
from pathlib import Path
from tempfile import gettempdir
from typing import Any, Literal
from uuid import UUID

import torch
from filelock import BaseFileLock, FileLock, Timeout

from flowpose.errors import FlowposeError, Message, describe_full_gpu

Device = Literal["auto", "cpu", "cuda"]
# The precisions in which PyTorch runs a network. tf32 is float32 with matrix products in TF32, and
# the two with 16 bits are mixed precision with float32.
Precision = Literal["float32", "tf32", "float16", "bfloat16"]
HALF_PRECISIONS = "float16", "bfloat16"

# 2.14 is the last PyTorch with a build for CUDA 12.6. Without "+cu126", pip would keep the
# installed build of the same version.
_OLDER_BUILD = (
    "--index-url https://download.pytorch.org/whl/cu126 "
    "torch==2.14.1+cu126 torchvision==0.29.1+cu126"
)
# How often a waiting job asks for a free GPU.
_POLL_INTERVAL_S = 5

_log = logging.getLogger(__name__)


@contextmanager
def compute_device(device: Device) -> Iterator[torch.device]:
    """Reserve a PyTorch device and make it the current device within a `with` block.

    Args:
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one. If other flowpose
            processes hold all GPUs, this waits for one.

    Yields:
        The reserved device.

    Raises:
        FlowposeError: "cuda" is requested but no GPU is usable, or the GPU runs out of memory
            within the block.
    """
    with reserve_device(device) as reserved, select_device(reserved):
        yield reserved


@contextmanager
def reserve_device(device: Device) -> Iterator[torch.device]:
    """Reserve a GPU for this process within a `with` block, or choose the CPU.

    Each GPU is used by one flowpose process at a time, and other processes wait here. Nested
    reservations in one process do not wait for each other. CUDA_VISIBLE_DEVICES, which clusters
    set, limits the choice. When the block ends, the memory that PyTorch has cached is given back.

    Args:
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.

    Yields:
        The CPU, or the reserved GPU with its index.

    Raises:
        FlowposeError: "cuda" is requested, but PyTorch finds no GPU or has no kernels for it.
    """
    problem = "" if device == "cpu" else find_gpu_problem()
    if device == "cuda" and problem:
        raise FlowposeError(f"this job needs a GPU, but {problem}. Or set device to cpu")
    if device == "cpu" or problem:
        yield torch.device("cpu")
        return
    with ExitStack() as locks:
        index = _reserve_gpu(locks)
        locks.callback(free_gpu_memory)
        yield torch.device("cuda", index)


def free_gpu_memory() -> None:
    """Give the memory of all unused tensors back to the GPUs, for the next process to use."""
    gc.collect()
    # After an error of CUDA, this call fails too, and would hide that error.
    with suppress(RuntimeError):
        torch.cuda.empty_cache()


@contextmanager
def select_device(device: torch.device) -> Iterator[None]:
    """Make a GPU the current CUDA device within a `with` block. For the CPU, change nothing.

    Raises:
        FlowposeError: The GPU runs out of memory within the block, or admits no further process.
    """
    try:
        with torch.cuda.device(device.index) if device.type == "cuda" else nullcontext():
            yield
    except RuntimeError as error:
        if message := describe_full_gpu(error):
            raise FlowposeError(message) from error
        if "busy or unavailable" in str(error):
            problem = "the GPU is busy: it admits only one process, and another process has it"
            remedy = "end the process that nvidia-smi lists, such as a notebook that has used a GPU"
            raise FlowposeError(f"{problem} ({remedy})") from error
        raise


def find_gpu_problem() -> Message:
    """Check whether PyTorch can use any GPU of this machine, and describe the problem if it cannot.

    Returns:
        An empty string if a GPU is usable. Otherwise, a message with the cause (no GPU, no
        CUDA, a driver that is too old, or a GPU that PyTorch has no kernels for) and a remedy.
    """
    python = subprocess.list2cmdline([sys.executable])
    install = f"install PyTorch's build for CUDA 12.6 with `{python} -m pip install {_OLDER_BUILD}`"
    if not torch.cuda.is_available():
        if torch.version.cuda is None:
            return "PyTorch finds no GPU: it was built without CUDA (install a build with CUDA)"
        reason = f"the machine has none, or its driver is too old for CUDA {torch.version.cuda}"
        remedy = f"check nvidia-smi, then update the driver or {install}"
        return f"PyTorch finds no GPU: {reason} ({remedy})"
    if _list_supported_gpus():
        return ""
    gpu, built = torch.cuda.get_device_properties(0), _list_capabilities("sm")
    capability = f"{gpu.name} has compute capability {gpu.major}.{gpu.minor}"
    if (gpu.major, gpu.minor) < min(built):
        oldest = "{}.{}".format(*min(built))
        remedy = f"use a newer GPU, or {install}"
        return f"{capability}, and this build of PyTorch needs at least {oldest} ({remedy})"
    remedy = f"install a newer build with `{python} -m pip install --upgrade torch torchvision`"
    return f"{capability}, for which this build of PyTorch has no kernels ({remedy})"


def _list_capabilities(kind: Literal["sm", "compute"]) -> list[tuple[int, int]]:
    """List the compute capabilities, such as (7, 5), for which PyTorch has kernels.

    The kind "sm" is machine code, and "compute" is code that the driver compiles for any later GPU.
    """
    numbers = re.findall(rf"{kind}_(\d+)", " ".join(torch.cuda.get_arch_list()))
    return [divmod(int(number), 10) for number in numbers]


def _has_kernels(major: int, minor: int) -> bool:
    """Tell whether PyTorch can run on a GPU of this compute capability."""
    built = _list_capabilities("sm")
    return (
        # AMD's architectures have other names than sm_75.
        not built
        or any((major, 0) <= each <= (major, minor) for each in built)
        or any(each <= (major, minor) for each in _list_capabilities("compute"))
    )


def _list_supported_gpus() -> list[int]:
    """List the indices of the GPUs that PyTorch can use, which leaves out an old display card."""
    # Until CUDA has started, PyTorch counts by NVML, which sees more GPUs if they are partitioned.
    torch.cuda.init()
    gpus = map(torch.cuda.get_device_properties, range(torch.cuda.device_count()))
    return [index for index, gpu in enumerate(gpus) if _has_kernels(gpu.major, gpu.minor)]


def _reserve_gpu(locks: ExitStack) -> int:
    """Wait for a GPU that no other flowpose process uses, lock it, and return its index.

    The lock is a file lock, which is released when `locks` closes or the process is killed. It is
    needed because Snakemake counts GPUs, but does not assign them to jobs.
    """
    # Users cannot open each other's files. On Windows, each has a temporary folder of their own.
    user = os.getuid() if hasattr(os, "getuid") else ""
    uuids = {index: _read_uuid(index) for index in _list_supported_gpus()}
    gpu_locks = {
        index: _get_lock(Path(gettempdir(), f"flowpose-{user}-{uuid}.lock"), os.getpid())
        for index, uuid in uuids.items()
    }
    # A process that already has a GPU stays on it.
    held = {index: lock for index, lock in gpu_locks.items() if lock.is_locked}
    gpu_locks = held or gpu_locks
    for attempt in count():
        with ExitStack() as trial:
            unlocked = [index for index, lock in gpu_locks.items() if _try_lock(lock, trial)]
            index = _choose_gpu(unlocked, can_wait=len(unlocked) < len(gpu_locks))
            if index is not None:
                _try_lock(gpu_locks[index], locks)
                break
        if not attempt:
            _log.warning("waiting for a GPU, which another flowpose process is using")
        time.sleep(_POLL_INTERVAL_S)
    assert index is not None
    _log.info("running on GPU %s", uuids[index])
    return index


def _read_uuid(index: int) -> str:
    """Return the name that a GPU has in every process, whichever GPUs that process sees."""
    if uuid := getattr(torch.cuda.get_device_properties(index), "uuid", None):
        return str(uuid)
    # A user's pose model may run with a PyTorch that is too old to know it. NVIDIA's driver does,
    # and unlike nvidia-smi, it numbers the GPUs as PyTorch does.
    with suppress(OSError, AttributeError):
        driver, buffer = ctypes.CDLL("libcuda.so.1"), ctypes.create_string_buffer(16)
        if driver.cuDeviceGetUuid_v2(buffer, index) == 0:
            return str(UUID(bytes=buffer.raw))
    return str(index)


def _try_lock(lock: BaseFileLock, stack: ExitStack) -> bool:
    """Hold a lock until the exit stack closes, or return False if another process has it."""
    # Some file systems have no locks.
    with suppress(OSError):
        try:
            stack.enter_context(lock)
        except Timeout:
            return False
    return True


def _choose_gpu(indices: list[int], *, can_wait: bool) -> int | None:
    """Choose the GPU with the most free memory, or return None if waiting is better.

    `can_wait` says that another flowpose job has a GPU, which it will give back. That GPU is better
    than one that somebody else has filled by more than half.
    """
    if len(indices) == 1 and not can_wait:
        return indices[0]
    memory = {index: _measure_memory(index) for index in indices}
    if can_wait:
        indices = [index for index, (free, total) in memory.items() if free > total / 2]
    return max(indices, key=memory.__getitem__, default=None)


def _measure_memory(index: int) -> tuple[int, int]:
    """Measure the free and the total memory of a GPU in bytes; both are 0 if it does not answer."""
    # PyTorch would keep a context of several hundred MB on each GPU that it asks.
    query = ["--query-gpu=memory.free,memory.total", "--format=csv,noheader,nounits"]
    command = ["nvidia-smi", f"--id=GPU-{_read_uuid(index)}", *query]
    with suppress(OSError, subprocess.SubprocessError, ValueError):
        free_mib, total_mib = map(int, subprocess.check_output(command, text=True).split(","))
        return free_mib * 2**20, total_mib * 2**20
    # PyTorch's question fails on a GPU that is full, or in exclusive use.
    with suppress(RuntimeError):
        return torch.cuda.mem_get_info(index)
    return 0, 0


@cache
def _get_lock(path: Path, process_id: int) -> BaseFileLock:
    """Return this process's single, re-entrant lock object for a GPU's lock file.

    The lock is free once every holder in the process has released it. `process_id` is only a cache
    key, so that a forked process gets its own lock.
    """
    return FileLock(path, timeout=0, thread_local=False, fallback_to_soft=False)


@contextmanager
def default_torch_settings() -> Iterator[None]:
    """Restore PyTorch's default global settings within a `with` block.

    The calling code may have disabled gradients, enabled autocast, or changed the default device,
    dtype or precision, as evaluation code often does. Within the block, PyTorch computes on a CPU
    as in a new process. Afterwards, the caller's settings and CPU random state are restored.
    """
    backends = torch.backends
    with ExitStack() as stack:
        stack.enter_context(torch.inference_mode(False))
        stack.enter_context(torch.enable_grad())
        stack.enter_context(torch.random.fork_rng(devices=[]))
        for device_type in filter(torch.is_autocast_enabled, ("cpu", "cuda")):
            stack.enter_context(torch.autocast(device_type, enabled=False))
        # This context slows down every operation.
        if torch.get_default_device().type != "cpu":
            stack.enter_context(torch.device("cpu"))
        stack.callback(torch.set_default_dtype, torch.get_default_dtype())
        torch.set_default_dtype(torch.float32)
        # The gradient of RAFT's lookup has no deterministic algorithm on a GPU.
        # Setting the mode imports PyTorch's compiler, which takes seconds.
        if debug_mode := torch.get_deterministic_debug_mode():
            stack.callback(torch.set_deterministic_debug_mode, debug_mode)
            torch.set_deterministic_debug_mode("default")
        mkldnn: Any = backends.mkldnn
        _clear_fp32_precisions(stack, backends, mkldnn.matmul, mkldnn.conv, mkldnn.rnn)
        yield


@contextmanager
def configure_torch(threads: int, *, tf32: bool = False, gpu: bool = True) -> Iterator[None]:
    """Set PyTorch's thread count and precision for reproducible results within a `with` block.

    Gradient mode, autocast, and the default dtype and device are reset to PyTorch's defaults. The
    same input then gives the same result on the same machine with the same number of threads. The
    exception is the training of RAFT on a GPU, which sums some gradients in an arbitrary order.

    Args:
        threads: The number of CPU threads for each operation.
        tf32: Whether a GPU may multiply float32 matrices as TF32, which has a 10-bit mantissa.
        gpu: Whether to make cuDNN deterministic and to apply `tf32`. If False, these GPU settings
            are not changed.
    """
    with default_torch_settings(), ExitStack() as stack:
        stack.callback(torch.set_num_threads, torch.get_num_threads())
        torch.set_num_threads(threads)
        if gpu:
            _configure_cuda(stack, tf32)
        yield


def _configure_cuda(stack: ExitStack, tf32: bool) -> None:
    """Make cuDNN deterministic, and allow or forbid TF32 on GPUs, until the exit stack closes.

    PyTorch has two interfaces for TF32, `allow_tf32` and `fp32_precision`. The calling code may
    have used either, so the previous state of both is restored.
    """
    cudnn: Any = torch.backends.cudnn
    _clear_fp32_precisions(stack, cudnn, torch.backends.cuda.matmul)
    try:
        _ = cudnn.allow_tf32
    except RuntimeError:
        # The two interfaces contradict each other, which `flags` would refuse.
        _clear_fp32_precisions(stack, cudnn.conv, cudnn.rnn)
        cudnn.allow_tf32 = True
    # Only `flags` restores that convolutions follow a later `torch.backends.fp32_precision`.
    stack.enter_context(cudnn.flags(enabled=cudnn.enabled, deterministic=True, allow_tf32=tf32))
    stack.callback(torch.set_float32_matmul_precision, torch.get_float32_matmul_precision())
    torch.backends.cuda.matmul.allow_tf32 = tf32


def _clear_fp32_precisions(stack: ExitStack, *backends: object) -> None:
    """Reset `fp32_precision` of the given PyTorch backends until the exit stack closes.

    List each backend before the backends that inherit its setting.
    """
    for backend in backends:
        _set(stack, backend, "fp32_precision", "none")


def _set(stack: ExitStack, backend: object, name: str, value: object) -> None:
    """Set an attribute of a PyTorch backend, and restore it when the exit stack closes."""
    stack.callback(setattr, backend, name, getattr(backend, name))
    setattr(backend, name, value)


def resolve_precision(device: torch.device, requested: Precision | Literal["auto"]) -> Precision:
    """Choose the floating-point precision for a network, given what the device supports.

    Args:
        device: The device on which the network runs.
        requested: "float32", "tf32", "float16", "bfloat16" or "auto".

    Returns:
        The precision to use. "auto" gives bfloat16 if the device has instructions for it, and
        otherwise float32, which is then faster. "bfloat16" acts like "auto" on a CPU, but is always
        granted on a GPU. "float16" gives float32 on a CPU, and "tf32" on any device without TF32.
    """
    if requested == "float32":
        return requested
    if device.type == "cuda":
        if requested == "float16" or requested == "bfloat16":
            return requested
        with torch.cuda.device(device):
            if requested == "tf32":
                return "tf32" if torch.cuda.is_tf32_supported() else "float32"
            is_native = torch.cuda.is_bf16_supported(including_emulation=False)
        return "bfloat16" if is_native else "float32"
    features = torch.cpu.get_capabilities()
    has_bfloat16 = features.get("avx512_bf16") or features.get("amx_bf16")
    return "bfloat16" if has_bfloat16 and requested in ("auto", "bfloat16") else "float32"
