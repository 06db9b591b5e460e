"""The memory that flow jobs reserve, on one machine and on a cluster."""

import math
from pathlib import Path

from flowpose._utils.memory import (
    PROCESS_MB,
    count_parallel_pairs,
    estimate_inference_mb,
    estimate_training_mb,
)
from flowpose.settings import FinetuningSettings, FlowSettings

# A job without PyTorch, with the Snakemake that starts it on a cluster.
SMALL_JOB_MB = 600
# Another network is assumed to cost as much as RAFT with this many iterations.
_TYPICAL_ITERATIONS = 12
# If a training step needs more than this to store all activations, the job reserves only what it
# needs to recompute them. That takes 1.3 to 1.4 times as long.
_MAX_STORED_MB = 4000
# In frames that are so large that it matters, the person's window has about this part of them.
_WINDOW_FRACTION = 1 / 4
# Each thread has its own features and buffers of the fusion network.
_FUSION_MB_PER_PX = 1e-3
# A guess for jobs whose tensors are on a GPU.
_GPU_JOB_MB = 4000
# Height and width of images whose size is not noted, px: those of Human3.6M.
_ASSUMED_SHAPE_PX = (1002, 1000)


def flow_job_mb(
    shape: tuple[int, int],
    flow: FlowSettings,
    finetuning: FinetuningSettings | None = None,
    *,
    threads: int = 1,
    gpu: bool = False,
    is_compiled: bool = False,
) -> int:
    """Estimate the memory in MB that a job needs to estimate flows.

    Args:
        shape: Height and width of its images, px.
        finetuning: That of its weights, if they are not the pretrained ones.
        gpu: Whether its tensors are on a GPU.
        is_compiled: Whether RAFT has been compiled to int8. Only the compilation needs PyTorch.
    """
    if not flow.is_network:
        return SMALL_JOB_MB
    if gpu:
        return _GPU_JOB_MB
    is_exact = flow.inference == "exact"
    n_pairs = 1 if is_exact else count_parallel_pairs(threads, math.prod(shape))
    is_continued = _is_fast(flow, finetuning) and not is_exact
    tensors_mb = n_pairs * estimate_inference_mb(*shape, _WINDOW_FRACTION if is_continued else 1)
    is_small = flow.precision == "int8" and is_compiled and not finetuning
    return math.ceil((SMALL_JOB_MB if is_small else PROCESS_MB) + tensors_mb)


def fusion_mb(shape: tuple[int, int], threads: int) -> int:
    """Estimate the memory in MB that the fusion adds to such a job, for crops of this shape."""
    return math.ceil(threads * _FUSION_MB_PER_PX * math.prod(shape))


def finetuning_job_mb(
    shape: tuple[int, int], flow: FlowSettings, finetuning: FinetuningSettings, *, gpu: bool = False
) -> int:
    """Do the same for a job that trains the network."""
    if gpu:
        return _GPU_JOB_MB
    if _is_fast(flow, finetuning):
        # A training of BatchNorm first estimates whole flows.
        fraction = _WINDOW_FRACTION if finetuning.batch_norm == "frozen" else 1
        return math.ceil(PROCESS_MB + estimate_inference_mb(*shape, fraction))
    iterations = flow.iterations or _TYPICAL_ITERATIONS
    tensors_mb = estimate_training_mb(*shape, iterations=iterations, recompute=False)
    if flow.kind.is_optimised and tensors_mb > _MAX_STORED_MB:
        tensors_mb = estimate_training_mb(*shape, iterations=iterations, recompute=True)
    return math.ceil(PROCESS_MB + tensors_mb)


def has_compiled_raft(results: str) -> bool:
    """Tell whether the cache has a RAFT in int8. A small file only says why int8 is not used."""
    return any(path.stat().st_size > 100_000 for path in Path(results).glob(".cache/int8/*.zip"))


def read_shape(images: str) -> tuple[int, int]:
    """Read the height and width in px of frames.h5. Snakemake may lack h5py.

    Raises:
        FileNotFoundError: The images are not there yet. Snakemake then asks again later.
    """
    Path(images).stat()
    try:
        width, height = map(int, Path(locate_size(images)).read_text().split())
    except (OSError, ValueError):
        return _ASSUMED_SHAPE_PX
    return height, width


def locate_size(images: str) -> str:
    """Locate the file in which the job that has made some images notes their width and height."""
    return str(Path(images).with_name(f".{Path(images).stem}.size"))


def _is_fast(flow: FlowSettings, finetuning: FinetuningSettings | None) -> bool:
    """Whether RAFT is trained and continued in windows around the person."""
    return flow.kind.is_optimised and finetuning is not None and finetuning.mode == "fast"
