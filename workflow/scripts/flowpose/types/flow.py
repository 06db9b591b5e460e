"""Dense optical flow, and the flow at the joints, each with its forward-backward error."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FbErrorMap, Flow

# A keypoint is tracked for this many frames, so that its track leads past two wrong keypoints.
TRACK_STEPS = 3

FlowWithError = tuple[Flow, FbErrorMap]
Tracks = Float[np.ndarray, "steps T 14 2"]  # see JointFlow


class FlowResult(NamedTuple):
    """The result of estimating the flow between two frames.

    Attributes:
        flow: The flow from the first frame to the second in px, shape (H, W, 2).
        fb_error: Its forward-backward error in px, on a coarser grid. None if not computed.
        network_flow: The finetuned network's own flow, before fusion. None without finetuning.
    """

    flow: Flow
    fb_error: FbErrorMap | None = None
    network_flow: Flow | None = None


@dataclass(frozen=True)
class JointFlow:
    """The optical flow at the keypoints of one person, which is all that the pose needs of it.

    Attributes:
        tracks: Where the flow moves each keypoint in the next frames, px of these frames, shape
            (steps, T, 14, 2). Element [k, t] starts at the keypoints of frame t, and is in frame
            t + k + 1. It is NaN if the track is lost, or if the sequence has ended.
        fb_error: The forward-backward error of the first step, px, shape (T-1, 14).
    """

    tracks: Tracks
    fb_error: Float[np.ndarray, "pairs 14"]
