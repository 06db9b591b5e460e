"""The schedule for alternating between finetuning the flow network and refining the pose.

This alternation is the paper's method. The Snakemake workflow and the Python API both use this
schedule. Snakemake imports this module while it plans its jobs, so it must not import NumPy or
PyTorch.
"""

from flowpose.settings import FinetuningSettings, FlowSettings


def count_refinements(cycles: int) -> int:
    """Count how often the pose is refined when flow finetuning and pose refinement alternate.

    Each cycle finetunes the flow network and then refines the pose. The last cycle skips the pose
    refinement, unless it is the only cycle.

    Args:
        cycles: The total number of cycles, at least 1.

    Returns:
        The number n for which the cycles 1 to n refine the pose.

    Examples:
        >>> [count_refinements(cycles) for cycles in (1, 2, 3)]
        [1, 1, 2]
    """
    return max(1, cycles - 1)


def finetuning_reads_flow(flow: FlowSettings, finetuning: FinetuningSettings) -> bool:
    """Tell whether a finetuning job reads the flow of the previous cycle.

    With frozen BatchNorm, that flow is the background of the training targets. A finetuning that
    trains BatchNorm estimates its own flows instead. But the flow of a user's network is always
    read: it enters the name of the checkpoint, as it reveals edits of untracked files.
    """
    return finetuning.batch_norm == "frozen" or bool(flow.file)


def continues_flow(flow: FlowSettings, finetuning: FinetuningSettings) -> bool:
    """Tell whether the finetuned network continues the previous flow, or starts from scratch.

    Only RAFT can continue a flow, and only if it is both trained and run in the fast mode.
    """
    return flow.kind.is_optimised and flow.inference == finetuning.mode == "fast"


def changes_network(finetuning: FinetuningSettings) -> bool:
    """Tell whether a finetuning changes any weight, or the statistics of BatchNorm."""
    return finetuning.max_steps != 0 or finetuning.batch_norm == "train"
