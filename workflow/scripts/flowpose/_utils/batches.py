"""Computing in batches of frames, so that temporary arrays do not grow with the video."""

from collections.abc import Callable
from functools import wraps
from typing import Any, ParamSpec

import numpy as np

# The temporary arrays of this many frames take a few MB.
_BATCH_FRAMES = 1000

_Parameters = ParamSpec("_Parameters")


def in_batches(function: Callable[_Parameters, np.ndarray]) -> Callable[_Parameters, np.ndarray]:
    """Decorate a function that treats each frame by itself, so that it runs on batches of frames.

    Args:
        function: Its arguments are arrays with a row for each frame, objects with the method
            `select_frames`, or other values that hold for all frames. One of the positional ones
            is an array. It returns an array with a row for each frame.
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
    """Select some frames of an argument, if it has any."""
    if isinstance(value, np.ndarray):
        return value[frames]
    return value.select_frames(frames) if hasattr(value, "select_frames") else value
