"""Telling objects from people.

The networks may take a lamp or a chair for a person, and give it bones of stable lengths. But they
find no joints to hold on to. So the skeleton wobbles, while the pixels under it keep their shape.
Somebody who stands still has a steady skeleton, and somebody who moves takes their pixels along.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.geometry.vectors import norm

# The wobble is how far the joints stray from the flow, as a fraction of the skeleton's size. It is
# mostly 0.05 and more on objects, and about 0.01 on people who stand still.
_MIN_WOBBLE = 0.035
# The pixels of an object deform by less than this fraction of the wobble,
_MAX_DEFORMATION_RATIO = 0.3
# in this fraction of the frames. In the others, somebody may pass in front of it.
_RIGID_FRACTION = 0.9
# A fast person may outrun the flow, which then stays on the background. But their joints then
# drift away from it by more than the skeleton's size.
_MAX_DRIFT = 1.0
# Fewer frames with a flow show nothing.
_MIN_FRAMES = 4


def is_object(
    joints: Float[np.ndarray, "n 14 2"], flow: Float[np.ndarray, "n steps 14 2"], frames: Indices
) -> bool:
    """Tell whether a track is of a rigid object. The camera may move.

    Args:
        joints: The METRO_14 joints in the n frames of the track, px.
        flow: How far the flow has moved them after 1, 2, ... frames, px; NaN where unknown.
        frames: The numbers of these frames, counted in steps of the flow, shape (n,).
    """
    steps = flow.shape[1]
    # Between keyframes, the joints follow the flow. Only the longest step reaches the next one.
    rows = np.flatnonzero(frames[steps:] - frames[:-steps] == steps)
    rows = rows[np.isfinite(flow[rows, -1, :, 0]).sum(1) >= joints.shape[1] / 2]
    if len(rows) < _MIN_FRAMES:
        return False
    size = np.median(np.ptp(joints, axis=1).max(1))
    moved = flow[rows, -1].astype(np.float32) / size
    slip = (joints[rows + steps] - joints[rows]) / size - moved

    wobble = np.median(np.nanmedian(norm(slip), axis=1))
    deformation = np.nanmean(norm(moved - np.nanmedian(moved, axis=1, keepdims=True)), axis=1)
    is_rigid = np.quantile(deformation, _RIGID_FRACTION) < _MAX_DEFORMATION_RATIO * wobble
    drift = np.linalg.norm(np.nanmean(slip, axis=1).sum(0)) / steps
    return bool(wobble > _MIN_WOBBLE and is_rigid and drift < _MAX_DRIFT)
