"""The paper's stage that refines the pose against the flow (docs/paper.md, 5 and 12)."""

from dataclasses import replace

from flowpose._utils.devices import default_torch_settings
from flowpose.arrays import Flows, Progress
from flowpose.paper.optimisation import refine_joints_2d, refine_joints_3d
from flowpose.settings import PaperSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


@default_torch_settings()
def refine_pose_paper(
    initial: InitialEstimate, flows: Flows, settings: PaperSettings, progress: Progress = iter
) -> Pose:
    """Minimise the paper's energy with Adam, as the authors' code does.

    If the estimate comes from 2D keypoints alone, these are refined instead of a 3D pose.

    Args:
        flows: The T-1 flows, px.

    Returns:
        The refined pose, with the loss before each step.

    Raises:
        InputError: The loss is not finite, or a joint is where the authors' code cannot read the
            flow.
    """
    if not initial.pose.estimated.any():
        return initial.pose
    if initial.pose.paper.keypoints is not None:
        return refine_joints_2d(initial.pose, flows, initial.header, settings, progress)
    keypoints = initial.keypoints
    # The authors' code also uses the keypoints of bad frames, and those at the edge.
    if keypoints.raw_confidence is not None:
        keypoints = replace(keypoints, confidence=keypoints.raw_confidence)
    return refine_joints_3d(initial.pose, keypoints, flows, initial.header, settings, progress)
