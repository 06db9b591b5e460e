"""The schedule of the paper's cycles, which the workflow's rules and the Python API both follow.

Snakemake imports this module while it plans its jobs, so it must not import NumPy or PyTorch.
"""


def count_refinements(cycles: int) -> int:
    """Count the cycles of the paper's method that refine the pose after finetuning the network.

    The paper ends with a finetuning, so the last of several cycles leaves the pose unchanged. A
    single cycle is the exception, because the pose would otherwise never be refined.

    Args:
        cycles: The total number of cycles, at least 1.

    Returns:
        The number n for which the cycles 1 to n refine the pose.

    Examples:
        >>> [count_refinements(cycles) for cycles in (1, 2, 3)]
        [1, 1, 2]
    """
    return max(1, cycles - 1)
