"""A baseline for the pose refinements: only smooth the estimated pose over time."""

import numpy as np

from flowpose.doubts import passes_doubts
from flowpose.errors import check
from flowpose.guided.refinement.smoothing import smooth_pose
from flowpose.guided.shots import refine_each_shot
from flowpose.settings import FilterSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


@passes_doubts("initial")
def filter_pose(initial: InitialEstimate, settings: FilterSettings) -> Pose:
    """Smooth the joints and the root trajectory of an estimated 3D pose with a temporal filter.

    This simple method is the baseline with which the pose refinements are compared. It uses neither
    the keypoints nor the optical flow. It starts from the same pose as the paper's method.

    Args:
        initial: One person's initial estimate. Only the pose, the timestamps and the camera are
            used.
        settings: Selects the filter: Gaussian or Savitzky-Golay.

    Returns:
        The smoothed pose in metres, with updated 2D projections of its joints.

    Raises:
        InputError: The timestamps of the frames are missing or do not increase.
    """
    return refine_each_shot(initial, lambda shot, _: _filter_shot(shot, settings))


def _filter_shot(initial: InitialEstimate, settings: FilterSettings) -> Pose:
    """Smooth the pose in frames that have no cut between them."""
    pose, time = initial.pose.round(), initial.header.time
    problem = "the timestamps of the frames are missing or do not increase"
    check((np.diff(time) > 0).all(), "frames", problem, "give the frame rate as `fps`")
    return smooth_pose(choose_starting_pose(pose, time), time, initial.camera, settings.filter)
