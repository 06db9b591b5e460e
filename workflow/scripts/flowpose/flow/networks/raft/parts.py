"""RAFT as six networks for inference: faster than torchvision's, and equal up to rounding.

estimator.py has the loop that calls them.
"""

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import upsample_flow
from torchvision.models.optical_flow.raft import ConvGRU

from flowpose.flow.networks.raft.correlation import N_LEVELS, build_correlation_pyramid, look_up
from flowpose.flow.networks.raft.estimator import RaftParts
from flowpose.flow.networks.tensors import as_images

# These have a row and a column for each cell of 8 x 8 px.
HiddenState = Float[Tensor, "1 k rows columns"]
CellFlow = Float[Tensor, "1 2 rows columns"]  # in units of cells


def split_raft(model: RAFT) -> RaftParts:
    """Divide RAFT in evaluation mode into six modules, which share most of its layers.

    The convolutions of a GRU read the hidden state, the context and the motion. They are linear,
    and the context is the same in every iteration. So its terms are computed only once.
    """
    grus = [gru for gru in model.update_block.modules() if isinstance(gru, ConvGRU)]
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
    """From a padded RGB image to its features, or to its context."""

    def __init__(self, encoder: nn.Module) -> None:
        super().__init__()
        self.encoder = encoder

    def forward(self, frame: UInt8[Tensor, "1 h w 3"]) -> tuple[Tensor]:
        return (self.encoder(as_images(frame.permute(0, 3, 1, 2))),)


class _Prepare(nn.Module):
    """From the context to the first hidden state, and to what it adds to each gate."""

    def __init__(self, model: RAFT, context_convs: nn.ModuleList) -> None:
        super().__init__()
        self.context_convs = context_convs
        self.hidden_size = model.update_block.hidden_state_size

    def forward(self, encoded: Float[Tensor, "1 c rows columns"]) -> tuple[Tensor, ...]:
        hidden_state = encoded[:, : self.hidden_size].tanh()
        context = encoded[:, self.hidden_size :].relu()
        return hidden_state, *[conv(context) for conv in self.context_convs]


class _Correlate(nn.Module):
    """From the features of two images to their correlation pyramid."""

    def forward(self, features: Tensor, next_features: Tensor) -> tuple[Tensor, ...]:
        return tuple(build_correlation_pyramid(features, next_features))


class _Update(nn.Module):
    """From a hidden state and a flow to the next ones."""

    def __init__(self, model: RAFT, recurrent_convs: nn.ModuleList) -> None:
        super().__init__()
        self.motion_encoder = model.update_block.motion_encoder
        self.gate_convs, self.candidate_convs = recurrent_convs[::2], recurrent_convs[1::2]
        self.flow_head = model.update_block.flow_head
        self.radius = model.corr_block.radius

    def forward(
        self, hidden_state: HiddenState, flow: CellFlow, grid: CellFlow, *constants: Tensor
    ) -> tuple[HiddenState, CellFlow]:
        pyramid, context_terms = constants[:N_LEVELS], iter(constants[N_LEVELS:])
        correlation, dtype = look_up(pyramid, grid + flow, self.radius), hidden_state.dtype
        motion = self.motion_encoder(flow.to(dtype), correlation.to(dtype))
        for gate_conv, candidate_conv in zip(self.gate_convs, self.candidate_convs, strict=True):
            gates = gate_conv(torch.cat([hidden_state, motion], 1)) + next(context_terms)
            update_gate, reset_gate = gates.sigmoid().chunk(2, 1)
            candidate = candidate_conv(torch.cat([reset_gate * hidden_state, motion], 1))
            candidate = (candidate + next(context_terms)).tanh()
            hidden_state = hidden_state + update_gate * (candidate - hidden_state)
        return hidden_state, flow + self.flow_head(hidden_state)


class _Upsample(nn.Module):
    """From the last hidden state and flow to the flow of each pixel in px, shape (1, h, w, 2)."""

    def __init__(self, model: RAFT) -> None:
        super().__init__()
        self.mask_predictor = model.mask_predictor

    def forward(self, hidden_state: HiddenState, flow: CellFlow) -> tuple[Tensor]:
        mask = None if self.mask_predictor is None else self.mask_predictor(hidden_state).float()
        return (upsample_flow(flow, mask).permute(0, 2, 3, 1),)


@torch.no_grad()
def _split_convolutions(convs: list[nn.Conv2d], context_size: int) -> tuple[nn.Conv2d, nn.Conv2d]:
    """Stack a GRU's convolutions, and divide them into one of the context and one of the rest."""
    weight = torch.cat([conv.weight for conv in convs])
    bias = torch.cat([conv.bias for conv in convs if conv.bias is not None])
    hidden_size = convs[0].out_channels
    hidden, context, motion = weight.tensor_split((hidden_size, hidden_size + context_size), 1)

    def make_conv(weight: Tensor, bias: Tensor | None) -> nn.Conv2d:
        n_outputs, n_inputs, height, width = weight.shape
        padding = height // 2, width // 2
        # On the meta device, it draws no random weights.
        conv = nn.Conv2d(n_inputs, n_outputs, (height, width), padding=padding, device="meta")
        conv.weight = nn.Parameter(weight.clone(), requires_grad=False)
        conv.bias = None if bias is None else nn.Parameter(bias, requires_grad=False)
        return conv

    return make_conv(context, bias), make_conv(torch.cat([hidden, motion], 1), None)
