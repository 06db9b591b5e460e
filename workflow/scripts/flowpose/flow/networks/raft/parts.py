"""RAFT split into six sub-networks, for inference and for training.

Together, the sub-networks compute the same flow as torchvision's RAFT up to rounding, but faster.
They contain no loop over the iterations, so each can be converted to int8 separately.
`RaftEstimator` and the module `training` call them. A "cell" is one position of RAFT's coarse grid,
and covers 8 x 8 pixels.
"""

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn
from torchvision.models.optical_flow import RAFT

from flowpose.flow.networks.raft.correlation import N_LEVELS, build_correlation_pyramid, look_up
from flowpose.flow.networks.raft.estimator import RaftParts
from flowpose.flow.networks.raft.upsampling import upsample_flow
from flowpose.flow.networks.tensors import as_images

# These tensors have one position for each cell of 8 x 8 px.
HiddenState = Float[Tensor, "1 k rows columns"]
CellFlow = Float[Tensor, "1 2 rows columns"]  # in units of cells


def split_raft(model: RAFT) -> RaftParts:
    """Split torchvision's RAFT into six sub-networks, which need fewer operations.

    The convolutions of RAFT's GRU read the hidden state, the context features and the motion
    features. They are linear, and the context is the same in every iteration. So the context's
    contribution is moved into a sub-network that runs only once for each image pair.

    Args:
        model: torchvision's RAFT.

    Returns:
        The six PyTorch modules. They share all layers with `model`, except for the GRU's
        convolutions, whose weights are copied. Gradients reach `model` through these copies, but
        the copies do not follow an optimiser step. So a training splits RAFT again in each step.
    """
    grus = model.update_block.recurrent_block.children()
    context_size = model.context_encoder.conv.out_channels - model.update_block.hidden_state_size
    context_convs, recurrent_convs = nn.ModuleList(), nn.ModuleList()
    for gru in grus:
        for convs in ([gru.convz, gru.convr], [gru.convq]):
            context_conv, recurrent_conv = _split_convolutions(convs, context_size)
            context_convs.append(context_conv)
            recurrent_convs.append(recurrent_conv)
    return RaftParts(
        _Encode(model.feature_encoder),
        _Encode(model.context_encoder),
        _Prepare(model, context_convs),
        _Correlate(),
        _Update(model, recurrent_convs),
        _Upsample(model),
    )


class _Encode(nn.Module):
    """A sub-network that normalises a padded RGB frame and runs one of RAFT's encoders on it."""

    def __init__(self, encoder: nn.Module) -> None:
        super().__init__()
        self.encoder = encoder

    def forward(self, frame: UInt8[Tensor, "1 h w 3"]) -> tuple[Tensor]:
        """Encode a padded 8-bit RGB frame into a feature map at 1/8 of its resolution."""
        return (self.encoder(as_images(frame.permute(0, 3, 1, 2))),)


class _Prepare(nn.Module):
    """The sub-network of RAFT that computes the GRU's initial state and constant inputs."""

    def __init__(self, model: RAFT, context_convs: nn.ModuleList) -> None:
        super().__init__()
        self.context_convs = context_convs
        self.hidden_size = model.update_block.hidden_state_size

    def forward(self, encoded: Float[Tensor, "1 c rows columns"]) -> tuple[Tensor, ...]:
        """Compute the initial hidden state of RAFT's GRU, and the GRU's constant inputs.

        `encoded` is the output of RAFT's context encoder. The result is the hidden state, followed
        by one tensor for each convolution of the GRU. Each such tensor is the context's
        contribution to that convolution's output, which is the same in all iterations.
        """
        hidden_state = encoded[:, : self.hidden_size].tanh()
        context = encoded[:, self.hidden_size :].relu()
        return hidden_state, *[conv(context) for conv in self.context_convs]


class _Correlate(nn.Module):
    """The sub-network of RAFT that builds the correlation pyramid of two feature maps."""

    def forward(self, features: Tensor, next_features: Tensor) -> tuple[Tensor, ...]:
        """Correlate the feature maps of two images, and return the four levels of the pyramid."""
        return tuple(build_correlation_pyramid(features, next_features))


class _Update(nn.Module):
    """The sub-network that runs one of RAFT's recurrent iterations on the coarse flow."""

    def __init__(self, model: RAFT, recurrent_convs: nn.ModuleList) -> None:
        super().__init__()
        self.motion_encoder = model.update_block.motion_encoder
        self.gate_convs, self.candidate_convs = recurrent_convs[::2], recurrent_convs[1::2]
        self.flow_head = model.update_block.flow_head
        self.radius = model.corr_block.radius

    def forward(
        self, hidden_state: HiddenState, flow: CellFlow, grid: CellFlow, *constants: Tensor
    ) -> tuple[HiddenState, CellFlow]:
        """Look up the correlation, and run one iteration of RAFT with it.

        Args:
            hidden_state: The GRU's current hidden state.
            flow: The current flow on RAFT's coarse grid, in cells of 8 x 8 pixels.
            grid: The x and y of each cell in the first image, in cells.
            *constants: The four levels of the correlation pyramid, followed by the context's
                contribution to each convolution of the GRU.

        Returns:
            The new hidden state and the new flow.
        """
        correlation = look_up(constants[:N_LEVELS], grid + flow, self.radius)
        return self.iterate(hidden_state, flow, correlation, *constants[N_LEVELS:])

    def iterate(
        self, hidden_state: HiddenState, flow: CellFlow, correlation: Tensor, *context_terms: Tensor
    ) -> tuple[HiddenState, CellFlow]:
        """Update the GRU with the correlation around the current flow, and correct the flow."""
        dtype, terms = hidden_state.dtype, iter(context_terms)
        motion = self.motion_encoder(flow.to(dtype), correlation.to(dtype))
        # Operations work in place: temporary tensors would leave gaps between stored activations.
        for gate_conv, candidate_conv in zip(self.gate_convs, self.candidate_convs, strict=True):
            gates = gate_conv(torch.cat([hidden_state, motion], 1))
            update_gate, reset_gate = gates.add_(next(terms)).sigmoid_().chunk(2, 1)
            candidate = candidate_conv(torch.cat([reset_gate * hidden_state, motion], 1))
            candidate = candidate.add_(next(terms)).tanh_()
            hidden_state = torch.lerp(hidden_state, candidate, update_gate)
        return hidden_state, flow + self.flow_head(hidden_state)


class _Upsample(nn.Module):
    """The sub-network that upsamples RAFT's coarse flow to the resolution of the padded image."""

    def __init__(self, model: RAFT) -> None:
        super().__init__()
        self.mask_predictor = model.mask_predictor

    # OpenVINO drops an unused first input, and the small RAFT does not use the hidden state.
    def forward(self, flow: CellFlow, hidden_state: HiddenState) -> tuple[Tensor]:
        """Upsample RAFT's coarse flow by a factor of 8, to a flow in pixels of shape (1, h, w, 2).

        The large variant of RAFT predicts the upsampling weights from the GRU's `hidden_state`. The
        small variant interpolates bilinearly.
        """
        mask = None
        if self.mask_predictor is not None:
            mask = self.mask_predictor(hidden_state).to(flow.dtype)
        return (upsample_flow(flow, mask).permute(0, 2, 3, 1),)


def _split_convolutions(convs: list[nn.Conv2d], context_size: int) -> tuple[nn.Conv2d, nn.Conv2d]:
    """Split GRU convolutions into one that reads the context and one that reads the other inputs.

    The convolutions are first stacked along their output channels. The outputs of the two results
    add up to the output of that stack.

    Returns:
        The convolution of the context, which has the bias, and the convolution of the hidden state
        and the motion features.
    """
    weight = torch.cat([conv.weight for conv in convs])
    bias = torch.cat([conv.bias for conv in convs if conv.bias is not None])
    hidden_size = convs[0].out_channels
    hidden, context, motion = weight.tensor_split((hidden_size, hidden_size + context_size), 1)

    def make_conv(weight: Tensor, bias: Tensor | None) -> nn.Conv2d:
        n_outputs, n_inputs, height, width = weight.shape
        padding = height // 2, width // 2
        # On the meta device, the layer draws no random weights, which would only be replaced.
        conv = nn.Conv2d(n_inputs, n_outputs, (height, width), padding=padding, device="meta")
        # Plain tensors replace the parameters, so that gradients reach the original weights.
        del conv.weight, conv.bias
        conv.weight, conv.bias = weight.clone(), bias
        return conv

    return make_conv(context, bias), make_conv(torch.cat([hidden, motion], 1), None)
