"""Quantise joint positions and optical flow finely, so that result files compress well.

The steps are far smaller than the estimation errors. Results are rounded when they are computed,
not when they are saved, so later steps get the same numbers whether or not a file was written in
between. Poses from the method of Arko et al. (2022) are not rounded.
"""

import numpy as np
from jaxtyping import Float

# Joints are multiples of these steps, by their unit: about 0.015 mm, 0.008 px and 0.001.
_JOINT_STEPS = {"m": 2**-16, "px": 2**-7, "": 2**-10}
# Flow is stored as int16 multiples of this. The unit is doubled for a field that would overflow.
_FLOW_UNIT_PX = 1 / 128


def round_joints(values: Float[np.ndarray, "*shape"], unit: str) -> Float[np.ndarray, "*shape"]:
    """Round joint positions or confidences to a fine grid, so that they compress well in HDF5.

    The grid's step is a power of two. So the last bits of each number are zeros, which HDF5's
    compression removes. The file can be read as usual.

    Args:
        values: The positions or confidences, of any shape.
        unit: The unit of the values: "m", "px", or "" for values from 0 to 1.

    Returns:
        The nearest multiples of about 0.015 mm, 0.008 px or 0.001, as float32.
    """
    step = _JOINT_STEPS[unit]
    return (np.round(values / step) * step).astype(np.float32)


def choose_flow_unit(flow: Float[np.ndarray, "H W 2"]) -> float:
    """Choose the quantisation step with which an optical flow field is stored as int16.

    Args:
        flow: The flow field in px, shape (H, W, 2).

    Returns:
        The step in px. It is 1/128, and is doubled as often as needed if the flow exceeds about 256
        px.
    """
    unit, largest = _FLOW_UNIT_PX, float(np.abs(flow).max())
    while np.isfinite(largest) and largest > unit * np.iinfo(np.int16).max:
        unit *= 2
    return unit
