"""A baseline for the flow: overwrite the optical flow on the limbs with the motion of the pose.

The baseline never looks at the images. A method that improves the flow should do better than this.
"""

from collections.abc import Iterator

import numpy as np

from flowpose.arrays import Flows
from flowpose.guided.adaptation.limbs import Body
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


def draw_pose_flow(flows: Flows, pose: Pose) -> Iterator[FlowResult]:
    """Overwrite the optical flow on a person's body with the image motion of their pose.

    This is a naive baseline against which better ways of improving the flow are compared. The
    limbs, the head and the torso are drawn as capsules. Each pixel inside a capsule gets the motion
    of that body part, and all other pixels keep their flow.

    Args:
        flows: The T-1 flow fields between consecutive frames, each of shape (H, W, 2), in pixels of
            the frames.
        pose: The person's estimated pose in the T frames. A flow field is not overwritten if the
            pose in either of its two frames is only interpolated.

    Yields:
        The new flow of each pair of frames, with the shape and unit of the input. It comes without
        a forward-backward error map.
    """
    body = Body(pose)
    for t in range(len(flows)):
        flow = flows[t]
        limbs = body.render(t, flow.shape[:2])
        yield FlowResult(np.where(limbs.mask[..., None], limbs.flow, flow))
