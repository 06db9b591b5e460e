"""The target of the finetuning: a flow with the motion of a pose drawn over it (section 3.2)."""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float, Int16

from flowpose.adaptation.body import limb_points, visible_limbs
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import person_height


@dataclass(frozen=True)
class Drawing:
    """Moving parts to draw over a flow field.

    Attributes:
        part: index of the part in each pixel; -1: none.
        motion: motion of each part, px.
    """

    part: Int16[np.ndarray, "H W"]
    motion: Float[np.ndarray, "n 2"]

    def over(self, flow: Float[np.ndarray, "H W 2"]) -> Float[np.ndarray, "H W 2"]:
        """The flow, with the parts' motion in their pixels."""
        return np.where(self.part[..., None] < 0, flow, self.motion.astype(flow.dtype)[self.part])


@dataclass(frozen=True)
class Target:
    """The motion of a pose, to draw over the flow of each pair of frames.

    Attributes:
        drawing: returns the drawing of a pair.
        height: height of the person, px; NaN if it is not known in any frame.
    """

    drawing: Callable[[int], Drawing]
    height: float


def body_target(pose: Pose, size: tuple[int, int]) -> Target:
    """The pose's limbs. Each pixel moves like the nearest point on the axis of its limb.

    The limbs are drawn at the detected joints (`Pose.seen_2d`) if these are known. Their motion is
    that of the pose. Nothing is drawn for pairs with an interpolated pose.

    Args:
        size: height and width of the frames, px.
    """
    joints, px_per_m = pose.joints_2d.copy(), pose.px_per_m
    # Without a 3D pose, all limbs are equally far away.
    depth = np.nan_to_num(pose.joints_3d[..., 2])
    joints[list(pose.missing)] = np.nan
    places = joints
    if pose.seen_2d is not None:
        places = np.where(np.isfinite(joints), pose.seen_2d, np.nan)

    def drawing(t: int) -> Drawing:
        motion = limb_points(joints[t + 1]) - limb_points(joints[t])
        shown = visible_limbs(places[t], depth[t], size, px_per_m=float(px_per_m[t]))
        shown[~np.isfinite(motion).all(-1)[shown]] = -1
        return Drawing(shown, motion)

    return Target(drawing, person_height(joints))
