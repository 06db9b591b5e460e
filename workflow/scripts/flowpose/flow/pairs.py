"""Which pairs of frames a job of the flow works on. Pair t is the frames t and t+1."""

import math

# The finetuning holds out every fourth pair, but no more than twelve. So testing the network takes
# no longer for a long video.
_HELD_OUT_STEP = 4
_MAX_HELD_OUT = 12


def select_held_out(n_pairs: int) -> range:
    """Select evenly spaced pairs that our finetuning leaves out, so that it can be tested.

    Args:
        n_pairs: The number of all pairs, at least 2.
    """
    return range(1, n_pairs, max(_HELD_OUT_STEP, math.ceil(n_pairs / _MAX_HELD_OUT)))


def select_pairs(n_pairs: int, window: str | None = None, *, held_out: bool = False) -> range:
    """Select the pairs of a job.

    Args:
        n_pairs: The number of all pairs, T-1.
        window: The suffix of a window in file names, such as `.2_of_9`. None is the whole video.
        held_out: Whether to use only the pairs of `select_held_out`.

    Returns:
        The numbers of the pairs. Each pair is in exactly one window. If there are more windows than
        pairs, some windows have none.
    """
    pairs = select_held_out(n_pairs) if held_out else range(n_pairs)
    number, count = map(int, window.strip(".").split("_of_")) if window else (1, 1)
    return pairs[len(pairs) * (number - 1) // count : len(pairs) * number // count]
