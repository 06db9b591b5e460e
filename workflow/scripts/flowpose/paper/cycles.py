"""The schedule for alternating between finetuning the flow network and refining the pose.

This alternation is the method of the paper "Bootstrapping Human Optical Flow and Pose". The
Snakemake workflow and the Python API both use this schedule. Snakemake imports this module while it
plans its jobs, so it must not import NumPy or PyTorch.
"""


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
