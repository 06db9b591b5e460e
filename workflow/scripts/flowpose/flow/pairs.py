"""The pairs of frames that our finetuning holds out. Pair t is the frames t and t+1."""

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
