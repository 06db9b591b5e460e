"""RAFT's exact and fast forward pass for training. An edit here repeats all finetunings."""

from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from copy import copy
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import avg_pool2d
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import grid_sample, make_coords_grid, upsample_flow

from flowpose.arrays import Flows, Frames
from flowpose.flow.disk_cache import DiskCache
from flowpose.flow.forward_pass import ForwardPass
from flowpose.flow.network import Network
from flowpose.flow.padding import CELL_PX
from flowpose.flow.raft.correlation import build_pyramid, look_up
from flowpose.flow.raft.recomputation import call, should_recompute
from flowpose.flow.tensors import as_images, pad_image, unpad, upload

# A fast step that starts from the network's own flow takes only this many iterations. The last one
# has a gradient, and those before it fill the hidden state.
_ITERATIONS_FROM_START = 3
# In a fast step that starts from zero, this many of the last iterations have a gradient.
_TRAINED_FROM_ZERO = 4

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
        assert raft.iterations is not None
        self.model: RAFT = raft.model
        self._iterations, self._frames = raft.iterations, frames
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]
        self._recompute = should_recompute(
            self._device, self._shape, iterations=raft.iterations, memory_mb=memory_mb
        )

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the two frames of pair t."""
        return tuple(pad_image(self._frames[n], self._device) for n in (t, t + 1))

    def predict(self, t: int, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Run the encoders and all iterations."""
        images = as_images(torch.stack(inputs))
        recompute = self._recompute and torch.is_grad_enabled()
        flow = predict_flow(self.model, images, iterations=self._iterations, recompute=recompute)
        return unpad(flow, self._shape)


class FastPass(ForwardPass):
    """RAFT with frozen encoders, so each frame is encoded once (docs/paper.md).

    Only the GRU, the flow head and the upsampling get gradients. A step leaves nothing behind but
    the weights. So memory and checkpoints do not grow with the video.

    Args:
        raft: RAFT. With the precision "fast", its layers run in bfloat16.
        frames: The T frames of the sequence, RGB.
        flows: Its own T-1 flows before the training, px, from which each step starts. Without them,
            a step starts from zero and takes all iterations.
    """

    dtype = np.float32

    def __init__(self, raft: Network, frames: Frames, flows: Flows | None = None) -> None:
        assert raft.iterations is not None
        self.model: RAFT = raft.model
        self._frames, self._flows = frames, flows
        self._iterations = (
            raft.iterations if flows is None else min(raft.iterations, _ITERATIONS_FROM_START)
        )
        self._trained_iterations = _TRAINED_FROM_ZERO if flows is None else 1
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]
        self._in_bfloat16 = raft.precision == "fast"

    @torch.no_grad()
    def prepare(self, pairs: Iterable[int], cache: DiskCache) -> None:
        """Encode the frames of these pairs, and reduce their flows to RAFT's resolution."""
        self._cache = cache
        for t in pairs:
            self._encode("context_encoder", t)
            self._encode("feature_encoder", t)
            self._encode("feature_encoder", t + 1)
            zero = np.zeros((*self._shape, 2), np.float32)
            flow = pad_image(zero if self._flows is None else self._flows[t], self._device)
            cache["start", t] = (avg_pool2d(flow[None], CELL_PX) / CELL_PX).cpu().numpy()

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the context of pair t, the features of its two frames, and its flow in cells."""
        keys = ("context_encoder", t), ("feature_encoder", t), ("feature_encoder", t + 1)
        return tuple(upload(self._cache[key], self._device) for key in (*keys, ("start", t)))

    def predict(self, t: int, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Run the iterations. The correlation and the flow stay in float32."""
        model, block = self.model, self.model.update_block
        encoded, features, next_features, flow = (tensor.float().contiguous() for tensor in inputs)
        pyramid = build_pyramid(features, next_features)
        grid = make_coords_grid(1, *flow.shape[-2:], flow.device)
        hidden_state, context = _split_context(model, encoded)
        with self._autocast():
            for remaining in range(self._iterations, 0, -1):
                flow = flow.detach()
                with torch.no_grad():
                    correlation = look_up(pyramid, grid + flow, model.corr_block.radius)
                    motion = block.motion_encoder(flow, correlation)
                with torch.no_grad() if remaining > self._trained_iterations else nullcontext():
                    gru_input = torch.cat([context, motion], 1)
                    hidden_state = block.recurrent_block(hidden_state, gru_input)
                    flow = flow + block.flow_head(hidden_state)
            return unpad(_upsample(model, flow, hidden_state), self._shape)

    def _encode(self, encoder: str, t: int) -> None:
        """Put the result of an encoder for frame t into the cache, unless it is there."""
        if (encoder, t) not in self._cache:
            image = as_images(pad_image(self._frames[t], self._device)[None])
            with self._autocast():
                # float16 takes half of the disk.
                self._cache[encoder, t] = getattr(self.model, encoder)(image).half().cpu().numpy()

    def _autocast(self) -> AbstractContextManager[Any]:
        """Let layers run in bfloat16, if the precision is "fast"."""
        if not self._in_bfloat16:
            return nullcontext()
        # Its cache would keep the weights of the iterations without a gradient for the later ones.
        return torch.autocast(self._device.type, torch.bfloat16, cache_enabled=False)


def predict_flow(
    model: RAFT, images: Float[Tensor, "2 3 h w"], *, iterations: int, recompute: bool = False
) -> Float[Tensor, "1 2 h w"]:
    """Predict the flow between two images in px, with gradients through all iterations.

    The operations are those of torchvision's `RAFT.forward`, in the same order, because finetuning
    amplifies rounding errors. But only the flow of the last iteration is upsampled.

    Args:
        model: RAFT, in training or evaluation mode.
        images: Two padded images with values from -1 to 1.
        recompute: Whether to save memory by computing activations again in the backward pass.
    """
    features = call(model.feature_encoder, images, recompute=recompute)
    # A copy, so that the model does not keep the correlation pyramid after the step.
    corr_block = copy(model.corr_block)
    corr_block.build_pyramid(features[:1], features[1:])
    encoded = call(model.context_encoder, images[:1], recompute=recompute)
    hidden_state, context = _split_context(model, encoded)
    positions = grid = make_coords_grid(1, *context.shape[-2:], context.device)

    def update(hidden_state: Tensor, positions: Tensor) -> tuple[Tensor, Tensor]:
        correlation = _look_up_exactly(corr_block.corr_pyramid, positions, corr_block.radius)
        return model.update_block(hidden_state, context, correlation, positions - grid)

    for _ in range(iterations):
        positions = positions.detach()
        hidden_state, change = call(update, hidden_state, positions, recompute=recompute)
        positions = positions + change
    return _upsample(model, positions - grid, hidden_state)


def _upsample(model: RAFT, flow: Features, hidden_state: Features) -> Float[Tensor, "1 2 h w"]:
    """Turn the flow of each cell, in cells, into that of each pixel, in px."""
    mask = None
    if model.mask_predictor is not None:
        mask = model.mask_predictor(hidden_state).to(flow.dtype)
    return upsample_flow(flow, up_mask=mask)


def _split_context(model: RAFT, encoded: Features) -> tuple[Features, Features]:
    """Divide the result of the context encoder into the first hidden state and the context."""
    hidden_size = model.update_block.hidden_state_size
    return encoded[:, :hidden_size].tanh(), encoded[:, hidden_size:].relu()


def _look_up_exactly(pyramid: Sequence[Tensor], positions: Positions, radius: int) -> Features:
    """Do what `look_up` does, with the rounding of torchvision's `index_pyramid`."""
    # That function would copy its offsets from the CPU, and so wait for a GPU in every iteration.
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
