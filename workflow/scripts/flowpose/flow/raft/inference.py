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

# Each pair needs memory. If all would have more px together, they are computed one after the other.
_MOST_PX = 768_000
# Kernel and stride of the convolutions that Winograd's algorithm makes faster.
_FITTING = ((3, 3), (1, 1))
Hidden = Float[Tensor, "1 k r c"]
CellFlow = Float[Tensor, "1 2 r c"]


class Encoded(NamedTuple):
    """The output of RAFT's two encoders for a frame."""

    features: Float[Tensor, "1 c _ _"]
    context: Float[Tensor, "1 k _ _"]


def map_pairs(
    work: Callable[[int, Encoded, Encoded], Result],
    model: RAFT,
    frames: Frames,
    precision: Precision,
) -> Iterator[Result]:
    """Yield `work(t, frame, next_frame)` for each frame t but the last. Each is encoded once."""
    device = next(model.parameters()).device

    @torch.no_grad()
    def encode(frame: UInt8[Tensor, "3 h w"]) -> Encoded:
        image = as_images(frame[None])
        with _autocast(precision, device):
            return Encoded(model.feature_encoder(image), model.context_encoder(image))

    images = prefetch_map(lambda t: pad_image(frames[t], device), range(len(frames)), threads=1)
    with parallel_map(model, pad_image(frames[0], device)[0].numel(), precision) as mapped:
        pairs = ((t, *pair) for t, pair in enumerate(pairwise(mapped(encode, images))))
        yield from mapped(torch.no_grad()(lambda pair: work(*pair)), pairs)


def run_updates(
    model: RAFT,
    frame: Encoded,
    next_frame: Encoded,
    updates: int,
    precision: Precision,
    start: Float[Tensor, "1 2 h w"] | None = None,
) -> tuple[Hidden, CellFlow]:
    """The hidden state after the last recurrent update, and the flow before it, in cells.

    The updates begin with the flow `start` (px), or with 0.
    """
    block, device = model.update_block, frame.features.device
    # A copy, as it stores the correlations, and several pairs may be computed at the same time.
    correlation = copy(model.corr_block)
    correlation.build_pyramid(frame.features.float(), next_frame.features.float())
    origin = make_coords_grid(1, *frame.features.shape[2:], device)
    flow = torch.zeros_like(origin) if start is None else avg_pool2d(start, CELL_PX) / CELL_PX
    with _autocast(precision, device):
        hidden = frame.context[:, : block.hidden_state_size].tanh()
        context = frame.context[:, block.hidden_state_size :].relu()
        units = [unit for unit in block.modules() if isinstance(unit, ConvGRU)]
        gates = [_joined([unit.convz, unit.convr], context) for unit in units]
        candidates = [_joined([unit.convq], context) for unit in units]
        for update in range(updates):
            if update:
                flow = flow + block.flow_head(hidden)
            seen = correlation.index_pyramid(centroids_coords=origin + flow)
            motion = block.motion_encoder(flow.to(hidden.dtype), seen.to(hidden.dtype))
            for gate, candidate in zip(gates, candidates, strict=True):
                share, reset = gate(hidden, motion).sigmoid_().chunk(2, 1)
                hidden = torch.lerp(hidden, candidate(reset * hidden, motion).tanh_(), share)
    return hidden, flow


def apply_heads(
    model: RAFT, hidden: Hidden, flow: CellFlow, precision: Precision
) -> Float[Tensor, "1 2 h w"]:
    """RAFT's last layers, after `run_updates`: apply the last update and upsample the flow, px."""
    with _autocast(precision, flow.device):
        flow = flow + model.update_block.flow_head(hidden)
        mask = None if model.mask_predictor is None else model.mask_predictor(hidden).float()
    return upsample_flow(flow, up_mask=mask)


def _autocast(precision: Precision, device: torch.device) -> torch.autocast:
    return torch.autocast(device.type, torch.bfloat16, enabled=precision == "fast")


def _joined(convolutions: list[nn.Conv2d], context: Float[Tensor, "1 c h w"]) -> Callable:
    """Several convolutions of hidden state, context and motion, as one of hidden state and motion.

    They are linear, and the context is the same in every update. So its part is computed once.
    """
    weight = torch.cat([of.weight for of in convolutions])
    bias = torch.cat([of.bias for of in convolutions if of.bias is not None])
    padding, n_hidden = convolutions[0].padding, convolutions[0].out_channels
    hidden, shared, motion = weight.tensor_split((n_hidden, n_hidden + context.shape[1]), 1)
    weight = torch.cat([hidden, motion], 1).to(context.dtype)
    of_context = conv2d(context, shared, bias, padding=padding)
    return lambda *both: conv2d(torch.cat(both, 1), weight, padding=padding).add_(of_context)


@contextmanager
def parallel_map(
    model: RAFT, px_per_frame: int, precision: Precision
) -> Iterator[Callable[..., Iterator[Any]]]:
    """A `map` for inference with the model, which uses all threads of PyTorch within a `with`.

    On a GPU, and for large frames, it is Python's own. Only one can be used at a time.

    With a thread for each pair of frames, threads do not wait for each other. And PyTorch can use
    NNPACK for 3x3 convolutions, which has Winograd's algorithm. It is slower with several threads
    for a convolution, and lacks AVX-512. It changes the flow by up to 0.0005 px.
    """
    threads = torch.get_num_threads()
    if next(model.parameters()).is_cuda or threads * px_per_frame > _MOST_PX:
        yield map
        return
    convolutions: list[Any] = []
    # `is_available` also initialises NNPACK.
    winograd = torch.backends.cpu.get_cpu_capability() == "AVX2"
    if winograd and precision == "exact" and torch.backends.nnpack.is_available():
        every = [of for of in model.modules() if isinstance(of, nn.Conv2d)]
        convolutions = [of for of in every if (of.kernel_size, of.stride) == _FITTING]
    try:
        torch.set_num_threads(1)
        for module in convolutions:
            convolve = partial(torch._nnpack_spatial_convolution, padding=module.padding)
            vars(module)["_conv_forward"] = convolve
        yield partial(prefetch_map, threads=threads)
    finally:
        torch.set_num_threads(threads)
        for module in convolutions:
            del module._conv_forward
