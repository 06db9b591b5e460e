"""Estimates of the memory that RAFT needs.

Snakemake calls these while it plans, so this module has no third-party imports.
"""

# Python, PyTorch, weights, buffers and the Snakemake of a cluster job, measured on a CPU.
PROCESS_MB = 1200
# The most disk space that the encoded frames of all sequences take together.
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
# With gradient checkpointing, this replaces both.
_RECOMPUTING_MB_PER_CELL = 0.1
_TRAINING_MB_PER_CELL_PAIR = 1.9e-5


def count_parallel_pairs(threads: int, area_px: int) -> int:
    """Say how many pairs of images with this area RAFT computes at the same time on a CPU."""
    return threads if threads * area_px <= _MAX_PARALLEL_AREA_PX else 1


def estimate_inference_mb(height: int, width: int, window_fraction: float = 1) -> float:
    """Estimate the peak memory of the tensors for the flow of one pair of frames.

    The height and the width are in px. The result is an upper bound in MB. A flow that is only
    continued in a window correlates only this fraction of the cells.
    """
    cells = _count_cells(height, width)
    return _INFERENCE_MB_PER_CELL * cells + _INFERENCE_MB_PER_CELL_PAIR * window_fraction * cells**2


def estimate_training_mb(height: int, width: int, *, iterations: int, recompute: bool) -> float:
    """Estimate an upper bound in MB on the tensors in a step that trains all of RAFT.

    Args:
        height: Frame height, px.
        width: Frame width, px.
        iterations: Number of recurrent iterations.
        recompute: Whether activations are recomputed instead of stored.
    """
    cells = _count_cells(height, width)
    stored = _ENCODERS_MB_PER_CELL + _ITERATION_MB_PER_CELL * iterations
    per_cell = _RECOMPUTING_MB_PER_CELL if recompute else stored
    return per_cell * cells + _TRAINING_MB_PER_CELL_PAIR * cells**2


def _count_cells(height: int, width: int) -> float:
    """Return the number of cells of a padded frame."""
    return max(height, _MIN_SIDE_PX) * max(width, _MIN_SIDE_PX) / _CELL_SIDE_PX**2
