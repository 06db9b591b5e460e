"""Finetuning RAFT toward the motion of a skeleton (docs/paper.md, 7 and 8)."""

from collections.abc import Callable

import numpy as np
import torch
from jaxtyping import Float, Float32, Float64
from torch import Tensor
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import Flow, Frames, Pixels
from flowpose.flow.raft.finetuning import TrainingOptions, train
from flowpose.flow.raft.tensors import as_images, pad_image, unpad, upload
from flowpose.flow.raft.training import predict_flow, should_recompute
from flowpose.geometry.skeletons import FLOW_BONES, METRO_AND_NOSE
from flowpose.geometry.vectors import mask_points
from flowpose.types.pose import Pose

# The authors' settings.
_LEARNING_RATE = 1e-5
_POINTS_PER_BONE = 22
# Half the side of the block that each point draws.
_BLOCK_RADIUS_PX = 15
# For 2D keypoints without a 3D pose, they use smaller blocks, and other bones in this order.
_BLOCK_RADIUS_2D_PX = 3
_BONES_2D = METRO_AND_NOSE.bones(
    "head nose neck l_shoulder l_elbow l_wrist",
    "neck r_shoulder r_elbow r_wrist",
    "l_shoulder l_hip l_knee l_ankle",
    "r_shoulder r_hip r_knee r_ankle",
)
# Such a bone is drawn only if both of its keypoints have a higher confidence.
_MIN_CONFIDENCE = 0.6


def draw_target(flow: Flow, pose: Pose, t: int) -> Flow:
    """Draw the motion of a pose over the flow of a pair of frames.

    Args:
        flow: The estimated flow of the pair, px. It is not changed.
        pose: The pose in all frames. If it comes from 2D keypoints alone, these are drawn.
        t: The number of the pair.

    Returns:
        The target of the finetuning, px.
    """
    keypoints = pose.keypoints_with_confidence
    if keypoints is not None:
        return _draw_keypoint_target(flow, keypoints[t], keypoints[t + 1])
    return draw_skeleton_target(flow, pose.joints_2d[t], pose.joints_2d[t + 1])


def finetune_toward(
    model: RAFT,
    frames: Frames,
    target: Callable[[int], Flow],
    options: TrainingOptions,
    *,
    epochs: int,
    updates: int,
) -> Float[np.ndarray, "{epochs} {len(frames)-1}"]:
    """Train all of RAFT with the smooth L1 loss, and with BatchNorm in training mode.

    Args:
        model: RAFT, which is changed in place.
        frames: The T frames of the sequence.
        target: Returns the flow that pair t should have, px.
        options: The checkpoints and the memory.
        epochs: Number of passes over all pairs, in order. A checkpoint follows each.
        updates: Number of recurrent updates.

    Returns:
        The loss before each step, px.
    """
    device = next(model.parameters()).device
    image_shape = frames[0].shape[:2]
    recompute = should_recompute(device, image_shape, updates=updates, memory_mb=options.memory_mb)

    def load_pair(t: int) -> tuple[Tensor, Tensor, Tensor]:
        return (
            pad_image(frames[t], device),
            pad_image(frames[t + 1], device),
            upload(target(t), device),
        )

    def compute_loss(frame: Tensor, next_frame: Tensor, target: Float[Tensor, "H W 2"]) -> Tensor:
        images = as_images(torch.stack([frame, next_frame]))
        flow = predict_flow(model, images, updates=updates, recompute=recompute)
        flow = unpad(flow, image_shape).to(target.dtype)
        return smooth_l1_loss(flow, target.permute(2, 0, 1)[None])

    # The fused version rounds differently.
    adam = torch.optim.Adam(model.parameters(), _LEARNING_RATE, fused=False)
    n_pairs = len(frames) - 1
    losses = train(
        model.train(),
        adam,
        options,
        n_steps=epochs * n_pairs,
        checkpoint_interval=n_pairs,
        load_example=lambda step: load_pair(step % n_pairs),
        compute_loss=compute_loss,
    )
    model.eval()
    return losses.reshape(epochs, n_pairs)


def draw_skeleton_target(
    flow: Flow, joints: Pixels, next_joints: Pixels, radius: int = _BLOCK_RADIUS_PX
) -> Flow:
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
    flow: Flow, keypoints: Float[np.ndarray, "15 3"], next_keypoints: Float[np.ndarray, "15 3"]
) -> Float32[np.ndarray, "H W 2"]:
    """Draw the motion of METRO_AND_NOSE keypoints (x, y in px, and confidence) over a flow."""

    def sample_confident_bones(detections: Float[np.ndarray, "15 3"]) -> Pixels:
        confident = mask_points(detections[:, :2], detections[:, 2] > _MIN_CONFIDENCE)
        return _sample_bones(confident, _BONES_2D)

    points, next_points = sample_confident_bones(keypoints), sample_confident_bones(next_keypoints)
    # The authors check only the right and the lower border.
    height, width = flow.shape[:2]
    points[(np.round(points) >= (width, height)).any(-1)] = np.nan
    return _draw_blocks(flow, points, next_points, _BLOCK_RADIUS_2D_PX).astype(np.float32)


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
    """Write the motion of each point into a square block around it, in a copy of the flow.

    Later points overwrite earlier ones. Points with a coordinate of 0 or NaN are left out. Negative
    indices wrap around, so a block that crosses the upper or left border is lost, and one beyond it
    appears at the opposite border (docs/paper.md, B11).

    Returns:
        The flow with the blocks, px, in float64.
    """
    coordinates = np.concatenate([points, next_points], axis=1)
    is_valid = (coordinates != 0).all(1) & np.isfinite(coordinates).all(1)
    target = flow.astype(np.float64)
    for index in np.flatnonzero(is_valid):
        column, row = (round(float(coordinate)) for coordinate in points[index])
        block = slice(row - radius, row + radius), slice(column - radius, column + radius)
        target[block] = next_points[index] - points[index]
    return target
