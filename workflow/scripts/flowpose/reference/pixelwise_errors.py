"""The flow's end-point error as the authors' code counts it (docs/reference.md, 9)."""

import numpy as np
from jaxtyping import Float

from flowpose.errors import InputError
from flowpose.evaluation.flow_metrics import pixelwise_errors
from flowpose.evaluation.metric import Scores
from flowpose.runtime.streams import Stream


def errors_as_reference(
    flows: Stream[Float[np.ndarray, "H W 2"]], joints: Float[np.ndarray, "T K 2"]
) -> Scores:
    """Like `pixelwise_errors`, but negative coordinates count from the opposite border.

    Raises:
        InputError: a joint is right of the image or below it, or more than the image's size left of
            it or above it.
    """
    height, width = flows[0].shape[:2]
    size = np.array([width, height])
    pixels, motion = np.round(joints[:-1]), np.diff(joints, axis=0)
    outside = ((pixels < -size) | (pixels >= size)).any(-1) & np.isfinite(motion).all(-1)
    if outside.any():
        t, joint = np.argwhere(outside)[0]
        column, row = pixels[t, joint].astype(int)
        raise InputError(
            f"truth: joint {joint} at ({column}, {row}) outside {width} x {height} px: the "
            "reference cannot count such a joint (use mode: default)"
        )
    return pixelwise_errors(flows, np.where(pixels < 0, pixels + size, pixels), motion)
