"""The paper's targets: a skeleton's motion, drawn over a flow (docs/paper.md, 8)."""

import numpy as np
from jaxtyping import Float, Float32, Float64

from flowpose.arrays import Flow, Pixels
from flowpose.geometry.skeletons import FLOW_BONES, METRO_AND_NOSE
from flowpose.geometry.vectors import mask_points
from flowpose.types.pose import Pose

# The authors' settings.
_POINTS_PER_BONE = 22
# For 2D keypoints without a 3D pose, they use other bones in this order.
_BONES_2D = METRO_AND_NOSE.bones(
    "head nose neck l_shoulder l_elbow l_wrist",
    "neck r_shoulder r_elbow r_wrist",
    "l_shoulder l_hip l_knee l_ankle",
    "r_shoulder r_hip r_knee r_ankle",
)
# Such a bone is drawn only if both of its keypoints have a higher confidence.
_MIN_CONFIDENCE = 0.6


def draw_target(flow: Flow, pose: Pose, t: int, limb_width: str, scale: float = 1) -> Flow:
    """Draw the target of the finetuning (px): the motion of a pose over the flow of a pair.

    Args:
        flow: The estimated flow of the pair, px. It is not changed.
        pose: The pose in all frames. If it comes from 2D keypoints alone, these are drawn.
        t: The number of the pair.
        limb_width: Such as "30 px" of the video, or "3 %" of the flow's longer side. It is rounded
            to an even number of the flow's px.
        scale: The flow's px per px of the video.
    """
    # If this reads another field of the pose, add that field to `compute_fingerprint`.
    unit_px = max(flow.shape[:2]) / 100 if limb_width.endswith("%") else scale
    radius = max(1, round(float(limb_width.rstrip("px% ")) * unit_px / 2))
    if (keypoints := pose.paper.keypoints) is not None:
        return _draw_keypoint_target(flow, keypoints[t], keypoints[t + 1], radius)
    return draw_skeleton_target(flow, pose.joints_2d[t], pose.joints_2d[t + 1], radius)


def draw_skeleton_target(flow: Flow, joints: Pixels, next_joints: Pixels, radius: int) -> Flow:
    """Draw the motion of a skeleton over a flow, as square blocks along its bones.

    Args:
        flow: The estimated flow, px. It is not changed.
        joints: The METRO_14 joints in the first frame, px, shape (14, 2).
        next_joints: Those in the second frame.
        radius: Half the side of a block, px.

    Returns:
        The target of the finetuning, px, in float64.
    """
    return _draw_blocks(flow, _sample_bones(joints), _sample_bones(next_joints), radius)


def _draw_keypoint_target(
    flow: Flow,
    keypoints: Float[np.ndarray, "15 3"],
    next_keypoints: Float[np.ndarray, "15 3"],
    radius: int,
) -> Float32[np.ndarray, "H W 2"]:
    """Draw the motion of METRO_AND_NOSE keypoints (x, y in px, and confidence) over a flow."""

    def sample_confident_bones(detections: Float[np.ndarray, "15 3"]) -> Pixels:
        confident = mask_points(detections[:, :2], detections[:, 2] > _MIN_CONFIDENCE)
        return _sample_bones(confident, _BONES_2D)

    points, next_points = sample_confident_bones(keypoints), sample_confident_bones(next_keypoints)
    # The authors check only the right and the lower border.
    height, width = flow.shape[:2]
    points[(np.round(points) >= (width, height)).any(-1)] = np.nan
    return _draw_blocks(flow, points, next_points, radius).astype(np.float32)


def _sample_bones(
    joints: Float[np.ndarray, "J 2"], bones: tuple[tuple[int, int], ...] = FLOW_BONES
) -> Float64[np.ndarray, "{22*len(bones)} 2"]:
    """Space points evenly along each bone, from end to end, bone after bone.

    Returns:
        The points, px. The ends and their difference have the precision of the joints. The points
        between them are in float64, as with the authors' NumPy 1 (docs/paper.md, B27).
    """
    start, end = (joints[list(indices), None] for indices in zip(*bones, strict=True))
    step = (end - start).astype(np.float64) / (_POINTS_PER_BONE - 1)
    points = start + np.arange(_POINTS_PER_BONE, dtype=np.float64)[:, None] * step
    points[:, -1:] = end
    return points.reshape(-1, 2)


def _draw_blocks(flow: Flow, points: Pixels, next_points: Pixels, radius: int) -> Flow:
    """Write each point's motion (px) into a square block around it, in a float64 copy of the flow.

    Later points overwrite earlier ones. Points with a coordinate of 0 or NaN are left out. Negative
    indices wrap around, so a block that crosses the upper or left border is lost, and one beyond it
    appears at the opposite border (docs/paper.md, B11).
    """
    coordinates = np.concatenate([points, next_points], axis=1)
    is_valid = (coordinates != 0).all(1) & np.isfinite(coordinates).all(1)
    target = flow.astype(np.float64)
    for index in np.flatnonzero(is_valid):
        column, row = (round(float(coordinate)) for coordinate in points[index])
        block = slice(row - radius, row + radius), slice(column - radius, column + radius)
        target[block] = next_points[index] - points[index]
    return target
