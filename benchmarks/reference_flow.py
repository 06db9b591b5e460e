"""Run and finetune RAFT in the way of the authors' code, as the baseline of the speed benchmarks.

This code deliberately lacks flowpose's optimisations. It upsamples the flow of every iteration,
computes everything in float32, and encodes a frame again for each pair. The gradient of every
correlation lookup is as large as the whole correlation volume, and Adam is not fused.
"""

import numpy as np
import torch
from torch import Tensor
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

ITERATIONS = 20


def finetune_step_by_step(model: RAFT, frames: np.ndarray, targets: np.ndarray) -> list[float]:
    """Finetune RAFT for one epoch in the authors' way, with one Adam step for each frame pair.

    Args:
        model: RAFT, which is trained in place.
        frames: The RGB frames as uint8, shape (T, H, W, 3). H and W must be multiples of 8.
        targets: The target flow of each pair in pixels, shape (T-1, H, W, 2).

    Returns:
        The smooth L1 loss before each step.
    """
    adam = torch.optim.Adam(model.train().parameters(), lr=1e-5, foreach=False)
    losses = []
    for t in range(len(frames) - 1):
        adam.zero_grad()
        flow = _estimate_pair(model, frames, t)
        target = torch.tensor(targets[t], device=flow.device)
        loss = smooth_l1_loss(flow[0].permute(1, 2, 0), target)
        loss.backward()
        adam.step()
        losses.append(loss.item())
    return losses


def estimate_pair_by_pair(model: RAFT, frames: np.ndarray) -> list[np.ndarray]:
    """Estimate the forward flow in the authors' way, with a separate call of RAFT for each pair.

    Args:
        model: torchvision's RAFT, already on its device.
        frames: The RGB frames as uint8, shape (T, H, W, 3). H and W must be multiples of 8.

    Returns:
        The T-1 flow fields in pixels, each of shape (1, 2, H, W).
    """
    with torch.no_grad():
        return [_estimate_pair(model, frames, t).cpu().numpy() for t in range(len(frames) - 1)]


def _estimate_pair(model: RAFT, frames: np.ndarray, t: int) -> Tensor:
    """Run RAFT on frames t and t+1, and return its final flow in pixels, shape (1, 2, H, W).

    The height and the width of the frames must be multiples of 8.
    """
    device = next(model.parameters()).device
    pair = torch.tensor(frames[t : t + 2], device=device).permute(0, 3, 1, 2).float()
    images = 2 * (pair / 255) - 1
    return model(images[:1], images[1:], num_flow_updates=ITERATIONS)[-1]
