"""The limits by which RAFT adapts its work to the memory.

Snakemake imports this module while it plans the jobs, so it has no third-party imports.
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

# The following were counted for the tensors of raft_large in float32, and rounded up.
# Activations that training stores for the backward pass: of the encoders, and of each iteration.
_ENCODERS_MB_PER_CELL = 0.25
_ITERATION_MB_PER_CELL = 0.015
# The correlation pyramid.
_TRAINING_MB_PER_CELL_PAIR = 6e-6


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


def estimate_training_mb(height: int, width: int, *, iterations: int) -> float:
    """Estimate the peak memory of RAFT's tensors in a training step that stores all activations.

    Args:
        height: The height of the frames, px.
        width: The width of the frames, px.
        iterations: The number of RAFT's recurrent update iterations.

    Returns:
        An upper bound in MB, for training all of RAFT's layers.
    """
    cells = max(height, _MIN_SIDE_PX) * max(width, _MIN_SIDE_PX) / _CELL_SIDE_PX**2
    per_cell = _ENCODERS_MB_PER_CELL + _ITERATION_MB_PER_CELL * iterations
    return per_cell * cells + _TRAINING_MB_PER_CELL_PAIR * cells**2
