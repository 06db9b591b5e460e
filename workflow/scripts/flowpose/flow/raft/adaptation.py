"""Adapting RAFT's flow to a pose, with or without finetuning (paper section 3.2).

All three functions begin alike: RAFT estimates the flow again on zoomed crops of the person,
starting from the motion of the pose, and the result is fused with that motion. `adapt` stops there.
`finetune_heads` and `finetune_all` use the fused flow as the teacher of the network.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
import torch
from jaxtyping import Float, Shaped
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose._utils.devices import Precision
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow, Frames
from flowpose.flow.guidance import GuidedPair, PoseGuide
from flowpose.flow.raft.estimation import BACKWARD_UPDATES, estimate_flow
from flowpose.flow.raft.finetuning import FinetuneConfig, cache_on_disk, train
from flowpose.flow.raft.inference import Encoded, apply_heads, map_pairs, run_updates
from flowpose.flow.raft.losses import distillation_loss, photometric_loss
from flowpose.flow.raft.padding import as_array, as_images, pad_image, unpad, upload
from flowpose.flow.raft.training import predict_flow, should_recompute
from flowpose.flow.raft.weights import select_heads
from flowpose.types.flow import FlowResult

# Learning rates of Adam's first step. They fall linearly to nearly 0 at the last one.
HEADS_LEARNING_RATE = 3e-4
ALL_LEARNING_RATE = 5e-5
# A photometric error of one grey level costs as much as this distance from the teacher, px.
PHOTOMETRIC_WEIGHT = 0.1

# The arrays of a training example that the heads get, and those that `_compute_loss` gets.
_HEAD_INPUTS = ("hidden_state", "cell_flow")
_TARGETS = ("teacher", "confidence", "visible")

Losses = Float[np.ndarray, "epochs pairs"]


class _CropEstimate(NamedTuple):
    """RAFT's result for a pair of crops."""

    pair: GuidedPair
    forward: Flow
    backward: Flow
    # The inputs of the heads in the last update. The flow so far is in cells of 8 x 8 px.
    hidden_state: Float[np.ndarray, "1 channels rows columns"]
    cell_flow: Float[np.ndarray, "1 2 rows columns"]


def adapt(
    model: RAFT, guide: PoseGuide, *, updates: int, precision: Precision = "exact"
) -> Iterator[FlowResult]:
    """Estimate the person's flow again, guided by the pose. RAFT is not changed.

    Args:
        model: RAFT.
        guide: The pose, the crops of the person, and the flows to improve.
        updates: Number of recurrent updates.
        precision: Of RAFT's computations.

    Returns:
        The adapted flow of each pair, in px of the frames.
    """

    def fuse_and_paste(estimate: _CropEstimate) -> FlowResult:
        return estimate.pair.paste_result(estimate.pair.fuse(estimate.forward, estimate.backward))

    return prefetch_map(
        fuse_and_paste, _estimate_on_crops(model, guide, updates, precision), threads=1
    )


def finetune_heads(
    model: RAFT,
    guide: PoseGuide,
    config: FinetuneConfig,
    *,
    updates: int,
    precision: Precision = "exact",
) -> tuple[Losses, Iterator[FlowResult]]:
    """Finetune the flow head and the upsampling mask on the crops, and adapt the flow with them.

    The rest of RAFT runs only once for each pair. So the new heads are valid only for the last
    update of this estimate, and not for one that starts from zero.

    Args:
        model: RAFT, which is changed in place. It must have the weights from before the first
            epoch, even if the run is resumed.
        guide: The pose, the crops of the person, and the flows to improve.
        config: The number of epochs, and the checkpoints.
        updates: Number of recurrent updates.
        precision: Of RAFT's computations.

    Returns:
        The loss before each step, px, and the adapted flow of each pair, in px of the frames. Its
        `network_flow` is the flow of the new heads before it is fused.
    """
    device, shape = next(model.parameters()).device, guide.crops[0].shape[:2]

    def make_example(estimate: _CropEstimate) -> dict[str, np.ndarray]:
        teacher = estimate.pair.fuse(estimate.forward, estimate.backward)
        return {
            "hidden_state": estimate.hidden_state,
            "cell_flow": estimate.cell_flow,
            "backward": estimate.backward,
            "teacher": teacher.flow,
            "confidence": teacher.confidence,
            "visible": teacher.visible,
        }

    estimates = _estimate_on_crops(model, guide, updates, precision)
    examples = cache_on_disk(prefetch_map(make_example, estimates, threads=1), len(guide), config)

    def load_pair(t: int) -> tuple[Tensor, ...]:
        images = np.stack([guide.crops[t], guide.crops[t + 1]])
        arrays = (examples[t][name] for name in (*_HEAD_INPUTS, *_TARGETS))
        return tuple(upload(array, device) for array in (images, *arrays))

    def predict(hidden_state: Tensor, cell_flow: Tensor) -> Float[Tensor, "1 2 H W"]:
        return unpad(apply_heads(model, hidden_state, cell_flow, precision), shape)

    def compute_loss(images: Tensor, hidden: Tensor, cell_flow: Tensor, *targets: Tensor) -> Tensor:
        return _compute_loss(predict(hidden, cell_flow), images.permute(0, 3, 1, 2), *targets)

    @torch.no_grad()
    def compute_final_flow(t: int) -> FlowResult:
        pair = guide[t]
        flow = as_array(predict(*(upload(examples[t][name], device) for name in _HEAD_INPUTS)))
        # The backward flow is that of the old heads. It only shows where the flow is reliable.
        result = pair.paste_result(pair.fuse(flow, examples[t]["backward"]))
        return result._replace(network_flow=pair.paste(flow))

    adam = torch.optim.Adam(select_heads(model).values(), HEADS_LEARNING_RATE, fused=True)
    losses = train(
        model,
        adam,
        config,
        len(guide),
        load_pair=load_pair,
        compute_loss=compute_loss,
        linear_decay=True,
    )
    return losses, map(compute_final_flow, range(len(guide)))


def finetune_all(
    model: RAFT,
    frames: Frames,
    guide: PoseGuide,
    config: FinetuneConfig,
    *,
    updates: int,
    precision: Precision = "exact",
) -> tuple[Losses, Iterator[FlowResult]]:
    """Finetune all of RAFT on the whole frames, as the paper does, and adapt the flow with it.

    Unlike in the authors' code, BatchNorm keeps its statistics (docs/paper.md, B9). The network
    starts from zero flow, so its new weights are an ordinary checkpoint.

    Args:
        model: RAFT, which is changed in place. It must have the weights from before the first
            epoch, even if the run is resumed.
        frames: The frames that the guide's flows belong to.
        guide: The pose, the crops of the person, and the flows to improve.
        config: The number of epochs, the checkpoints and the memory.
        updates: Number of recurrent updates.
        precision: Of RAFT's inference. Training uses no bfloat16.

    Returns:
        The loss before each step, px, and the adapted flow of each pair, in px of the frames. Its
        `network_flow` is the new network's flow on the whole frames, without the pose.
    """
    device, shape = next(model.parameters()).device, frames[0].shape[:2]
    recompute = should_recompute(device, shape, updates=updates, memory_mb=config.memory_mb)

    def make_example(estimate: _CropEstimate) -> dict[str, np.ndarray]:
        pair = estimate.pair
        teacher = pair.fuse(estimate.forward, estimate.backward)
        return {
            "teacher": pair.paste(teacher.flow),
            # Far from the person, the network should keep its flow.
            "confidence": pair.paste_map(teacher.confidence, np.ones(shape, np.float32)),
            "visible": pair.paste_map(teacher.visible, np.zeros(shape, np.float32)),
        }

    estimates = _estimate_on_crops(model.eval(), guide, updates, precision)
    examples = cache_on_disk(prefetch_map(make_example, estimates, threads=1), len(guide), config)

    def load_pair(t: int) -> tuple[Tensor, ...]:
        images = (pad_image(frames[n], device) for n in (t, t + 1))
        return *images, *(upload(examples[t][name], device) for name in _TARGETS)

    def compute_loss(image: Tensor, next_image: Tensor, *targets: Tensor) -> Tensor:
        images = torch.stack([image, next_image])
        flow = predict_flow(model, as_images(images), updates=updates, recompute=recompute)
        return _compute_loss(unpad(flow, shape), unpad(images.float(), shape), *targets)

    def compute_final_flows() -> Iterator[FlowResult]:
        flows = estimate_flow(model, frames, updates=updates, precision=precision)
        stored = cache_on_disk(({"flow": flow} for flow, _ in flows), len(guide), config)["flow"]
        for t, result in enumerate(adapt(model, guide, updates=updates, precision=precision)):
            yield result._replace(network_flow=stored[t])

    adam = torch.optim.Adam(model.parameters(), ALL_LEARNING_RATE, fused=True)
    losses = train(
        model,
        adam,
        config,
        len(guide),
        load_pair=load_pair,
        compute_loss=compute_loss,
        linear_decay=True,
    )
    return losses, compute_final_flows()


def _estimate_on_crops(
    model: RAFT, guide: PoseGuide, updates: int, precision: Precision
) -> Iterator[_CropEstimate]:
    """Run RAFT on each pair of crops: forward from the pose's proposal, and then backward."""
    device, shape = next(model.parameters()).device, guide.crops[0].shape[:2]

    def estimate(t: int, crop: Encoded, next_crop: Encoded) -> _CropEstimate:
        pair = guide[t]
        initial_flow = pad_image(pair.propose(), device)[None]
        hidden_state, cell_flow = run_updates(
            model, crop, next_crop, updates, precision, initial_flow
        )
        forward = as_array(unpad(apply_heads(model, hidden_state, cell_flow, precision), shape))
        head_inputs = hidden_state.float().cpu().numpy(), cell_flow.cpu().numpy()

        initial_flow = pad_image(pair.invert(forward), device)[None]
        back = run_updates(model, next_crop, crop, BACKWARD_UPDATES, precision, initial_flow)
        backward = as_array(unpad(apply_heads(model, *back, precision), shape))
        return _CropEstimate(pair, forward, backward, *head_inputs)

    return map_pairs(estimate, model, guide.crops, precision)


def _compute_loss(
    flow: Float[Tensor, "1 2 H W"],
    images: Shaped[Tensor, "2 3 H W"],
    teacher: Float[Tensor, "H W 2"],
    confidence: Float[Tensor, "H W"],
    visible: Float[Tensor, "H W"],
) -> Tensor:
    """Add the distance from the teacher and the photometric error on the visible limbs, px."""
    distillation = distillation_loss(flow[0], teacher.permute(2, 0, 1), confidence)
    photometric = photometric_loss(flow[0], images.float(), confidence * visible)
    return distillation + PHOTOMETRIC_WEIGHT * photometric
