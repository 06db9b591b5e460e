"""Estimate how much main memory the jobs for optical flow and finetuning need.

Snakemake uses the estimates to decide how many jobs run at once, and as the memory request on a
cluster.
"""

import math
from pathlib import Path
from typing import NamedTuple

from flowpose._utils.memory import (
    PROCESS_MB,
    count_parallel_pairs,
    estimate_inference_mb,
    estimate_training_mb,
)
from flowpose.settings import FinetuningSettings, FlowSettings

# The memory of a job without PyTorch, including the Snakemake process that starts it on a cluster.
SMALL_JOB_MB = 600
# Another network is assumed to cost as much as RAFT with this many iterations.
_TYPICAL_ITERATIONS = 12
# If a training step needs more than this to store all activations, the job reserves only what it
# needs to recompute them. That takes 1.3 to 1.4 times as long.
_MAX_STORED_MB = 4000
# The window around the person covers about this fraction of a frame, if the frame is large.
_WINDOW_FRACTION = 1 / 4
# Each thread has its own features and buffers of the fusion network.
_FUSION_MB_PER_PX = 1e-3
# A guess for jobs whose tensors are on a GPU.
_GPU_JOB_MB = 4000


class FramesSize(NamedTuple):
    """The number of a sequence's processed frames, and their height and width in px."""

    n_frames: int
    shape: tuple[int, int]


# For frames whose size was not recorded: the longest video of Human3.6M's test set.
_ASSUMED_SIZE = FramesSize(1200, (1002, 1000))


def flow_job_mb(
    shape: tuple[int, int],
    flow: FlowSettings,
    finetuning: FinetuningSettings | None = None,
    *,
    threads: int = 1,
    gpu: bool = False,
    is_compiled: bool = False,
) -> int:
    """Estimate the main memory that a job needs to compute optical flow.

    Args:
        shape: The height and the width of the images, in px.
        flow: The settings of the flow estimator.
        finetuning: The settings with which the network was finetuned, or None for pretrained
            weights.
        threads: The job's number of threads. With more threads, more frame pairs are computed at
            once.
        gpu: Whether the network runs on a GPU. If so, the estimate is a constant.
        is_compiled: Whether RAFT has already been quantised to int8 and cached on disk. A job that
            uses this cached network needs less memory, because it does not load PyTorch.

    Returns:
        The memory in MB.
    """
    if not flow.is_network:
        return SMALL_JOB_MB
    if gpu:
        return _GPU_JOB_MB
    is_exact = flow.inference == "exact"
    n_pairs = 1 if is_exact else count_parallel_pairs(threads, math.prod(shape))
    is_continued = is_fast(flow, finetuning) and not is_exact
    tensors_mb = n_pairs * estimate_inference_mb(*shape, _WINDOW_FRACTION if is_continued else 1)
    is_small = flow.precision == "int8" and is_compiled and not finetuning
    return math.ceil((SMALL_JOB_MB if is_small else PROCESS_MB) + tensors_mb)


def fusion_mb(shape: tuple[int, int], threads: int) -> int:
    """Estimate the memory that a job needs to merge several optical flow estimates into one.

    A small network does this merging (fusion) pixel by pixel, on image crops around the person.

    Args:
        shape: The height and the width of the crops around the person, in px.
        threads: The job's number of threads, each of which has its own buffers.

    Returns:
        The memory in MB, to be added to that of the flow estimator.
    """
    return math.ceil(threads * _FUSION_MB_PER_PX * math.prod(shape))


def finetuning_job_mb(
    shape: tuple[int, int], flow: FlowSettings, finetuning: FinetuningSettings, *, gpu: bool = False
) -> int:
    """Estimate the main memory that a job needs to finetune a flow network.

    Args:
        shape: The height and the width of the frames, in px.
        flow: The settings of the network.
        finetuning: The settings of the training.
        gpu: Whether the training runs on a GPU. If so, the estimate is a constant.

    Returns:
        The memory in MB.
    """
    if gpu:
        return _GPU_JOB_MB
    if is_fast(flow, finetuning):
        # If BatchNorm is trained, the job first estimates the flow of whole frames.
        fraction = _WINDOW_FRACTION if finetuning.batch_norm == "frozen" else 1
        return math.ceil(PROCESS_MB + estimate_inference_mb(*shape, fraction))
    iterations = flow.iterations or _TYPICAL_ITERATIONS
    tensors_mb = estimate_training_mb(*shape, iterations=iterations, recompute=False)
    if flow.kind.is_optimised and tensors_mb > _MAX_STORED_MB:
        tensors_mb = estimate_training_mb(*shape, iterations=iterations, recompute=True)
    return math.ceil(PROCESS_MB + tensors_mb)


def has_compiled_raft(results: str) -> bool:
    """Tell whether an int8-quantised copy of RAFT is cached in a results folder.

    A failed quantisation leaves a small cache file with the reason for the failure. So only files
    above 100 kB count as networks.
    """
    return any(path.stat().st_size > 100_000 for path in Path(results).glob(".cache/int8/*.zip"))


def read_size(images: str) -> FramesSize | None:
    """Read the size of a sequence's frames from the text file that is saved beside frames.h5.

    The HDF5 file itself is not opened, because Snakemake's environment may lack h5py.

    Args:
        images: The path of frames.h5.

    Returns:
        The size, or None if the text file cannot be read.
    """
    try:
        width, height, n_frames = map(int, Path(locate_size(images)).read_text().split())
    except (OSError, ValueError):
        return None
    return FramesSize(n_frames, (height, width))


def assume_size(images: str) -> FramesSize:
    """Return the size of the frames in frames.h5, or that of Human3.6M if it was not recorded.

    Raises:
        FileNotFoundError: frames.h5 does not exist yet. Snakemake then evaluates the job's
            resources again later.
    """
    Path(images).stat()
    return read_size(images) or _ASSUMED_SIZE


def locate_size(images: str) -> str:
    """Return the path of the text file that stores the width, height and number of the frames.

    `images` is the HDF5 file with the frames. For example, `a/frames.h5` gives `a/.frames.size`.
    """
    return str(Path(images).with_name(f".{Path(images).stem}.size"))


def is_fast(flow: FlowSettings, finetuning: FinetuningSettings | None) -> bool:
    """Tell whether the settings select the fast mode of finetuning RAFT.

    This mode trains on an image region around the person instead of on whole frames.
    """
    return flow.kind.is_optimised and finetuning is not None and finetuning.mode == "fast"
