"""Training targets for finetuning a flow network: a skeleton's motion drawn over a flow field.

A target equals the network's own flow, except along the bones, where it is the motion of the pose.
`finetune` trains the network on these targets. The drawing follows the authors' code. The exact
mode also has its bug at the image border (docs/reference/authors-code.md, section 8).
"""

import numpy as np
from jaxtyping import Float, Float32, Float64

from flowpose.arrays import Flow, Pixels
from flowpose.geometry.skeletons import FLOW_BONES, METRO_AND_NOSE
from flowpose.geometry.vectors import mask_points
from flowpose.types.pose import Pose

# The constants of this module are those of the authors' code.
_POINTS_PER_BONE = 22
# The bones for 2D keypoints without a 3D pose. The order matters: later bones cover earlier ones.
_BONES_2D = METRO_AND_NOSE.bones(
    "head nose neck l_shoulder l_elbow l_wrist",
    "neck r_shoulder r_elbow r_wrist",
    "l_shoulder l_hip l_knee l_ankle",
    "r_shoulder r_hip r_knee r_ankle",
)
# A bone between 2D keypoints is drawn only if both of them have a confidence above this value.
_MIN_CONFIDENCE = 0.6


def draw_target(
    flow: Flow, pose: Pose, t: int, limb_width: str, scale: float = 1, *, clips: bool = False
) -> Flow:
    """Make a training target for a flow network, by drawing a pose's motion over a flow field.

    The bones are drawn as thick lines, whose pixels get the displacement of the bone from frame t
    to frame t+1. All other pixels retain the estimated flow.

    Args:
        flow: The estimated flow from frame t to frame t+1 in pixels, shape (H, W, 2). It is not
            modified.
        pose: The person's pose in all frames. Its 2D joints define the bones. If the pose has only
            detected 2D keypoints and no 3D estimate, low-confidence bones are left out.
        t: The index of the first frame of the pair.
        limb_width: The width of the lines, either in pixels of the original video ("30 px") or
            relative to the longer side of the flow field ("3 %"). It is rounded to an even number
            of the flow field's pixels, at least 2.
        scale: Pixels of the flow field per pixel of the original video.
        clips: Whether to clip the lines at the image border. If not, lines above or left of the
            image appear on its opposite side, as in the authors' code.

    Returns:
        The target flow in pixels, shape (H, W, 2).
    """
    # If this reads another field of the pose, add that field to `compute_fingerprint`.
    unit_px = max(flow.shape[:2]) / 100 if limb_width.endswith("%") else scale
    radius = max(1, round(float(limb_width.rstrip("px% ")) * unit_px / 2))
    if (keypoints := pose.paper.keypoints) is not None:
        return _draw_keypoint_target(flow, keypoints[t], keypoints[t + 1], radius, clips)
    return draw_skeleton_target(flow, pose.joints_2d[t], pose.joints_2d[t + 1], radius, clips)


def draw_skeleton_target(
    flow: Flow, joints: Pixels, next_joints: Pixels, radius: int, clips: bool = False
) -> Flow:
    """Draw the motion of a 14-joint skeleton over a flow field, as square blocks along its bones.

    Each bone is sampled at 22 points, and the block around each point is filled with that point's
    displacement. The result is the target on which the authors finetune the flow network.

    Args:
        flow: The estimated flow between two frames in pixels, shape (H, W, 2). It is not modified.
        joints: The joints in the first frame, in pixels, shape (14, 2).
        next_joints: The joints in the second frame, in pixels, shape (14, 2).
        radius: Half the side length of a block, in pixels.
        clips: Whether to clip the blocks at the image border, unlike the authors.

    Returns:
        The target flow in pixels, shape (H, W, 2), as float64.
    """
    return _draw_blocks(flow, _sample_bones(joints), _sample_bones(next_joints), radius, clips)


def _draw_keypoint_target(
    flow: Flow,
    keypoints: Float[np.ndarray, "15 3"],
    next_keypoints: Float[np.ndarray, "15 3"],
    radius: int,
    clips: bool,
) -> Float32[np.ndarray, "H W 2"]:
    """Draw the motion of detected 2D keypoints over a flow field, as blocks along their bones.

    The result is the target for finetuning a flow network on a video that has no 3D pose estimate.
    A bone is drawn only if both of its ends have a confidence above 0.6 in both frames.
    """

    def sample_confident_bones(detections: Float[np.ndarray, "15 3"]) -> Pixels:
        confident = mask_points(detections[:, :2], detections[:, 2] > _MIN_CONFIDENCE)
        return _sample_bones(confident, _BONES_2D)

    points, next_points = sample_confident_bones(keypoints), sample_confident_bones(next_keypoints)
    if not clips:
        # The authors check only the right and the lower border.
        height, width = flow.shape[:2]
        points[(np.round(points) >= (width, height)).any(-1)] = np.nan
    return _draw_blocks(flow, points, next_points, radius, clips).astype(np.float32)


def _sample_bones(
    joints: Float[np.ndarray, "J 2"], bones: tuple[tuple[int, int], ...] = FLOW_BONES
) -> Float64[np.ndarray, "{22*len(bones)} 2"]:
    """Sample 22 evenly spaced points along each bone, including both of its ends.

    Returns:
        The points of all bones in pixels, one bone after another. The rounding matches the authors'
        code under NumPy 1 bit for bit.
    """
    start, end = (joints[list(indices), None] for indices in zip(*bones, strict=True))
    step = (end - start).astype(np.float64) / (_POINTS_PER_BONE - 1)
    points = start + np.arange(_POINTS_PER_BONE, dtype=np.float64)[:, None] * step
    points[:, -1:] = end
    return points.reshape(-1, 2)


def _draw_blocks(flow: Flow, points: Pixels, next_points: Pixels, radius: int, clips: bool) -> Flow:
    """Copy a flow field to float64, and fill a square block around each point with its motion.

    The motion is `next_points - points`, and a block has the side length `2 * radius`, all in
    pixels. Later points overwrite earlier ones. A point is skipped if any of its coordinates in
    either frame is 0 or not finite.

    Without `clips`, the function reproduces a bug in the authors' code: negative pixel indices are
    not clipped. So a block that crosses the top or left image border is not drawn. A block entirely
    above or left of the image appears on the opposite side.
    """
    coordinates = np.concatenate([points, next_points], axis=1)
    is_valid = (coordinates != 0).all(1) & np.isfinite(coordinates).all(1)
    target = flow.astype(np.float64)
    for index in np.flatnonzero(is_valid):
        column, row = (round(float(coordinate)) for coordinate in points[index])
        bounds = row - radius, row + radius, column - radius, column + radius
        top, bottom, left, right = (max(0, bound) for bound in bounds) if clips else bounds
        target[top:bottom, left:right] = next_points[index] - points[index]
    return target
