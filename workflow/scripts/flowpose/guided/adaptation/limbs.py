"""Draw the limbs of a pose into an image, to get a mask of the person and the flow of the limbs.

Each limb is a capsule: a line between two joints, with a radius in metres. A z-buffer lets nearer
limbs hide farther ones. The motion of the drawn limbs is later used to improve the estimated
optical flow on the person.
"""

from typing import NamedTuple

import numpy as np
from jaxtyping import Float, Int16

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Mask, Pixels, Values
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.types.pose import Keypoints, Pose

# Each pixel of a limb moves like the nearest of this many points on its axis, as in the paper.
_POINTS_PER_LIMB = 22
# Avoids a division by 0 for limbs that point at the camera.
_MIN_SQUARED_LENGTH_PX2 = 1e-9
# Start, end and radius in m. The radii are 3/4 of the mean for men (circumference / 2 pi:
# thigh 90 mm, calf 58, upper arm 54, forearm 46, head 95), so that limbs stay within the person.
_LIMBS = (
    ("r_hip", "r_knee", 0.068),
    ("l_hip", "l_knee", 0.068),
    ("r_knee", "r_ankle", 0.044),
    ("l_knee", "l_ankle", 0.044),
    ("r_shoulder", "r_elbow", 0.040),
    ("l_shoulder", "l_elbow", 0.040),
    ("r_elbow", "r_wrist", 0.035),
    ("l_elbow", "l_wrist", 0.035),
    ("neck", "head", 0.071),
)
# The torso consists of overlapping capsules from the line of the shoulders to that of the hips.
_N_TORSO_CAPSULES = 5
_TORSO_RADIUS_M = 0.06
_RADII_M = np.array([_TORSO_RADIUS_M] * _N_TORSO_CAPSULES + [radius for *_, radius in _LIMBS])


class RenderedLimbs(NamedTuple):
    """A person's limbs drawn into the first frame of a pair, with their motion to the second frame.

    Attributes:
        mask: True for the pixels that show a limb, shape (H, W).
        flow: The motion of those pixels according to the pose, in pixels, shape (H, W, 2). It is 0
            outside the mask.
        px_per_m: The image scale at the person's depth, in pixels per metre.
    """

    mask: Mask
    flow: Flow
    px_per_m: float


class Body:
    """A body model made of capsules (thick lines), which renders a pose as masks and optical flow.

    The capsules are drawn at the 2D joints `pose.fused_2d`, which blend the projected 3D joints
    with the detected keypoints. If that field is None, the projected joints are used. The flow on
    the capsules is always the motion of the projected joints. Frames without a pose estimate of
    their own stay empty.

    The model follows section 3.2 of the paper.

    Args:
        pose: The pose in T frames, with its 2D joints in pixels of the images to be drawn.
    """

    def __init__(self, pose: Pose) -> None:
        pose = pose.in_estimator_axes()
        self._joints = mask_points(pose.joints_2d, pose.estimated[:, None])
        # Without a person nothing is drawn, and any scale will do.
        self._px_per_m = pose.px_per_m if pose.estimated.any() else np.ones(len(self._joints))
        keypoints = self._joints if pose.fused_2d is None else pose.fused_2d
        self._keypoints = mask_points(keypoints, is_finite(self._joints))
        self._joints_3d = pose.in_moving_camera().joints_3d

    def render(self, t: int, shape: tuple[int, int], step: int = 1) -> RenderedLimbs:
        """Draw the person's limbs in one frame, with their motion to another frame.

        Args:
            t: The index of the frame to draw.
            shape: The height and the width of the image in pixels.
            step: The motion leads to frame t + step. Use -1 for the backward flow.

        Returns:
            The mask and the flow of the limbs whose joints are known in both frames.
        """
        point_motion = _sample_limbs(self._joints[t + step]) - _sample_limbs(self._joints[t])
        px_per_m = float(self._px_per_m[t])
        points = _rasterize_limbs(self._keypoints[t], self._joints_3d[t, :, 2], shape, px_per_m)
        # A person often covers few pixels, so only those are touched.
        pixels = np.flatnonzero(points >= 0)
        pixels = pixels[is_finite(point_motion)[points.take(pixels)]]
        mask, flow = np.zeros(shape, bool), np.zeros((*shape, 2), np.float32)
        mask.put(pixels, True)
        flow.reshape(-1, 2)[pixels] = point_motion[points.take(pixels)]
        return RenderedLimbs(mask, flow, px_per_m)


def draw_person_masks(pose: Pose, keypoints: Keypoints, shape: tuple[int, int]) -> Stream[Mask]:
    """Draw approximate masks of a person from their keypoints, for data that come without masks.

    The limbs are drawn as capsules, which are a little narrower than real limbs.

    Args:
        pose: The estimated 3D pose in T frames. It determines which limb is in front and how wide
            the limbs are in the image. It also supplies the joints that were not detected.
        keypoints: The detected 2D keypoints, in pixels of the frames.
        shape: The height and the width of the frames in pixels.

    Returns:
        For each of the T-1 pairs of frames, the mask of the person in its first frame, shape (H,
        W). A mask is drawn when it is accessed.
    """
    body = Body(pose.in_estimator_axes().with_detections(keypoints.joints_2d, keypoints.weights()))
    return LazyStream(lambda t: body.render(t, shape).mask, range(len(pose.joints_2d) - 1))


def _find_limb_ends(joints: Float[np.ndarray, "14 dim"]) -> Float[np.ndarray, "14 2 dim"]:
    """Compute the two end points of each of the body's 14 capsules from the joints of one frame.

    The five capsules of the torso come first, followed by the legs, the arms and the head.
    """
    position = dict(zip(METRO_14.joints, joints, strict=True))
    right = np.stack([position["r_shoulder"], position["r_hip"]])
    left = np.stack([position["l_shoulder"], position["l_hip"]])
    torso = [right + n / (_N_TORSO_CAPSULES - 1) * (left - right) for n in range(_N_TORSO_CAPSULES)]
    limbs = [(position[start], position[end]) for start, end, _ in _LIMBS]
    return np.array([*torso, *limbs])


def _sample_limbs(joints: Float[np.ndarray, "14 dim"]) -> Float[np.ndarray, "308 dim"]:
    """Place 22 evenly spaced points along each of the body's 14 capsules, given one frame's joints.

    The points of all capsules are concatenated, so the result has 308 rows.
    """
    starts, ends = np.split(_find_limb_ends(joints), 2, axis=1)
    fractions = np.linspace(0, 1, _POINTS_PER_LIMB, dtype=joints.dtype)[:, None]
    return (starts + fractions * (ends - starts)).reshape(-1, joints.shape[-1])


def _rasterize_limbs(
    joints: Pixels, depth: Values, shape: tuple[int, int], px_per_m: float
) -> Int16[np.ndarray, "H W"]:
    """Draw the limbs of one frame with a z-buffer, and record which body point each pixel shows.

    Args:
        joints: The 14 joints in pixels, shape (14, 2). Limbs with a NaN joint are left out.
        depth: The depth of each joint in metres, shape (14,).
        shape: The height and the width of the image in pixels.
        px_per_m: The image scale at the person's depth, in pixels per metre. It sets the width of
            the limbs.

    Returns:
        An index map of shape (H, W), with -1 for the background. Each limb has 22 evenly spaced
        points along its axis. A pixel on a limb holds 22 * limb + point, where `point` is the index
        of the nearest of these points.
    """
    index_map = np.full(shape, -1, np.int16)
    z_buffer = np.zeros(shape)
    for limb, (start, end) in enumerate(_find_limb_ends(np.column_stack([joints, depth]))):
        if not np.isfinite([start, end]).all():
            continue
        radius_px = _RADII_M[limb] * px_per_m
        top_left = np.floor(np.minimum(start, end)[:2] - radius_px).astype(int)
        bottom_right = np.ceil(np.maximum(start, end)[:2] + radius_px).astype(int) + 1
        (left, top), (right, bottom) = np.clip([top_left, bottom_right], 0, shape[::-1])
        box = slice(top, bottom), slice(left, right)

        # Project each pixel of the box onto the limb's axis.
        x, y = np.arange(left, right) - start[0], np.arange(top, bottom)[:, None] - start[1]
        axis = (end - start)[:2]
        squared_length = max(axis @ axis, _MIN_SQUARED_LENGTH_PX2)
        fraction = np.clip((x * axis[0] + y * axis[1]) / squared_length, 0, 1)
        distance = np.hypot(x - fraction * axis[0], y - fraction * axis[1])

        surface_depth = start[2] + fraction * (end[2] - start[2]) - _RADII_M[limb]
        is_in_front = (index_map[box] < 0) | (surface_depth < z_buffer[box])
        visible = (distance <= radius_px) & is_in_front
        point = _POINTS_PER_LIMB * limb + np.rint(fraction * (_POINTS_PER_LIMB - 1))
        index_map[box][visible] = point[visible]
        z_buffer[box][visible] = surface_depth[visible]
    return index_map
