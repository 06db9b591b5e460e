"""Count the optimiser steps needed to finetune a flow network on a video.

Snakemake uses this number to estimate the cost of a run while it plans its jobs, so this module
must not import NumPy or PyTorch.
"""

from flowpose.settings import FinetuningSettings


def count_steps(settings: FinetuningSettings, n_pairs: int) -> int:
    """Count the optimiser steps of a finetuning: one per frame pair and epoch, up to a limit.

    Args:
        settings: The number of `epochs`, and the optional limit `max_steps`.
        n_pairs: The number of pairs of consecutive frames in the sequence.

    Returns:
        The total number of steps over all epochs.
    """
    n_steps = settings.epochs * n_pairs
    return n_steps if settings.max_steps is None else min(n_steps, settings.max_steps)
