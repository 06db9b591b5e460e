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

from flowpose.arrays import Frames
from flowpose.raft.padding import CELL_PX, as_images, padded
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import Made, worked_behind

# Each pair needs memory. If all would have more px together, they are computed one after the other.
_MOST_PX = 768_000
# Kernel and stride of the convolutions that Winograd's algorithm makes faster.
_FITTING = ((3, 3), (1, 1))


class Encoded(NamedTuple):
    """The output of RAFT's two encoders for a frame."""

    features: Float[Tensor, "1 c _ _"]
    context: Float[Tensor, "1 k _ _"]


def map_pairs(
    work: Callable[[int, Encoded, Encoded], Made], model: RAFT, frames: Frames, precision: Precision
) -> Iterator[Made]:
    """Yield `work(t, frame, next_frame)` for each frame t but the last. Each is encoded once."""
    device = next(model.parameters()).device

    @torch.no_grad()
    def encode(frame: UInt8[Tensor, "3 h w"]) -> Encoded:
        image = as_images(frame[None])
        with _autocast(precision, device):
            return Encoded(model.feature_encoder(image), model.context_encoder(image))

    images = worked_behind(lambda t: padded(frames[t], device), range(len(frames)), threads=1)
    with parallel_map(model, padded(frames[0], device)[0].numel(), precision) as mapped:
        pairs = ((t, *pair) for t, pair in enumerate(pairwise(mapped(encode, images))))
        yield from mapped(torch.no_grad()(lambda pair: work(*pair)), pairs)


def run_updates(
    model: RAFT,
    frame: Encoded,
    next_frame: Encoded,
    updates: int,
    precision: Precision,
    start: Float[Tensor, "1 2 h w"] | None = None,
) -> tuple[Float[Tensor, "1 k r c"], Float[Tensor, "1 2 r c"]]:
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
        units = [_GRU(unit, context) for unit in block.modules() if isinstance(unit, ConvGRU)]
        for update in range(updates):
            if update:
                flow = flow + block.flow_head(hidden)
            seen = correlation.index_pyramid(centroids_coords=origin + flow)
            motion = block.motion_encoder(flow.to(hidden.dtype), seen.to(hidden.dtype))
            for unit in units:
                hidden = unit(hidden, motion)
    return hidden, flow


def read_out(
    model: RAFT,
    hidden: Float[Tensor, "1 k r c"],
    flow: Float[Tensor, "1 2 r c"],
    precision: Precision,
) -> Float[Tensor, "1 2 h w"]:
    """RAFT's last layers, after `run_updates`: apply the last update and upsample the flow, px."""
    with _autocast(precision, flow.device):
        flow = flow + model.update_block.flow_head(hidden)
        mask = None if model.mask_predictor is None else model.mask_predictor(hidden).float()
    return upsample_flow(flow, up_mask=mask)


def _autocast(precision: Precision, device: torch.device) -> torch.autocast:
    return torch.autocast(device.type, torch.bfloat16, enabled=precision == "fast")


class _GRU:
    """A gated recurrent unit for one context; its two gates are one convolution."""

    def __init__(self, unit: ConvGRU, context: Float[Tensor, "b c h w"]) -> None:
        self._gates = _Convolution([unit.convz, unit.convr], context)
        self._candidate = _Convolution([unit.convq], context)

    def __call__(
        self, hidden: Float[Tensor, "b k h w"], motion: Float[Tensor, "b m h w"]
    ) -> Float[Tensor, "b k h w"]:
        update, reset = self._gates(hidden, motion).sigmoid_().chunk(2, 1)
        candidate = self._candidate(reset * hidden, motion).tanh_()
        return torch.lerp(hidden, candidate, update)


class _Convolution:
    """Several convolutions of hidden state, context and motion as one.

    They are linear, and the context is the same in every update. So its part is computed once.
    """

    def __init__(self, convolutions: list[nn.Conv2d], context: Float[Tensor, "b c h w"]) -> None:
        weight = torch.cat([convolution.weight for convolution in convolutions])
        bias = torch.cat([c.bias for c in convolutions if c.bias is not None])
        self._padding = convolutions[0].padding
        n_hidden = convolutions[0].out_channels
        hidden, shared, motion = weight.tensor_split((n_hidden, n_hidden + context.shape[1]), 1)
        self._weight = torch.cat([hidden, motion], 1).to(context.dtype)
        self._of_context = conv2d(context, shared, bias, padding=self._padding)

    def __call__(
        self, hidden: Float[Tensor, "b k h w"], motion: Float[Tensor, "b m h w"]
    ) -> Float[Tensor, "b out h w"]:
        changing = torch.cat([hidden, motion], 1)
        return conv2d(changing, self._weight, padding=self._padding).add_(self._of_context)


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
        convolutions = [
            module
            for module in model.modules()
            if isinstance(module, nn.Conv2d) and (module.kernel_size, module.stride) == _FITTING
        ]
    try:
        torch.set_num_threads(1)
        for module in convolutions:
            convolve = partial(torch._nnpack_spatial_convolution, padding=module.padding)
            vars(module)["_conv_forward"] = convolve
        yield partial(worked_behind, threads=threads)
    finally:
        torch.set_num_threads(threads)
        for module in convolutions:
            del module._conv_forward
