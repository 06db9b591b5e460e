"""Finetuning RAFT toward the motion of a skeleton (docs/paper.md, 7 and 8)."""

from collections.abc import Callable, Iterator

import numpy as np
import torch
from jaxtyping import Float, Float32, Float64
from torch import Tensor
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import Flow, Frames, Pixels
from flowpose.flow.raft.finetuning import FinetuneConfig, spool, train
from flowpose.flow.raft.padding import as_images, pad_image, unpad, upload
from flowpose.flow.raft.training import predict_flow, should_recompute
from flowpose.geometry.skeletons import FLOW_BONES, METRO_AND_NOSE
from flowpose.geometry.vectors import mask_points
from flowpose.paper.estimate_flow import estimate_flow
from flowpose.types.pose import Pose

_LEARNING_RATE = 1e-5
POINTS_PER_BONE = 22
RADIUS_PX = 15
# Bones of 2D joints alone, in the order in which they are drawn.
_BONES_2D = METRO_AND_NOSE.bones(
    *("head nose neck l_shoulder l_elbow l_wrist", "neck r_shoulder r_elbow r_wrist"),
    *("l_shoulder l_hip l_knee l_ankle", "r_shoulder r_hip r_knee r_ankle"),
)
_RADIUS_2D_PX = 3
# They are drawn only if the scores of both ends are higher.
_LEAST_SCORE = 0.6


def skeleton_points(
    joints: Float[np.ndarray, "J 2"], bones: tuple[tuple[int, int], ...] = FLOW_BONES
) -> Float64[np.ndarray, "{22*len(bones)} 2"]:
    """POINTS_PER_BONE points along each bone, from end to end, bone after bone.

    The ends and their difference are in the precision of the joints, and what is between them in
    float64, as NumPy 1 promoted them.
    """
    start, end = (joints[list(ends), None] for ends in zip(*bones, strict=True))
    step = np.arange(POINTS_PER_BONE, dtype=np.float64)[:, None]
    points = start + step * ((end - start).astype(np.float64) / (POINTS_PER_BONE - 1))
    points[:, -1:] = end
    return points.reshape(-1, 2)


def skeleton_target(
    flow: Flow, joints: Pixels, next_joints: Pixels, radius: int = RADIUS_PX
) -> Flow:
    """The flow with the motion of METRO_14 joints over it, see `with_blocks`."""
    return with_blocks(flow, skeleton_points(joints), skeleton_points(next_joints), radius)


def joints_target(
    flow: Flow, joints: Float[np.ndarray, "15 3"], next_joints: Float[np.ndarray, "15 3"]
) -> Float32[np.ndarray, "H W 2"]:
    """The flow with the motion of METRO_AND_NOSE joints (x, y in px, and score) over it.

    Points beyond the right or lower border are not drawn, see `with_blocks` for the others.
    """
    sure = (mask_points(of[:, :2], of[:, 2] > _LEAST_SCORE) for of in (joints, next_joints))
    points, next_points = (skeleton_points(of, _BONES_2D) for of in sure)
    beyond = (np.round(points) >= flow.shape[1::-1]).any(-1)
    points[beyond] = np.nan
    return with_blocks(flow, points, next_points, _RADIUS_2D_PX).astype(np.float32)


def with_blocks(flow: Flow, points: Pixels, next_points: Pixels, radius: int) -> Flow:
    """The flow with blocks that move as points do, drawn as the reference does.

    A block reaches from `radius` px above and left of the rounded point to `radius - 1` px below
    and right of it; later points overwrite earlier ones. Points with a 0 or a NaN are left
    out. A block that sticks out above or left is lost, or lies at the opposite border if all of it
    is outside: indices below 0 count from there.
    """
    ends = np.concatenate([points, next_points], axis=1)
    target = flow.astype(np.float64)
    for index in np.flatnonzero((ends != 0).all(1) & np.isfinite(ends).all(1)):
        column, row = (round(float(coordinate)) for coordinate in points[index])
        block = slice(row - radius, row + radius), slice(column - radius, column + radius)
        target[block] = next_points[index] - points[index]
    return target


def adapt(
    model: RAFT, frames: Frames, pose: Pose, config: FinetuneConfig, *, updates: int
) -> tuple[Float[np.ndarray, "epochs pairs"], Iterator[Flow]]:
    """Finetune all of RAFT toward its own flow with a skeleton's motion drawn over it.

    That flow is estimated with BatchNorm in training mode (docs/paper.md, B9).

    Args:
        model: RAFT, which is changed in place. It must have the weights from before the first
            epoch, even if the run is resumed.
        frames: The T frames of the sequence.
        pose: The pose in these frames.
        config: The number of epochs, the checkpoints and the memory.
        updates: Number of recurrent updates.

    Returns:
        The loss before each step, px, and the T-1 flows of the finetuned network, px.
    """
    estimated = estimate_flow(model.train(), frames, updates=updates)
    flows = spool(({"flow": flow} for flow in estimated), len(frames) - 1, config)["flow"]

    def target(t: int) -> Flow:
        if pose.keypoints_with_confidence is not None:
            return joints_target(
                flows[t], pose.keypoints_with_confidence[t], pose.keypoints_with_confidence[t + 1]
            )
        return skeleton_target(flows[t], pose.joints_2d[t], pose.joints_2d[t + 1])

    loss = finetune_toward(model, frames, target, config, updates=updates)
    return loss, estimate_flow(model, frames, updates=updates)


def finetune_toward(
    model: RAFT,
    frames: Frames,
    target: Callable[[int], Flow],
    config: FinetuneConfig,
    *,
    updates: int,
) -> Float[np.ndarray, "{config.epochs} {len(frames)-1}"]:
    """Train all of RAFT with the smooth L1 loss, and with BatchNorm in training mode.

    Args:
        model: RAFT, which is changed in place.
        frames: The T frames of the sequence.
        target: Returns the flow that pair t should have, px.
        config: The number of epochs, the checkpoints and the memory.
        updates: Number of recurrent updates.

    Returns:
        The loss before each step, px.
    """
    device, size = next(model.parameters()).device, frames[0].shape[:2]
    recompute = should_recompute(device, size, updates=updates, memory_mb=config.memory_mb)

    def load_pair(t: int) -> tuple[Tensor, Tensor, Tensor]:
        return (
            pad_image(frames[t], device),
            pad_image(frames[t + 1], device),
            upload(target(t), device),
        )

    def compute_loss(frame: Tensor, next_frame: Tensor, target: Float[Tensor, "H W 2"]) -> Tensor:
        images = as_images(torch.stack([frame, next_frame]))
        flow = predict_flow(model, images, updates=updates, recompute=recompute)
        return smooth_l1_loss(unpad(flow, size).to(target.dtype), target.permute(2, 0, 1)[None])

    # The fused version rounds differently.
    adam = torch.optim.Adam(model.parameters(), _LEARNING_RATE, fused=False)
    n_pairs = len(frames) - 1
    loss = train(
        model.train(), adam, config, n_pairs, load_pair=load_pair, compute_loss=compute_loss
    )
    model.eval()
    return loss
