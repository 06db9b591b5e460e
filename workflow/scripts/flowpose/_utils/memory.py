"""Estimate the memory that RAFT needs for inference and for training.

Snakemake calls these functions while it plans the jobs, so this module has no third-party imports.
"""

# The base memory of a job: Python, PyTorch, weights, buffers, and Snakemake on a cluster. It was
# measured on a CPU.
PROCESS_MB = 1200
# The maximum disk space of the cache for RAFT's encoded frames, over all sequences.
MAX_CACHE_BYTES = 4e9

# RAFT has one feature vector for each cell of this side.
_CELL_SIDE_PX = 8
# Smaller frames are padded, so that the correlation pyramid has all its levels.
_MIN_SIDE_PX = 128
# Each pair needs memory. Pairs run in parallel only if their images have at most this area in all.
_MAX_PARALLEL_AREA_PX = 768_000

# The following were counted for the tensors of raft_large in float32, and rounded up. The terms per
# pair of cells are the all-pairs correlation volume.
_INFERENCE_MB_PER_CELL = 0.07
_INFERENCE_MB_PER_CELL_PAIR = 6e-6
# Activations that training stores for the backward pass: of the encoders, and of each iteration.
_ENCODERS_MB_PER_CELL = 0.25
_ITERATION_MB_PER_CELL = 0.021
# With gradient checkpointing, this replaces the two terms above.
_RECOMPUTING_MB_PER_CELL = 0.1
_TRAINING_MB_PER_CELL_PAIR = 1.9e-5


def count_parallel_pairs(threads: int, area_px: int) -> int:
    """Choose how many frame pairs RAFT processes in parallel on a CPU.

    Args:
        threads: The number of available threads.
        area_px: The width times the height of one image, px.

    Returns:
        `threads` if the images are small enough for one pair per thread to fit into memory, and
        otherwise 1.
    """
    return threads if threads * area_px <= _MAX_PARALLEL_AREA_PX else 1


def estimate_inference_mb(height: int, width: int, window_fraction: float = 1) -> float:
    """Estimate the peak memory of RAFT's tensors while it computes the flow of one frame pair.

    Args:
        height: The height of the frames, px.
        width: The width of the frames, px.
        window_fraction: The fraction of the image for which the correlation volume is computed. It
            is below 1 if RAFT updates an existing flow only in a region around the person.

    Returns:
        An upper bound in MB, without the memory of the process and of the weights.
    """
    cells = _count_cells(height, width)
    return _INFERENCE_MB_PER_CELL * cells + _INFERENCE_MB_PER_CELL_PAIR * window_fraction * cells**2


def estimate_training_mb(height: int, width: int, *, iterations: int, recompute: bool) -> float:
    """Estimate the peak memory of RAFT's tensors in one training step on one frame pair.

    Args:
        height: The height of the frames, px.
        width: The width of the frames, px.
        iterations: The number of RAFT's recurrent update iterations.
        recompute: Whether gradient checkpointing is used, which recomputes activations instead of
            storing them.

    Returns:
        An upper bound in MB, for training all of RAFT's layers.
    """
    cells = _count_cells(height, width)
    stored = _ENCODERS_MB_PER_CELL + _ITERATION_MB_PER_CELL * iterations
    per_cell = _RECOMPUTING_MB_PER_CELL if recompute else stored
    return per_cell * cells + _TRAINING_MB_PER_CELL_PAIR * cells**2


def _count_cells(height: int, width: int) -> float:
    """Count RAFT's feature vectors for a frame: one per 8 x 8 px, after padding small frames."""
    return max(height, _MIN_SIDE_PX) * max(width, _MIN_SIDE_PX) / _CELL_SIDE_PX**2
