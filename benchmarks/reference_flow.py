"""Inference and finetuning of RAFT as in the authors' code, for comparison.

It lacks the optimisations of flowpose: the flow of every iteration is upsampled, everything is in
float32, the gradient of every lookup is as large as the correlation volume, Adam is not fused, and
features of a frame are computed again for each pair.
"""

import numpy as np
import torch
from torch import Tensor
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

ITERATIONS = 20


def finetune_step_by_step(model: RAFT, frames: np.ndarray, targets: np.ndarray) -> list[float]:
    """Finetune with one step for each pair of frames. Returns the loss before each step."""
    adam = torch.optim.Adam(model.parameters(), lr=1e-5, foreach=False)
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
    """Estimate the flow of each pair of frames, px, without gradients."""
    with torch.no_grad():
        return [_estimate_pair(model, frames, t).cpu().numpy() for t in range(len(frames) - 1)]


def _estimate_pair(model: RAFT, frames: np.ndarray, t: int) -> Tensor:
    """The flow after the last iteration. The sides of the frames must be multiples of 8."""
    device = next(model.parameters()).device
    pair = torch.tensor(frames[t : t + 2], device=device).permute(0, 3, 1, 2).float()
    images = 2 * (pair / 255) - 1
    return model(images[:1], images[1:], num_flow_updates=ITERATIONS)[-1]
