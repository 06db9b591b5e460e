"""Convert the outputs of a user's model to NumPy arrays, without importing PyTorch."""

from typing import Any

import numpy as np

from flowpose.errors import InputError


def to_numpy(value: Any, name: str) -> np.ndarray:
    """Convert an array, a PyTorch tensor on any device, or a nested list of them to a NumPy array.

    Args:
        value: The value to convert. A NumPy array is not copied, and bfloat16 becomes float32. The
            masked values of a masked array become NaN.
        name: What to call the value in an error message, such as "detector".

    Returns:
        The array. The items of a list or tuple are stacked along a new first axis.

    Raises:
        InputError: The items of a list have different shapes.
    """
    if hasattr(value, "detach"):
        tensor = value.detach().cpu()
        # NumPy has no bfloat16.
        return np.asarray(tensor.float() if "bfloat" in str(tensor.dtype) else tensor)
    if isinstance(value, list | tuple):
        value = [to_numpy(item, name) for item in value]
        if len(shapes := {item.shape for item in value}) > 1:
            found = " and ".join(map(str, sorted(shapes)[:2]))
            raise InputError(f"{name}: expected items of one shape, found {found}")
    if np.ma.is_masked(value) and value.dtype.kind in "fiub":
        return np.where(value.mask, np.nan, value.data)
    return np.asarray(value)
