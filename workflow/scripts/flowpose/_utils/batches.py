"""Run per-frame computations in batches, so that temporary arrays do not grow with the video."""

from collections.abc import Callable
from functools import wraps
from typing import Any, ParamSpec

import numpy as np

# The temporary arrays of this many frames take a few MB.
_BATCH_FRAMES = 1000

_Parameters = ParamSpec("_Parameters")


def in_batches(function: Callable[_Parameters, np.ndarray]) -> Callable[_Parameters, np.ndarray]:
    """Decorate a per-frame array function so that it processes 1000 frames at a time.

    This limits the memory of the function's temporary arrays on long videos.

    Args:
        function: A function that treats each frame independently, and returns an array whose first
            axis is the frames. Arguments that are arrays, or have the method `select_frames`, are
            split into batches of frames. All other arguments are passed on unchanged. At least one
            positional argument must be an array.

    Returns:
        A function with the same signature and the same result.
    """

    @wraps(function)
    def batched(*args: _Parameters.args, **kwargs: _Parameters.kwargs) -> np.ndarray:
        n_frames = next(len(value) for value in args if isinstance(value, np.ndarray))
        if n_frames <= _BATCH_FRAMES:
            return function(*args, **kwargs)

        def run(frames: slice) -> np.ndarray:
            options = {name: _select(value, frames) for name, value in kwargs.items()}
            return function(*(_select(value, frames) for value in args), **options)

        first = run(slice(_BATCH_FRAMES))
        result = np.empty((n_frames, *first.shape[1:]), first.dtype)
        result[:_BATCH_FRAMES] = first
        for start in range(_BATCH_FRAMES, n_frames, _BATCH_FRAMES):
            frames = slice(start, start + _BATCH_FRAMES)
            result[frames] = run(frames)
        return result

    return batched


def _select(value: Any, frames: slice) -> Any:
    """Slice an array or an object with `select_frames` by frames. Return other values as is."""
    if isinstance(value, np.ndarray):
        return value[frames]
    return value.select_frames(frames) if hasattr(value, "select_frames") else value
