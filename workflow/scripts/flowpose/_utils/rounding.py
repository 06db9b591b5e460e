"""Quantise joint positions and optical flow finely, so that result files compress well.

The steps are far smaller than the estimation errors. Poses are rounded when they are computed, so
later steps get the same numbers whether or not a file was written in between. Poses from the
paper's method are not rounded. Flows are rounded when they are saved, or returned by the API.
"""

import numpy as np
from jaxtyping import Float

# Joints are multiples of these steps, by their unit: about 0.015 mm, 0.008 px and 0.001.
_JOINT_STEPS = {"m": 2**-16, "px": 2**-7, "": 2**-10}
# By default, flow is stored as int16 multiples of this step.
FLOW_STEP_PX = 1 / 128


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


def choose_flow_unit(flow: Float[np.ndarray, "H W 2"], step_px: float = FLOW_STEP_PX) -> float:
    """Choose the quantisation step with which an optical flow field is stored as int16.

    Args:
        flow: The flow field in px, shape (H, W, 2).
        step_px: The wanted step.

    Returns:
        `step_px`, doubled as often as needed for the largest motion to fit into int16. With 1/128
        px, that happens above 255 px.
    """
    unit, largest = step_px, float(np.abs(flow).max())
    while np.isfinite(largest) and largest > unit * np.iinfo(np.int16).max:
        unit *= 2
    return unit
