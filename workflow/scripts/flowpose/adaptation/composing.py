"""Combining RAFT's flow with the motion of a pose."""

import cv2
import numpy as np
from jaxtyping import Float, Int

from flowpose.adaptation.body import Body
from flowpose.arrays import Flow, Flows, Mask
from flowpose.pose.geometry import norm
from flowpose.pose.pose_file import Pose

# In person heights: how far the real body, with hair and clothes, may reach beyond the drawn limbs;
# and the difference below which two motions count as equal.
_REACH, _SAME = 0.1, 0.003


class ComposedFlows:
    """Flows in which a person moves as a pose does, px, computed on access."""

    def __init__(self, flows: Flows, pose: Pose) -> None:
        self._flows, self._body = flows, Body(pose)

    def __len__(self) -> int:
        return len(self._flows)

    def __getitem__(self, t: int) -> Flow:
        return self.compose(t, self._flows[t])

    def compose(self, t: int, flow: Flow) -> Flow:
        """Another flow of pair `t`, composed with the same motion."""
        shown, motion = self._body.drawing(t, flow.shape[:2])
        drawn_over = np.where(shown[..., None] < 0, flow, motion.astype(flow.dtype)[shown])
        return composed_flow(flow, drawn_over, shown >= 0, self._body.height_px)


def composed_flow(flow: Flow, drawn_over: Flow, drawn: Mask, height: float) -> Flow:
    """Extend the motion that was `drawn_over` the flow to the edge of a body of a `height`, px.

    A pixel near the `drawn` ones belongs either to the real body or to the background. Its flow is
    compared with that of the nearest drawn pixel, and of the nearest one far from the body. It gets
    the motion of the more similar one. If both are equal, its own flow is kept.
    """
    if not drawn.any():
        return flow
    distance, body = _nearest(drawn)
    far = distance > _REACH * height
    beside = ~drawn & ~far
    if not far.any() or not beside.any():
        return drawn_over
    _, background = _nearest(far)
    body, background, near = body[beside], background[beside], flow[beside]
    of_body, of_background = flow[tuple(body.T)], flow[tuple(background.T)]
    distances = [norm(near - value) for value in (of_body, of_background)]
    moved = drawn_over[tuple(body.T)]
    chosen = np.where((distances[0] < distances[1])[:, None], moved, of_background)
    same = norm(of_body - of_background) < _SAME * height
    composed = drawn_over.copy()
    composed[beside] = np.where(same[:, None], near, chosen)
    return composed


def _nearest(mask: Mask) -> tuple[Float[np.ndarray, "H W"], Int[np.ndarray, "H W 2"]]:
    """For every pixel, the distance to a mask, px, and the row and column of its nearest pixel."""
    distance, labels = cv2.distanceTransformWithLabels(
        (~mask).astype(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL
    )
    places = np.zeros((labels.max() + 1, 2), np.intp)
    places[np.asarray(labels)[mask]] = np.argwhere(mask)
    return distance, places[np.asarray(labels)]
