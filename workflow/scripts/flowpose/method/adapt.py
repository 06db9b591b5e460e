"""Adapting the flow of a video to the motion of a pose (paper section 3.2)."""

from collections.abc import Iterator

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import smooth_l1_loss
from torchvision.models.optical_flow import RAFT

from flowpose.adaptation.composing import ComposedFlows
from flowpose.adaptation.finetuning import Course, spooled, train
from flowpose.arrays import Flow, Flows, Frames
from flowpose.pose.pose_file import Pose
from flowpose.raft.inference import Encoded, map_pairs, read_out, run_updates
from flowpose.raft.padding import as_array, padded, unpadded, upload
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import part_of

# Of Adam's first step. It falls linearly to nearly 0 at the last.
LEARNING_RATE = 1e-3
# The smooth L1 loss is quadratic up to this residual, then linear.
KNEE_PX = 0.3


def adapt(
    model: RAFT,
    frames: Frames,
    flow: Flows,
    pose: Pose,
    course: Course,
    *,
    pairs: range,
    updates: int,
    precision: Precision = "exact",
) -> tuple[Float[np.ndarray, "passes pairs"], Iterator[Flow]]:
    """Finetune RAFT in place toward the motion of a pose, and compose its flow with this motion.

    Returns the loss of the `pairs` of frames in each pass, px, and their adapted flows. Only
    `flowpose.paper.adapt` uses `updates`.
    """
    shown = part_of(frames, range(pairs.start, pairs.stop + 1))
    composed = ComposedFlows(flow, pose)
    loss, adapted = finetune_read_out(
        model, shown, part_of(flow, pairs), part_of(composed, pairs), course, precision
    )
    return loss, (composed.compose(t, field) for t, field in zip(pairs, adapted, strict=True))


def finetune_read_out(
    model: RAFT,
    frames: Frames,
    flows: Flows,
    targets: Flows,
    course: Course,
    precision: Precision = "exact",
) -> tuple[Float[np.ndarray, "passes pairs"], Iterator[Flow]]:
    """Finetune the flow head and the upsampling mask; returns the losses and the new flows, px.

    The rest of RAFT runs only once for each pair, for one update that starts at the known flow. The
    finetuned flow head is only valid for this update, not for an estimate that starts from 0.
    """
    device, size, n_pairs = next(model.parameters()).device, frames[0].shape[:2], len(targets)

    def state_of(t: int, frame: Encoded, next_frame: Encoded) -> Float[np.ndarray, "1 n r c"]:
        start = padded(flows[t], device)[None]
        hidden, flow = run_updates(model, frame, next_frame, 1, precision, start)
        return torch.cat([hidden.float(), flow], 1).cpu().numpy()

    def flow_of(state: Float[Tensor, "1 n r c"]) -> Float[Tensor, "1 2 H W"]:
        return unpadded(read_out(model, state[:, :-2], state[:, -2:], precision), size)

    def read(t: int) -> tuple[Tensor, Tensor]:
        return upload(states[t], device), upload(targets[t], device)

    def loss_of(state: Float[Tensor, "1 n r c"], target: Float[Tensor, "H W 2"]) -> Tensor:
        return smooth_l1_loss(flow_of(state), target.permute(2, 0, 1)[None], beta=KNEE_PX)

    states = spooled(map_pairs(state_of, model, frames, precision), n_pairs, course.output)
    targets = spooled((targets[t] for t in range(n_pairs)), n_pairs, course.output)
    heads = torch.nn.ModuleList([model.update_block.flow_head, model.mask_predictor])
    adam = torch.optim.Adam(heads.parameters(), LEARNING_RATE, fused=True)
    loss = train(model, adam, course, n_pairs, read, loss_of, falling=True)
    finetuned = torch.no_grad()(flow_of)
    return loss, (as_array(finetuned(upload(state, device))) for state in states)
