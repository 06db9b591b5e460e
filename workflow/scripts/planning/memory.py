"""The memory that flow jobs need, so that Snakemake runs only as many as fit into the machine."""

from pathlib import Path

# Measured on a CPU, rounded up: MB per process; MB per cell of 8 x 8 px, by how RAFT is trained;
# and MB per pair of cells, because RAFT correlates all pairs.
_PROCESS_MB, _PER_PAIR = 1200, 1e-5
_PER_CELL = {"paper": 0.9, "finetune": 0.15, "none": 0.15}
# A guess for jobs whose tensors are on a GPU.
_GPU_JOB_MB = 8000
# Height and width of frames whose logs were deleted, px: those of Human3.6M.
_ASSUMED_SIZE = (1002, 1000)


def flow_job_mb(frames: str, adaptation: str, *, gpu: bool) -> int:
    """MB of memory that a flow job needs at most.

    Args:
        frames: its frames.h5.
        adaptation: `flow.adaptation` of the config, or `reference`.

    Raises:
        FileNotFoundError: there are no frames yet.
    """
    if gpu:
        return _GPU_JOB_MB
    height, width = _read_frame_size(Path(frames))
    cells = max(height, 128) * max(width, 128) / 64
    return round(_PROCESS_MB + _PER_CELL[adaptation] * cells + _PER_PAIR * cells**2)


def _read_frame_size(frames: Path) -> tuple[int, int]:
    """Read the height and width that the rule `frames` has noted: Snakemake may lack h5py."""
    # After a FileNotFoundError for an input, Snakemake asks again when the input exists.
    frames.stat()
    try:
        width, height = map(int, (frames.parent / "logs" / "frames.size").read_text().split())
    except (OSError, ValueError):
        return _ASSUMED_SIZE
    return height, width
