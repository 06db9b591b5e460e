"""The memory that RAFT needs. Snakemake asks for it while it plans, so this imports no package."""

# Python, PyTorch, weights and buffers, measured on a CPU and rounded up.
PROCESS_MB = 1200
# The following were counted for the tensors of raft_large in float32, and rounded up. A cell has
# 8 x 8 px. RAFT correlates all pairs of cells.
_INFERENCE_MB_PER_CELL = 0.15
_INFERENCE_MB_PER_CELL_PAIR = 1e-5
_ENCODERS_MB_PER_CELL = 0.25
_UPDATE_MB_PER_CELL = 0.021
_RECOMPUTING_MB_PER_CELL = 0.1
_TRAINING_MB_PER_CELL_PAIR = 1.9e-5


def estimate_inference_mb(height: int, width: int) -> float:
    """Estimate the peak memory of the tensors for the flow of one pair of frames.

    Args:
        height: Of the frames, px.
        width: Of the frames, px.

    Returns:
        An upper bound, MB.
    """
    cells = _count_cells(height, width)
    return _INFERENCE_MB_PER_CELL * cells + _INFERENCE_MB_PER_CELL_PAIR * cells**2


def estimate_training_mb(height: int, width: int, *, updates: int, recompute: bool) -> float:
    """Estimate the peak memory of the tensors in a step that trains all of RAFT.

    Args:
        height: Of the frames, px.
        width: Of the frames, px.
        updates: Number of recurrent updates.
        recompute: Whether activations are recomputed instead of stored.

    Returns:
        An upper bound, MB.
    """
    cells = _count_cells(height, width)
    stored = _ENCODERS_MB_PER_CELL + _UPDATE_MB_PER_CELL * updates
    per_cell = _RECOMPUTING_MB_PER_CELL if recompute else stored
    return per_cell * cells + _TRAINING_MB_PER_CELL_PAIR * cells**2


def _count_cells(height: int, width: int) -> float:
    """Frames are padded to at least 128 px."""
    return max(height, 128) * max(width, 128) / 64
