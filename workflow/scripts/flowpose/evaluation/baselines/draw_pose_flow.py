"""The stage of a control: the motion of a pose, drawn over a flow without a look at the images."""

from collections.abc import Iterator

import numpy as np

from flowpose.arrays import Flows
from flowpose.guided.adaptation.limbs import Body
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


def draw_pose_flow(flows: Flows, pose: Pose) -> Iterator[FlowResult]:
    """Replace the flow on the limbs by their motion.

    This often lowers the EPE at the joints, although it makes the flow on the person worse.

    Args:
        flows: The T-1 flows, in px of the frames.
        pose: The refined pose. Where it is interpolated, the flow stays.

    Yields:
        The flow of each pair, shape (H, W, 2), in px of the frames.
    """
    body = Body(pose)
    for t in range(len(flows)):
        flow = flows[t]
        limbs = body.render(t, flow.shape[:2])
        yield FlowResult(np.where(limbs.mask[..., None], limbs.flow, flow)).round()
