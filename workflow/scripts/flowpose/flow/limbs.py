"""The body in the image: limbs with the width of a person's, drawn with correct occlusion."""

from typing import NamedTuple

import numpy as np
from jaxtyping import Float, Int16

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Mask, Pixels, Values
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.types.pose import Keypoints, Pose

POINTS_PER_LIMB = 22
# Avoids a division by 0 for limbs that point at the camera, px squared.
_POINT = 1e-9
# Half widths in m: three quarters of the mean radii of men's limbs (circumference / 2 pi: thigh
# 90 mm, calf 58, upper arm 54, forearm 46, head 95), so that drawn limbs stay within the person.
_LIMBS = (
    *((f"{side}_hip", f"{side}_knee", 0.068) for side in "rl"),
    *((f"{side}_knee", f"{side}_ankle", 0.044) for side in "rl"),
    *((f"{side}_shoulder", f"{side}_elbow", 0.040) for side in "rl"),
    *((f"{side}_elbow", f"{side}_wrist", 0.035) for side in "rl"),
    ("neck", "head", 0.071),
)
# The torso consists of strips from the line of the shoulders to that of the hips.
_STRIPS, _STRIP = 5, 0.06
HALF_WIDTHS = np.array([_STRIP] * _STRIPS + [half_width for *_, half_width in _LIMBS])
# A limb occludes another one if it is nearer by at least this, m. Neighbours differ by less.
_MIN_DEPTH_GAP_M = 0.1


class RenderedLimbs(NamedTuple):
    """The limbs in the first frame of a pair."""

    mask: Mask  # the pixels that show a limb
    flow: Flow  # their motion, px; 0 elsewhere
    occluded: Mask  # those of them that another limb covers in the second frame
    px_per_m: float  # the scale of the person


class Body:
    """The limbs of a pose, as capsules in the image (paper section 3.2).

    They are drawn at the detected joints (`Pose.fused_2d`) if these are known. Their motion is that
    of the pose. Nothing is drawn in frames with an interpolated pose.

    Args:
        pose: The pose in px of the images.
    """

    def __init__(self, pose: Pose) -> None:
        self._joints = mask_points(pose.joints_2d, pose.estimated[:, None])
        # Without a person nothing is drawn, and any scale will do.
        self._px_per_m = pose.px_per_m if pose.estimated.any() else np.ones(len(self._joints))
        keypoints = self._joints if pose.fused_2d is None else pose.fused_2d
        self._keypoints, self._joints_3d = (
            mask_points(keypoints, is_finite(self._joints)),
            pose.joints_3d,
        )

    def render(self, t: int, shape: tuple[int, int]) -> RenderedLimbs:
        """Draw the person in frame t, with the motion to frame t + 1.

        Args:
            t: The number of the pair of frames.
            shape: Height and width of the images, px.

        Returns:
            The limbs whose joints are known in both frames.
        """
        motion = limb_points(self._joints[t + 1]) - limb_points(self._joints[t])
        points, next_points = self._draw(t, shape), self._draw(t + 1, shape)
        mask = (points >= 0) & is_finite(motion)[points]
        points = points[mask]
        flow, occluded = np.zeros((*shape, 2), np.float32), np.zeros(shape, bool)
        flow[mask] = motion[points]

        ends = np.rint(np.argwhere(mask) + motion[points, ::-1]).astype(int)
        covering = next_points[tuple(np.clip(ends, 0, np.array(shape) - 1).T)]
        depth = limb_points(self._joints_3d[t + 1])[:, 2]
        occluded[mask] = (covering >= 0) & (depth[covering] < depth[points] - _MIN_DEPTH_GAP_M)
        return RenderedLimbs(mask, flow, occluded, float(self._px_per_m[t]))

    def _draw(self, t: int, shape: tuple[int, int]) -> Int16[np.ndarray, "H W"]:
        depth = self._joints_3d[t, :, 2]
        return visible_limbs(self._keypoints[t], depth, shape, float(self._px_per_m[t]))


def draw_person_masks(pose: Pose, keypoints: Keypoints, shape: tuple[int, int]) -> Stream[Mask]:
    """Draw the person at the detected keypoints, for data without masks of the person.

    Args:
        pose: The first estimate, in px of the frames.
        keypoints: The detections in these frames.
        shape: Height and width of the frames, px.

    Returns:
        For each pair of frames, the limbs in its first frame. They are narrower than real ones.
    """
    body = Body(pose.with_detections(keypoints.joints_2d, keypoints.weights()))
    return LazyStream(lambda t: body.render(t, shape).mask, range(len(pose.joints_2d) - 1))


def _limb_ends(points: Float[np.ndarray, "14 dim"]) -> Float[np.ndarray, "14 2 dim"]:
    """Start and end of the strips of the torso, and of the other limbs."""
    at = dict(zip(METRO_14.joints, points, strict=True))
    right, left = (np.stack([at[f"{side}_shoulder"], at[f"{side}_hip"]]) for side in "rl")
    strips = [right + strip / (_STRIPS - 1) * (left - right) for strip in range(_STRIPS)]
    return np.array([*strips, *((at[start], at[end]) for start, end, _ in _LIMBS)])


def limb_points(points: Float[np.ndarray, "14 dim"]) -> Float[np.ndarray, "308 dim"]:
    """POINTS_PER_LIMB points along each limb, from end to end, limb after limb."""
    starts, ends = np.split(_limb_ends(points), 2, axis=1)
    share = np.linspace(0, 1, POINTS_PER_LIMB, dtype=points.dtype)[:, None]
    return (starts + share * (ends - starts)).reshape(-1, points.shape[-1])


def visible_limbs(
    joints: Pixels, depth: Values, size: tuple[int, int], px_per_m: float
) -> Int16[np.ndarray, "H W"]:
    """For each pixel, the index of the nearest `limb_points` of the limb that it shows; -1: none.

    Where limbs overlap, the one whose surface is nearest to the camera is visible. Limbs with an
    end that is not finite are left out. The joints and the size (height, width) are in px, the
    depth in m.
    """
    shown, nearest = np.full(size, -1, np.int16), np.full(size, np.inf)
    for limb, (start, end) in enumerate(_limb_ends(np.column_stack([joints, depth]))):
        if not np.isfinite([start, end]).all():
            continue
        radius, bone = HALF_WIDTHS[limb] * px_per_m, (end - start)[:2]
        low = np.floor(np.minimum(start, end)[:2] - radius).astype(int)
        high = np.ceil(np.maximum(start, end)[:2] + radius).astype(int) + 1
        (left, top), (right, bottom) = np.clip([low, high], 0, size[::-1])
        part = slice(top, bottom), slice(left, right)
        rows, columns = np.ogrid[part]
        x, y = columns - start[0], rows - start[1]
        along = np.clip((x * bone[0] + y * bone[1]) / max(bone @ bone, _POINT), 0, 1)
        away = np.hypot(x - along * bone[0], y - along * bone[1])
        surface = start[2] + along * (end[2] - start[2]) - HALF_WIDTHS[limb]
        visible = (away <= radius) & (surface < nearest[part])
        point = POINTS_PER_LIMB * limb + np.rint(along * (POINTS_PER_LIMB - 1))
        shown[part][visible] = point[visible]
        nearest[part][visible] = surface[visible]
    return shown
