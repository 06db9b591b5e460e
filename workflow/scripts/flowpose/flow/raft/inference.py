"""RAFT's inference with torchvision's modules: faster than its own, and equal up to rounding."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from copy import copy
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn
from torch.nn.functional import avg_pool2d, conv2d
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import make_coords_grid, upsample_flow
from torchvision.models.optical_flow.raft import ConvGRU

from flowpose._utils.devices import Precision
from flowpose._utils.streams import Result, prefetch_map
from flowpose.arrays import Frames
from flowpose.flow.raft.padding import CELL_PX, as_images, pad_image

# Each pair needs memory. Pairs run in parallel only if their frames have at most this area in all.
_MAX_PARALLEL_AREA_PX = 768_000

# These have a row and a column for each cell of 8 x 8 px.
HiddenState = Float[Tensor, "1 k r c"]
CellFlow = Float[Tensor, "1 2 r c"]  # in units of cells


class Encoded(NamedTuple):
    """The output of RAFT's two encoders for a frame, at 1/8 of its resolution.

    Attributes:
        features: What is correlated with the features of the other frame.
        context: The initial hidden state and the context features, before their activations.
    """

    features: Float[Tensor, "1 c _ _"]
    context: Float[Tensor, "1 k _ _"]


def map_pairs(
    function: Callable[[int, Encoded, Encoded], Result],
    model: RAFT,
    frames: Frames,
    precision: Precision,
) -> Iterator[Result]:
    """Encode each frame once, and call a function on each pair of consecutive frames.

    Args:
        function: Takes the number t of a pair, and its two encoded frames. It runs without
            gradients, and on a CPU in several threads at once.
        model: RAFT in evaluation mode.
        frames: The T frames, RGB.
        precision: "exact" is float32, and "fast" is bfloat16.

    Yields:
        The T-1 results, in order.
    """
    device = next(model.parameters()).device

    @torch.no_grad()
    def encode(frame: UInt8[Tensor, "3 h w"]) -> Encoded:
        image = as_images(frame[None])
        with _autocast(precision, device):
            return Encoded(model.feature_encoder(image), model.context_encoder(image))

    @torch.no_grad()
    def process(numbered_pair: tuple[int, tuple[Encoded, Encoded]]) -> Result:
        t, (frame, next_frame) = numbered_pair
        return function(t, frame, next_frame)

    padded = prefetch_map(lambda t: pad_image(frames[t], device), range(len(frames)), threads=1)
    _, height, width = pad_image(frames[0], device).shape
    with _parallel_map(device, height * width) as parallel_map:
        encoded = parallel_map(encode, padded)
        yield from parallel_map(process, enumerate(pairwise(encoded)))


def run_updates(
    model: RAFT,
    frame: Encoded,
    next_frame: Encoded,
    updates: int,
    precision: Precision,
    initial_flow: Float[Tensor, "1 2 h w"] | None = None,
) -> tuple[HiddenState, CellFlow]:
    """Run RAFT's recurrent updates, up to the flow head of the last one.

    This is the loop of torchvision's `RAFT.forward`, with a warm start and a faster GRU.
    `apply_heads` completes it.

    Args:
        model: RAFT in evaluation mode.
        frame: The first frame.
        next_frame: The second frame.
        updates: Number of recurrent updates.
        precision: "exact" is float32, and "fast" is bfloat16.
        initial_flow: The padded flow to start from, px. None is zero flow.

    Returns:
        The hidden state after the last update, and the flow before it, in cells.
    """
    update_block = model.update_block
    device = frame.features.device
    # A copy, because it stores the correlation pyramid, and several pairs may run at once.
    corr_block = copy(model.corr_block)
    corr_block.build_pyramid(frame.features.float(), next_frame.features.float())
    coords0 = make_coords_grid(1, *frame.features.shape[2:], device)
    if initial_flow is None:
        flow = torch.zeros_like(coords0)
    else:
        flow = avg_pool2d(initial_flow, CELL_PX) / CELL_PX
    with _autocast(precision, device):
        hidden_state = frame.context[:, : update_block.hidden_state_size].tanh()
        context = frame.context[:, update_block.hidden_state_size :].relu()
        grus = [
            _FusedGRU(gru, context) for gru in update_block.modules() if isinstance(gru, ConvGRU)
        ]
        for update in range(updates):
            if update > 0:
                flow = flow + update_block.flow_head(hidden_state)
            corr_features = corr_block.index_pyramid(centroids_coords=coords0 + flow)
            motion_features = update_block.motion_encoder(
                flow.to(hidden_state.dtype), corr_features.to(hidden_state.dtype)
            )
            for gru in grus:
                hidden_state = gru(hidden_state, motion_features)
    return hidden_state, flow


def apply_heads(
    model: RAFT, hidden_state: HiddenState, flow: CellFlow, precision: Precision
) -> Float[Tensor, "1 2 h w"]:
    """Complete the last update with the flow head, and upsample the flow.

    Args:
        model: RAFT.
        hidden_state: The first result of `run_updates`.
        flow: Its second result, in cells.
        precision: "exact" is float32, and "fast" is bfloat16.

    Returns:
        The flow between the padded frames, px, in float32.
    """
    with _autocast(precision, flow.device):
        flow = flow + model.update_block.flow_head(hidden_state)
        mask_predictor = model.mask_predictor
        up_mask = None if mask_predictor is None else mask_predictor(hidden_state).float()
    return upsample_flow(flow, up_mask=up_mask)


class _FusedGRU:
    """A `ConvGRU` of torchvision for one pair of frames, with one convolution for both gates."""

    def __init__(self, gru: ConvGRU, context: Float[Tensor, "1 c h w"]) -> None:
        self._gates = _fuse_convolutions([gru.convz, gru.convr], context)
        self._candidate = _fuse_convolutions([gru.convq], context)

    def __call__(self, hidden_state: HiddenState, motion_features: Tensor) -> HiddenState:
        update_gate, reset_gate = self._gates(hidden_state, motion_features).sigmoid_().chunk(2, 1)
        candidate = self._candidate(reset_gate * hidden_state, motion_features).tanh_()
        return torch.lerp(hidden_state, candidate, update_gate)


def _fuse_convolutions(
    convs: list[nn.Conv2d], context: Float[Tensor, "1 c h w"]
) -> Callable[[Tensor, Tensor], Tensor]:
    """Stack convolutions of (hidden state, context, motion features) into one without the context.

    They are linear, and the context is the same in every update. So its term is computed once.

    Returns:
        A function of the hidden state and the motion features.
    """
    weight = torch.cat([conv.weight for conv in convs])
    bias = torch.cat([conv.bias for conv in convs if conv.bias is not None])
    padding = convs[0].padding
    hidden_size = convs[0].out_channels
    splits = hidden_size, hidden_size + context.shape[1]
    hidden_weight, context_weight, motion_weight = weight.tensor_split(splits, 1)
    recurrent_weight = torch.cat([hidden_weight, motion_weight], 1).to(context.dtype)
    context_term = conv2d(context, context_weight, bias, padding=padding)

    def convolve(hidden_state: Tensor, motion_features: Tensor) -> Tensor:
        inputs = torch.cat([hidden_state, motion_features], 1)
        return conv2d(inputs, recurrent_weight, padding=padding).add_(context_term)

    return convolve


def _autocast(precision: Precision, device: torch.device) -> torch.autocast:
    """Compute in bfloat16 within a `with`, if the precision is "fast"."""
    return torch.autocast(device.type, torch.bfloat16, enabled=precision == "fast")


@contextmanager
def _parallel_map(device: torch.device, area_px: int) -> Iterator[Callable[..., Iterator[Any]]]:
    """Yield a `map` that gives each of PyTorch's CPU threads its own item.

    That is faster than sharing each convolution, because threads do not wait for each other. On a
    GPU, and for frames of a large area, it is Python's `map`. The number of threads is global, so
    only one of these can be open at a time.
    """
    threads = torch.get_num_threads()
    if device.type != "cpu" or threads * area_px > _MAX_PARALLEL_AREA_PX:
        yield map
        return
    try:
        torch.set_num_threads(1)
        yield partial(prefetch_map, threads=threads)
    finally:
        torch.set_num_threads(threads)
