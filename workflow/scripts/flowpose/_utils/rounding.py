"""Rounding results far below their errors, so that their files take less disk.

The stages round, and not the writers of files. So the Python API and the workflow compute with the
same numbers. The paper's method rounds no pose.
"""

import numpy as np
from jaxtyping import Float

# Joints are multiples of these steps, by their unit: about 0.015 mm, 0.008 px and 0.001.
_JOINT_STEPS = {"m": 2**-16, "px": 2**-7, "": 2**-10}
# Flow is stored as int16 multiples of this. The unit is doubled for a field that would overflow.
_FLOW_UNIT_PX = 1 / 128


def round_joints(values: Float[np.ndarray, "*shape"], unit: str) -> Float[np.ndarray, "*shape"]:
    """Round positions or confidences.

    The step is a power of two. So the last bits of each number are zeros, which HDF5's filters
    remove. Readers need nothing special.

    Args:
        unit: "m", "px", or "" for values from 0 to 1.

    Returns:
        The nearest multiples of 0.015 mm, 0.008 px or 0.001, in single precision.
    """
    step = _JOINT_STEPS[unit]
    return (np.round(values / step) * step).astype(np.float32)


def choose_flow_unit(flow: Float[np.ndarray, "H W 2"]) -> float:
    """Choose the finest unit in which a flow fits into int16: 1/128 px, or more above 255 px."""
    unit, largest = _FLOW_UNIT_PX, float(np.abs(flow).max())
    while np.isfinite(largest) and largest > unit * np.iinfo(np.int16).max:
        unit *= 2
    return unit
