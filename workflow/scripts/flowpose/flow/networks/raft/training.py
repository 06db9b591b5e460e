"""Two forward passes for finetuning RAFT: a full and a fast one.

`ExactPass` trains the whole network, as the authors do. `FastPass` freezes the encoders and runs a
few recurrent iterations in a window around the person. In this module, a "cell" is one position of
RAFT's coarse grid, and covers 8 x 8 pixels.

Changing the code of this module makes the Snakemake workflow repeat all finetunings of RAFT.
"""

from collections.abc import Sequence
from contextlib import nullcontext
from copy import copy
from typing import NamedTuple

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import avg_pool2d, grid_sample
from torchvision.models.optical_flow import RAFT

from flowpose._utils.memory import count_parallel_pairs
from flowpose.arrays import Flow, Flows, Frames
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import CELL_PX, Window, find_window, in_px, locate_image, pad
from flowpose.flow.networks.raft.correlation import build_correlation_pyramid, look_up
from flowpose.flow.networks.raft.encoders import Encoders, FeatureMap, PaddedFrame
from flowpose.flow.networks.raft.estimator import CONTEXT_CELLS, CONTINUED_ITERATIONS
from flowpose.flow.networks.raft.recomputation import call, should_recompute
from flowpose.flow.networks.raft.upsampling import upsample_flow
from flowpose.flow.networks.tensors import as_images, pad_image, upload

Positions = Float[Tensor, "1 2 rows columns"]  # x and y of each cell in the next frame, in cells


class ExactPass(ForwardPass):
    """The forward pass for finetuning all layers of RAFT, as the authors do.

    If the activations do not fit into memory, gradient checkpointing is used, which gives the same
    gradients.

    Args:
        raft: The RAFT network, with its number of iterations and its precision.
        frames: The T RGB frames of the sequence, each of shape (H, W, 3).
        memory_mb: The memory that the process may use on a CPU, in MB. None means no limit.
    """

    dtype = np.float64

    def __init__(self, raft: Network, frames: Frames, memory_mb: float | None = None) -> None:
        assert raft.iterations is not None
        self.model: RAFT = raft.model
        self._raft, self._iterations, self._frames = raft, raft.iterations, frames
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]
        self.recompute = should_recompute(
            self._device, self._shape, iterations=raft.iterations, memory_mb=memory_mb
        )

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Pad the frames `t` and `t + 1`, and copy them to RAFT's device with channels first."""
        return tuple(pad_image(self._frames[n], self._device) for n in (t, t + 1))

    def predict(self, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Predict the flow between two frames with RAFT's encoders and all of its iterations.

        Args:
            inputs: The two padded frames that `load` has returned.

        Returns:
            The flow in pixels, without the padding.
        """
        images = as_images(torch.stack(inputs))
        recompute = bool(self.recompute) and torch.is_grad_enabled()
        with self._raft.autocast():
            flow = predict_flow(
                self.model, images, iterations=self._iterations, recompute=recompute
            )
        return flow[..., *locate_image(self._shape)]


class FastInputs(NamedTuple):
    """The input tensors of a training step that finetunes only the last layers of RAFT.

    Attributes:
        frame: The padded first frame, as 8-bit RGB of shape (1, h, w, 3).
        next_frame: The padded second frame, in the same format.
        flow: The padded flow from which RAFT's recurrent iterations start, in pixels.
        window: The image region in which to predict the flow, as rows and columns of RAFT's grid at
            1/8 resolution. None means the whole frame.
    """

    frame: PaddedFrame
    next_frame: PaddedFrame
    flow: Float[Tensor, "2 h w"]
    window: Window | None = None


class FastPass(ForwardPass):
    """A cheap forward pass for finetuning RAFT, which trains only its last layers.

    Each training step starts from the flow that RAFT estimated before the training, and runs at
    most three recurrent iterations. It computes only a window around the pixels where the training
    target differs from that flow. The GRU, the flow head and the upsampling are trained; the
    encoders are frozen (docs/explanations/paper.md).

    Args:
        raft: The RAFT network, with its number of iterations and its precision.
        frames: The T RGB frames of the sequence, each of shape (H, W, 3).
        flows: The T-1 flow fields that RAFT gave before the training, each (H, W, 2), in pixels.
        encoders: A replacement for RAFT's feature and context encoders, such as an int8 version. If
            None, RAFT's own encoders are used.
    """

    dtype = np.float32

    def __init__(
        self, raft: Network, frames: Frames, flows: Flows, encoders: Encoders | None = None
    ) -> None:
        assert raft.iterations is not None
        self.model: RAFT = raft.model
        self._raft, self._frames, self._flows = raft, frames, flows
        self._encoders = encoders or Encoders(raft)
        self._iterations = min(raft.iterations, CONTINUED_ITERATIONS)
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]

    def load(self, t: int) -> FastInputs:
        """Load the inputs from which RAFT predicts the full-image flow from frame `t` to `t + 1`.

        The inputs are the two frames, and an initial flow for RAFT's recurrent iterations. The
        initial flow is the one that RAFT estimated before it was finetuned.
        """
        return self._load(t, self._flows[t])

    def load_step(self, t: int, target: Flow) -> tuple[FastInputs, Float[np.ndarray, "_ _ 2"]]:
        """Load the inputs of one finetuning step of RAFT, with a window around the person.

        The training target is RAFT's own flow from before the finetuning, with the pixels along the
        person's bones set to the bones' motion. To save time, the step trains only on a window: the
        bounding box of those pixels, plus a margin.

        Args:
            t: The index of the first frame of the pair.
            target: The target flow of the whole frame in pixels, shape (H, W, 2).

        Returns:
            The inputs for `predict`, and the target cropped to the window. If the target equals
            RAFT's own flow everywhere, the window is the whole frame.
        """
        flow = self._flows[t]
        is_drawn = np.any(pad(target != flow), axis=-1)
        if not is_drawn.any():
            return self._load(t, flow), target
        window = find_window(is_drawn, CONTEXT_CELLS)
        return self._load(t, flow, window), pad(target)[in_px(window)]

    def predict(self, inputs: FastInputs) -> Float[Tensor, "1 2 H W"]:
        """Predict the optical flow with a few recurrent iterations of RAFT, from an initial flow.

        Gradients are computed only for the last iteration and the upsampling. The correlation and
        the flow stay in float32, even if the layers run in bfloat16.

        Args:
            inputs: The two frames, the flow to start from, and optionally an image window.

        Returns:
            The flow in pixels. It covers the window, or the whole unpadded frame if there is no
            window.
        """
        model, block = self.model, self.model.update_block
        features, encoded, next_features = self._encode(inputs)
        flow = avg_pool2d(inputs.flow[None], CELL_PX) / CELL_PX
        grid = _locate_cells(flow)
        rows, columns = inputs.window or (slice(None), slice(None))
        features, encoded, flow, grid = (
            whole[..., rows, columns].float() for whole in (features, encoded, flow, grid)
        )
        # The cells of the window may move to any place in the next frame.
        pyramid = build_correlation_pyramid(features, next_features.float())
        hidden_state, context = _split_context(model, encoded)
        with self._raft.autocast():
            for remaining in range(self._iterations, 0, -1):
                flow = flow.detach()
                with torch.no_grad():
                    correlation = look_up(pyramid, grid + flow, model.corr_block.radius)
                    motion = block.motion_encoder(flow, correlation)
                # The iterations before the last one only fill the hidden state.
                with torch.no_grad() if remaining > 1 else nullcontext():
                    gru_input = torch.cat([context, motion], 1)
                    hidden_state = block.recurrent_block(hidden_state, gru_input)
                    flow = flow + block.flow_head(hidden_state)
            flow = _upsample(model, flow, hidden_state)
        return flow if inputs.window else flow[..., *locate_image(self._shape)]

    def _encode(self, inputs: FastInputs) -> tuple[FeatureMap, FeatureMap, FeatureMap]:
        """Run RAFT's feature and context encoders on a pair of frames.

        Returns:
            The features of the first frame, the context of the first frame, and the features of the
            second frame.
        """
        threads, encoders = torch.get_num_threads(), self._encoders
        # The flow estimator encodes a small frame with one thread, and the thread count affects
        # the rounding. Training must do likewise, because both share the cache: otherwise the
        # weights would depend on which of the two has encoded a frame first.
        is_small = count_parallel_pairs(threads, self._shape[0] * self._shape[1]) > 1
        torch.set_num_threads(1 if is_small and self._device.type == "cpu" else threads)
        try:
            return (
                encoders.encode("features", inputs.frame),
                encoders.encode("context", inputs.frame),
                encoders.encode("features", inputs.next_frame),
            )
        finally:
            torch.set_num_threads(threads)

    def _load(self, t: int, flow: Flow, window: Window | None = None) -> FastInputs:
        """Pad the frames `t` and `t + 1` and the initial `flow`, and copy them to the device."""
        frame, next_frame = (upload(pad(self._frames[n])[None], self._device) for n in (t, t + 1))
        return FastInputs(frame, next_frame, pad_image(flow, self._device).float(), window)


def predict_flow(
    model: RAFT, images: Float[Tensor, "2 3 h w"], *, iterations: int, recompute: bool = False
) -> Float[Tensor, "1 2 h w"]:
    """Run RAFT on two images, and return the flow with gradients through all iterations.

    The operations are those of torchvision's `RAFT.forward` in the same order, because finetuning
    amplifies rounding differences. Unlike there, only the flow of the last iteration is upsampled.

    Args:
        model: RAFT, in training or evaluation mode.
        images: The two padded RGB images, with values from -1 to 1.
        iterations: The number of recurrent iterations.
        recompute: Whether to save memory by recomputing activations in the backward pass (gradient
            checkpointing).

    Returns:
        The flow from the first image to the second in pixels, still with the padding.
    """
    features = call(model.feature_encoder, images, recompute=recompute)
    # A copy, so that the model does not keep the correlation pyramid after the step.
    corr_block = copy(model.corr_block)
    # bfloat16 is too coarse for the correlation.
    with nullcontext() if images.is_meta else torch.autocast(images.device.type, enabled=False):
        features = features.to(images.dtype)
        corr_block.build_pyramid(features[:1], features[1:])
    encoded = call(model.context_encoder, images[:1], recompute=recompute)
    hidden_state, context = _split_context(model, encoded)
    positions = grid = _locate_cells(context)

    def update(hidden_state: Tensor, positions: Tensor) -> tuple[Tensor, Tensor]:
        correlation = _look_up_exactly(corr_block.corr_pyramid, positions, corr_block.radius)
        return model.update_block(hidden_state, context, correlation, positions - grid)

    for _ in range(iterations):
        positions = positions.detach()
        hidden_state, change = call(update, hidden_state, positions, recompute=recompute)
        positions = positions + change
    return _upsample(model, positions - grid, hidden_state)


def _upsample(model: RAFT, flow: FeatureMap, hidden_state: FeatureMap) -> Float[Tensor, "1 2 h w"]:
    """Upsample RAFT's coarse flow, in cells of 8 x 8 pixels, to a full-size flow in pixels."""
    mask = None
    if model.mask_predictor is not None:
        mask = model.mask_predictor(hidden_state).to(flow.dtype)
    return upsample_flow(flow, mask)


def _locate_cells(features: FeatureMap) -> Positions:
    """Return the x and y of each cell of a feature map."""
    y, x = (torch.arange(float(n), device=features.device) for n in features.shape[-2:])
    return torch.stack(torch.meshgrid(x, y, indexing="xy"))[None]


def _split_context(model: RAFT, encoded: FeatureMap) -> tuple[FeatureMap, FeatureMap]:
    """Split the output of RAFT's context encoder into the initial hidden state and the context."""
    hidden_size = model.update_block.hidden_state_size
    return encoded[:, :hidden_size].tanh(), encoded[:, hidden_size:].relu()


def _look_up_exactly(pyramid: Sequence[Tensor], positions: Positions, radius: int) -> FeatureMap:
    """Sample RAFT's correlation pyramid around each position, bit for bit as torchvision does.

    At each level, a square of side `2 * radius + 1` is read around the positions, which are given
    at 1/8 of the image resolution. The result equals that of torchvision's `index_pyramid`. The
    function `look_up` is faster, but has different floating-point rounding errors.
    """
    # `index_pyramid` copies its offsets from the CPU, and so waits for a GPU in every iteration.
    _, _, rows, columns = positions.shape
    steps = torch.arange(-radius, radius + 1.0, device=positions.device)
    offsets = torch.stack(torch.meshgrid(steps, steps, indexing="ij"), -1)
    centres = positions.permute(0, 2, 3, 1).reshape(-1, 1, 1, 2)
    samples = []
    for level, maps in enumerate(pyramid):
        x, y = (centres / 2**level + offsets).unbind(-1)
        # grid_sample wants positions from -1 to 1.
        grid = torch.stack([2 * x / (maps.shape[3] - 1), 2 * y / (maps.shape[2] - 1)], -1) - 1
        values = grid_sample(maps, grid, align_corners=True)
        samples.append(values.view(1, rows, columns, -1))
    return torch.cat(samples, -1).permute(0, 3, 1, 2).contiguous()
