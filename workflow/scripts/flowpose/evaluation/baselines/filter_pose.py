"""The stage that only smooths the pose. It is the baseline for the refinements."""

import numpy as np

from flowpose.errors import check
from flowpose.guided.refinement.smoothing import bridge_bad_frames, smooth_pose
from flowpose.settings import FilterSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


def filter_pose(initial: InitialEstimate, settings: FilterSettings) -> Pose:
    """Smooth the joints and the root trajectory of the initial estimate over time.

    Raises:
        InputError: The times do not increase.
    """
    pose, time = initial.pose.round(), initial.header.time
    check((np.diff(time) > 0).all(), "frames", "their timestamps are missing or do not increase")
    # The guided method does this, too. It must not gain on this baseline by interpolation alone.
    pose = bridge_bad_frames(pose, time)
    return smooth_pose(pose, time, initial.camera, settings.filter)
