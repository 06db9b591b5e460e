"""Two forward passes for finetuning RAFT: a full and a fast one.

`ExactPass` trains the whole network, as the authors do. `FastPass` freezes the encoders and runs a
few recurrent iterations in a window around the person. In this module, a "cell" is one position of
RAFT's coarse grid, and covers 8 x 8 pixels.

Changing the code of this module makes the Snakemake workflow repeat all finetunings of RAFT.
"""

from typing import Any, NamedTuple

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import avg_pool2d
from torchvision.models.optical_flow import RAFT

from flowpose._utils.memory import count_parallel_pairs
from flowpose.arrays import Flow, Flows, Frames
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import CELL_PX, Window, find_window, in_px, locate_image, pad
from flowpose.flow.networks.raft.correlation import TrainablePyramid
from flowpose.flow.networks.raft.encoders import Encoders, FeatureMap, PaddedFrame
from flowpose.flow.networks.raft.estimator import CONTEXT_CELLS, CONTINUED_ITERATIONS
from flowpose.flow.networks.raft.parts import split_raft
from flowpose.flow.networks.raft.recomputation import call, should_recompute
from flowpose.flow.networks.tensors import as_images, freeze, pad_image, upload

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
        self.scales_loss = raft.precision == "float16"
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
        self.scales_loss = raft.precision == "float16"
        self._encoders = encoders or Encoders(raft)
        self._iterations = min(raft.iterations, CONTINUED_ITERATIONS)
        self._device, self._shape = next(raft.model.parameters()).device, frames[0].shape[:2]

    def load(self, t: int) -> FastInputs:
        """Load the inputs from which RAFT predicts the full-image flow from frame `t` to `t + 1`.

        The inputs are the two frames, and an initial flow for RAFT's recurrent iterations. The
        initial flow is the one that RAFT estimated before it was finetuned.
        """
        return self._load(t, self._flows[t])

    def load_step(self, t: int, *targets: Flow) -> tuple[FastInputs, Float[np.ndarray, "_ _ 2"]]:
        """Load the inputs of one finetuning step of RAFT, with a window around the person.

        The training target is RAFT's own flow from before the finetuning, with the pixels along the
        person's bones set to the bones' motion. To save time, the step trains only on a window: the
        bounding box of those pixels, plus a margin.

        Args:
            t: The index of the first frame of the pair.
            *targets: The target flow of the whole frame in pixels, shape (H, W, 2). The window also
                covers what is drawn in any further target.

        Returns:
            The inputs for `predict`, and the first target cropped to the window. If all targets
            equal RAFT's own flow everywhere, the window is the whole frame.
        """
        flow, target = self._flows[t], targets[0]
        is_drawn = np.any([pad(each != flow) for each in targets], axis=(0, -1))
        if not is_drawn.any():
            return self._load(t, flow), target
        window = find_window(is_drawn, CONTEXT_CELLS)
        return self._load(t, flow, window), pad(target)[in_px(window)]

    def locate(self, inputs: FastInputs) -> tuple[int, int]:
        """Return the row and the column of the window's first pixel in the unpadded frame."""
        if not inputs.window:
            return 0, 0
        (rows, columns), (top, left) = in_px(inputs.window), locate_image(self._shape)
        return rows.start - top.start, columns.start - left.start

    def predict(self, inputs: FastInputs) -> Float[Tensor, "1 2 H W"]:
        """Predict the optical flow with a few recurrent iterations of RAFT, from an initial flow.

        Gradients are computed only for the last iteration and the upsampling. The correlation and
        the flow stay in float32, even if the layers run in 16 bits.

        Args:
            inputs: The two frames, the flow to start from, and optionally an image window.

        Returns:
            The flow in pixels. It covers the window, or the whole unpadded frame if there is no
            window.
        """
        parts = split_raft(self.model)
        features, encoded, next_features = self._encode(inputs)
        flow = avg_pool2d(inputs.flow[None], CELL_PX) / CELL_PX
        grid = _locate_cells(flow)
        rows, columns = inputs.window or (slice(None), slice(None))
        features, encoded, flow, grid = (
            whole[..., rows, columns] for whole in (features, encoded, flow, grid)
        )
        # The cells of the window may move to any place in the next frame.
        pyramid = parts.correlate(features.float(), next_features.float())
        with self._raft.autocast(), freeze(self.model.update_block.motion_encoder.parameters()):
            hidden_state, *context_terms = parts.prepare(encoded)
            constants = grid, *pyramid, *context_terms
            # The iterations before the last one only fill the hidden state.
            with torch.no_grad():
                for _ in range(self._iterations - 1):
                    hidden_state, flow = parts.update(hidden_state, flow, *constants)
            hidden_state, flow = parts.update(hidden_state, flow, *constants)
            flow = parts.upsample(flow, hidden_state)[0].permute(0, 3, 1, 2)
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

    The flow and its gradients are those of torchvision's `RAFT.forward` up to rounding. Three
    things save work: `split_raft`, `TrainablePyramid`, and upsampling only the last flow.

    Args:
        model: RAFT, in training or evaluation mode.
        images: The two padded RGB images, with values from -1 to 1.
        iterations: The number of recurrent iterations.
        recompute: Whether to save memory by recomputing activations in the backward pass (gradient
            checkpointing).

    Returns:
        The flow from the first image to the second in pixels, still with the padding.
    """
    parts: Any = split_raft(model)
    encoded = call(model.context_encoder, images[:1], recompute=recompute)
    features = call(model.feature_encoder, images, recompute=recompute).to(images.dtype)
    pyramid = TrainablePyramid(features, model.corr_block.radius, iterations)
    hidden_state, *context_terms = parts.prepare(encoded)
    grid = _locate_cells(features[:1])
    flow = torch.zeros_like(grid)
    for _ in range(iterations):
        # As in RAFT's paper, gradients reach earlier iterations only through the hidden state.
        inputs = hidden_state, flow.detach(), pyramid.look_up(grid + flow), *context_terms
        hidden_state, flow = call(parts.update.iterate, *inputs, recompute=recompute)
    # The backward pass does not need the pyramid, and the upsampling needs its memory.
    del pyramid
    return parts.upsample(flow, hidden_state)[0].permute(0, 3, 1, 2)


def _locate_cells(features: FeatureMap) -> Positions:
    """Return the x and y of each cell of a feature map, with the map's dtype."""
    y, x = (torch.arange(n, device=features.device) for n in features.shape[-2:])
    return torch.stack(torch.meshgrid(x, y, indexing="xy"))[None].to(features.dtype)
