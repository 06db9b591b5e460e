"""Find the runs of consecutive frames that may be trained on, fitted or scored together."""

import numpy as np
from jaxtyping import Bool

from flowpose.geometry.frames import FramesHeader
from flowpose.types.pose import Pose


def find_usable_spans(pose: Pose, header: FramesHeader | None, span: int) -> Bool[np.ndarray, "n"]:
    """Find the runs of frames that cross no cut, and do not pass the end of the estimator's file.

    Args:
        pose: A pose of T frames, with the traits of the initial estimate.
        header: The metadata of these frames. None stands for a video without cuts.
        span: The number of frames in a run, such as 2 for a flow, or 3 for an acceleration.

    Returns:
        Whether the run that begins in each frame is usable, shape (T - span + 1,).
    """
    n_frames = len(pose.joints_2d)
    first = np.arange(max(0, n_frames - span + 1))
    last = first + span - 1
    shot = np.zeros(n_frames) if header is None else header.shot
    return np.asarray((shot[first] == shot[last]) & (last < n_frames - pose.traits.n_after_end))
