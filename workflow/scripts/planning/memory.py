"""The memory that flow jobs need, so that Snakemake runs only as many as fit into the machine."""

import os

from flowpose.storage.whole_files import read_hdf5

# Measured on a CPU, rounded up: MB per process; MB per cell of 8 x 8 px, by how RAFT is trained;
# and MB per pair of cells, because RAFT correlates all pairs.
_PROCESS_MB, _PER_PAIR = 1200, 1e-5
_PER_CELL = {"paper": 0.9, "finetune": 0.15, "none": 0.15}
# A guess for jobs whose tensors are on a GPU.
_GPU_JOB_MB = 8000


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
    # Snakemake calls this again later after a FileNotFoundError, which h5py does not raise.
    os.stat(frames)  # noqa: PTH116
    with read_hdf5(frames) as h5:
        _, height, width, _ = h5["frames"].shape
    cells = max(height, 128) * max(width, 128) / 64
    return round(_PROCESS_MB + _PER_CELL[adaptation] * cells + _PER_PAIR * cells**2)
