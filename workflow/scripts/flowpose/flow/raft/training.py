"""RAFT's exact and fast forward pass for training. An edit here repeats all finetunings."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from copy import copy
from functools import partial
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import grid_sample, make_coords_grid, upsample_flow

from flowpose.arrays import Flow, Frames
from flowpose.flow.forward_pass import ForwardPass
from flowpose.flow.network import Network
from flowpose.flow.raft.correlation import build_pyramid, look_up
from flowpose.flow.raft.recomputation import call, should_recompute
from flowpose.flow.tensors import as_images, pad_image, unpad

# In the fast finetuning, only this many of the last updates have a gradient.
_TRAINED_UPDATES = 4
# With larger frames, it would need more than 4.5 GB. So it recomputes the encoders' activations in
# the backward pass, and divides the correlation into strips.
_MAX_STORED_AREA_PX = 600_000
_N_STRIPS = 16

# These have a row and a column for each cell of 8 x 8 px.
Features = Float[Tensor, "1 _ rows columns"]
Positions = Float[Tensor, "1 2 rows columns"]  # x and y of each cell in the next frame, in cells


class ExactPass(ForwardPass):
    """All of RAFT from the frames, as in the authors' code.

    Args:
        raft: RAFT in float32.
        frames: The T frames of the sequence, RGB.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """

    dtype = np.float64

    def __init__(self, raft: Network, frames: Frames, memory_mb: float | None = None) -> None:
        assert raft.updates is not None
        self.model: RAFT = raft.model
        self._updates, self._frames = raft.updates, frames
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]
        self._recompute = should_recompute(
            self._device, self._shape, updates=raft.updates, memory_mb=memory_mb
        )

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the two frames of pair t."""
        return tuple(pad_image(self._frames[n], self._device) for n in (t, t + 1))

    def predict(self, t: int, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Run the encoders and all updates."""
        images = as_images(torch.stack(inputs))
        recompute = self._recompute and torch.is_grad_enabled()
        flow = predict_flow(self.model, images, updates=self._updates, recompute=recompute)
        return unpad(flow, self._shape)


class FastPass(ForwardPass):
    """All of RAFT, with gradients in its last updates (docs/paper.md, "The fast finetuning").

    Args:
        raft: RAFT. With the precision "fast", its layers run in bfloat16.
        frames: The T frames of the sequence, RGB.
    """

    dtype = np.float32

    def __init__(self, raft: Network, frames: Frames) -> None:
        assert raft.updates is not None
        self.model: RAFT = raft.model
        self._updates, self._frames = raft.updates, frames
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]
        self._is_large = self._shape[0] * self._shape[1] > _MAX_STORED_AREA_PX
        self._in_bfloat16 = raft.precision == "fast"

    def prepare(self, pairs: Sequence[int]) -> Iterator[Flow]:
        """Yield the flow of each pair, px. BatchNorm gets the mean statistics of these frames."""
        # The exact finetuning has so many steps that BatchNorm forgets its old statistics.
        norms = [layer for layer in self.model.modules() if isinstance(layer, nn.BatchNorm2d)]
        momenta = [norm.momentum for norm in norms]
        for n, t in enumerate(pairs):
            for norm in norms:
                norm.momentum = 1 / (n + 1)
            yield from super().prepare([t])
        for norm, momentum in zip(norms, momenta, strict=True):
            norm.momentum = momentum

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the two frames of pair t."""
        return tuple(pad_image(self._frames[n], self._device) for n in (t, t + 1))

    def predict(self, t: int, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Run the encoders and all updates. The correlation and the flow stay in float32."""
        model, images = self.model, as_images(torch.stack(inputs))
        # In float32, the backward pass would take twice as long with channels last.
        layout = torch.channels_last if self._in_bfloat16 else torch.contiguous_format
        images = images.contiguous(memory_format=layout)
        encode = partial(call, recompute=self._is_large and torch.is_grad_enabled())
        with self._autocast():
            encoded = encode(model.context_encoder, images[:1])
            first, second = (encode(model.feature_encoder, image) for image in images.split(1))
        n_strips, radius = _N_STRIPS if self._is_large else 1, model.corr_block.radius
        correlate = _correlate_in_strips(first.float(), second.float(), radius, n_strips)
        with self._autocast():
            hidden_state, context = _split_context(model, encoded)
            flow = _run_updates(
                model, correlate, context, hidden_state, self._updates, _TRAINED_UPDATES
            )
        return unpad(flow, self._shape)

    def _autocast(self) -> AbstractContextManager[Any]:
        """Let layers run in bfloat16, if the precision is "fast"."""
        if not self._in_bfloat16:
            return nullcontext()
        # Its cache would keep the weights of the updates without a gradient for the later ones.
        return torch.autocast(self._device.type, torch.bfloat16, cache_enabled=False)


def predict_flow(
    model: RAFT, images: Float[Tensor, "2 3 h w"], *, updates: int, recompute: bool = False
) -> Float[Tensor, "1 2 h w"]:
    """Predict the flow between two images in px, with gradients through all updates.

    The operations are those of torchvision's `RAFT.forward`, in the same order, because finetuning
    amplifies rounding errors. But only the flow of the last update is upsampled.

    Args:
        model: RAFT, in training or evaluation mode.
        images: Two padded images with values from -1 to 1.
        recompute: Whether to save memory by computing activations again in the backward pass.
    """
    features = call(model.feature_encoder, images, recompute=recompute)
    # A copy, so that the model does not keep the correlation pyramid after the step.
    corr_block = copy(model.corr_block)
    corr_block.build_pyramid(features[:1], features[1:])
    correlate = partial(_look_up_exactly, corr_block.corr_pyramid, radius=corr_block.radius)
    encoded = call(model.context_encoder, images[:1], recompute=recompute)
    hidden_state, context = _split_context(model, encoded)
    return _run_updates(model, correlate, context, hidden_state, updates, updates, recompute)


def _run_updates(
    model: RAFT,
    correlate: Callable[[Tensor], Tensor],
    context: Features,
    hidden_state: Features,
    updates: int,
    trained_updates: int,
    recompute: bool = False,
) -> Float[Tensor, "1 2 h w"]:
    """Run RAFT's loop, with gradients in its last `trained_updates`. Return the flow, px."""
    positions = grid = make_coords_grid(1, *context.shape[-2:], context.device)

    def update(hidden_state: Tensor, positions: Tensor) -> tuple[Tensor, Tensor]:
        return model.update_block(hidden_state, context, correlate(positions), positions - grid)

    for remaining in range(updates, 0, -1):
        with torch.no_grad() if remaining > trained_updates else nullcontext():
            positions = positions.detach()
            hidden_state, change = call(update, hidden_state, positions, recompute=recompute)
            positions = positions + change
    mask = None
    if model.mask_predictor is not None:
        mask = model.mask_predictor(hidden_state).to(positions.dtype)
    return upsample_flow(positions - grid, up_mask=mask)


def _split_context(model: RAFT, encoded: Features) -> tuple[Features, Features]:
    """Divide the result of the context encoder into the first hidden state and the context."""
    hidden_size = model.update_block.hidden_state_size
    return encoded[:, :hidden_size].tanh(), encoded[:, hidden_size:].relu()


def _correlate_in_strips(
    features: Features, next_features: Features, radius: int, n_strips: int
) -> Callable[[Positions], Features]:
    """Make the lookup. Its gradient needs temporary memory for only one strip of cells."""
    pyramids = [build_pyramid(strip, next_features) for strip in features.tensor_split(n_strips, 2)]

    def correlate(positions: Positions) -> Features:
        strips = zip(pyramids, positions.tensor_split(n_strips, 2), strict=True)
        return torch.cat([look_up(pyramid, strip, radius) for pyramid, strip in strips], 2)

    return correlate


def _look_up_exactly(pyramid: Sequence[Tensor], positions: Positions, radius: int) -> Features:
    """Do what `look_up` does, with the rounding of torchvision's `index_pyramid`."""
    # That function would copy its offsets from the CPU, and so wait for a GPU in every update.
    _, _, rows, columns = positions.shape
    steps = torch.arange(-radius, radius + 1.0, device=positions.device)
    offsets = torch.stack(torch.meshgrid(steps, steps, indexing="ij"), -1)
    centres = positions.permute(0, 2, 3, 1).reshape(-1, 1, 1, 2)
    samples = [
        grid_sample(maps, centres / 2**level + offsets, align_corners=True)
        for level, maps in enumerate(pyramid)
    ]
    samples = [values.view(1, rows, columns, -1) for values in samples]
    return torch.cat(samples, -1).permute(0, 3, 1, 2).contiguous()
