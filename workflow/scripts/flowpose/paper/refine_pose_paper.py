"""The paper's pose refinement.

That method alternates between finetuning an optical flow network and refining the pose to agree
with the flow. This module is the entry point of the pose refinement. It refines either 3D joints or
2D keypoints, with the code in `optimisation` (docs/reference/authors-code.md, sections 5 and 12).
"""

from flowpose._utils.devices import default_torch_settings
from flowpose.arrays import Flows, Progress
from flowpose.doubts import passes_doubts
from flowpose.paper.optimisation import refine_joints_2d, refine_joints_3d
from flowpose.settings import PaperSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


@default_torch_settings()
@passes_doubts("initial", "flows")
def refine_pose_paper(
    initial: InitialEstimate, flows: Flows, settings: PaperSettings, progress: Progress = iter
) -> Pose:
    """Refine a pose sequence so that its motion agrees with the optical flow.

    Adam minimises an energy (cost function) that makes the projected joints follow the flow. Other
    terms keep the pose smooth, and close to both the initial estimate and the detected keypoints.
    If the input has only 2D keypoints, these are refined instead of 3D joints.

    Args:
        initial: The initial pose and the detected 2D keypoints of one person in T frames.
        flows: The T-1 flow fields between consecutive frames, each (H, W, 2), in pixels of the
            frames.
        settings: The weights of the energy's terms, any terms added by the user, the learning rate
            and the maximum number of optimiser steps.
        progress: A function such as `tqdm` that wraps the loop over the optimiser steps.

    Returns:
        The refined pose, with the energy before each optimiser step in `loss`. If no frame has a
        usable estimate, the initial pose is returned unchanged.

    Raises:
        InputError: The energy is not finite, a joint is too far outside the image to look up the
            flow, or a user's term is invalid.
        ModelError: The code of a user's term has raised an exception.
    """
    if not initial.pose.estimated.any():
        return initial.pose
    if initial.pose.paper.keypoints is not None:
        pose = choose_starting_pose(initial.pose, initial.header.time)
        return refine_joints_2d(pose, flows, initial.header, settings, progress).in_camera_axes()
    return refine_joints_3d(initial, flows, settings, progress).in_camera_axes()
