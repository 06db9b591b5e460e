"""The memory that flow jobs need, so that Snakemake runs only as many as fit into the machine."""

import math
from pathlib import Path

from flowpose._utils.memory import PROCESS_MB, estimate_inference_mb, estimate_training_mb
from flowpose.settings import FinetuningSettings, FlowSettings

# Another network is assumed to cost as much as RAFT with this many iterations.
_TYPICAL_ITERATIONS = 12
# If a training step needs more than this to store all activations, the job reserves only what it
# needs to recompute them. That takes 1.3 to 1.4 times as long.
_MAX_STORED_MB = 4000
_WITHOUT_NETWORK_MB = 1000
# A guess for jobs whose tensors are on a GPU.
_GPU_JOB_MB = 8000
# Height and width of frames whose logs were deleted, px: those of Human3.6M.
_ASSUMED_SHAPE_PX = (1002, 1000)


def flow_job_mb(
    frames: str, flow: FlowSettings, finetuning: FinetuningSettings | None = None, *, gpu: bool
) -> int:
    """Estimate the memory in MB that a job with a flow estimator needs at most.

    Args:
        frames: The frames.h5 of its sequence. Crops have about as many px as frames.
        finetuning: The settings of the job, if it trains the network.
        gpu: Whether its tensors are on a GPU.

    Raises:
        FileNotFoundError: There are no frames yet.
    """
    if not flow.is_network:
        return _WITHOUT_NETWORK_MB
    if gpu:
        return _GPU_JOB_MB
    shape = _read_frame_shape(Path(frames))
    tensors_mb = estimate_inference_mb(*shape)
    if finetuning is not None:
        tensors_mb = max(tensors_mb, _estimate_step_mb(shape, flow, finetuning))
    return math.ceil(PROCESS_MB + tensors_mb)


def _estimate_step_mb(
    shape: tuple[int, int], flow: FlowSettings, finetuning: FinetuningSettings
) -> float:
    """Estimate the memory of the tensors in a training step, if it exceeds that of an estimate."""
    # A fast step of RAFT needs less than its encoders do for an estimate.
    if flow.kind.is_optimised and finetuning.mode == "fast":
        return 0
    iterations = flow.iterations or _TYPICAL_ITERATIONS
    stored_mb = estimate_training_mb(*shape, iterations=iterations, recompute=False)
    if flow.kind.is_optimised and stored_mb > _MAX_STORED_MB:
        return estimate_training_mb(*shape, iterations=iterations, recompute=True)
    return stored_mb


def _read_frame_shape(frames: Path) -> tuple[int, int]:
    """Read the height and width that `extract_frames` has noted: Snakemake may lack h5py."""
    # After a FileNotFoundError for an input, Snakemake asks again when the input exists.
    frames.stat()
    try:
        width, height = map(
            int, (frames.parent / "logs" / "extract_frames.size").read_text().split()
        )
    except (OSError, ValueError):
        return _ASSUMED_SHAPE_PX
    return height, width
