"""The length of a finetuning. Snakemake asks for it while it plans, so this needs no NumPy."""

from flowpose.settings import FinetuningSettings


def count_steps(settings: FinetuningSettings, n_pairs: int) -> int:
    """Count the steps of a finetuning on this many pairs of frames."""
    n_steps = settings.epochs * n_pairs
    return n_steps if settings.max_steps is None else min(n_steps, settings.max_steps)
